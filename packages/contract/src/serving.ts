import { pickByWeight } from '@muster/base';
import type { Instance, InstanceFilter } from './resources.ts';

type Deciding = Partial<Pick<Instance, 'status' | 'health' | 'weight' | 'url' | 'address' | 'port'>>;

/**
 * Decides whether an instance gets calls: it is up, not critical, has a weight above 0, and has a URL or both an address
 * and a port. Pass it with its override applied, as in an `Instance`. The SDK calls others only if none is serving.
 */
export function isServing({ status, health, weight = 1, url, address, port }: Deciding): boolean {
  const isReachable = url !== undefined || (address !== undefined && port !== undefined);
  return status === 'up' && health !== 'critical' && weight > 0 && isReachable;
}

/**
 * Picks by weight among the instances that have passed `filter` and get calls. A filter by status takes the place of
 * `up`. `draw` is a random number from 0 to 1.
 */
export function pickServing<T extends Instance>(
  instances: readonly T[],
  filter: InstanceFilter,
  draw: number,
): T | undefined {
  return pickByWeight(
    instances.filter((one) => isServing(filter.status ? { ...one, status: 'up' } : one)),
    draw,
  );
}

/** The result is unique because neither part can contain a slash. */
export const instanceIdentity = ({ service, id }: { readonly service: string; readonly id: string }) =>
  `${service}/${id}`;

/** The ttl of a registration that gives none. */
export const REGISTRATION_TTL_MS = 15_000;
