import type { Steps } from './steps.ts';

/** Items sorted at a time: a fraction of a millisecond. */
const RUN = 512;
/** A run or a step of a merge also ends at this size, because comparing two items can take as long as reading them. */
const RUN_BYTES = 512 * 1024;
/** Fewer bytes than this are not worth pruning for. */
const SPARE_BYTES = 1024 * 1024;

/**
 * A stable sort in small steps that keeps the first `limit` items. If it is pruned whenever it is crowded, it holds
 * about twice as much, by number and by size.
 */
export class Sorter<T> {
  readonly #compare: (a: T, b: T) => number;
  readonly #limit: number;
  readonly #countBytes: (item: T) => number;
  #bytes = 0;
  #bytesWhenPruned = 0;
  #run: T[] = [];
  #runBytes = 0;
  #runs: T[][] = [];
  /** The number of items in `#runs`. */
  #size = 0;

  constructor(compare: (a: T, b: T) => number, limit: number, countBytes: (item: T) => number) {
    this.#countBytes = countBytes;
    this.#compare = compare;
    this.#limit = limit;
  }

  /** The memory of the items that it holds. */
  get bytes(): number {
    return this.#bytes;
  }

  push(item: T): void {
    const bytes = this.#countBytes(item);
    this.#bytes += bytes;
    this.#runBytes += bytes;
    this.#run.push(item);
    if (this.#run.length === RUN || this.#runBytes >= RUN_BYTES) this.#closeRun();
  }

  /** Whether `prune` would drop most of the items, or may drop most of the bytes. */
  get isCrowded(): boolean {
    if (this.#size > 2 * this.#limit) return true;
    return (
      this.#size + this.#run.length > this.#limit && this.#bytes > 2 * this.#bytesWhenPruned + SPARE_BYTES
    );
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
    this.#bytesWhenPruned = this.#bytes;
  }

  #closeRun(): void {
    const run = this.#run;
    this.#run = [];
    this.#runBytes = 0;
    const last = this.#limit <= RUN && this.#bytes <= 2 * RUN_BYTES ? this.#runs.at(-1) : undefined;
    if (last !== undefined && last.length + run.length <= 2 * RUN) {
      // Earlier items go first, to keep the sort stable.
      run.unshift(...last);
      this.#runs.pop();
      this.#size -= last.length;
    }
    run.sort(this.#compare);
    while (run.length > this.#limit) this.#bytes -= this.#countBytes(run.pop() as T);
    this.#runs.push(run);
    this.#size += run.length;
  }

  *#merge(first: readonly T[], second: readonly T[]): Steps<T[]> {
    const out: T[] = [];
    const length = Math.min(this.#limit, first.length + second.length);
    let i = 0;
    let k = 0;
    let stepBytes = 0;
    while (out.length < length) {
      const a = first[i];
      const b = second[k];
      if (b === undefined || (a !== undefined && this.#compare(a, b) <= 0)) {
        out.push(a as T);
        i++;
      } else {
        out.push(b);
        k++;
      }
      stepBytes += this.#countBytes(out.at(-1) as T);
      if (out.length % RUN !== 0 && stepBytes < RUN_BYTES) continue;
      stepBytes = 0;
      yield;
    }
    yield* this.#drop(first, i);
    yield* this.#drop(second, k);
    return out;
  }

  *#drop(items: readonly T[], from: number): Steps<void> {
    for (let i = from; i < items.length; i++) {
      this.#bytes -= this.#countBytes(items[i] as T);
      if ((i - from + 1) % RUN === 0) yield;
    }
  }
}

/** Returns a sorted copy of `items`. */
export function* sortInSteps<T>(items: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  const sorter = new Sorter(compare, items.length, () => 0);
  for (const [i, item] of items.entries()) {
    sorter.push(item);
    if ((i + 1) % RUN === 0) yield;
  }
  return yield* sorter.finish();
}
