import { type Clock, longTimers } from '@muster/base';

/** Real timers that keep no process alive. A connection does that itself while it has calls. */
export const backgroundTimers: Pick<Clock, 'schedule' | 'cancel'> = longTimers(
  (run, delayMs) => setTimeout(run, delayMs).unref(),
  (handle) => clearTimeout(handle),
);
