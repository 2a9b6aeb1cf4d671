import { assert } from '@muster/base';

/** The revisions that running reads use. Compaction must keep everything that is visible at them. */
export class HeldRevisions {
  readonly #counts = new Map<number, number>();

  /** Infinity when nobody reads. */
  get lowest(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const revision of this.#counts.keys()) lowest = Math.min(lowest, revision);
    return lowest;
  }

  hold(revision: number): void {
    this.#counts.set(revision, (this.#counts.get(revision) ?? 0) + 1);
  }

  release(revision: number): void {
    const left = (this.#counts.get(revision) ?? 0) - 1;
    assert(left >= 0, 'a revision was released that no read holds');
    if (left > 0) this.#counts.set(revision, left);
    else this.#counts.delete(revision);
  }
}
