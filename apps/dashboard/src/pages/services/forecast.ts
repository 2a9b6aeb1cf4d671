/** Works out where a service's calls go when some of its instances stop getting them. */
import type { Instance } from '@muster/contract';
import { isServing, type Shares } from '@muster/services';
import { listSome, percent } from '../../ui/format.ts';
import { computeVersionShares, isRolledBack, weighInstances } from './shares.ts';

/** A canary's share differs by this much from rounding alone. */
const SHARE_TOLERANCE = 0.005;

export type Forecast = {
  /** The local instances that get calls now. */
  readonly before: number;
  /** Those of them that stay. */
  readonly left: number;
  /** The serving instances that stay in other clusters. */
  readonly remote: number;
  /** A sentence about the instances that the rules spare now, and that would have to take the calls. */
  readonly overflow: string | undefined;
};

/** `instances` are all of the service outside lanes, and `leaving` are the ids of those that go. */
export function forecastCalls(
  rules: Shares,
  instances: readonly Instance[],
  leaving: ReadonlySet<string>,
): Forecast {
  const staying = instances.filter(({ id }) => !leaving.has(id));
  const called = [...weighInstances(rules, instances).keys()].filter(({ cluster }) => !cluster);
  return {
    before: called.length,
    left: called.filter(({ id }) => !leaving.has(id)).length,
    remote: staying.filter((instance) => instance.cluster && isServing(instance)).length,
    overflow: describeOverflow(rules, instances, staying),
  };
}

function describeOverflow(rules: Shares, instances: readonly Instance[], staying: readonly Instance[]) {
  const called = weighInstances(rules, instances);
  const spared = [...weighInstances(rules, staying).keys()].filter(
    (instance) => !instance.cluster && !called.has(instance),
  );
  const calls = `Calls to ${instances[0]?.service}`;

  const versions = [...new Set(spared.flatMap(({ version }) => version ?? []))];
  const rolledBack = versions.filter((version) => isRolledBack(rules, version));
  if (rolledBack.length > 0)
    return `${calls} would go to version ${listSome(rolledBack)}, which ${rolledBack.length > 1 ? 'were' : 'was'} rolled back.`;
  if (spared.length > 0) {
    const names = spared.map(({ id, version }) => (version ? `${id} of version ${version}` : id));
    return `${calls} would go to ${listSome(names)}, to which the rules give none now.`;
  }

  const { canary } = rules;
  if (canary === undefined) return undefined;
  const before = computeVersionShares(rules, instances).get(canary) ?? 0;
  const after = computeVersionShares(rules, staying).get(canary) ?? 0;
  if (after <= before + SHARE_TOLERANCE) return undefined;
  return `The canary ${canary} of ${instances[0]?.service} would get ${percent(after)} of the calls instead of ${percent(before)}.`;
}
