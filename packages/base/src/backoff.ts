import type { Chance } from './prng.ts';

type BackoffOptions = { readonly firstMs: number; readonly maxMs: number };

/** Full-jitter exponential backoff: a delay in [firstMs / 2, min(maxMs, firstMs * 2^attempt)]. Pure. */
export function backoffDelayMs(options: BackoffOptions, attempt: number, prng: Chance): number {
  const cap = Math.min(options.maxMs, options.firstMs * 2 ** Math.min(attempt, 64));
  const floor = Math.min(cap, options.firstMs / 2);
  return Math.round(floor + prng.float() * (cap - floor));
}
