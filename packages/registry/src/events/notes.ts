/**
 * Stores the events that no change of a key shows, such as the read of a secret. The server that sees one writes it as a note, which is
 * a key of its own. packages/registry/DESIGN.md explains the design.
 */
import { setRecent, sleep, utf8, waitAtMost } from '@muster/base';
import { ifAbsent, type RegistryEvent } from '@muster/contract';
import type { RequestOp } from '@muster/kv';
import type { ServerSession } from '../election/session.ts';
import { CURSOR_KEY, NOTED_KEY, NOTES_PREFIX } from './event-log.ts';

export type EventNote = {
  /** The event without its time and its revision. */
  readonly event: Pick<RegistryEvent, 'type'> & {
    readonly [Name in Exclude<keyof RegistryEvent, 'time' | 'revision'>]?: RegistryEvent[Name] | undefined;
  };
  /** Notes with the same id are one event, whichever servers see them. By default a note is like no other. */
  readonly id?: string;
  /** The same may happen in a store that serves only as etcd. Such a store gets no keys of Muster, so the note waits until it has some. */
  readonly isEtcdFeature?: boolean;
};

type TimedEvent = EventNote['event'] & { readonly time: string };

/** What has happened is not held up longer by its note. */
const WAIT_MS = 1000;
const RETRY_MS = 2000;
/** The bound on the notes that wait for the store, and on the ids that are remembered. */
const NOTES_MAX = 10_000;
const NOTES_PER_TXN = 32;

/** Returns the operations that store notes, by their ids. A note that the store has already stays as it is. */
export function putNotes(notes: readonly (readonly [string, TimedEvent])[]): RequestOp[] {
  const puts = notes.map(([id, event], at): RequestOp => {
    const key = utf8(NOTES_PREFIX + id);
    // A gap may have the same revision, and has the index 0.
    const value = utf8(JSON.stringify({ ...event, index: at + 1 }));
    const success: RequestOp[] = [{ type: 'put', put: { key, value } }];
    return { type: 'txn', txn: { compare: [ifAbsent(key)], success, failure: [] } };
  });
  return [...puts, { type: 'put', put: { key: NOTED_KEY, value: utf8('') } }];
}

export class Notes {
  readonly #session: ServerSession;
  readonly #onStored: () => void;
  readonly #closed = new AbortController();
  /** The notes that the store lacks, by their ids, the oldest first. */
  readonly #waiting = new Map<string, TimedEvent>();
  /** The first attempt to store each recent note, by its id. */
  readonly #attempts = new Map<string, Promise<unknown>>();
  /** Whether the store is known to be used as a registry. */
  #isOpen = false;
  #isRetrying = false;
  #idle: Promise<void> = Promise.resolve();
  /** The attempt that has not begun yet. */
  #next: Promise<void> | undefined;

  constructor(session: ServerSession, onStored: () => void) {
    this.#session = session;
    this.#onStored = onStored;
  }

  /** Resolves when the note is stored, or when that has failed or takes long. The note is then stored later. */
  add({ event, id, isEtcdFeature }: EventNote): Promise<unknown> {
    const known = id === undefined ? undefined : this.#attempts.get(id);
    if (known) return known;

    const { clock, prng } = this.#session.context;
    const timed = { time: new Date(clock.wallMs()).toISOString(), ...event };
    if (this.#waiting.size < NOTES_MAX) this.#waiting.set(id ?? prng.uint64().toString(16), timed);
    else if (this.#isOpen)
      this.#session.context.log.warn(timed, 'an event is lost, because too many wait for the store');

    this.#isOpen ||= !isEtcdFeature;
    const attempt = waitAtMost(clock, WAIT_MS, this.#attempt());
    if (id !== undefined) setRecent(this.#attempts, id, attempt, NOTES_MAX);
    return attempt;
  }

  /** Call this when somebody wants events. It stores the notes that wait, and never rejects. */
  open(): Promise<void> | undefined {
    this.#isOpen = true;
    return this.#waiting.size > 0 ? this.#attempt() : undefined;
  }

  close(): void {
    this.#closed.abort();
  }

  #attempt(): Promise<void> {
    this.#next ??= this.#idle
      .then(() => {
        this.#next = undefined;
        return this.#store();
      })
      .catch((error) => void this.#retryAfter(error));
    this.#idle = this.#next;
    return this.#next;
  }

  async #store(): Promise<void> {
    const session = this.#session;
    this.#isOpen ||= (await session.range({ key: CURSOR_KEY, countOnly: true })).count > 0;
    if (!this.#isOpen) return;

    for (const notes of cut([...this.#waiting], NOTES_PER_TXN)) {
      await session.txn({ compare: [], success: putNotes(notes), failure: [] });
      for (const [id] of notes) this.#waiting.delete(id);
      this.#onStored();
    }
  }

  async #retryAfter(error: unknown): Promise<void> {
    const { signal } = this.#closed;
    if (this.#isRetrying || !this.#isOpen || signal.aborted) return;

    this.#session.failed('cannot record events', error);
    this.#isRetrying = true;
    await sleep(this.#session.context.clock, RETRY_MS, signal);
    this.#isRetrying = false;
    if (!signal.aborted) await this.#attempt();
  }
}

function* cut<T>(items: readonly T[], size: number): Generator<T[]> {
  for (let at = 0; at < items.length; at += size) yield items.slice(at, at + size);
}
