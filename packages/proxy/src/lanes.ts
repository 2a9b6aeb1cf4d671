/** Finds the service and the lane that a host name asks for, and removes the lane from a request's headers. */
import { unescape as decode } from 'node:querystring';
import { setTimeout as sleep } from 'node:timers/promises';
import { splitClusterName } from '@muster/calls';
import { type Instance, isLaneName, isServiceName } from '@muster/contract';
import type { Client } from '@muster/sdk';
import { listLanes, listServices, send } from '@muster/sdk/admin';
import type { Head } from './exchange.ts';

/** A lookup in the registry may take `timeout`, and is not repeated for a time after its `success` or its `failure`. */
const LOOKUP_MS = { timeout: 2000, success: 1000, failure: 10_000 };
/** A request that the last list of services can route waits this long for a newer list. */
const REFRESH_WAIT_MS = 250;
const MAX = { lookups: 1000, services: 100_000, labels: 8 };

/** Removes the lane from a request's `baggage` and `tracestate`. Their other members stay. */
export function removeLane({ headers }: Head): void {
  for (let i = headers.length - 2; i >= 0; i -= 2) {
    if (!/^(?:baggage|tracestate)$/i.test(headers[i] as string)) continue;
    // OpenTelemetry would decode `muster%2Dlane`, and pass it on as a lane.
    const others = headers[i + 1]?.split(',').filter((member) => !decode(member).includes('muster-lane'));
    if (others?.length) headers[i + 1] = others.join();
    else headers.splice(i, 2);
  }
}

/** Lists a name and what follows each of its last dots, longest first. */
function listSuffixes(name: string): string[] {
  const labels = name.split('.').slice(1).slice(-MAX.labels);
  return [name, ...labels.map((_, at) => labels.slice(at).join('.'))].filter(isServiceName);
}

/** Splits the `TENANT.SERVICE.LANE` before `.localhost`, in which the tenant and the lane are optional. */
export class DottedNames {
  readonly #muster: Client;
  /** The names that have had an instance. A name stays, so that its requests never go to another service. */
  readonly #services = new Set<string>();
  readonly #lookups = new Map<string, Promise<unknown>>();
  #inLanes: readonly Instance[] = [];
  #hasList = false;

  constructor(muster: Client) {
    this.#muster = muster;
  }

  /** docs/reference/proxy.md has the rule. While the registry is away, the services that are known decide. */
  async split(host: string): Promise<{ readonly service: string; readonly lane?: string }> {
    const { service: name, cluster } = splitClusterName(host);
    if (!name.includes('.') || this.#services.has(name)) return { service: host };
    const at = name.lastIndexOf('.');
    const [rest, lane] = [name.slice(0, at), name.slice(at + 1)];
    const plain = listSuffixes(name);
    const beforeLane = isLaneName(lane) && !cluster ? listSuffixes(rest) : [];
    await this.#learn([...plain, ...beforeLane]);
    const copies = this.#inLanes.filter((instance) => instance.lane === lane).map(({ service }) => service);
    const service = plain.find((suffix) => this.#services.has(suffix));
    const inLane = beforeLane.find((suffix) => this.#services.has(suffix) || copies.includes(suffix));
    const isLaneToo = inLane && service === lane && copies.length > 0;
    if (beforeLane.length > 0 && (!service || isLaneToo)) return { service: inLane ?? rest, lane };
    return { service: (service ?? name) + host.slice(name.length) };
  }

  async #learn(names: readonly string[]): Promise<void> {
    const listing = this.#lookUp('*', async (signal) => {
      this.#inLanes = (await send(this.#muster, listLanes(), { signal })).body.instances;
      const { services } = (await send(this.#muster, listServices(), { signal })).body;
      for (const { name } of services) if (this.#services.size < MAX.services) this.#services.add(name);
      this.#hasList = true;
    });
    const isKnown = () => this.#hasList && names.some((name) => this.#services.has(name));
    await (isKnown() ? Promise.race([listing, sleep(REFRESH_WAIT_MS)]) : listing);
    if (isKnown()) return;
    // A view also finds a service that is new, that is only in the cache file, or whose user may not list all services.
    const discover = async (name: string, signal: AbortSignal) => {
      const view = await this.#muster.services.discover(name, { calls: false, signal });
      if (view.all.length > 0 && this.#services.size < MAX.services) this.#services.add(name);
      await view.close();
    };
    const unknown = names.filter((name) => !this.#services.has(name));
    await Promise.all(unknown.map((name) => this.#lookUp(name, (signal) => discover(name, signal))));
  }

  #lookUp(key: string, read: (signal: AbortSignal) => Promise<void>): Promise<unknown> | undefined {
    if (!this.#lookups.has(key) && this.#lookups.size < MAX.lookups) {
      const forgetAfter = (ms: number) => () => setTimeout(() => this.#lookups.delete(key), ms).unref();
      const reading = read(AbortSignal.timeout(LOOKUP_MS.timeout));
      this.#lookups.set(key, reading.then(forgetAfter(LOOKUP_MS.success), forgetAfter(LOOKUP_MS.failure)));
    }
    return this.#lookups.get(key);
  }
}
