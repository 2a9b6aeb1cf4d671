import { setTimeout as sleep } from 'node:timers/promises';
import { onAbort } from '@muster/base';

/** Node's timers fire at once if their delay is longer than this. */
const SLEEP_MS_MAX = 2 ** 31 - 1;

/** Returns early, without an error, when the signal aborts. */
export async function pause(ms: number, signal: AbortSignal): Promise<void> {
  try {
    let leftMs = ms;
    for (; leftMs > SLEEP_MS_MAX; leftMs -= SLEEP_MS_MAX) await sleep(SLEEP_MS_MAX, undefined, { signal });
    await sleep(leftMs, undefined, { signal });
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

/** Resolves when the signal aborts. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => onAbort(signal, resolve));
}
