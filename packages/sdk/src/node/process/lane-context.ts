/** Carries the lane of a request that a registered server is handling to the calls that it makes for it. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { readLane } from '@muster/calls';
import { isLaneName } from '@muster/contract';

type Emitter = { emit(event: string | symbol, ...values: unknown[]): boolean };

/** Copies of the SDK share this, because one may register the server and another make the calls. */
const shared = globalThis as { [key: symbol]: { storage?: AsyncLocalStorage<string | undefined> } };
/** The storage is created at the first request in a lane, so that lanes cost other processes nothing. */
const context = (shared[Symbol.for('muster.lane')] ??= {});

/** Returns the lane of the request that is being handled, if it has one. */
export const getCurrentLane = (): string | undefined => context.storage?.getStore();

/** Runs work that outlives the request that happens to start it. */
export const runOutsideLanes = <T>(run: () => T): T =>
  context.storage ? context.storage.run(undefined, run) : run();

/** Runs a server's listeners for a request. `values` are their arguments, such as the request and the response. */
export function runInLane<T>(baggage: unknown, values: readonly unknown[], handle: () => T): T {
  const named = readLane(baggage?.toString());
  const lane = named !== undefined && isLaneName(named) ? named : undefined;
  if (lane !== undefined) context.storage ??= new AsyncLocalStorage();
  if (!context.storage) return handle();
  for (const value of values) bindToLane(value, lane);
  return context.storage.run(lane, handle);
}

/** Makes the listeners of a request run in its lane. Its events come from a connection, which requests of other lanes share. */
export function bindToLane(value: unknown, lane: string | undefined): void {
  const { storage } = context;
  const emitter = value as Emitter | undefined;
  if (!storage || typeof emitter?.emit !== 'function') return;
  const emit = emitter.emit.bind(emitter);
  emitter.emit = (event, ...values) => {
    if (event === 'response') bindToLane(values[0], lane);
    return storage.run(lane, emit, event, ...values);
  };
}
