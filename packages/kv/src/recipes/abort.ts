import { onAbort as onSignal } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '../api/call.ts';

/** Returns the signal's reason if it is a `KvError`, such as a deadline, and CANCELED otherwise. */
function getReason(signal: AbortSignal): KvError {
  return signal.reason instanceof KvError ? signal.reason : new KvError('CANCELED');
}

export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw getReason(signal);
}

/** Calls `run` on abort, or at once if the signal has already fired. Returns a function that stops listening. */
export function onAbort(signal: AbortSignal | undefined, run: (reason: KvError) => void): () => void {
  return onSignal(signal, () => run(getReason(signal as AbortSignal)));
}

/**
 * Returns options for a call whose outcome must be learnt even if the client has gone. The signal, the deadline and the
 * `aborted` flag would leave it unknown, so they are dropped. The caller's identity stays, for fair scheduling.
 */
export function uncancelable({
  signal: _,
  timeoutMs: __,
  caller,
  ...rest
}: EtcdCallOptions): EtcdCallOptions {
  return caller === undefined
    ? rest
    : { ...rest, caller: { connection: caller.connection, address: caller.address, aborted: false } };
}
