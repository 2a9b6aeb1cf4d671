/** With rendezvous hashing, all clients that see the same instances map a key to the same instance, without coordination. */
import { hashText, mix } from '../route/hash.ts';
import type { Target } from './target.ts';

/** An instance's hash puts it into one of `SLOTS` slots. The few instances that share a slot also share the slot's keys. */
const HALF_BITS = 9;
const HALF_MASK = 2 ** HALF_BITS - 1;
const SLOTS = 4 ** HALF_BITS;
const ROUNDS = 4;

/**
 * Gives a key to the instance with the lowest score for that key. Keys spread in proportion to weight, and when an instance leaves,
 * only its own keys move.
 *
 * Each key ranks the slots in an order of its own, and a score grows with the rank of the instance's slot. So a large set need not
 * score all of its instances: it visits the slots by rank, until no later slot can have the lowest score.
 */
export class RendezvousHash {
  readonly #targets: readonly Target[];
  readonly #slots = new Map<number, readonly Target[]>();
  /** An upper bound for the weights of all instances. */
  #weightMax = 0;

  /** The owner of `targets` must report each change of that array with `add` or `delete`. */
  constructor(targets: readonly Target[]) {
    this.#targets = targets;
    for (const target of targets) this.add(target);
  }

  add(target: Target): void {
    const slot = getSlot(target);
    this.#slots.set(slot, [...(this.#slots.get(slot) ?? []), target]);
    this.#weightMax = Math.max(this.#weightMax, target.instance.weight);
  }

  delete(target: Target): void {
    const slot = getSlot(target);
    const others = this.#slots.get(slot)?.filter((other) => other !== target);
    if (others?.length) this.#slots.set(slot, others);
    else this.#slots.delete(slot);
  }

  pick(key: string, accepts?: (target: Target) => boolean): Target | undefined {
    const hash = hashText(key);
    let owner: Target | undefined;
    let lowest = Number.POSITIVE_INFINITY;
    const consider = (target: Target) => {
      const score = computeScore(hash, target, lowest);
      if (score >= lowest || (accepts && !accepts(target))) return;
      lowest = score;
      owner = target;
    };
    const { length } = this.#targets;
    // About one slot in `SLOTS / length` has an instance, so for a small set it is quicker to score all instances than to visit slots.
    const ranks = length > SLOTS / length ? Math.min(length, SLOTS) : 0;
    for (let rank = 0; rank < ranks; rank++) {
      if (rank / SLOTS / this.#weightMax >= lowest) return owner;
      this.#slots.get(permute(hash, rank, true))?.forEach(consider);
    }
    this.#weightMax = 0;
    for (const target of this.#targets) {
      consider(target);
      this.#weightMax = Math.max(this.#weightMax, target.instance.weight);
    }
    return owner;
  }
}

const getSlot = ({ hash }: Target) => hash & (SLOTS - 1);

/** Returns a score that is distributed exponentially, with the weight as the rate. It may return `limit` in place of a higher score. */
export function computeScore(keyHash: number, target: Target, limit = Number.POSITIVE_INFINITY): number {
  const rank = permute(keyHash, getSlot(target), false);
  const { weight } = target.instance;
  if (rank / SLOTS >= limit * weight) return limit;
  return -Math.log1p(-(rank + (mix(keyHash ^ target.hash) >>> 0) / 2 ** 32) / SLOTS) / weight;
}

/** Maps a slot to its rank for a key, or a rank to its slot, with a Feistel network. */
function permute(keyHash: number, number: number, isInverse: boolean): number {
  let left = number >>> HALF_BITS;
  let right = number & HALF_MASK;
  for (let i = 0; i < ROUNDS; i++) {
    const round = isInverse ? ROUNDS - 1 - i : i;
    const mixed = left ^ (mix(keyHash ^ ((round << HALF_BITS) | right)) & HALF_MASK);
    left = right;
    right = mixed;
  }
  return (right << HALF_BITS) | left;
}
