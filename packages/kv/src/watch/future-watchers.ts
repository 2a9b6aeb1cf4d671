import { IntegerMap } from '@muster/base';
import type { Watcher } from './watcher.ts';

/** Watchers that wait for a revision. Publishing one visits only those that wait for it. */
export class FutureWatchers {
  readonly #byRevision = new IntegerMap<number, Set<Watcher>>();
  readonly #revisionOf: (watcher: Watcher) => number;
  #newest = 0;

  /** The revision must not change while the watcher waits. */
  constructor(revisionOf: (watcher: Watcher) => number) {
    this.#revisionOf = revisionOf;
  }

  add(watcher: Watcher): void {
    const at = this.#revisionOf(watcher);
    const set = this.#byRevision.get(at);
    if (set) set.add(watcher);
    else this.#byRevision.set(at, new Set([watcher]));
  }

  delete(watcher: Watcher): void {
    const at = this.#revisionOf(watcher);
    const set = this.#byRevision.get(at);
    set?.delete(watcher);
    if (set?.size === 0) this.#byRevision.delete(at);
  }

  clear(): void {
    this.#byRevision.clear();
  }

  /** Removes and returns the watchers that wait for `newest` or an earlier revision. */
  take(newest: number): Iterable<Watcher> {
    const gapless = newest === this.#newest + 1;
    this.#newest = newest;
    if (this.#byRevision.size === 0) return [];
    if (gapless) return this.#takeAt(newest);
    return [...this.#byRevision].flatMap(([at]) => (at <= newest ? [...this.#takeAt(at)] : []));
  }

  #takeAt(at: number): Iterable<Watcher> {
    const set = this.#byRevision.get(at);
    if (!set) return [];
    this.#byRevision.delete(at);
    return set;
  }
}
