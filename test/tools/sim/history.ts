import { binaryString, equalBytes } from '@muster/base';
import type { Event, KeyValue } from '@muster/kv';
import type { Member } from '@muster/member';
import { Violation } from './violation.ts';

export type Change = {
  readonly event: Event;
  /** The key's bytes, one char each. */
  readonly key: string;
  /** The key as it was at the revision before; absent when there was none. */
  readonly before: KeyValue | undefined;
};

export type Revision = {
  readonly revision: number;
  /** When the first member applied it, in the run's milliseconds. */
  readonly atMs: number;
  readonly changes: readonly Change[];
};

/**
 * The store's true history: each revision as the first member applied it, which all others must match. Previous values
 * are derived from the recorded changes, not taken from a member.
 */
export class History {
  readonly #revisions: Revision[] = [];
  /** Every state that a key was in, oldest first; `undefined` where it was deleted. */
  readonly #states = new Map<string, { readonly revision: number; readonly kv: KeyValue | undefined }[]>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** An empty store is at revision 1. */
  get newest(): number {
    return this.#revisions.length + 1;
  }

  /** Listens to what a member applies, before its watchers are told. */
  follow({ id, hub }: Member): void {
    const publish = hub.publish.bind(hub);
    const preview = hub.preview.bind(hub);
    // A snapshot can end a long command half way. Its revision is then never published, and its changes are ignored.
    let previewed: Event[] = [];
    hub.preview = (event, readPrevious) => {
      previewed.push(event);
      return preview(event, readPrevious);
    };
    hub.publish = (revision, events) => {
      const changes = previewed.filter(({ kv }) => kv.modRevision === revision);
      previewed = [];
      this.#record(id, revision, changes.length > 0 ? changes : events);
      publish(revision, events);
    };
  }

  /** Returns the recorded revisions from `first` to `last`, inclusive. */
  between(first: number, last: number): readonly Revision[] {
    return this.#revisions.slice(Math.max(0, first - 2), Math.max(0, last - 1));
  }

  /** A key as of a revision. */
  at(key: string, revision: number): KeyValue | undefined {
    return this.#states.get(key)?.findLast((state) => state.revision <= revision)?.kv;
  }

  #record(id: bigint, revision: number, events: readonly Event[]): void {
    const known = this.#revisions[revision - 2];
    if (known) return compare(id, known, events);
    if (revision !== this.newest + 1) {
      throw new Violation('store-hash', `m${id} made revision ${revision}, the newest was ${this.newest}`);
    }
    const changes = events.map((event) => {
      const key = binaryString(event.kv.key);
      const states = this.#states.get(key) ?? [];
      // A transaction may change a key twice.
      const before = states.findLast((state) => state.revision < revision)?.kv;
      states.push({ revision, kv: event.type === 'put' ? event.kv : undefined });
      this.#states.set(key, states);
      return { event, key, before };
    });
    this.#revisions.push({ revision, atMs: this.#nowMs(), changes });
  }
}

function compare(id: bigint, { revision, changes }: Revision, events: readonly Event[]): void {
  const isSame =
    events.length === changes.length && changes.every(({ event }, i) => isSameEvent(event, events[i]));
  if (isSame) return;
  throw new Violation('store-hash', `m${id} has other changes at revision ${revision} than who was first`);
}

/** Whether both tell the same change; previous values are not looked at. */
export function isSameEvent(a: Event, b: Event | undefined): boolean {
  return b !== undefined && a.type === b.type && isSameState(a.kv, b.kv);
}

export function isSameState(a: KeyValue, b: KeyValue): boolean {
  return (
    a.modRevision === b.modRevision &&
    a.createRevision === b.createRevision &&
    a.version === b.version &&
    a.lease === b.lease &&
    equalBytes(a.key, b.key) &&
    equalBytes(a.value, b.value)
  );
}
