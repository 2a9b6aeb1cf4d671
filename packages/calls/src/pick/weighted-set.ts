import { assert, binarySearch, type Chance } from '@muster/base';
import type { Target } from './outlier-detection.ts';

/** Picks instances at random, in proportion to their weights. */
export class WeightedSet {
  readonly targets: readonly Target[];
  /** The sum of all weights. */
  readonly total: number;
  /** The cumulative weights, for binary search. */
  readonly #ends: Float64Array;

  constructor(targets: readonly Target[]) {
    this.targets = targets;
    this.#ends = new Float64Array(targets.length);
    let total = 0;
    for (const [i, { instance }] of targets.entries()) this.#ends[i] = total += instance.weight;
    this.total = total;
  }

  /** Picks two different instances. The second is `undefined` if there is only one. */
  pickTwo(chance: Chance): readonly [Target, Target | undefined] {
    assert(this.targets.length > 0, 'only a set with instances is picked from');
    const first = this.#at(chance.float() * this.total);
    if (this.targets.length === 1) return [this.targets[first] as Target, undefined];
    const from = first === 0 ? 0 : (this.#ends[first - 1] as number);
    const own = (this.#ends[first] as number) - from;
    const point = chance.float() * (this.total - own);
    let second = this.#at(point < from ? point : point + own);
    // Rounding can select the first instance again.
    if (second === first) second = (first + 1) % this.targets.length;
    return [this.targets[first] as Target, this.targets[second] as Target];
  }

  #at(point: number): number {
    return binarySearch(this.#ends.length - 1, (i) => (this.#ends[i] as number) <= point);
  }
}
