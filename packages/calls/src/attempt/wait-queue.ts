import type { CallClock } from './connect-timer.ts';

/** A call waits at most this long for an instance. Once an outage has lasted as long, further calls fail at once. */
const WAIT_MS = 5_000;
/** While an instance is starting, calls wait until the outage has lasted this long. */
const START_MS = 60_000;
const RETRY_EVERY_MS = 50;
const WAITING_MAX = 4_096;

type WaitingCall = { waitingSinceMs?: number; isOverdue?(waitedMs: number): boolean };

/** Holds the calls that have reached nobody. They try again one at a time, so their number does not raise the rate of attempts. */
export class WaitQueue {
  /** The identities of the instances with the status `starting`. */
  readonly starting = new Set<string>();
  /** When an instance last deregistered or went down. It may be restarting. */
  leftAtMs = Number.NEGATIVE_INFINITY;
  isOpen = false;
  readonly #clock: CallClock;
  readonly #waiting: { call: WaitingCall; retry(): void; giveUp(remark: string): void }[] = [];
  #outage: { readonly sinceMs: number; readonly seenAtMs: number } | undefined;
  #mayAllRetry = false;

  constructor(clock: CallClock) {
    this.#clock = clock;
  }

  /** Lets all calls try again, because an instance has accepted a connection or has registered. */
  endOutage(): void {
    this.#outage = undefined;
    this.#mayAllRetry = this.#waiting.length > 0;
  }

  /** Returns false if no instance is expected soon. Otherwise it later calls `retry`, or `giveUp` with the end of an error message. */
  add(call: WaitingCall, wasRefused: boolean, retry: () => void, giveUp: (remark: string) => void): boolean {
    const nowMs = this.#clock.nowMs();
    const isStarting = this.starting.size > 0;
    // Without calls, the end of an outage goes unnoticed.
    const sinceMs = this.#outage && nowMs - this.#outage.seenAtMs < WAIT_MS ? this.#outage.sinceMs : nowMs;
    this.#outage = { sinceMs, seenAtMs: nowMs };

    const goneAtMs = wasRefused ? sinceMs : this.leftAtMs;
    const untilMs = isStarting ? sinceMs + START_MS : goneAtMs + WAIT_MS;
    if (this.isOpen && nowMs < untilMs && this.#waiting.length < WAITING_MAX) call.waitingSinceMs ??= nowMs;
    if (call.waitingSinceMs === undefined) return false;

    this.#waiting.push({ call, retry, giveUp });
    if (this.#waiting.length === 1) this.#clock.schedule(RETRY_EVERY_MS, this.#resume);
    return true;
  }

  readonly #resume = (): void => {
    const mayAllRetry = this.#mayAllRetry;
    const first = this.#waiting.splice(0, 1);
    this.#mayAllRetry = false;
    for (const waiter of [...this.#waiting.splice(0), ...first]) {
      const waitedMs = Math.floor(this.#clock.nowMs() - (waiter.call.waitingSinceMs as number));
      if (!this.isOpen || waitedMs >= WAIT_MS || waiter.call.isOverdue?.(waitedMs))
        waiter.giveUp(`, after waiting ${waitedMs} ms for an instance`);
      else if (mayAllRetry || waiter === first[0]) waiter.retry();
      else this.add(waiter.call, false, waiter.retry, waiter.giveUp);
    }
  };
}
