import { hostAndPort } from './instance-address.ts';
import type { Instance } from './resources.ts';

type Deciding = Partial<Pick<Instance, 'status' | 'health' | 'weight' | 'url' | 'address' | 'port'>>;

/**
 * Decides whether an instance gets calls: it is up, not critical, has a weight above 0, and has a URL or both an address
 * and a port. Pass it with its override applied, as in an `Instance`. The SDK calls others only if none is serving.
 */
export function isServing({ status, health, weight = 1, url, address, port }: Deciding): boolean {
  const isReachable = url !== undefined || (address !== undefined && port !== undefined);
  return status === 'up' && health !== 'critical' && weight > 0 && isReachable;
}

/** Leaves out the instances of other clusters, unless there are only such. */
export function preferLocal<T extends Pick<Instance, 'cluster'>>(instances: readonly T[]): readonly T[] {
  const isLocal = ({ cluster }: T) => cluster === undefined;
  return instances.every(isLocal) || !instances.some(isLocal) ? instances : instances.filter(isLocal);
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

/** The result is unique because no part can contain a slash. */
export const instanceIdentity = ({ service, id, lane }: Pick<Instance, 'service' | 'id' | 'lane'>) =>
  lane ? `${service}/${id}/${lane}` : `${service}/${id}`;

/** The ttl of a registration that gives none. */
export const REGISTRATION_TTL_MS = 15_000;

const EXACT_WORD = /^(service|version|zone|origin|host|tag)=./;

/** Returns a test of whether all words occur in what is known of an instance, in any case. A word like `zone=a` is exact. */
export function compileSearch(search: string): (instance: Instance) => boolean {
  const words = (search.toLowerCase().match(/\S+/g) ?? []).map((word) =>
    EXACT_WORD.test(word) ? ` ${word} ` : word,
  );
  if (words.length === 0) return () => true;
  return (instance) => {
    const { service, id, url, address, port, version, zone, status, health, tags, metadata } = instance;
    const named = Object.entries({
      service,
      version,
      zone,
      origin: instance.origin,
      host: hostAndPort(instance)?.host,
    });
    const parts = [
      id,
      url,
      port && `${address}:${port}`,
      instance.malformed ? 'malformed' : status,
      health,
      isServing(instance) ? 'serving' : '',
      ...tags.map((tag) => `tag=${tag}`),
      ...named.map(([name, value]) => value && `${name}=${value}`),
      // The prefix keeps metadata named `zone` from passing for the instance's zone.
      ...Object.entries(metadata).map(([name, value]) => `meta.${name}=${value}`),
    ];
    const text = ` ${parts.join(' ')} `.toLowerCase();
    return words.every((word) => text.includes(word));
  };
}
