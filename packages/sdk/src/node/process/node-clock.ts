import { type Clock, longTimers } from '@muster/base';

/** The real clock of the process. `nowMs` is monotonic. */
export const nodeClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  ...longTimers(
    (run, delayMs) => setTimeout(run, delayMs),
    (handle) => clearTimeout(handle),
  ),
  defer: (run) => void setImmediate(run),
};
