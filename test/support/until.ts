import { setImmediate, setTimeout } from 'node:timers/promises';

/** The limit is generous enough for a busy machine, and ends a wait before the runner ends the test's file. */
const TIMEOUT_MS = 50_000;
/** What happens inside this process needs only a few iterations of the event loop. */
const EAGER_POLLS = 20;
const PAUSE_MS_MAX = 25;

/**
 * Polls `probe` until it neither returns `false` nor throws, and resolves with its result. Use it only where there is no
 * event to await. After 50 seconds it rejects with the probe's source, and with its last error as the cause.
 */
export async function until<T>(probe: () => T | false | Promise<T | false>): Promise<T> {
  const deadline = performance.now() + TIMEOUT_MS;
  let cause: unknown;
  for (let polls = 0; performance.now() < deadline; polls++) {
    try {
      const result = await probe();
      if (result !== false) return result;
    } catch (error) {
      cause = error;
    }
    await (polls < EAGER_POLLS ? setImmediate() : setTimeout(Math.min(polls - EAGER_POLLS, PAUSE_MS_MAX)));
  }
  throw new Error(`this did not come true in ${TIMEOUT_MS} ms: ${probe}`, { cause });
}
