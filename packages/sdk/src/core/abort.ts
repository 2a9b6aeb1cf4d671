import { abortedError } from './errors.ts';
import type { Off } from './events.ts';

/** Calls `listener` when the signal fires, or at once if it has fired already. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): Off {
  if (signal?.aborted) listener();
  signal?.addEventListener('abort', listener);
  return () => signal?.removeEventListener('abort', listener);
}

/** Settles like `promise`, but rejects with `ABORTED` as soon as the signal fires. */
export function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return new Promise((resolve, reject) => {
    const off = onAbort(signal, () => reject(abortedError(signal as AbortSignal)));
    void promise.then(resolve, reject).then(off);
  });
}
