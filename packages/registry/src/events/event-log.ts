/** The recorded events: their keys, and a copy of them in memory. packages/registry/DESIGN.md explains the design. */
import { orElse, type Steps, sortInSteps, toSpan, utf8, utf8Text, waitAtMost } from '@muster/base';
import { formatEpoch, KvError, type RegistryEvent } from '@muster/contract';
import type { KeyValue, RequestOp, WatchBatch } from '@muster/kv';
import { EVENTS_PREFIX, EVENTS_SPAN } from '@muster/services';
import type { ServerSession } from '../election/session.ts';
import { listKeys, Reflector, type StorePosition } from '../reflector/reflector.ts';
import { EVERYWHERE } from './derive.ts';

/** The cursor says up to which position events have been recorded. Every write of events compares and moves the cursor. */
export const CURSOR_KEY = utf8(`${EVENTS_PREFIX}cursor`);

/** Every write of notes changes this key. A note is listed once the cursor has passed it, so that it has its place among the other events. */
export const NOTED_KEY = utf8(`${EVENTS_PREFIX}cursor/noted`);
/** Has the epoch of the store in which the cursor was written. */
export const EPOCH_KEY = utf8(`${EVENTS_PREFIX}cursor/epoch`);
/** The cursor and the two keys above. */
export const CURSOR_SPAN = toSpan(`${EVENTS_PREFIX}cursor`);
export const NOTES_PREFIX = `${EVENTS_PREFIX}notes/`;

/** What programs do with secrets. These streams have a limit of their own, so they displace no other events. */
const READ_STREAMS = ['first-read', 'refused'];

const CHUNK_KEY = /^\/muster-events\/log\/(\d{16}\.\d{7})\/(([^/]+)\/([^/]*)\/\w+)\/(\d+)\/(\d+)$/;
const LAST_INDEX = 9_999_999;
const TIMEOUT_MS = 10_000;
/** The copy is loaded again if its watch owes a change for this long. */
const STALLED_MS = 2000;

/**
 * Formats a revision and the number of an event within it as a text that sorts. Without `index` the position covers the
 * whole revision.
 */
export const formatPosition = (revision: number, index = LAST_INDEX): string =>
  `${String(revision).padStart(16, '0')}.${String(index).padStart(7, '0')}`;

export const getRevision = (position: string): number => Number(position.slice(0, 16));

/** Returns the last revision all of whose events lie at or before the position. */
export const getCompleteRevision = (position: string): number =>
  getRevision(position) - Number(position !== formatPosition(getRevision(position)));

export type StoredEvent = RegistryEvent & { readonly index: number };

export const getPosition = ({ revision, index }: StoredEvent): string => formatPosition(revision, index);

/**
 * An instance's own changes have no author, and a service's read of its secret is routine. The steps of a rollout count, because an
 * operator has ordered them, and a gap may hide anything.
 */
export function isByOperator({ type, action, user, address }: RegistryEvent): boolean {
  if (['override', 'config', 'rules', 'rollout', 'access', 'restore', 'gap'].includes(type)) return true;
  return action !== 'first-read' && (user ?? address) !== undefined;
}

/** Some consecutive events of one stream, or one note. A chunk's key has all fields that are needed to find and to delete the events. */
export type EventChunk = {
  /** The position and the time of the last event. */
  readonly position: string;
  readonly timeMs: number;
  /** The events of a stream compete with each other for room. A stream's name is `<ns>/<service>/<kind>`. */
  readonly stream: string;
  readonly ns: string;
  readonly service: string;
  readonly count: number;
  readonly value: Uint8Array;
  /** A note has the namespace `EVERYWHERE`, and its stream is its type or its kind of read. */
  readonly isNote: boolean;
};

export function encodeChunk(stream: string, events: readonly StoredEvent[]): RequestOp {
  const { revision, index, time } = events.at(-1) as StoredEvent;
  const key = `${EVENTS_PREFIX}log/${formatPosition(revision, index)}/${stream}/${events.length}/${Date.parse(time)}`;
  return { type: 'put', put: { key: utf8(key), value: utf8(JSON.stringify(events)) } };
}

/** Leaves out values that are no events, since root may write anything into a chunk's key. */
export function decodeChunk({ value }: EventChunk): StoredEvent[] {
  const events: unknown = orElse(() => JSON.parse(utf8Text(value)), []);
  return Array.isArray(events)
    ? events.filter((event) => Number.isInteger(event?.revision + event?.index))
    : [];
}

/** Makes a chunk of a note, which has the revision of its key. */
function decodeNote({ value, modRevision: revision }: KeyValue): EventChunk | undefined {
  const stored: StoredEvent | undefined = orElse(() => JSON.parse(utf8Text(value)), undefined);
  if (!stored || !Number.isInteger(stored.index)) return undefined;

  const event = { ...stored, revision };
  return {
    position: getPosition(event),
    timeMs: Date.parse(event.time) || 0,
    stream: event.type === 'secret' ? (event.action ?? '') : event.type,
    ns: EVERYWHERE,
    service: '',
    count: 1,
    value: utf8(JSON.stringify([event])),
    isNote: true,
  };
}

/** A cursor that is not older than its own key has been copied from another store, and means nothing in this store. */
export function decodeCursor(kv: KeyValue): { readonly position: string; readonly timeMs: number } {
  const [, position, timeMs = 0] = /^(\d{16}\.\d{7}) (\d+)$/.exec(utf8Text(kv.value)) ?? [];
  const isOwn = position !== undefined && getRevision(position) < kv.modRevision;
  return { position: isOwn ? position : formatPosition(kv.modRevision), timeMs: Number(timeMs) };
}

/** One list of the events and the watch after it. `loaded` resolves when the watch is open, and rejects if the list fails. */
type Following = {
  readonly reflector: Reflector;
  readonly loaded: Promise<void>;
  readonly closed: AbortController;
};

/** A server loads the events only when it is asked for events or has to record some. A watch then keeps the copy current. */
export class EventLog {
  /** The copy of the recorded events, by the chunks' keys. */
  readonly chunks = new Map<string, EventChunk>();
  /** `chunks` has all events up to this position. */
  position = formatPosition(0);
  readonly #session: ServerSession;
  #following: Following | undefined;
  #changed = Promise.withResolvers<true>();

  constructor(session: ServerSession) {
    this.#session = session;
  }

  /** Resolves at the next change of the copy. */
  get changed(): Promise<true> {
    return this.#changed.promise;
  }

  /** Resolves when the copy has all events that were recorded before the call. Rejects as a read of their keys would. */
  async sync() {
    const { clock } = this.#session.context;
    for (const endMs = clock.nowMs() + TIMEOUT_MS; clock.nowMs() < endMs;) {
      const { reflector, loaded, closed } = (this.#following ??= this.#follow());
      await loaded;
      const known = reflector.revision;
      const { header, kvs } = await this.#session.range({ key: CURSOR_KEY });
      // etcd has no epoch. A revision that has gone back shows that etcd was wiped or restored.
      if (formatEpoch(header) !== reflector.epoch || (header.revision ?? 0) < known) closed.abort();
      const isBehind = () => reflector.revision < (kvs[0]?.modRevision ?? 0);
      while (reflector.watch && isBehind() && (await waitAtMost(clock, STALLED_MS, this.changed)));
      if (reflector.watch && !isBehind()) return header;
      closed.abort();
    }
    throw new KvError('DEADLINE', { detail: 'this server is still loading the events: try again' });
  }

  /** Returns the keys of the chunks to delete: those that have expired, and those beyond the limit. */
  *findSurplus(limit: number, expiredAtMs: number): Steps<string[]> {
    const {
      expired = [],
      reads = [],
      others = [],
    } = Object.groupBy(this.chunks, ([, { timeMs, stream }]) => {
      if (timeMs < expiredAtMs) return 'expired';
      return READ_STREAMS.includes(stream) ? 'reads' : 'others';
    });
    return [...expired.map(([key]) => key), ...(yield* trim(reads, limit)), ...(yield* trim(others, limit))];
  }

  /** Ends the watch. The next `sync` loads the events again. */
  close(): void {
    this.#following?.closed.abort();
  }

  #follow(): Following {
    const loaded = Promise.withResolvers<void>();
    const closed = new AbortController();
    const reflector = new Reflector(this.#session, {
      request: EVENTS_SPAN,
      list: () => this.#load(),
      apply: (batch) => void this.#apply(batch),
      onAdvance: loaded.resolve,
      onEnd: (error) => {
        if (error) loaded.reject(error);
        else loaded.resolve();
        this.#following = undefined;
        this.#notify();
      },
    });
    void reflector.listAndWatch(closed.signal);
    return { reflector, loaded: loaded.promise, closed };
  }

  async #load(): Promise<StorePosition> {
    const listed = await listKeys(this.#session, { span: EVENTS_SPAN });
    this.chunks.clear();
    this.position = formatPosition(0);
    for (const kv of listed.kvs) this.#put(kv);
    return listed;
  }

  #apply({ events }: WatchBatch): void {
    for (const { type, kv } of events)
      if (type === 'put') this.#put(kv);
      else this.chunks.delete(utf8Text(kv.key));
    this.#notify();
  }

  #put(kv: KeyValue): void {
    const key = utf8Text(kv.key);
    const [, position, stream = '', ns = '', service = '', count, timeMs] = CHUNK_KEY.exec(key) ?? [];
    if (key === utf8Text(CURSOR_KEY)) this.position = decodeCursor(kv).position;
    const note = key.startsWith(NOTES_PREFIX) && decodeNote(kv);
    if (note) this.chunks.set(key, note);
    if (position === undefined) return;
    // The value may be a view of a much larger buffer.
    const value = new Uint8Array(kv.value);
    this.chunks.set(key, {
      position,
      stream,
      ns,
      service,
      count: Number(count),
      timeMs: Number(timeMs),
      value,
      isNote: false,
    });
  }

  #notify(): void {
    this.#changed.resolve(true);
    this.#changed = Promise.withResolvers();
  }
}

/** Returns the keys of the oldest chunks of the longest streams, so that at most `limit` events remain. */
function* trim(entries: [string, EventChunk][], limit: number): Steps<string[]> {
  let total = entries.reduce((sum, [, { count }]) => sum + count, 0);
  if (total <= limit) return [];

  // Each chunk ranks by the length that its stream has when the chunk is the stream's oldest.
  const lengths = new Map<string, number>();
  const ranked: { key: string; count: number; length: number; timeMs: number }[] = [];
  const newestFirst = yield* sortInSteps(entries, ([, a], [, b]) => (a.position < b.position ? 1 : -1));
  for (const [key, { stream, ns, count, timeMs, isNote }] of newestFirst) {
    // A program may keep very many keys under `config/`, so their events compete as a single stream.
    const name = ns === EVERYWHERE && !isNote ? ns : stream;
    const length = (lengths.get(name) ?? 0) + count;
    lengths.set(name, length);
    ranked.push({ key, count, length, timeMs });
    yield;
  }

  const surplus: string[] = [];
  const longestFirst = yield* sortInSteps(ranked, (a, b) => b.length - a.length || a.timeMs - b.timeMs);
  for (const { key, count } of longestFirst) {
    // A tenth of room is made at once, so that this work is seldom needed.
    if (total <= 0.9 * limit) break;
    surplus.push(key);
    total -= count;
  }
  return surplus;
}
