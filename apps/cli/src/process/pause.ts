import { onAbort, sleep } from '@muster/base';
import { NodeClock } from '@muster/process';

/** Returns early, without an error, when the signal aborts. Otherwise even a pause of 0 lets the event loop turn. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return sleep(new NodeClock(), Math.max(ms, 1), signal);
}

/** Resolves when the signal aborts. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => onAbort(signal, resolve));
}
