/**
 * Finds the instances that have checks, in all namespaces. It reads the index of checks and the instances in the index,
 * and then watches both.
 */
import { getScheduler } from '@muster/admission';
import { type Steps, toSpan, utf8Text } from '@muster/base';
import type { Event, KeyValue } from '@muster/kv';
import {
  CHECK_INDEX_PREFIX,
  type InstanceId,
  instanceKey,
  parseIndexKey,
  REGISTRY_PREFIX,
} from '@muster/services';
import type { ServerSession } from '../election/session.ts';
import { listKeys, Reflector, type StorePosition } from '../reflector/reflector.ts';

const READS_AT_A_TIME = 32;

/** A listener gets the instance's key, or `undefined` if the instance is gone or has left the index. */
type Listener = (name: InstanceId, kv: KeyValue | undefined) => void;
/** `revision` is the revision of the latest state that the listener has got, or 0 if the instance has not been read yet. */
type IndexEntry = { readonly name: InstanceId; revision: number };

export class CheckedInstances {
  readonly #reflector: Reflector;
  readonly #signal: AbortSignal;
  readonly #session: ServerSession;
  readonly #listener: Listener;
  /** The entries of the index, by the instance's key. */
  #indexed = new Map<string, IndexEntry>();

  /** Follows the store until the signal fires. */
  constructor(session: ServerSession, listener: Listener, signal: AbortSignal) {
    this.#signal = signal;
    this.#session = session;
    this.#listener = listener;
    this.#reflector = new Reflector(session, {
      request: toSpan(REGISTRY_PREFIX),
      list: () => this.#load(),
      apply: ({ events }) => this.#apply(events),
    });
    void this.#reflector.run('cannot read the health checks', signal);
  }

  /** The store has had this revision. */
  get revision(): number {
    return this.#reflector.revision;
  }

  async #load(): Promise<StorePosition> {
    const listed = await listKeys(this.#session, { span: toSpan(CHECK_INDEX_PREFIX), keysOnly: true });
    const found = new Map<string, IndexEntry>();
    for (const name of listed.kvs.flatMap(({ key }) => parseIndexKey(key) ?? []))
      found.set(utf8Text(instanceKey(name)), { name, revision: 0 });
    for (const [key, { name }] of this.#indexed) if (!found.has(key)) this.#listener(name, undefined);
    this.#indexed = found;
    await this.#read([...found.values()]);
    return listed;
  }

  async #read(unknown: readonly IndexEntry[]): Promise<void> {
    const read = async (entry: IndexEntry): Promise<void> => {
      const { header, kvs } = await this.#session.range({ key: instanceKey(entry.name) });
      this.#report(entry, header.revision ?? 0, kvs[0]);
    };
    for (let at = 0; at < unknown.length && !this.#signal.aborted; at += READS_AT_A_TIME) {
      const outcomes = await Promise.allSettled(unknown.slice(at, at + READS_AT_A_TIME).map(read));
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    }
  }

  async #apply(events: readonly Event[]): Promise<void> {
    const added: IndexEntry[] = [];
    await getScheduler(this.#session.context.clock).run(this.#applyInSteps(events, added));
    const isUnknown = (entry: IndexEntry) =>
      entry.revision === 0 && this.#indexed.get(utf8Text(instanceKey(entry.name))) === entry;
    await this.#read(added.filter(isUnknown));
  }

  /** The writer stores an instance before its entry in the index, in one revision. */
  *#applyInSteps(events: readonly Event[], added: IndexEntry[]): Steps<undefined> {
    let previous: Event | undefined;
    for (const event of events) {
      const { type, kv } = event;
      const name = parseIndexKey(kv.key);
      const key = utf8Text(name ? instanceKey(name) : kv.key);
      const known = this.#indexed.get(key);
      if (name === undefined) {
        if (known) this.#report(known, kv.modRevision, type === 'delete' ? undefined : kv);
      } else if (type === 'delete') {
        if (this.#indexed.delete(key)) this.#listener(name, undefined);
      } else if (!known) {
        const entry = { name, revision: 0 };
        this.#indexed.set(key, entry);
        if (previous?.type === 'put' && utf8Text(previous.kv.key) === key)
          this.#report(entry, previous.kv.modRevision, previous.kv);
        else added.push(entry);
      }
      previous = event;
      yield;
    }
  }

  #report(entry: IndexEntry, revision: number, kv: KeyValue | undefined): void {
    if (revision <= entry.revision) return;
    entry.revision = revision;
    this.#listener(entry.name, kv);
  }
}
