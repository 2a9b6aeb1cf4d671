import { type Clock, longTimers } from '@muster/base';
import { forgetHandle, trackHandle } from './background-handles.ts';
import { detached } from './trace-context.ts';

/** The real clock of the process. `nowMs` is monotonic. A timer belongs to no trace, because it may serve many requests. */
export const nodeClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  ...longTimers(
    (run, delayMs) => {
      const fire = () => {
        forgetHandle(timer);
        run();
      };
      const timer = detached(() => setTimeout(fire, delayMs));
      trackHandle(timer);
      return timer;
    },
    (timer) => {
      forgetHandle(timer);
      clearTimeout(timer);
    },
  ),
  defer: (run) => void detached(() => setImmediate(run)),
};

/** The same clock for the steps of a shutdown, whose timers keep the process alive even after a signal. */
export const foregroundClock: Clock = {
  ...nodeClock,
  ...longTimers(
    (run, delayMs) => setTimeout(run, delayMs),
    (timer) => clearTimeout(timer),
  ),
};
