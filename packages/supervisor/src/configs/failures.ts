import type { EntryValue } from '../core/host.ts';

/** A service remembers this many failures. Only those of the latest versions matter. */
const FAILURES_MAX = 32;

/** Values that were tried together, and that a service cannot use. */
export type ValueFailure = {
  /** The `versions` of each value that was new. Any of them may be the cause. */
  readonly suspects: readonly string[];
  /** A value that is `refused` has changed nothing, and one that has `failed` was given to a program. */
  readonly state: 'refused' | 'failed';
  /** A clause that quotes no secret. */
  readonly reason: string;
};

/** The failures of one service, so that its replicas do not repeat them. */
export class Failures {
  #all: readonly ValueFailure[] = [];
  /** The failures since the last `forgive`. */
  #unforgiven: readonly ValueFailure[] = [];

  isSuspect({ versions }: EntryValue): boolean {
    return this.#all.some(({ suspects }) => suspects.includes(versions));
  }

  /** Returns false if the failure was known, and has not been forgiven. */
  add(failure: ValueFailure): boolean {
    if (this.#unforgiven.some((known) => haveSameSuspects(known, failure))) return false;
    this.#all = putLast(this.#all, failure);
    this.#unforgiven = putLast(this.#unforgiven, failure);
    return true;
  }

  /** Returns the failure of a value. It lapses once any of its suspects is not among the `current` versions, because the successor may be the repair. */
  find({ versions, isTrial }: EntryValue, current: readonly string[]): ValueFailure | undefined {
    const binding = isTrial ? this.#all : this.#unforgiven;
    return binding.find(
      ({ suspects }) => suspects.includes(versions) && suspects.every((suspect) => current.includes(suspect)),
    );
  }

  /** Gives promoted values another chance. A trial gets none, because a second attempt would take back its `failed`, which the registry may not have heard yet. */
  forgive(): void {
    this.#unforgiven = [];
  }
}

const haveSameSuspects = (a: ValueFailure, b: ValueFailure): boolean =>
  a.suspects.join() === b.suspects.join();

function putLast(failures: readonly ValueFailure[], failure: ValueFailure): ValueFailure[] {
  const others = failures.filter((known) => !haveSameSuspects(known, failure));
  return [...others, failure].slice(-FAILURES_MAX);
}
