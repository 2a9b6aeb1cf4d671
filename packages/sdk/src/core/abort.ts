import { onAbort } from '@muster/base';
import { abortedError } from './errors.ts';

/** Settles like `promise`, but rejects with `ABORTED` as soon as the signal fires. */
export function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return new Promise((resolve, reject) => {
    const off = onAbort(signal, () => reject(abortedError(signal as AbortSignal)));
    void promise.then(resolve, reject).then(off);
  });
}
