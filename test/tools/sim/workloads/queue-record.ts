import type { History } from '../history.ts';

/** One key of a queue, from when it was created to when it was deleted. */
export type Place = {
  readonly key: string;
  readonly lease: bigint;
  readonly createRevision: number;
  endRevision: number;
  /** In the run's milliseconds. */
  endedMs: number;
};

const NEVER = Number.POSITIVE_INFINITY;

/** Reconstructs the queue of a lock or election over time from the store's history. */
export class QueueRecord {
  readonly #history: History;
  readonly #prefix: string;
  readonly #places: Place[] = [];
  #read = 1;

  constructor(history: History, prefix: string) {
    this.#history = history;
    this.#prefix = prefix;
  }

  get size(): number {
    return this.#places.length;
  }

  firstAt(revision: number): Place | undefined {
    this.#update();
    return this.#places.find((place) => place.createRevision <= revision && place.endRevision > revision);
  }

  /** The newest place under a key. */
  placeOf(key: string): Place | undefined {
    this.#update();
    return this.#places.findLast((place) => place.key === key);
  }

  /** When it was over, in the run's milliseconds. */
  endedMs(place: Place): number {
    this.#update();
    return place.endedMs;
  }

  /** Whether there was a moment by now at which nobody stood before this place. */
  wasFirst(place: Place): boolean {
    this.#update();
    const before = this.#places.slice(0, this.#places.indexOf(place));
    const since = Math.max(place.createRevision, ...before.map(({ endRevision }) => endRevision));
    return since <= this.#read && since < place.endRevision;
  }

  #update(): void {
    const { newest } = this.#history;
    for (const { revision, atMs, changes } of this.#history.between(this.#read + 1, newest)) {
      for (const { key, event, before } of changes) {
        if (!key.startsWith(this.#prefix)) continue;
        if (event.type === 'delete') {
          const place = this.#places.findLast((each) => each.key === key);
          if (!place) continue;
          place.endRevision = revision;
          place.endedMs = atMs;
        } else if (!before) {
          const { lease } = event.kv;
          this.#places.push({ key, lease, createRevision: revision, endRevision: NEVER, endedMs: NEVER });
        }
      }
    }
    this.#read = newest;
  }
}
