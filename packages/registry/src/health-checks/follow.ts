/** Finds the instances that have checks, in all namespaces. It reads the index and those instances, and then watches. */
import { getScheduler } from '@muster/admission';
import { deferred, onAbort, type Steps, utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import { SCAN_LIMITS, scan } from '@muster/etcd';
import type { Event, KeyValue, WatchResponse } from '@muster/kv';
import type { Session } from '../election/session.ts';
import { CHECK_INDEX_PREFIX, parseIndexKey, REGISTRY_PREFIX, toSpan } from '../store/check-keys.ts';
import { type InstanceId, instanceKey } from '../store/instances.ts';

const READS_AT_A_TIME = 32;

/** Gets the instance's key, or `undefined` if it is gone or has left the index. */
type Listener = (name: InstanceId, kv: KeyValue | undefined) => void;
/** `revision` is that of the latest state that the listener was told, or 0. */
type IndexEntry = { readonly name: InstanceId; revision: number };

export class Follower {
  /** The store has had this revision. */
  revision = 0;
  readonly #session: Session;
  readonly #listener: Listener;
  /** By the instance's key. */
  #indexed = new Map<string, IndexEntry>();

  constructor(session: Session, listener: Listener) {
    this.#session = session;
    this.#listener = listener;
  }

  /** Resolves when the signal fires, and rejects if a read fails or the watch ends. It may then be called again. */
  async run(signal: AbortSignal): Promise<void> {
    await this.#load(signal);
    const options = await this.#session.watchOptions();
    const ended = deferred<void>();
    const off = onAbort(signal, () => ended.resolve());
    let applying: Promise<void> | undefined;
    const take = (response: WatchResponse): boolean => {
      if (response.type === 'canceled')
        ended.reject(
          new KvError('UNAVAILABLE', { detail: `the watch ended: ${response.reason || 'compacted'}` }),
        );
      if (response.type !== 'events') return true;
      this.revision = response.batch.lastRevision;
      applying = this.#apply(response.batch.events, signal).then(() => watch.resume(), ended.reject);
      return false;
    };
    const request = { ...toSpan(REGISTRY_PREFIX), startRevision: this.revision + 1 };
    const watch = this.#session.context.api.watch(request, take, options);
    try {
      await ended.promise;
    } finally {
      off();
      watch.cancel();
      await applying;
    }
  }

  async #load(signal: AbortSignal): Promise<void> {
    const { api } = this.#session.context;
    const found = new Map<string, IndexEntry>();
    await this.#session.call(async (call) => {
      const options = { span: toSpan(CHECK_INDEX_PREFIX), keysOnly: true };
      for await (const { kvs, revision } of scan(api, options, SCAN_LIMITS, call)) {
        this.revision = revision;
        for (const name of kvs.flatMap(({ key }) => parseIndexKey(key) ?? []))
          found.set(utf8Text(instanceKey(name)), { name, revision: 0 });
      }
    });
    for (const [key, { name }] of this.#indexed) if (!found.has(key)) this.#listener(name, undefined);
    this.#indexed = found;
    await this.#read([...found.values()], signal);
  }

  async #read(unknown: readonly IndexEntry[], signal: AbortSignal): Promise<void> {
    const { api } = this.#session.context;
    const read = async (one: IndexEntry): Promise<void> => {
      const { header, kvs } = await this.#session.call((call) =>
        api.range({ key: instanceKey(one.name) }, call),
      );
      this.#tell(one, header.revision ?? 0, kvs[0]);
    };
    for (let at = 0; at < unknown.length && !signal.aborted; at += READS_AT_A_TIME) {
      const outcomes = await Promise.allSettled(unknown.slice(at, at + READS_AT_A_TIME).map(read));
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    }
  }

  async #apply(events: readonly Event[], signal: AbortSignal): Promise<void> {
    const added: IndexEntry[] = [];
    await getScheduler(this.#session.context.clock).run(this.#each(events, added));
    const isUnknown = (one: IndexEntry) =>
      one.revision === 0 && this.#indexed.get(utf8Text(instanceKey(one.name))) === one;
    await this.#read(added.filter(isUnknown), signal);
  }

  /** The writer stores an instance before its entry in the index, in one revision. */
  *#each(events: readonly Event[], added: IndexEntry[]): Steps<undefined> {
    let previous: Event | undefined;
    for (const event of events) {
      const { type, kv } = event;
      const name = parseIndexKey(kv.key);
      const key = utf8Text(name ? instanceKey(name) : kv.key);
      const known = this.#indexed.get(key);
      if (name === undefined) {
        if (known) this.#tell(known, kv.modRevision, type === 'delete' ? undefined : kv);
      } else if (type === 'delete') {
        if (this.#indexed.delete(key)) this.#listener(name, undefined);
      } else if (!known) {
        const one = { name, revision: 0 };
        this.#indexed.set(key, one);
        if (previous?.type === 'put' && utf8Text(previous.kv.key) === key)
          this.#tell(one, previous.kv.modRevision, previous.kv);
        else added.push(one);
      }
      previous = event;
      yield;
    }
  }

  #tell(one: IndexEntry, revision: number, kv: KeyValue | undefined): void {
    if (revision <= one.revision) return;
    one.revision = revision;
    this.#listener(one.name, kv);
  }
}
