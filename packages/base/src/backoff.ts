import type { Chance } from './prng.ts';

type BackoffOptions = { readonly firstMs: number; readonly maxMs: number };

/** Full-jitter exponential backoff: a delay in [firstMs / 2, min(maxMs, firstMs * 2^attempt)]. Pure. */
export function backoffDelayMs(options: BackoffOptions, attempt: number, prng: Chance): number {
  const cap = Math.min(options.maxMs, options.firstMs * 2 ** Math.min(attempt, 64));
  const floor = Math.min(cap, options.firstMs / 2);
  return Math.round(floor + prng.float() * (cap - floor));
}

/** The first pause is about as long as a few reads and writes, and the last one leaves room for hundreds of writers. */
const CONFLICT_BACKOFF: BackoffOptions = { firstMs: 20, maxMs: 1000 };

/** The pause of a compare-and-set loop that has had `conflicts` before this one. Without it, all losers would collide again. */
export function conflictPauseMs(conflicts: number, prng: Chance): number {
  return backoffDelayMs(CONFLICT_BACKOFF, 2 * conflicts, prng);
}
