/** Computes the registry's answers in the plainest way from a scan, and compares a snapshot with them. */
import assert from 'node:assert/strict';
import { concatBytes, runSteps, utf8Text } from '@muster/base';
import type { Instance } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { decodeInstance, decodeOverride, isRunning, isServing, parseOverrideKey } from '@muster/services';
import type { CatalogListing, Snapshot } from '../src/index.ts';
import { isSameOverride } from '../src/store/instances.ts';

export function decoded<T>(listing: CatalogListing<T>): T[] {
  const chunks = Array.from({ length: listing.chunks }, (_, i) => listing.chunk(i));
  return JSON.parse(`[${utf8Text(concatBytes(...chunks))}]`);
}

const tally = (instances: Instance[], wordOf: (one: Instance) => string) =>
  Object.fromEntries([...Map.groupBy(instances, wordOf)].map(([word, { length }]) => [word, length]));

/** `digests` remembers what each digest has stood for in this store. */
export function assertEqualsScan(
  snapshot: Snapshot,
  ns: string,
  kvs: readonly KeyValue[],
  digests: Map<string, unknown>,
): void {
  const instances = kvs.flatMap((kv) => decodeInstance(kv, ns) ?? []);
  const same = (what: string, listing: CatalogListing<unknown>, expected: unknown): void => {
    assert.deepEqual(decoded(listing), expected, `the ${what} differ from a scan`);
    const name = `${what} ${listing.digest}`;
    assert.deepEqual(digests.get(name) ?? expected, expected, `one digest stands for different ${what}`);
    digests.set(name, expected);
  };
  same('instances', runSteps(snapshot.instances({})), instances);
  const inZone = instances.filter(({ zone }) => zone === 'eu');
  const first = runSteps(snapshot.instances({ zone: 'eu' }, 2));
  same('instances', first, inZone.slice(0, 2));
  assert.equal(first.more, inZone.length > 2);
  const versioned = (own: typeof instances) => own.filter(({ version }) => version);
  const services = [...Map.groupBy(instances, ({ service }) => service)].map(([name, own]) => ({
    name,
    instances: own.length,
    serving: own.filter(isServing).length,
    ...(own.some(isRunning) && { running: own.filter(isRunning).length }),
    status: tally(own, ({ status, malformed }) => (malformed ? 'malformed' : status)),
    health: tally(own, ({ health }) => health),
    ...(versioned(own).length > 0 && { versions: tally(versioned(own), ({ version = '' }) => version) }),
  }));
  same('services', snapshot.services, services);
  const serving = instances.filter(isServing);
  const picks = [0, 0.999_999].map((draw) => runSteps(snapshot.pick({}, draw, 0))?.value);
  assert.deepEqual(picks, [serving[0], serving.at(-1)], 'the picks differ from a scan');
  const overrides = kvs.flatMap(({ key, value, modRevision }) => {
    const name = parseOverrideKey(key, ns);
    const own = instances.find(({ service, id }) => service === name?.service && id === name.id);
    const override = decodeOverride(value);
    const applied = own !== undefined && isSameOverride(override, own.override);
    return name ? { ...name, override, registered: own !== undefined, applied, modRevision } : [];
  });
  assert.deepEqual(decoded(runSteps(snapshot.overrides())), overrides, 'the overrides differ from a scan');
}
