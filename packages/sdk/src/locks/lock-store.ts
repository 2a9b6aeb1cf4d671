import { TextMap, utf8Text } from '@muster/base';
import { isQueueEntry, type KeyPage, leaseInKey, SEMAPHORE_PLACES, SEMAPHORE_QUEUE } from '@muster/contract';
import type { Client } from '../client.ts';
import { LOCK_PAGE_SIZE } from '../core/limits.ts';
import { type RawValue, rawCodec } from '../kv/codec.ts';
import { type Entry, toEntry } from '../kv/entry.ts';
import type { Kv } from '../kv/kv.ts';
import { type CallOptions, getJson, type RestClient } from '../transport/rest-client.ts';
import type { WatchSelector } from '../watch/kv-watch.ts';
import type { LockEntry } from './lock-session.ts';

/** `places` is the size of a semaphore. A lock has none. */
export type LockName = { readonly name: string; readonly places?: number | undefined };

/** A request for a lock, or for a place in a semaphore. */
export type Contender = LockName & {
  readonly leaseId: string;
  /** The value that `getHolder` reports. */
  readonly value: string;
};

/** The keys that currently exist. */
type EntriesByKey = TextMap<Entry<RawValue>>;

/** Reads and writes the keys of locks, whose layout `lock-keys.ts` of the contract describes. */
export class LockStore {
  readonly #kv: Kv;
  readonly #restClient: RestClient;
  readonly #watch: Client['watch'];

  constructor(kv: Kv, restClient: RestClient, watch: Client['watch']) {
    this.#kv = kv;
    this.#restClient = restClient;
    this.#watch = watch;
  }

  /**
   * Joins the queue. A retry is safe because no other client writes this key. A copy that arrives after the contender has
   * taken a place does nothing, or it would block the queue.
   */
  async enter(
    contender: Contender,
    options: CallOptions,
  ): Promise<{ readonly createRevision: number; readonly isAlone: boolean }> {
    const key = getQueueKey(contender);
    const queue = getQueuePrefix(contender);
    const { leaseId: lease, value } = contender;
    const { results } = await this.#kv.txn(
      {
        if: contender.places === undefined ? [] : [{ prefix: getPlacesKey(contender), op: '!=', lease }],
        then: [{ put: { key, value, lease } }, { get: { key } }, { get: { prefix: queue, limit: 1 } }],
      },
      { ...options, idempotent: true },
    );
    return {
      createRevision: results[1]?.get?.items[0]?.createRevision as number,
      isAlone: results[2]?.get?.count === 1,
    };
  }

  /** Returns whether the contender's key still exists, and its predecessor in the queue. */
  async look(
    contender: Contender,
    createRevision: number,
    options: CallOptions,
  ): Promise<{ readonly isThere: boolean; readonly before: LockEntry | undefined }> {
    const key = getQueueKey(contender);
    const queue = getQueuePrefix(contender);
    let isThere = false;
    for await (const found of this.#queueEntries(queue, 'desc', options, createRevision)) {
      if (found.key !== key) return { isThere, before: found };
      isThere = found.createRevision === createRevision;
    }
    return { isThere, before: undefined };
  }

  /** Moves from the queue to a free place of the semaphore. Returns `undefined` if none is free or the queue key is gone. */
  async takePlace(
    contender: Contender,
    createRevision: number,
    options: CallOptions,
  ): Promise<{ readonly fence: number; readonly place: number } | undefined> {
    const { places = 0, leaseId: lease, value } = contender;
    const prefix = getPlacesKey(contender);
    const { results } = await this.#kv.txn({ then: [{ get: { prefix } }] }, options);
    const taken = new TextMap<true>();
    for (const { key } of results[0]?.get?.items ?? []) taken.set(key, true);
    const place = findFreePlace(contender, taken);
    if (place === places) return undefined;
    const key = prefix + place;
    const queued = getQueueKey(contender);
    const answer = await this.#kv.txn(
      {
        if: [
          { key: queued, createRevision },
          { key, exists: false },
        ],
        then: [{ put: { key, value, lease } }, { delete: { key: queued } }],
        else: [{ get: { key } }],
      },
      { ...options, idempotent: true },
    );
    if (answer.succeeded) return { fence: answer.revision, place };
    // An earlier attempt of this transaction may have taken the place.
    const there = answer.results[0]?.get?.items[0];
    return there?.leaseId === lease ? { fence: there.createRevision, place } : undefined;
  }

  /** A key that was written without its lease is gone too, because other contenders no longer count it. */
  untilGone({ key, createRevision }: LockEntry, signal: AbortSignal): Promise<void> {
    const isGone = (present: EntriesByKey): boolean => {
      const entry = present.get(key);
      return entry?.createRevision !== createRevision || !isQueueEntry(key.replace(/[^/=]*$/, ''))(entry);
    };
    return this.#until({ key }, isGone, signal);
  }

  /** Resolves when the holder's key is deleted. */
  untilDeleted(contender: Contender, fence: number, place: number, signal: AbortSignal): Promise<void> {
    const key = contender.places === undefined ? getQueueKey(contender) : getPlacesKey(contender) + place;
    return this.untilGone({ key, createRevision: fence }, signal);
  }

  untilPlace(contender: Contender, signal: AbortSignal): Promise<void> {
    const isFree = (present: EntriesByKey) => findFreePlace(contender, present) !== contender.places;
    return this.#until({ prefix: getPlacesKey(contender) }, isFree, signal);
  }

  /** Returns the holder of a lock, or the oldest holder of a semaphore. */
  async holder(lock: LockName, options: CallOptions): Promise<Entry<RawValue> | undefined> {
    const prefix = lock.places === undefined ? getQueuePrefix(lock) : getPlacesKey(lock);
    for await (const found of this.#queueEntries(prefix, 'asc', options)) return found;
    return undefined;
  }

  /** Resolves when the holder of the lock or its value changes. */
  untilOther(name: string, holder: Entry<RawValue> | undefined): Promise<void> {
    const prefix = getQueuePrefix({ name });
    if (!holder)
      return this.#until({ prefix }, (present) => [...present.values()].some(isQueueEntry(prefix)));
    const { key, modRevision } = holder;
    return this.#until({ key }, (present) => present.get(key)?.modRevision !== modRevision);
  }

  /** Resolves as soon as the selected keys satisfy `isOver`, or when the client is closed. */
  async #until(
    selector: WatchSelector,
    isOver: (present: EntriesByKey) => boolean,
    signal?: AbortSignal,
  ): Promise<void> {
    const present = new TextMap<Entry<RawValue>>();
    let isWhole = false;
    const watch = this.#watch(selector, { codec: rawCodec, ...(signal && { signal }) });
    for await (const { changes } of watch.batches()) {
      for (const change of changes) {
        if (change.type === 'put') present.set(change.entry.key, change.entry);
        else if (change.type === 'delete') present.delete(change.key);
        else isWhole = true;
      }
      if (isWhole && isOver(present)) return;
    }
  }

  /**
   * Yields the entries of a queue by create revision. If the first page does not suffice, it starts over with all keys:
   * a next page could not continue by revision, because any number of keys can share one.
   */
  async *#queueEntries(
    prefix: string,
    order: 'asc' | 'desc',
    options: CallOptions,
    newest = Number.MAX_SAFE_INTEGER,
  ): AsyncGenerator<Entry<RawValue>> {
    const query = new URLSearchParams({ prefix, sort: 'create', order, limit: String(LOCK_PAGE_SIZE) });
    if (order === 'desc') query.set('maxCreateRevision', String(newest));
    const { items, more } = await getJson<KeyPage>(this.#restClient, `/v1/kv?${query}`, options);
    yield* items.map((item) => toEntry(item, rawCodec)).filter(isQueueEntry(prefix));
    if (!more) return;
    const all: Entry<RawValue>[] = [];
    for await (const entry of this.#kv.list(prefix, { ...options, codec: rawCodec })) {
      if (isQueueEntry(prefix)(entry) && entry.createRevision <= newest) all.push(entry);
    }
    all.sort((a, b) => a.createRevision - b.createRevision);
    yield* order === 'asc' ? all : all.reverse();
  }
}

const getQueuePrefix = ({ name, places }: LockName) => name + (places === undefined ? '/' : SEMAPHORE_QUEUE);
const getQueueKey = (contender: Contender) => getQueuePrefix(contender) + leaseInKey(contender.leaseId);
const getPlacesKey = ({ name }: LockName) => name + SEMAPHORE_PLACES;

/** Returns the first free place, or `places` if all are taken. */
function findFreePlace(contender: Contender, taken: TextMap<unknown>): number {
  const { places = 0 } = contender;
  let place = 0;
  while (place < places && taken.has(getPlacesKey(contender) + place)) place++;
  return place;
}

export function toText(value: RawValue): string {
  return typeof value === 'string' ? value : utf8Text(value);
}
