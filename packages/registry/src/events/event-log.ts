/** The recorded events: their keys, and a copy of them in memory. docs/internals/decisions/0057-events.md explains the design. */
import { deferred, orElse, type Steps, sortInSteps, utf8, utf8Text, waitAtMost } from '@muster/base';
import { formatEpoch, KvError, type RegistryEvent } from '@muster/contract';
import type { KeyValue, RequestOp, WatchBatch } from '@muster/kv';
import { EVENTS_PREFIX, EVENTS_SPAN } from '@muster/services';
import type { Session } from '../election/session.ts';
import { listKeys, type Position, Reflector } from '../reflector/reflector.ts';
import { EVERYWHERE } from './derive.ts';

/** The cursor says up to which position events have been recorded. Every write of events compares and moves the cursor. */
export const CURSOR_KEY = utf8(`${EVENTS_PREFIX}cursor`);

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

/** Some consecutive events of one stream. The chunk's key has all fields that are needed to find and to delete the events. */
export type Chunk = {
  /** The position and the time of the last event. */
  readonly position: string;
  readonly timeMs: number;
  /** The events of a stream compete with each other for room. A stream's name is `<ns>/<service>/<kind>`. */
  readonly stream: string;
  readonly ns: string;
  readonly service: string;
  readonly count: number;
  readonly value: Uint8Array;
};

export function encodeChunk(stream: string, events: readonly StoredEvent[]): RequestOp {
  const { revision, index, time } = events.at(-1) as StoredEvent;
  const key = `${EVENTS_PREFIX}log/${formatPosition(revision, index)}/${stream}/${events.length}/${Date.parse(time)}`;
  return { type: 'put', put: { key: utf8(key), value: utf8(JSON.stringify(events)) } };
}

/** Leaves out values that are no events, since root may write anything into a chunk's key. */
export function decodeChunk({ value }: Chunk): StoredEvent[] {
  const events: unknown = orElse(() => JSON.parse(utf8Text(value)), []);
  return Array.isArray(events)
    ? events.filter((event) => Number.isInteger(event?.revision + event?.index))
    : [];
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
  readonly chunks = new Map<string, Chunk>();
  /** `chunks` has all events up to this position. */
  position = formatPosition(0);
  readonly #session: Session;
  #following: Following | undefined;
  #changed = deferred<true>();

  constructor(session: Session) {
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

  /**
   * Returns the keys of the chunks to delete: expired chunks, and then the oldest chunks of the longest streams, until at
   * most `limit` events remain.
   */
  *findSurplus(limit: number, expiredAtMs: number): Steps<string[]> {
    const surplus: string[] = [];
    const streams = new Map<string, { count: number; chunks: [string, Chunk][] }>();
    let total = 0;
    for (const [key, chunk] of this.chunks) {
      if (chunk.timeMs < expiredAtMs) surplus.push(key);
      else total += chunk.count;
    }
    if (total <= limit) return surplus;
    // The chunks of a stream were loaded and added in the order of their positions.
    for (const entry of this.chunks) {
      const [, { stream: own, ns, count, timeMs }] = entry;
      // A program may keep very many keys under `config/`, so their events compete as a single stream.
      const name = ns === EVERYWHERE ? ns : own;
      if (timeMs < expiredAtMs) continue;
      const stream = streams.get(name) ?? { count: 0, chunks: [] };
      streams.set(name, stream);
      stream.count += count;
      stream.chunks.push(entry);
      yield;
    }
    // Each chunk ranks by the length that its stream has when the chunk is the stream's oldest.
    const ranked: { key: string; count: number; length: number; timeMs: number }[] = [];
    for (const stream of streams.values())
      for (const [key, { count, timeMs }] of stream.chunks) {
        ranked.push({ key, count, length: stream.count, timeMs });
        stream.count -= count;
      }
    for (const { key, count } of yield* sortInSteps(
      ranked,
      (a, b) => b.length - a.length || a.timeMs - b.timeMs,
    )) {
      // A tenth of room is made at once, so that this work is seldom needed.
      if (total <= 0.9 * limit) break;
      surplus.push(key);
      total -= count;
    }
    return surplus;
  }

  /** Ends the watch. The next `sync` loads the events again. */
  close(): void {
    this.#following?.closed.abort();
  }

  #follow(): Following {
    const loaded = deferred<void>();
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

  async #load(): Promise<Position> {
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
    });
  }

  #notify(): void {
    this.#changed.resolve(true);
    this.#changed = deferred();
  }
}
