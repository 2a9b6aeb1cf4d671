/** The recorded events: their keys, and a copy of them in memory. docs/internals/decisions/0057-events.md explains the design. */
import { getScheduler } from '@muster/admission';
import { deferred, orElse, type Steps, sortInSteps, utf8, utf8Text, waitAtMost } from '@muster/base';
import { formatEpoch, KvError, type RegistryEvent } from '@muster/contract';
import { SCAN_LIMITS, scan, startingOver } from '@muster/etcd';
import type { KeyValue, RequestOp, WatchHandle, WatchResponse } from '@muster/kv';
import type { Session } from '../election/session.ts';
import { toSpan } from '../store/check-keys.ts';
import { EVERYWHERE } from './derive.ts';

/** It is outside the registry's prefix, so that those who may change services cannot change their history. */
export const EVENTS_PREFIX = '/muster-events/';
export const EVENTS_SPAN = toSpan(EVENTS_PREFIX);
/** Says up to which position events have been recorded. Every write of events compares and moves it. */
export const CURSOR_KEY = utf8(`${EVENTS_PREFIX}cursor`);

const CHUNK_KEY = /^\/muster-events\/log\/(\d{16}\.\d{7})\/(([^/]+)\/([^/]*)\/\w+)\/(\d+)\/(\d+)$/;
const LAST_INDEX = 9_999_999;
const TIMEOUT_MS = 10_000;
/** The copy is loaded again if its watch owes a change for this long. */
const STALLED_MS = 2000;

/** A revision and the number of an event within it, as a text that sorts. Without `index` it covers the whole revision. */
export const formatPosition = (revision: number, index = LAST_INDEX): string =>
  `${String(revision).padStart(16, '0')}.${String(index).padStart(7, '0')}`;

export const getRevision = (position: string): number => Number(position.slice(0, 16));

/** Returns the last revision all of whose events lie at or before the position. */
export const getCompleteRevision = (position: string): number =>
  getRevision(position) - Number(position !== formatPosition(getRevision(position)));

export type StoredEvent = RegistryEvent & { readonly index: number };

/** Some consecutive events of one stream. The key says all that is needed to find and to delete them. */
export type Chunk = {
  /** The position and the time of the last event. */
  readonly position: string;
  readonly timeMs: number;
  /** The events of a stream compete with each other for room. It is `<ns>/<service>/<kind>`. */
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

/** Leaves out what is no event, since root may write anything there. */
export function decodeChunk({ value }: Chunk): StoredEvent[] {
  const events: unknown = orElse(() => JSON.parse(utf8Text(value)), []);
  return Array.isArray(events) ? events.filter((one) => Number.isInteger(one?.revision + one?.index)) : [];
}

/** A cursor that is not older than its own key has been copied from another store, and means nothing in this one. */
export function decodeCursor(kv: KeyValue): { readonly position: string; readonly timeMs: number } {
  const [, position, timeMs = 0] = /^(\d{16}\.\d{7}) (\d+)$/.exec(utf8Text(kv.value)) ?? [];
  const isOwn = position !== undefined && getRevision(position) < kv.modRevision;
  return { position: isOwn ? position : formatPosition(kv.modRevision), timeMs: Number(timeMs) };
}

/** Only a server that is asked for events, or has to record some, loads them. One watch then keeps them current. */
export class EventLog {
  /** By their keys. */
  readonly chunks = new Map<string, Chunk>();
  /** `chunks` has all events up to here. */
  position = formatPosition(0);
  readonly #session: Session;
  #revision = 0;
  #epoch = '';
  #loading: Promise<void> | undefined;
  #watch: WatchHandle | undefined;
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
    const { api, clock } = this.#session.context;
    for (const endMs = clock.nowMs() + TIMEOUT_MS; clock.nowMs() < endMs; this.close()) {
      await (this.#loading ??= this.#load().catch((error) => {
        this.close();
        throw error;
      }));
      const known = this.#revision;
      const { header, kvs } = await this.#session.call((call) => api.range({ key: CURSOR_KEY }, call));
      if (formatEpoch(header) !== this.#epoch || (header.revision ?? 0) < known) continue;
      const isBehind = () => this.#revision < (kvs[0]?.modRevision ?? 0);
      while (this.#watch && isBehind() && (await waitAtMost(clock, STALLED_MS, this.changed)));
      if (this.#watch && !isBehind()) return header;
    }
    throw new KvError('DEADLINE', { detail: 'this server is still loading the events: try again' });
  }

  /** Returns the keys to delete: those of expired events, and then the oldest of the longest streams, until `limit` remain. */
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
      // A program may keep very many keys under `config/`, so they compete as one.
      const name = ns === EVERYWHERE ? ns : own;
      if (timeMs < expiredAtMs) continue;
      const stream = streams.get(name) ?? { count: 0, chunks: [] };
      streams.set(name, stream);
      stream.count += count;
      stream.chunks.push(entry);
      yield;
    }
    // Each chunk ranks by the length that its stream has when it is the oldest there.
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
    this.#watch?.cancel();
    this.#watch = this.#loading = undefined;
    this.#notify();
  }

  async #load(): Promise<void> {
    const { api, clock } = this.#session.context;
    const loaded = await startingOver(SCAN_LIMITS, (sample) =>
      this.#session.call(async (call) => {
        const slices = [];
        for await (const slice of scan(api, { span: EVENTS_SPAN, sample }, SCAN_LIMITS, call)) {
          slices.push(slice);
          await getScheduler(clock).yield({ connection: this });
        }
        return slices;
      }),
    );
    const options = await this.#session.watchOptions();
    this.#watch?.cancel();
    this.chunks.clear();
    this.position = formatPosition(0);
    for (const { header, revision, kvs } of loaded) {
      [this.#epoch, this.#revision] = [formatEpoch(header), revision];
      for (const kv of kvs) this.#put(kv);
    }
    this.#watch = api.watch(
      { ...EVENTS_SPAN, startRevision: this.#revision + 1 },
      (one) => this.#take(one),
      options,
    );
  }

  #take(response: WatchResponse): boolean {
    if (response.type === 'canceled') this.close();
    if (response.type !== 'events') return true;
    for (const { type, kv } of response.batch.events)
      if (type === 'put') this.#put(kv);
      else this.chunks.delete(utf8Text(kv.key));
    this.#revision = response.batch.lastRevision;
    this.#notify();
    return true;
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
