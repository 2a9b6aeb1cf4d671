import { type Clock, longTimers, type Timer } from '@muster/base';
import { deferWork } from './deferred-work.ts';

const timers = longTimers(
  (run, delayMs) => setTimeout(run, delayMs),
  (handle) => clearTimeout(handle),
);

/** The real clock. Its timers keep the process alive. */
export class NodeClock implements Clock {
  nowMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  busyMs(): number {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1000;
  }

  schedule(delayMs: number, run: () => void): Timer {
    return timers.schedule(delayMs, run);
  }

  cancel(timer: Timer): void {
    timers.cancel(timer);
  }

  defer(run: () => void): void {
    deferWork(run);
  }
}

/** The clock of this thread. What shares it also shares one scheduler. */
export const nodeClock: Clock = new NodeClock();
