import type { Steps } from '@muster/base';

/** Items sorted at a time: a fraction of a millisecond. */
const RUN = 512;

/** A stable sort in small steps that keeps the first `limit` items. If it is pruned, it holds about twice as many. */
export class Sorter<T> {
  readonly #compare: (a: T, b: T) => number;
  readonly #limit: number;
  #run: T[] = [];
  #runs: T[][] = [];
  /** The number of items in `#runs`. */
  #size = 0;

  constructor(compare: (a: T, b: T) => number, limit: number) {
    this.#compare = compare;
    this.#limit = limit;
  }

  push(item: T): void {
    this.#run.push(item);
    if (this.#run.length === RUN) this.#closeRun();
  }

  /** Whether `prune` would drop most of the items. */
  get isCrowded(): boolean {
    return this.#size > 2 * this.#limit;
  }

  /** Returns the sorted items. */
  *finish(): Steps<T[]> {
    yield* this.prune();
    return this.#runs[0] ?? [];
  }

  /** Drops all items beyond the limit. Nothing may be pushed between its steps. */
  *prune(): Steps<void> {
    this.#closeRun();
    while (this.#runs.length > 1) {
      const merged: T[][] = [];
      for (let i = 0; i < this.#runs.length; i += 2) {
        const [first = [], second = []] = this.#runs.slice(i, i + 2);
        merged.push(yield* this.#merge(first, second));
      }
      this.#runs = merged;
    }
    this.#size = this.#runs[0]?.length ?? 0;
  }

  #closeRun(): void {
    const run = this.#run;
    this.#run = [];
    const last = this.#runs.at(-1);
    if (last !== undefined && last.length + run.length <= 2 * RUN && this.#limit <= RUN) {
      // Earlier items go first, to keep the sort stable.
      run.unshift(...last);
      this.#runs.pop();
      this.#size -= last.length;
    }
    run.sort(this.#compare);
    if (run.length > this.#limit) run.length = this.#limit;
    this.#runs.push(run);
    this.#size += run.length;
  }

  *#merge(first: readonly T[], second: readonly T[]): Steps<T[]> {
    const out: T[] = [];
    const length = Math.min(this.#limit, first.length + second.length);
    for (let i = 0, k = 0; out.length < length; ) {
      const [a, b] = [first[i], second[k]];
      if (b === undefined || (a !== undefined && this.#compare(a, b) <= 0)) {
        out.push(a as T);
        i++;
      } else {
        out.push(b);
        k++;
      }
      if (out.length % RUN === 0) yield;
    }
    return out;
  }
}
