/** A service remembers this many failures. Only those of the latest versions matter. */
const FAILURES_MAX = 32;

/** Values that were tried together, and that a service cannot use. */
export type Failure = {
  /** The `versions` of each value that was new. Any of them may be the cause. */
  readonly suspects: readonly string[];
  /** A value that is `refused` has changed nothing, and one that has `failed` was given to a program. */
  readonly state: 'refused' | 'failed';
  /** A clause that quotes no secret. */
  readonly reason: string;
};

/** The failures of one service, so that its replicas do not repeat them. */
export class Failures {
  #all: readonly Failure[] = [];

  /** Returns false if the failure was known. */
  add(failure: Failure): boolean {
    if (this.#all.some(({ suspects }) => suspects.join() === failure.suspects.join())) return false;
    this.#all = [...this.#all, failure].slice(-FAILURES_MAX);
    return true;
  }

  /** Returns the failure of these `versions`. It lapses once any of its suspects is not among the `current` versions, because the successor may be the repair. */
  find(versions: string, current: readonly string[]): Failure | undefined {
    return this.#all.find(
      ({ suspects }) => suspects.includes(versions) && suspects.every((suspect) => current.includes(suspect)),
    );
  }

  clear(): void {
    this.#all = [];
  }
}
