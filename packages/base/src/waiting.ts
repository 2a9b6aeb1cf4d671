import type { Clock } from './clock.ts';

/** Calls `listener` when the signal fires, or at once if it has fired already. Returns a function that stops listening. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted) listener();
  else signal?.addEventListener('abort', listener, { once: true });
  return () => signal?.removeEventListener('abort', listener);
}

/** Resolves after `ms`, or at once when the signal fires. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  if (ms <= 0 || signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const done = () => {
      clock.cancel(timer);
      off();
      resolve();
    };
    const timer = clock.schedule(ms, done);
    const off = onAbort(signal, done);
  });
}

/** Settles like `promise`, but resolves with `undefined` if that takes longer than `ms`. */
export function waitAtMost<T>(clock: Clock, ms: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.schedule(ms, () => resolve(undefined));
    const cancel = () => clock.cancel(timer);
    promise.then(cancel, cancel);
    promise.then(resolve, reject);
  });
}

/** Resolves when a response takes more output, or its client has left. */
export function drainedOrClosed(
  res: Record<'on' | 'off', (event: 'drain' | 'close', listener: () => void) => unknown>,
): Promise<void> {
  return new Promise((resolve) => {
    const settle = (): void => {
      res.off('drain', settle);
      res.off('close', settle);
      resolve();
    };
    res.on('drain', settle);
    res.on('close', settle);
  });
}

/** Calls `run` every `periodMs`. Returns the function that stops it. */
export function repeat(clock: Clock, periodMs: number, run: () => void): () => void {
  let timer = clock.schedule(periodMs, function again() {
    timer = clock.schedule(periodMs, again);
    run();
  });
  return () => clock.cancel(timer);
}

/** Lets tasks wait for a change that can happen many times. A wait that has ended leaves nothing behind. */
export class Waiters {
  readonly #waiting = new Set<() => void>();

  /** Resolves at the next `wake`, after `ms`, or when the signal fires. */
  wait(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const finish = () => {
        this.#waiting.delete(finish);
        clock.cancel(timer);
        off();
        resolve();
      };
      this.#waiting.add(finish);
      const timer = clock.schedule(ms, finish);
      const off = onAbort(signal, finish);
    });
  }

  wake(): void {
    for (const finish of this.#waiting) finish();
  }
}
