import { equalBytes, mark, prefixEnd } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, WithHeader } from '../api/call.ts';
import type { EtcdApi } from '../api/etcd-api.ts';
import type { Event, KeyValue } from '../api/types.ts';
import { onAbort, throwIfAborted } from './abort.ts';
import { firstUnder, revisionOf } from './wait-queue.ts';
import { WatchReader } from './watch-reader.ts';

type Leader = WithHeader<{ readonly kv: KeyValue }>;

/** The leader that was reported last, without its value. */
type Reported = Pick<KeyValue, 'key' | 'modRevision'>;

/**
 * Follows the leaders of one election and their values. It is not a generator, because a suspended one keeps its
 * variables, and each of thousands of observers would hold its own copy of a large value. It has to be ended with
 * `return`, unless `next` has reported the end or has rejected.
 */
export class LeaderObserver implements AsyncIterator<Leader, undefined> {
  readonly #api: EtcdApi;
  readonly #prefix: Uint8Array;
  readonly #options: EtcdCallOptions;
  readonly #login: NonNullable<EtcdCallOptions['login']> = { isProven: false };
  readonly #stop = new AbortController();
  readonly #stopListening: () => void;
  #stopFollowingLogin: (() => void) | undefined;
  #last: Reported | undefined;
  /** The revision from which the last leader's key is watched; `undefined` while the leader has to be looked up. */
  #from: number | undefined;
  #watch: WatchReader | undefined;
  /** The events of the latest batch that have not been reported, the next one last. */
  #rest: WithHeader<Event>[] = [];

  constructor(api: EtcdApi, prefix: Uint8Array, options: EtcdCallOptions) {
    this.#api = api;
    this.#prefix = prefix;
    this.#options = { ...options, login: this.#login, signal: this.#stop.signal };
    this.#stopListening = onAbort(options.signal, () => this.#stop.abort());
  }

  /** Resolves with the next leader or value, or with the end once the signal has fired. Rejects if a call fails or the login ends. */
  async next(): Promise<IteratorResult<Leader, undefined>> {
    try {
      throwIfAborted(this.#stop.signal);
      for (;;) {
        const value = await (this.#from === undefined ? this.#lookUp() : this.#nextValue(this.#from));
        if (value !== undefined) return { done: false, value };
      }
    } catch (error) {
      const { aborted, reason } = this.#stop.signal;
      // Only the end of the login gives a reason of this kind.
      if (aborted && !(reason instanceof KvError)) return this.return();
      void this.return();
      throw error;
    }
  }

  async return(): Promise<IteratorReturnResult<undefined>> {
    this.#stopListening();
    this.#stopFollowingLogin?.();
    this.#stop.abort();
    this.#unwatch();
    return { done: true, value: undefined };
  }

  #unwatch(): void {
    this.#watch?.close();
    this.#watch = undefined;
    this.#from = undefined;
    this.#rest = [];
  }

  /** Returns `undefined` if there is nothing new to report. */
  async #lookUp(): Promise<Leader | undefined> {
    const { header, kvs } = await this.#api.range(firstUnder(this.#prefix), this.#options);
    this.#login.isProven = true;
    throwIfAborted(this.#stop.signal);
    this.#stopFollowingLogin ??= this.#login.onEnded?.((reason) => this.#stop.abort(reason));
    const now = kvs[0] === undefined ? await this.#firstPut(revisionOf(header)) : { header, kv: kvs[0] };
    if (now === undefined) return undefined;
    const { key, modRevision } = now.kv;
    // A compaction that overtook the watch changed nothing about who leads.
    const isSame = this.#last?.modRevision === modRevision && equalBytes(this.#last.key, key);
    // The key may be a view of the bytes that hold the value too.
    this.#last = { key: new Uint8Array(key), modRevision };
    this.#from = revisionOf(now.header) + 1;
    return isSame ? undefined : now;
  }

  /** The next put under an empty prefix; `undefined` when its history is gone, or its own revision deleted the key. */
  async #firstPut(revision: number): Promise<Leader | undefined> {
    const request = { key: this.#prefix, rangeEnd: prefixEnd(this.#prefix), startRevision: revision + 1 };
    const events = new WatchReader(this.#api, request, this.#options);
    try {
      const next = await events.next();
      if (next === 'compacted') {
        mark('kv: first-leader-lost-to-compaction');
        return undefined;
      }
      const { kv } = next.batch.events[0] as { readonly kv: KeyValue };
      const undoes = ({ type, kv: other }: Event) =>
        type === 'delete' && other.modRevision === kv.modRevision && equalBytes(other.key, kv.key);
      if (next.batch.events.some(undoes)) return undefined;
      return { header: { ...next.header, revision: kv.modRevision }, kv };
    } finally {
      events.close();
    }
  }

  /** Returns `undefined` if the leader's key was deleted or its history compacted. */
  async #nextValue(startRevision: number): Promise<Leader | undefined> {
    const { key } = this.#last as Reported;
    if (this.#watch === undefined) {
      // What the lookup has read has been sent by now.
      this.#options.caller?.hold?.(0);
      this.#watch = new WatchReader(this.#api, { key, startRevision }, this.#options);
    }
    if (this.#rest.length === 0) {
      const next = await this.#watch.next();
      if (next === 'compacted') return void this.#unwatch();
      this.#rest = next.batch.events.map((event) => ({ ...event, header: next.header })).reverse();
    }
    const { type, kv, header } = this.#rest.pop() as WithHeader<Event>;
    if (type === 'delete') return void this.#unwatch();
    this.#last = { key, modRevision: kv.modRevision };
    return { header: { ...header, revision: kv.modRevision }, kv };
  }
}
