import { isIP } from 'node:net';
import { hostAndPort, type Instance } from '@muster/contract';
import type { Snapshot } from '@muster/registry';
import { explainExclusion, getPriority, isServing, PRIORITIES } from '@muster/services';

/** A place that can get calls. */
export type InstanceEndpoint = {
  /** A lowercase host name or an IP address, without brackets. `localhost` has become 127.0.0.1. */
  readonly host: string;
  /** 0 for a host name. */
  readonly family: 0 | 4 | 6;
  /** Absent if a URL has none and its scheme has no default. */
  readonly port: number | undefined;
  /** It is above 0 and may have a fraction. */
  readonly weight: number;
};

/** Returns an instance's place in the order in which the SDK falls back, from 0, or `undefined` if it is never called. */
export function rankInstance(instance: Instance): number | undefined {
  const isCallable = isServing(instance) || explainExclusion(instance) === undefined;
  return isCallable ? PRIORITIES.indexOf(getPriority(instance)) : undefined;
}

const REMOTE_RANK = PRIORITIES.indexOf('remote');

/** Keeps the items of the best rank that it is given. */
export class BestRanked<T> {
  items: T[] = [];
  /** Those that serve in other clusters. */
  readonly remote: T[] = [];
  #rank = Number.POSITIVE_INFINITY;

  /** Those among which a route divides the calls, since its targets may name other clusters. */
  get routable(): T[] {
    return this.#rank < REMOTE_RANK ? this.items.concat(this.remote) : this.items;
  }

  add(rank: number, item: T): void {
    if (rank < this.#rank) {
      this.#rank = rank;
      this.items = [];
    }
    if (rank === this.#rank) this.items.push(item);
    if (rank === REMOTE_RANK) this.remote.push(item);
  }
}

/**
 * Returns where an instance listens. A name that the server has resolved gives each of its addresses, which share the
 * weight. Several instances may have the same host and port.
 */
export function findEndpoints(
  instance: Instance,
  { hosts }: Snapshot,
  weight = instance.weight,
): InstanceEndpoint[] {
  const { host: name, port } = hostAndPort(instance) ?? {};
  if (name === undefined) return [];
  const resolved = name === 'localhost' ? ['127.0.0.1'] : hosts?.get(name);
  return (resolved?.length ? resolved : [name]).map((host, _, { length }) => {
    return { host, family: isIP(host) as InstanceEndpoint['family'], port, weight: weight / length };
  });
}
