import type { Clock, Timer } from '@muster/base';

/** The browser's clock. Its timers are limited to 24 days. */
export const browserClock: Clock = {
  // This time is monotonic.
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  schedule: (delayMs, run) => setTimeout(run, Math.ceil(delayMs)) as unknown as Timer,
  cancel: (timer) => clearTimeout(timer as unknown as number),
  defer: (run) => void setTimeout(run, 0),
};
