import type { Clock } from '@muster/base';

/** Smaller jumps of the wall clock are treated as adjustments or rounding. */
const JUMP_MS = 50;

/**
 * Returns a clock that includes the time that the machine slept, by following forward jumps of the wall clock. Its
 * timers do not include that time, so users must poll it.
 */
export function suspendAwareClock(clock: Clock): Clock {
  const ahead = (): number => {
    const wallMs = clock.wallMs();
    return wallMs - clock.nowMs();
  };
  /** A pause between the two clock readings makes the offset too small, so it is measured twice. */
  const surelyAhead = (): number => Math.max(ahead(), ahead());
  let sleptMs = 0;
  let aheadMs = surelyAhead();
  const nowMs = (): number => {
    const leapMs = surelyAhead() - aheadMs;
    if (leapMs > JUMP_MS) sleptMs += leapMs;
    aheadMs += leapMs;
    return clock.nowMs() + sleptMs;
  };
  return {
    nowMs,
    wallMs: () => clock.wallMs(),
    schedule: (delayMs, run) => clock.schedule(delayMs, run),
    cancel: (timer) => clock.cancel(timer),
    defer: (run) => clock.defer(run),
  };
}
