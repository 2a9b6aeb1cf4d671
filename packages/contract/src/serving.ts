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

/** Slow start raises a weight in this many steps, so that every step is worth an update of a proxy. */
const WARMUP_STEPS = 10;

type Warming = Pick<Instance, 'warmup' | 'servingSince'>;

/**
 * Returns the part of its weight that an instance has during slow start, from 0.1 to 1, and the time until that next rises,
 * which is infinite at 1. `wallMs` is the time since 1970.
 */
export function computeSlowStart({ warmup, servingSince }: Warming, wallMs: number) {
  const stepMs = ((warmup ?? 0) * 1000) / WARMUP_STEPS;
  const passedMs = warmup ? wallMs - Date.parse(servingSince ?? '') : Number.NaN;
  const step = Math.max(1, Math.floor(passedMs / stepMs));
  // A time that is further ahead than the warm-up is long comes from a wrong clock.
  if (!(step < WARMUP_STEPS && passedMs > -WARMUP_STEPS * stepMs)) return WARM;
  return { part: step / WARMUP_STEPS, risesInMs: (step + 1) * stepMs - passedMs };
}

const WARM = { part: 1, risesInMs: Number.POSITIVE_INFINITY };

/**
 * Picks by weight among the instances that have passed `filter` and get calls. A filter by status takes the place of
 * `up`. `draw` is a random number from 0 to 1.
 */
export function pickServing<T extends Instance>(
  instances: readonly T[],
  filter: InstanceFilter,
  draw: number,
  wallMs = Date.now(),
): T | undefined {
  const serving = instances.filter((one) => isServing(filter.status ? { ...one, status: 'up' } : one));
  const weighted = serving.map((one) => ({ one, weight: one.weight * computeSlowStart(one, wallMs).part }));
  return pickByWeight(weighted, draw)?.one;
}

/** The result is unique because no part can contain a slash. */
export const instanceIdentity = ({ service, id, lane }: Pick<Instance, 'service' | 'id' | 'lane'>) =>
  lane ? `${service}/${id}/${lane}` : `${service}/${id}`;

/** The ttl of a registration that gives none. */
export const REGISTRATION_TTL_MS = 15_000;
