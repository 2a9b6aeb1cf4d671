import { type Clock, longTimers } from '@muster/base';
import { detached } from './trace-context.ts';

/** The real clock of the process. `nowMs` is monotonic. A timer belongs to no trace, because it may serve many requests. */
export const nodeClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  ...longTimers(
    (run, delayMs) => detached(() => setTimeout(run, delayMs)),
    (handle) => clearTimeout(handle),
  ),
  defer: (run) => void detached(() => setImmediate(run)),
};
