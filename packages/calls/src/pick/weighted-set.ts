import { assert, type Chance, pickByWeight } from '@muster/base';
import { RendezvousHash } from './rendezvous-hash.ts';
import type { Target } from './target.ts';

/** Narrows a pick to some of a set's instances. */
export type Accepts = (target: Target) => boolean;

/** After this many draws that were not accepted, a pick looks at every instance. */
const DRAWS_MAX = 16;

/** Picks instances in proportion to their weights. Adding, deleting and drawing take logarithmic time. */
export class WeightedSet {
  readonly #targets: Target[] = [];
  readonly #indexes = new Map<Target, number>();
  /** A sum tree: node `i` is the sum of nodes `2i` and `2i + 1`, and the second half holds the weights of `#targets`. */
  #sums = [0, 0];
  #hash: RendezvousHash | undefined;

  get size(): number {
    return this.#targets.length;
  }

  /** The sum of all weights. */
  get total(): number {
    return this.#sums[1] as number;
  }

  has(target: Target): boolean {
    return this.#indexes.has(target);
  }

  some(accepts: Accepts): boolean {
    return this.#targets.some(accepts);
  }

  /** Adds an instance with its present weight, which must be positive. */
  add(target: Target): void {
    assert(!this.#indexes.has(target), 'an instance is added to a set only once');
    if (this.size === this.#sums.length / 2) {
      const weights = this.#sums.slice(this.size);
      this.#sums = new Array(4 * this.size).fill(0);
      for (const [i, weight] of weights.entries()) this.#setWeight(i, weight);
    }
    this.#indexes.set(target, this.size);
    this.#setWeight(this.#targets.push(target) - 1, target.weight);
    this.#hash?.add(target);
  }

  /** Deletes an instance. The last instance of `#targets` moves to the freed place. */
  delete(target: Target): void {
    const index = this.#indexes.get(target);
    assert(index !== undefined, 'only a member of a set is deleted from it');
    const last = this.#targets.at(-1) as Target;
    this.#targets[index] = last;
    this.#indexes.set(last, index);
    this.#indexes.delete(target);
    this.#targets.pop();
    const weight = this.#setWeight(this.size, 0);
    if (last !== target) this.#setWeight(index, weight);
    this.#hash?.delete(target);
  }

  /** Draws two different instances, or as many as are accepted. */
  pickTwo(chance: Chance, accepts?: Accepts): readonly [Target | undefined, Target | undefined] {
    const first = this.#draw(chance, accepts);
    if (!first || this.size === 1) return [first, undefined];
    const index = this.#indexes.get(first) as number;
    const weight = this.#setWeight(index, 0);
    const second = this.#draw(chance, accepts, first);
    this.#setWeight(index, weight);
    return [first, second];
  }

  /** Draws an accepted instance. It gives up after `draws` draws, so it takes logarithmic time even if few instances are accepted. */
  pickOne(chance: Chance, accepts: Accepts | undefined, draws = DRAWS_MAX): Target | undefined {
    for (let left = draws; left > 0; left--) {
      const target = this.#findAt(chance.float() * this.total);
      if (!accepts || accepts(target)) return target;
    }
    return undefined;
  }

  pickByHash(key: string, accepts?: Accepts): Target | undefined {
    this.#hash ??= new RendezvousHash(this.#targets);
    return this.#hash.pick(key, accepts);
  }

  #draw(chance: Chance, accepts: Accepts | undefined, except?: Target): Target | undefined {
    const drawn = this.pickOne(chance, accepts, Math.min(this.size, DRAWS_MAX));
    if (drawn) return drawn;
    const accepted = this.#targets.filter((target) => target !== except && accepts?.(target));
    return pickByWeight(accepted, chance.float());
  }

  #findAt(point: number): Target {
    const sums = this.#sums;
    const leaves = sums.length / 2;
    let node = 1;
    for (let rest = point; node < leaves;) {
      node *= 2;
      // Rounding must not lead to a node without weight.
      if (rest >= (sums[node] as number) && sums[node + 1] !== 0) rest -= sums[node++] as number;
    }
    return this.#targets[node - leaves] as Target;
  }

  /** Returns the former weight. The sums are computed afresh, so that rounding errors do not add up. */
  #setWeight(index: number, weight: number): number {
    const sums = this.#sums;
    const leaf = sums.length / 2 + index;
    const former = sums[leaf] as number;
    sums[leaf] = weight;
    for (let node = leaf >> 1; node > 0; node >>= 1)
      sums[node] = (sums[2 * node] as number) + (sums[2 * node + 1] as number);
    return former;
  }
}
