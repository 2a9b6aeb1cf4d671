/** An opaque handle for a scheduled callback. */
export type Timer = { readonly cancelled: boolean };

/** The port for time. `nowMs` is monotonic within a process; `wallMs` is milliseconds since 1970. */
export interface Clock {
  nowMs(): number;
  wallMs(): number;
  /** The CPU time of this thread in milliseconds, if the platform reports it. */
  busyMs?(): number;
  /** Calls `run` once, `delayMs` from now at the earliest. */
  schedule(delayMs: number, run: () => void): Timer;
  cancel(timer: Timer): void;
  /** Calls `run` in a later iteration of the event loop, after pending I/O has been processed. */
  defer(run: () => void): void;
}

/** The longest delay that `setTimeout` accepts (24.8 days). With a longer one it fires at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/** Builds timers of any length on a platform's `setTimeout` and `clearTimeout`. */
export function longTimers<Handle>(
  set: (run: () => void, delayMs: number) => Handle,
  clear: (handle: Handle) => void,
): Pick<Clock, 'schedule' | 'cancel'> {
  type LongTimer = { cancelled: boolean; handle: Handle };
  return {
    schedule(delayMs, run) {
      const wait = (leftMs: number): Handle => {
        if (leftMs <= TIMEOUT_MS_MAX) return set(run, leftMs);
        return set(() => {
          timer.handle = wait(leftMs - TIMEOUT_MS_MAX);
        }, TIMEOUT_MS_MAX);
      };
      // Round up: platforms truncate fractions, and a timer must not fire before its deadline.
      const timer: LongTimer = { cancelled: false, handle: wait(Math.max(0, Math.ceil(delayMs))) };
      return timer;
    },
    cancel(timer) {
      const own = timer as LongTimer;
      own.cancelled = true;
      clear(own.handle);
    },
  };
}
