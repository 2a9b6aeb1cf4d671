/** Carries the lane of a request that a registered server is handling to the calls that it makes for it. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { IncomingMessage } from 'node:http';
import { readLane } from '@muster/calls';
import { isLaneName } from '@muster/contract';

/** Copies of the SDK share this, because one may register the server and another make the calls. */
const shared = globalThis as { [key: symbol]: AsyncLocalStorage<string | undefined> };
const storage = (shared[Symbol.for('muster.lane')] ??= new AsyncLocalStorage());

/** Returns the lane of the request that is being handled, if it has one. */
export const getCurrentLane = (): string | undefined => storage.getStore();

/** Runs a server's listeners for a request. It costs a process nothing until its first request in a lane. */
export function runInLane<T>(request: IncomingMessage, handle: () => T): T {
  const named = readLane(request.headers.baggage?.toString());
  const lane = named !== undefined && isLaneName(named) ? named : undefined;
  if (lane === undefined) return storage.getStore() === undefined ? handle() : storage.run(undefined, handle);
  // The events of a body come from the connection, which other requests share.
  const emit = request.emit.bind(request) as (...event: unknown[]) => boolean;
  request.emit = (...event: unknown[]) => storage.run(lane, emit, ...event);
  return storage.run(lane, handle);
}
