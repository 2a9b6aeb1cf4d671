import { type Clock, equalBytes, mark, prefixEnd } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions, ConcurrencyApi, EtcdApi, LeaderKey, ResponseHeader, WithHeader } from '../api.ts';
import type { KeyValue } from '../types.ts';
import { onAbort, throwIfAborted } from './abort.ts';
import { KeyEvents } from './key-events.ts';
import {
  createdAt,
  firstUnder,
  NO_VALUE,
  type Place,
  prefixOf,
  Queue,
  type QueueRequest,
  revisionOf,
} from './queue.ts';

/**
 * etcd's lock and election services over any store (docs/etcd-behaviour.md#211-lock-and-election). They throw the
 * errors of the underlying calls, SESSION_EXPIRED and ELECTION_*; `grpcCodeOfRecipe` gives their gRPC code.
 *
 * Only `signal` aborts a call. The call removes its key and then rejects with the signal's reason if that is a
 * `KvError`, or else with CANCELED. With a `clock`, a disconnect is noticed even if it came while the thread was busy.
 *
 * A client that disconnects while the response is in flight still holds the lock. Its key goes when its lease ends, as
 * does a key that the member cannot remove because it is stopping or cannot write.
 */
export function createConcurrency(api: EtcdApi, clock?: Clock): ConcurrencyApi {
  return new Recipes(api, clock);
}

class Recipes implements ConcurrencyApi {
  readonly #api: EtcdApi;
  readonly #clock: Clock | undefined;
  readonly #queue: Queue;

  constructor(api: EtcdApi, clock: Clock | undefined) {
    this.#api = api;
    this.#clock = clock;
    this.#queue = new Queue(api, clock);
  }

  async lock(
    request: { readonly name: Uint8Array; readonly lease: bigint },
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly key: Uint8Array }>> {
    const { place, header } = await this.#first({ ...request, value: NO_VALUE }, options);
    return { header, key: place.key };
  }

  async unlock(
    { key }: { readonly key: Uint8Array },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    const { header } = await this.#api.deleteRange({ key }, options);
    return { header };
  }

  async campaign(
    request: QueueRequest,
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly leader: LeaderKey }>> {
    const { place } = await this.#first(request, options);
    const { key, createRevision, lease, header } = place;
    return { header, leader: { name: request.name, key, rev: createRevision, lease } };
  }

  async proclaim(
    { leader, value }: { readonly leader: LeaderKey | undefined; readonly value: Uint8Array },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    if (leader === undefined) throw new KvError('ELECTION_LEADER_MISSING');
    const lease = leader.lease === 0n ? await this.#queue.grant(options) : leader.lease;
    return {
      header: await this.#proclaim({ key: leader.key, createRevision: leader.rev, lease }, value, options),
    };
  }

  async leader(
    { name }: { readonly name: Uint8Array },
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly kv: KeyValue }>> {
    const { header, kvs } = await this.#api.range(firstUnder(prefixOf(name)), options);
    const kv = kvs[0];
    if (kv === undefined) throw new KvError('ELECTION_NO_LEADER');
    return { header, kv };
  }

  async resign(
    { leader }: { readonly leader: LeaderKey | undefined },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    if (leader === undefined) throw new KvError('ELECTION_LEADER_MISSING');
    const { header } = await this.#api.txn(
      {
        compare: [createdAt(leader.key, leader.rev)],
        success: [{ type: 'deleteRange', deleteRange: { key: leader.key } }],
        failure: [],
      },
      options,
    );
    return { header };
  }

  observe(
    { name }: { readonly name: Uint8Array },
    options: CallOptions = {},
  ): AsyncIterable<WithHeader<{ readonly kv: KeyValue }>> {
    const api = this.#api;
    return {
      [Symbol.asyncIterator]() {
        // A generator that is awaiting does not react to `return`, so an abort has to wake it first.
        const stop = new AbortController();
        const stopListening = onAbort(options.signal, () => stop.abort());
        const leaders = leadersOf(api, prefixOf(name), { ...options, signal: stop.signal });
        const end = (): void => {
          stopListening();
          stop.abort();
        };
        return {
          async next() {
            if (stop.signal.aborted) return { done: true, value: undefined };
            try {
              const next = await leaders.next();
              if (next.done) end();
              return next;
            } catch (error) {
              const stopped = stop.signal.aborted;
              end();
              if (stopped) return { done: true, value: undefined };
              throw error;
            }
          },
          async return() {
            end();
            await leaders.return(undefined);
            return { done: true, value: undefined };
          },
        };
      },
    };
  }

  /** Joins the queue and waits to be first. If the wait fails for any reason, it leaves the queue. */
  async #first(
    request: QueueRequest,
    options: CallOptions,
  ): Promise<{ readonly place: Place; readonly header: ResponseHeader }> {
    const place = await this.#queue.enter(request, options);
    let waiting = !place.first;
    try {
      throwIfAborted(options.signal);
      if (!equalBytes(place.value, request.value)) await this.#proclaim(place, request.value, options);
      const header = waiting ? await this.#queue.turn(place, options) : place.header;
      waiting = false;
      await this.#newsOfClients();
      throwIfAborted(options.signal);
      this.#queue.hold(place, options);
      return { place, header };
    } catch (error) {
      mark('kv: turn-given-back');
      // What the lease held before this call stays held.
      if (place.created || waiting) await this.#queue.leave(place, options);
      else await this.#queue.letBe(place, options);
      throw error;
    }
  }

  /** Waits through a full turn of the event loop, so that any disconnect that has already arrived is noticed. */
  async #newsOfClients(): Promise<void> {
    const clock = this.#clock;
    if (clock === undefined) return;
    await new Promise<void>((resolve) => clock.defer(() => clock.defer(resolve)));
  }

  async #proclaim(
    { key, createRevision, lease }: Pick<Place, 'key' | 'createRevision' | 'lease'>,
    value: Uint8Array,
    options: CallOptions,
  ): Promise<ResponseHeader> {
    const { header, succeeded } = await this.#api.txn(
      {
        compare: [createdAt(key, createRevision)],
        success: [{ type: 'put', put: { key, value, lease } }],
        failure: [],
      },
      options,
    );
    if (!succeeded) throw new KvError('ELECTION_NOT_LEADER');
    return header;
  }
}

type Leader = WithHeader<{ readonly kv: KeyValue }>;

async function* leadersOf(
  api: EtcdApi,
  prefix: Uint8Array,
  options: CallOptions,
): AsyncGenerator<Leader, undefined, undefined> {
  let last: KeyValue | undefined;
  for (;;) {
    const { header, kvs } = await api.range(firstUnder(prefix), options);
    const now: Leader | undefined =
      kvs[0] === undefined
        ? await firstPut(api, prefix, revisionOf(header), options)
        : { header, kv: kvs[0] };
    if (now === undefined) continue;
    // A compaction that overtook the watch changed nothing about who leads.
    const isSame =
      last !== undefined && last.modRevision === now.kv.modRevision && equalBytes(last.key, now.kv.key);
    if (!isSame) yield now;
    last = yield* valuesOf(api, now, options);
  }
}

/** The next put under an empty prefix; `undefined` when the history of it is gone. */
async function firstPut(
  api: EtcdApi,
  prefix: Uint8Array,
  revision: number,
  options: CallOptions,
): Promise<Leader | undefined> {
  const request = { key: prefix, rangeEnd: prefixEnd(prefix), startRevision: revision + 1 };
  const events = new KeyEvents(api, { ...request, filters: ['nodelete'] }, options);
  try {
    const next = await events.next();
    if (next === 'compacted') {
      mark('kv: first-leader-lost-to-compaction');
      return undefined;
    }
    const { kv } = next.batch.events[0] as { readonly kv: KeyValue };
    return { header: { ...next.header, revision: kv.modRevision }, kv };
  } finally {
    events.close();
  }
}

/** Yields a leader's new values until its key is deleted or its history compacted. Returns the last one. */
async function* valuesOf(
  api: EtcdApi,
  { header, kv: first }: Leader,
  options: CallOptions,
): AsyncGenerator<Leader, KeyValue, undefined> {
  let last = first;
  const events = new KeyEvents(api, { key: first.key, startRevision: revisionOf(header) + 1 }, options);
  try {
    for (;;) {
      const next = await events.next();
      if (next === 'compacted') return last;
      for (const { type, kv } of next.batch.events) {
        if (type === 'delete') return last;
        last = kv;
        yield { header: { ...next.header, revision: kv.modRevision }, kv };
      }
    }
  } finally {
    events.close();
  }
}
