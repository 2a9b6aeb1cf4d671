import { Scheduler } from '@muster/admission';
import type { Clock } from '@muster/base';

/** Returns a scheduler that runs one step per slice, with pauses in which other things happen. */
export function slowScheduler(clock: Clock, iterationMs: number): Scheduler {
  return new Scheduler(
    {
      nowMs: () => clock.nowMs(),
      wallMs: () => clock.wallMs(),
      schedule: (delayMs, run) => clock.schedule(delayMs, run),
      cancel: (timer) => clock.cancel(timer),
      defer: (run) => void clock.schedule(iterationMs, run),
    },
    0,
  );
}
