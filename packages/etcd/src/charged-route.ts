import { type ClientId, keyCharge, type MemoryBudget } from '@muster/admission';
import { tooManyRequests } from './messages/status.ts';
import type { UnaryRoute } from './routes.ts';

/** Smaller requests are bounded well enough by the limits on pending reads and writes. */
export const FREE_BYTES = 16 * 1024;

/** Returns a route that charges one request of `length` bytes to its client for as long as the store works on it. */
export function chargedRoute(
  route: UnaryRoute,
  length: number,
  budget: MemoryBudget,
  clientId: ClientId,
): UnaryRoute {
  if (route.method.duration === 'blocking') {
    const bytes = keyCharge(length);
    return bytes === 0 ? route : { ...route, call: evictable(route, bytes, budget, clientId) };
  }
  if (length <= FREE_BYTES && route.method.decodedBytes === undefined) return route;
  return { ...route, call: reserved(route, length, budget, clientId) };
}

/** A wait for a lock or an election can last forever, and aborting it frees its request. */
function evictable(
  route: UnaryRoute,
  bytes: number,
  budget: MemoryBudget,
  clientId: ClientId,
): UnaryRoute['call'] {
  return async (request, options) => {
    const evicted = new AbortController();
    const share = budget.share(clientId, () => evicted.abort());
    if (!share.hold(bytes)) throw tooManyRequests();
    const signal = options.signal ? AbortSignal.any([options.signal, evicted.signal]) : evicted.signal;
    try {
      return await route.call(request, { ...options, signal });
    } catch (thrown) {
      throw evicted.signal.aborted ? tooManyRequests() : thrown;
    } finally {
      share.hold(0);
    }
  };
}

/** A queued read or a proposed write cannot be taken back, so it is refused before it starts or not at all. */
function reserved(
  route: UnaryRoute,
  length: number,
  budget: MemoryBudget,
  clientId: ClientId,
): UnaryRoute['call'] {
  return async (request, options) => {
    const bytes = length + (route.method.decodedBytes?.(request) ?? 0);
    if (bytes <= FREE_BYTES) return await route.call(request, options);
    const release = budget.reserve(clientId, bytes);
    if (release === undefined) throw tooManyRequests();
    try {
      return await route.call(request, options);
    } finally {
      release();
    }
  };
}
