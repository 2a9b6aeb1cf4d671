import type { Off } from '@muster/contract/client';
import type { KnownInstance, SourceChange } from '@muster/services';
import type { RoutedRequest } from '../route/route.ts';
import type { CallClock } from './connect-timer.ts';
import { ExpectedInstances, PHASE_MS } from './expected-instances.ts';

/** While no instance is expected, a call waits at most this long. Once an outage has lasted as long, further calls fail at once. */
const WAIT_MS = 5_000;
/** No call waits longer, however many instances are expected one after another. */
const WAIT_MAX_MS = PHASE_MS.announced;
/** After one failed start, a supervisor may restore the previous version. A second one shows a crash loop. */
const FAILED_STARTS_MAX = 2;
const RETRY_EVERY_MS = 50;
const WAITING_MAX = 4_096;

/** A call's wait for an instance, which lasts through the call's retries. */
export type InstanceWait = {
  readonly sinceMs: number;
  /** The service's count of failed starts when the wait began. */
  readonly failedStarts: number;
  /** When the wait ends, unless the instances change. */
  untilMs: number;
};

type WaitingCall = Pick<RoutedRequest, 'getHeader'> & {
  instanceWait?: InstanceWait;
  /** The caller's own time limit. */
  readonly timeLimitMs?: number | undefined;
  /** Whether the caller has left. */
  readonly isAbandoned?: boolean;
  /** Calls the listener when the caller's signal aborts. */
  onAbort?(listener: () => void): Off;
};

type Waiter = {
  readonly call: WaitingCall;
  readonly wait: InstanceWait;
  readonly retry: () => void;
  readonly giveUp: (remark: string) => void;
};

/** Holds the calls that have reached nobody. They try again one at a time, so their number raises neither the rate of attempts nor the cost. */
export class WaitingCalls {
  isOpen = false;
  readonly #clock: CallClock;
  readonly #expected = new ExpectedInstances();
  /** The waiters in the order of their turns. Each has a function that removes its timer and its listener. */
  readonly #waiting = new Map<Waiter, Off>();
  /** When an instance last deregistered or went down. It may be restarting. */
  #leftAtMs = Number.NEGATIVE_INFINITY;
  #outage: { readonly sinceMs: number; readonly seenAtMs: number } | undefined;
  #mayAllRetry = false;
  #isRetryScheduled = false;

  constructor(clock: CallClock) {
    this.#clock = clock;
  }

  /** Takes an instance's latest registration, and the one before it. */
  setInstance(instance: KnownInstance, before: KnownInstance | undefined): void {
    const { status } = instance;
    // A supervisor marks a crashed instance as down before it deregisters the instance and starts another.
    if (status === 'down' && before && before.status !== 'down') this.#noteDeparture(instance);
    if (status === 'up' || status === 'starting') this.endOutage();
    if (this.#expected.set(instance, this.#clock.nowMs())) this.#letAllRetry();
  }

  removeInstance({ instance, reason }: SourceChange['removed'][number]): void {
    if (reason === 'deregistered') this.#noteDeparture(instance);
    if (this.#expected.delete(instance, true)) this.#letAllRetry();
  }

  /** Lets all calls try again, because an instance has accepted a connection or has registered. */
  endOutage(): void {
    this.#outage = undefined;
    this.#letAllRetry();
  }

  /** Returns false if no instance is expected soon. Otherwise it later calls `retry`, or `giveUp` with the end of an error message. */
  add(call: WaitingCall, wasRefused: boolean, retry: () => void, giveUp: (remark: string) => void): boolean {
    const nowMs = this.#clock.nowMs();
    // Without calls, the end of an outage goes unnoticed.
    const sinceMs = this.#outage && nowMs - this.#outage.seenAtMs < WAIT_MS ? this.#outage.sinceMs : nowMs;
    this.#outage = { sinceMs, seenAtMs: nowMs };

    const goneAtMs = wasRefused ? sinceMs : this.#leftAtMs;
    const isWorthWaiting = nowMs < Math.max(goneAtMs + WAIT_MS, this.#expected.findDeadlineMs(call));
    const { failedStarts } = this.#expected;
    if (this.isOpen && isWorthWaiting)
      call.instanceWait ??= { sinceMs: nowMs, untilMs: nowMs + WAIT_MS, failedStarts };
    if (!call.instanceWait) return false;

    this.#enqueue({ call, wait: call.instanceWait, retry, giveUp });
    // The head of the queue makes room, because its caller may have left long ago: `fetch` does not tell.
    if (this.#waiting.size > WAITING_MAX) this.#giveUp(this.#head as Waiter);
    return true;
  }

  get #head(): Waiter | undefined {
    return this.#waiting.keys().next().value;
  }

  #noteDeparture({ lane, suspect }: KnownInstance): void {
    if (!lane && !suspect) this.#leftAtMs = this.#clock.nowMs();
  }

  #letAllRetry(): void {
    this.#mayAllRetry = this.#waiting.size > 0;
  }

  #enqueue(waiter: Waiter): void {
    const timer = this.#clock.schedule(this.#updateTimeLeft(waiter), () => this.#resume(waiter));
    const offAbort = waiter.call.onAbort?.(() => this.#giveUp(waiter));
    this.#waiting.set(waiter, () => {
      this.#clock.cancel(timer);
      offAbort?.();
    });
    this.#scheduleRetry();
  }

  /** Returns whether the waiter was still in the queue. */
  #dequeue(waiter: Waiter): boolean {
    this.#waiting.get(waiter)?.();
    return this.#waiting.delete(waiter);
  }

  /** Adapts a wait to the instances that are expected now, and returns the milliseconds that are left of it. */
  #updateTimeLeft({ call, wait }: Waiter): number {
    const isCrashLoop = this.#expected.failedStarts - wait.failedStarts >= FAILED_STARTS_MAX;
    if (!this.isOpen || call.isAbandoned || isCrashLoop) return 0;

    // A wait outlasts the instance that it was for, because a successor may be listed a moment later.
    const nowMs = this.#clock.nowMs();
    const graceUntilMs = Math.min(wait.untilMs, nowMs + WAIT_MS);
    wait.untilMs = Math.max(graceUntilMs, this.#expected.findDeadlineMs(call));

    const limitMs = Math.min(call.timeLimitMs ?? WAIT_MAX_MS, WAIT_MAX_MS);
    const endMs = Math.min(wait.untilMs, wait.sinceMs + limitMs);
    return Math.max(0, Math.ceil(endMs - nowMs));
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled || this.#waiting.size === 0) return;

    this.#isRetryScheduled = true;
    this.#clock.schedule(RETRY_EVERY_MS, () => this.#retryNext());
  }

  #retryNext(): void {
    const due = this.#mayAllRetry || !this.isOpen ? [...this.#waiting.keys()] : [this.#head];
    this.#mayAllRetry = false;
    this.#isRetryScheduled = false;

    for (const waiter of due) if (waiter) this.#resume(waiter);
    this.#scheduleRetry();
  }

  #resume(waiter: Waiter): void {
    if (this.#updateTimeLeft(waiter) === 0) this.#giveUp(waiter);
    else if (this.#dequeue(waiter)) waiter.retry();
  }

  #giveUp(waiter: Waiter): void {
    const waitedMs = Math.floor(this.#clock.nowMs() - waiter.wait.sinceMs);
    if (this.#dequeue(waiter)) waiter.giveUp(`, after waiting ${waitedMs} ms for an instance`);
  }
}
