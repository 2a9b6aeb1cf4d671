type PipelineOptions<T> = {
  /** Sends a change without waiting for earlier ones. Resolves with false unless it is known to be applied. */
  readonly send: (change: T) => Promise<boolean>;
  /** Finds out how many of these finished requests were applied. The applied ones are always a prefix. */
  readonly settle: (changes: readonly T[]) => Promise<number>;
  /** Applies one change on its own, with retries. */
  readonly apply: (change: T) => Promise<void>;
  readonly onDone: (change: T) => void;
  readonly widthMax: number;
};

/**
 * Applies changes in order with several in flight. Each must be refused unless its predecessor is applied, so that the
 * applied changes are always a prefix, in whatever order they arrive. A failure halves the number in flight.
 */
export class Pipeline<T> {
  readonly #options: PipelineOptions<T>;
  #underWay: { readonly change: T; readonly done: Promise<boolean> }[] = [];
  #width: number;

  constructor(options: PipelineOptions<T>) {
    this.#options = options;
    this.#width = options.widthMax;
  }

  /** Resolves when there is room for another. */
  async add(change: T): Promise<void> {
    this.#underWay.push({ change, done: this.#options.send(change) });
    while (this.#underWay.length >= this.#width) await this.#finishFirst();
  }

  /** Resolves when all are done. */
  async drain(): Promise<void> {
    while (this.#underWay.length > 0) await this.#finishFirst();
  }

  async #finishFirst(): Promise<void> {
    const [first] = this.#underWay;
    if (!first) return;
    if (!(await first.done)) return this.#repair();
    this.#underWay.shift();
    this.#width = Math.min(this.#options.widthMax, this.#width + 1);
    this.#options.onDone(first.change);
  }

  async #repair(): Promise<void> {
    const underWay = this.#underWay;
    this.#underWay = [];
    this.#width = Math.max(1, this.#width >> 1);
    await Promise.all(underWay.map(({ done }) => done));
    const changes = underWay.map(({ change }) => change);
    const doneCount = await this.#options.settle(changes);
    for (const [i, change] of changes.entries()) {
      if (i >= doneCount) await this.#options.apply(change);
      this.#options.onDone(change);
    }
  }
}
