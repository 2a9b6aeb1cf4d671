import { assert, type Clock } from '@muster/base';
import { KvError } from '@muster/contract';

/** One password for one name from one source. */
export type LoginAttempt = {
  /** How often it was sent. Services repeat their password, while a guesser has to try a new one each time. */
  times: number;
  /** When it was first sent, even if it was refused then. */
  readonly firstMs: number;
};

export type BackoffRules = {
  /** This many wrong passwords cause no delay. Each further one doubles the delay. */
  readonly free: number;
  /** The number of attempts that are checked concurrently. */
  readonly atOnce: number;
  readonly slowestMs: number;
};

type Waiting = {
  readonly attempt: LoginAttempt;
  /** The failures of its source, in a queue that several sources share. */
  readonly failures: number;
  readonly sinceMs: number;
  readonly begin: () => void;
  readonly refuse: (why: KvError) => void;
};

type Order = (a: Waiting, b: Waiting) => number;

const byRepeats: Order = (a, b) => b.attempt.times - a.attempt.times;
const bySeniority: Order = (a, b) => a.failures - b.failures || a.attempt.firstMs - b.attempt.firstMs;

/** The maximum number of attempts that wait in one queue. */
export const QUEUE_MAX = 256;
/** Clients give up after five seconds, so an attempt leaves the queue then. */
const PATIENCE_MS = 5000;
const DELAY_MS = 50;
/** The delay shrinks so that all waiting attempts are checked within this time, down to the minimum below. */
const CROWDED_MS = 4000;
const CROWDED_DELAY_MS_MIN = 200;

/**
 * Queues login attempts for one name, and slows down with every wrong password. Before the check, only repetition tells
 * a correct password from a guess. So the most repeated attempt goes first, and among equals the oldest. But whoever only
 * wants to keep others out can repeat too. So every second check goes to the source with the fewest failures, and there to
 * the attempt that was first sent longest ago.
 */
export class LoginBackoff {
  readonly #clock: Clock;
  readonly #rules: BackoffRules;
  /** The oldest attempt comes first. */
  readonly #waiting: Waiting[] = [];
  #failures = 0;
  #running = 0;
  #nextMs = 0;
  #isTimed = false;
  #started = 0;

  constructor(clock: Clock, rules: BackoffRules) {
    this.#clock = clock;
    this.#rules = rules;
  }

  get isEmpty(): boolean {
    return this.#running === 0 && this.#waiting.length === 0;
  }

  get failures(): number {
    return this.#failures;
  }

  get isSlowed(): boolean {
    return this.#failures >= this.#rules.free;
  }

  /** Resolves when the attempt may be checked; the caller must then call `leave`. Rejects with `TOO_MANY_LOGINS`. */
  enter(attempt: LoginAttempt, failures: number): Promise<void> {
    return new Promise((begin, refuse) => {
      this.#waiting.push({ attempt, failures, sinceMs: this.#clock.nowMs(), begin, refuse });
      this.#proceed();
      if (this.#waiting.length > QUEUE_MAX) this.#refuseOne();
    });
  }

  /** `wasCorrect` is `undefined` if the password could not be checked. */
  leave(wasCorrect: boolean | undefined): void {
    assert(this.#running > 0, 'a login attempt left a queue that it had not entered');
    this.#running--;
    if (wasCorrect === false) {
      this.#failures++;
      this.#nextMs = Math.max(this.#nextMs, this.#clock.nowMs() + this.#delayMs);
    }
    this.#proceed();
  }

  forgive(): void {
    this.#failures = 0;
    this.#nextMs = 0;
  }

  #proceed(): void {
    const now = this.#clock.nowMs();
    while ((this.#waiting[0]?.sinceMs ?? now) < now - PATIENCE_MS) this.#waiting.shift()?.refuse(tooMany());
    while (this.#waiting.length > 0 && this.#running < this.#rules.atOnce) {
      if (now < this.#nextMs) return this.#wakeAt(this.#nextMs);
      this.#running++;
      this.#nextMs = now + this.#delayMs;
      this.#take(this.#started++ % 2 === 0 ? byRepeats : bySeniority).begin();
    }
  }

  #wakeAt(ms: number): void {
    if (this.#isTimed) return;
    this.#isTimed = true;
    this.#clock.schedule(ms - this.#clock.nowMs(), () => {
      this.#isTimed = false;
      this.#proceed();
    });
  }

  /** Removes the attempt that comes first in this order, and among equals the oldest. */
  #take(order: Order): Waiting {
    let first = 0;
    for (const [i, waiting] of this.#waiting.entries()) {
      if (order(waiting, this.#waiting[first] as Waiting) < 0) first = i;
    }
    return this.#waiting.splice(first, 1)[0] as Waiting;
  }

  /** Refuses the least repeated attempt, but spares those whose clients have kept trying for long. */
  #refuseOne(): void {
    const patientMs = this.#clock.nowMs() - PATIENCE_MS;
    const patience = ({ attempt }: Waiting) => Math.max(0, patientMs - attempt.firstMs);
    this.#take((a, b) => patience(a) - patience(b) || byRepeats(b, a)).refuse(tooMany());
  }

  get #delayMs(): number {
    const beyond = this.#failures - this.#rules.free;
    if (beyond < 0) return 0;
    const crowded = Math.max(CROWDED_MS / (this.#waiting.length + 1), CROWDED_DELAY_MS_MIN);
    return Math.min(DELAY_MS * 2 ** beyond, this.#rules.slowestMs, crowded);
  }
}

export function tooMany(): KvError {
  return new KvError('TOO_MANY_LOGINS', {
    detail: 'too many logins are waiting for a password check: try again in a moment',
  });
}
