/** Decides which instances get calls, and in which order callers fall back to the others. */
import { parseUrl } from '@muster/contract';
import type { KnownInstance } from './instance.ts';

type Deciding = Partial<Pick<KnownInstance, 'status' | 'health' | 'weight' | 'url' | 'address' | 'port'>>;

/**
 * Decides whether an instance gets calls: it is up, not critical, has a weight above 0, and has a URL or both an address
 * and a port. Pass it with its override applied, as in an `KnownInstance`. The SDK calls others only if none is serving.
 */
export function isServing({ status, health, weight = 1, url, address, port }: Deciding): boolean {
  const isReachable = url !== undefined || (address !== undefined && port !== undefined);
  return status === 'up' && health !== 'critical' && weight > 0 && isReachable;
}

/** A worker or a job never has an address, and a server may have none while it starts. */
export const hasAddress = ({ url, address, port }: Deciding): boolean =>
  (url ?? address ?? port) !== undefined;

/** Decides whether an instance works without taking calls, as a worker does: it is up, not critical, and has no address. */
export function isRunning(instance: Deciding): boolean {
  return instance.status === 'up' && instance.health !== 'critical' && !hasAddress(instance);
}

/** Leaves out the instances of other clusters, unless there are only such. */
export function preferLocal<T extends Pick<KnownInstance, 'cluster'>>(instances: readonly T[]): readonly T[] {
  const isLocal = ({ cluster }: T) => cluster === undefined;
  return instances.every(isLocal) || !instances.some(isLocal) ? instances : instances.filter(isLocal);
}

/** Slow start raises a weight in this many steps, so that every step is worth an update of a proxy. */
const WARMUP_STEPS = 10;

type Warming = Pick<KnownInstance, 'warmup' | 'servingSince'>;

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

/** The priority levels, best first. A level is used only if the better levels have no instance left for the request. */
export const PRIORITIES = [
  'serving',
  'remote',
  'suspect',
  'critical',
  'draining',
  'draining and critical',
  'remote and critical',
  'remote and draining',
  'remote and draining and critical',
  'failing',
  'remote and failing',
  // No call goes to these. Clients that connect by themselves cannot wait for a confirmation, and so get them if nothing else is left.
  'unconfirmed',
] as const;
export type Priority = (typeof PRIORITIES)[number];

/** Returns why an instance cannot be called even as a last resort, or `undefined` if it can. */
export function explainExclusion({ status, weight, url, silent }: KnownInstance): string | undefined {
  if (silent) return 'it has expired in the registry, and does not answer';
  if (status !== 'up' && status !== 'draining') return `its status is ${status}`;
  if (weight <= 0) return 'its weight is 0';
  if (url === undefined) return 'it has no url';
  // A direct write to the store bypasses the registry's validation.
  return parseUrl(url) ? undefined : `${url} is not a valid url`;
}

export function getPriority(instance: KnownInstance): Priority {
  if (instance.unconfirmed) return 'unconfirmed';
  const state = getState(instance);
  if (instance.cluster !== undefined) return state === 'serving' ? 'remote' : `remote and ${state}`;
  return state === 'serving' && instance.suspect && !instance.trusted ? 'suspect' : state;
}

function getState(instance: KnownInstance) {
  // An instance that is stopped before it was ever ready drains too.
  if (instance.status === 'draining')
    return instance.health === 'critical' ? 'draining and critical' : 'draining';
  return isServing(instance) ? 'serving' : 'critical';
}
