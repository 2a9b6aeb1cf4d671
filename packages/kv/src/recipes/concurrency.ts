import { type Clock, mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type {
  CallOptions,
  ConcurrencyApi,
  EtcdApi,
  LeaderKey,
  ResponseHeader,
  WithHeader,
} from '../api/etcd-api.ts';
import type { KeyValue } from '../api/types.ts';
import { onAbort, throwIfAborted } from './abort.ts';
import { LeaderObserver } from './leader-observer.ts';
import {
  createdAt,
  firstUnder,
  prefixOf,
  type QueueEntry,
  type QueueRequest,
  WaitQueue,
} from './wait-queue.ts';

/**
 * etcd's lock and election services over any store (docs/internals/etcd-behaviour.md#211-lock-and-election). They throw
 * the errors of the underlying calls, SESSION_EXPIRED and ELECTION_*; `grpcCodeOfRecipe` gives their gRPC code.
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

const KEY_GONE: ReadonlySet<string> = new Set(['SESSION_EXPIRED', 'ELECTION_NOT_LEADER']);

class Recipes implements ConcurrencyApi {
  readonly #api: EtcdApi;
  readonly #clock: Clock | undefined;
  readonly #queue: WaitQueue;

  constructor(api: EtcdApi, clock: Clock | undefined) {
    this.#api = api;
    this.#clock = clock;
    this.#queue = new WaitQueue(api, clock);
  }

  async lock(
    request: { readonly name: Uint8Array; readonly lease: bigint },
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly key: Uint8Array }>> {
    const { entry, header } = await this.#first(request, options);
    return { header, key: entry.key };
  }

  async unlock(
    { key }: { readonly key: Uint8Array },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    const { header } = await this.#api.deleteRange({ key }, options);
    return { header };
  }

  async campaign(
    request: Required<QueueRequest>,
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly leader: LeaderKey }>> {
    const { entry } = await this.#first(request, options);
    const { key, createRevision, lease, header } = entry;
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
        const stop = new AbortController();
        const stopListening = onAbort(options.signal, () => stop.abort());
        const leaders = new LeaderObserver(api, prefixOf(name), { ...options, signal: stop.signal });
        const end = (): IteratorReturnResult<undefined> => {
          stopListening();
          stop.abort();
          leaders.close();
          return { done: true, value: undefined };
        };
        return {
          async next() {
            if (stop.signal.aborted) return end();
            try {
              return { done: false, value: await leaders.next() };
            } catch (error) {
              if (stop.signal.aborted) return end();
              end();
              throw error;
            }
          },
          return: async () => end(),
        };
      },
    };
  }

  /**
   * Joins the queue and waits to be first. A retry finds the key of the call that it replaces, which another member may
   * be about to remove. It then joins again, at the end.
   */
  async #first(
    request: QueueRequest,
    given: CallOptions,
  ): Promise<{ readonly entry: QueueEntry; readonly header: ResponseHeader }> {
    const options = { ...given, login: { isProven: false } };
    let entry = await this.#queue.enter(request, options);
    options.login.isProven = true;
    for (;;) {
      try {
        return { entry, header: await this.#acquire(entry, request.value, options) };
      } catch (lost) {
        if (entry.created || !KEY_GONE.has(KvError.from(lost).code)) throw lost;
        entry = await this.#queue.enter(request, options).catch((error) => {
          throw KvError.from(error).code === 'LEASE_NOT_FOUND' ? lost : error;
        });
      }
    }
  }

  /** Waits until the entry is first. If that fails for any reason, it leaves the queue. */
  async #acquire(
    entry: QueueEntry,
    value: Uint8Array | undefined,
    options: CallOptions,
  ): Promise<ResponseHeader> {
    let waiting = !entry.first;
    try {
      throwIfAborted(options.signal);
      if (value && !entry.hasValue) await this.#proclaim(entry, value, options);
      const header = waiting ? await this.#queue.waitUntilFirst(entry, options) : entry.header;
      waiting = false;
      if (!entry.created && entry.hasValue) await this.#queue.adopt(entry, options);
      await this.#pollDisconnects();
      throwIfAborted(options.signal);
      this.#queue.hold(entry);
      return header;
    } catch (error) {
      mark('kv: wait-in-a-queue-given-up');
      // What the lease held before this call stays held.
      if (entry.created || waiting) await this.#queue.leave(entry, options);
      else await this.#queue.endCall(entry);
      throw error;
    }
  }

  /** Waits through a full iteration of the event loop, so that any disconnect that has already arrived is noticed. */
  async #pollDisconnects(): Promise<void> {
    const clock = this.#clock;
    if (clock === undefined) return;
    await new Promise<void>((resolve) => clock.defer(() => clock.defer(resolve)));
  }

  async #proclaim(
    { key, createRevision, lease }: Pick<QueueEntry, 'key' | 'createRevision' | 'lease'>,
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
