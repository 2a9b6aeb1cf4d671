/**
 * Makes the local copies of an origin's instances equal to what its source has. Each write compares the keys that it rests on and
 * the importer's place in the election, so it overwrites no operator's change, and a deposed importer changes nothing.
 */
import { abridged, addRecent, onAbort, orElse, sleep, waitAtMost } from '@muster/base';
import { leaseInKey, type Origin } from '@muster/contract';
import { type ChangeBatch, type Client, type Lock, MusterError, type RawValue, rawCodec } from '@muster/sdk';
import { nodeClock, parseCursor } from '@muster/sdk/subscription';
import {
  checkValues,
  instanceOfKey,
  NAME_FIELDS,
  parseRegistration,
  REGISTRATION_TTL_MS,
  type StoredInstance,
  servicesPrefix,
  toOriginKey,
} from '@muster/services';
import { Copies, type CopyWrite, joinWrites, type OriginId, TXN } from './copies.ts';
import type { ImportSource, Sink, SourceInstance } from './sources/source.ts';

/** A shorter outage of the source, such as the restart of one of its servers, is not reported. */
const QUIET_MS = 2000;
const RETRY_MS = 500;
/** A service that the importer may not write is tried again after this time, because the access file may have changed. */
const DENIED_MS = 5000;
const WARNINGS_MAX = 100_000;

type ImporterOptions = OriginId & {
  readonly muster: Client;
  readonly kind: Origin['source'];
  readonly source: ImportSource;
  readonly say: (text: string) => void;
  readonly signal: AbortSignal;
};

type Condition = Pick<Origin, 'state' | 'since' | 'reason'>;
/** `store` is that of the source from which all copies are. It is absent while some are kept that the source lacks. */
type Status = Condition & Pick<Origin, 'source'> & { readonly store?: string | undefined };

/** Imports until the lock is lost or given up. Rejects if the local registry refuses, and with CONFLICT if the name is another source's. */
export async function importWhileLeading(options: ImporterOptions, lock?: Lock): Promise<void> {
  const { muster, kind, ns, name } = options;
  const key = toOriginKey(ns, name);
  const [holder, entry] = await Promise.all([muster.getHolder(key), muster.kv.get(key)]);
  // A full registry grants no lock. If nobody holds the lock, this copy removes instances without it until there is room.
  if (holder?.fence !== lock?.fence) return;
  const last: Status | undefined = orElse(() => JSON.parse(entry?.value ?? ''), undefined);
  if (last?.source && last.source !== kind)
    throw new MusterError(
      'CONFLICT',
      `the name ${name} belongs to \`sync ${last.source}\`: give another --name, or run \`musterd sync remove ${name}\``,
    );
  await new Importer(options, holder?.leaseId, last).run(lock?.signal);
}

const isDenied = (error: unknown) => error instanceof MusterError && error.code === 'PERMISSION_DENIED';

class Importer implements Sink {
  readonly #options: ImporterOptions;
  readonly #lease: string | undefined;
  readonly #copies: Copies;
  readonly #ended = new AbortController();
  /** The documents of the source's instances, by their local keys. */
  readonly #wanted = new Map<string, StoredInstance>();
  /** The keys that may need a write, and those of them that the source has declared gone. */
  #dirty = new Set<string>();
  readonly #gone = new Set<string>();
  /** The keys that wait for a permission, by their service. */
  readonly #denied = new Map<string | undefined, Set<string>>();
  readonly #warnings = new Set<string>();
  /** The store that the source showed last, and the one whose word counts that an instance does not exist. */
  #store: string | undefined;
  #trustedStore: string | undefined;
  #grace: NodeJS.Timeout | undefined;
  #failure: (Condition & { readonly atMs: number }) | undefined;
  #status: Status | undefined;
  #isStatusWritten = false;
  #isFull = false;
  #position = { epoch: '', rev: 0 };
  #writesMax = TXN.writes;
  #work = Promise.withResolvers<void>();
  #news = Promise.withResolvers<true>();
  #nextPass = Promise.withResolvers<void>();

  constructor(options: ImporterOptions, lease: string | undefined, last: Status | undefined) {
    this.#options = options;
    this.#lease = lease;
    this.#copies = new Copies(options);
    this.#status = last;
    this.#trustedStore = last?.store;
  }

  async run(held: AbortSignal | undefined): Promise<void> {
    const { muster, ns, source } = this.#options;
    const { signal } = this.#ended;
    const offs = [held, this.#options.signal].map((end) => onAbort(end, () => this.#ended.abort()));
    const follow = async () => {
      for await (const batch of muster.watch(servicesPrefix(ns), { codec: rawCodec, signal }).batches())
        this.#learn(batch);
    };
    const copy = () => Promise.race([source.run(this, signal), this.#writeAll()]);
    try {
      await Promise.race([follow(), this.#news.promise.then(copy)]);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      for (const off of offs) off();
      this.#ended.abort();
      clearTimeout(this.#grace);
    }
  }

  list(): Iterable<SourceInstance> {
    return this.#copies.list();
  }

  replace(instances: Iterable<SourceInstance>, store = '', mayBeEmpty = false): void {
    this.#wanted.clear();
    for (const instance of instances) this.put(instance);
    for (const key of this.#copies.own) this.#dirty.add(key);
    if ((this.#wanted.size === 0 && !mayBeEmpty) || store !== this.#trustedStore)
      this.#trustedStore = undefined;
    if (store !== this.#store) this.#grace = void clearTimeout(this.#grace);
    this.#store = store;
    this.#failure = undefined;
    this.#work.resolve();
  }

  put(instance: SourceInstance): void {
    const { service, id, servingSince, ...fields } = instance;
    const { name: origin, kind } = this.#options;
    const key = this.#copies.toKey(instance);
    try {
      if (!instanceOfKey(key)) checkValues(NAME_FIELDS, { name: service, id });
      parseRegistration(fields);
    } catch (error) {
      this.warn(`${service}/${id} is skipped: ${(error as Error).message}`);
      return this.delete(instance);
    }
    const marks = { permanent: true, origin, ...(kind === 'cluster' && { cluster: origin }) } as const;
    this.#wanted.set(key, { ...fields, ...(servingSince && { servingSince }), ...marks });
    this.#gone.delete(key);
    this.#touch(key);
  }

  delete(name: Pick<SourceInstance, 'service' | 'id'>): void {
    const key = this.#copies.toKey(name);
    this.#wanted.delete(key);
    this.#gone.add(key);
    this.#touch(key);
  }

  fail(state: 'unreachable' | 'refused', reason: string): void {
    if (!this.#failure) setTimeout(() => this.#work.resolve(), QUIET_MS + 10).unref();
    const { since = new Date().toISOString(), atMs = performance.now() } = this.#failure ?? {};
    this.#failure = { state, reason: abridged(reason, 500).toWellFormed(), since, atMs };
    this.#grace = void clearTimeout(this.#grace);
    this.#work.resolve();
  }

  warn(text: string): void {
    if (!this.#warnings.has(text)) this.#options.say(`warning: ${text}`);
    addRecent(this.#warnings, text, WARNINGS_MAX);
  }

  flush(): Promise<void> {
    this.#work.resolve();
    return this.#nextPass.promise;
  }

  #touch(key: string): void {
    this.#dirty.add(key);
    this.#work.resolve();
  }

  #learn({ changes, cursor }: ChangeBatch<RawValue>): void {
    for (const change of changes) {
      // A restored registry may have an older status.
      if (change.type === 'synced') this.#isStatusWritten = false;
      else {
        const key =
          change.type === 'put'
            ? this.#copies.update(change.entry.key, change.entry)
            : this.#copies.update(change.key, undefined);
        // What an operator removes while the source is away stays removed until that is back.
        if (key && this.#store !== undefined && !this.#failure) this.#touch(key);
      }
    }
    if (!this.#isStatusWritten && !this.#isFull) this.#work.resolve();
    this.#position = parseCursor(cursor);
    this.#news.resolve(true);
    this.#news = Promise.withResolvers();
  }

  /** Writes in passes, each of which covers all changes so far. With a lease, it ends only by rejecting. */
  async #writeAll(): Promise<void> {
    for (;;) {
      await (this.#isFull ? waitAtMost(nodeClock, 2 * RETRY_MS, this.#work.promise) : this.#work.promise);
      this.#ended.signal.throwIfAborted();
      if (this.#isFull || !this.#lease) await this.#checkRoom();
      if (!this.#isFull && !this.#lease) return;
      this.#reviewMissing();
      const keys = [...this.#dirty];
      const pass = this.#nextPass;
      const status = this.#describe();
      this.#dirty = new Set();
      this.#work = Promise.withResolvers();
      this.#nextPass = Promise.withResolvers();
      // Callers must have the new instances before they lose the old ones.
      const rank = (key: string) => Number(this.#wanted.get(key)?.status !== 'up');
      keys.sort((a, b) => rank(a) - rank(b));
      for (let at = 0; at < keys.length;) at = await this.#writeSome(keys, at);
      for (const key of keys) if (!this.#dirty.has(key)) this.#gone.delete(key);
      if (status && !this.#isFull) await this.#writeStatus(status);
      pass.resolve();
    }
  }

  /** Finds out whether the registry is full, in which case it refuses even a put whose condition cannot hold. */
  async #checkRoom(): Promise<void> {
    const key = `${toOriginKey(this.#options.ns, this.#options.name)}.running`;
    const never = [true, false].map((exists) => ({ key, exists }));
    const probe = this.#options.muster.kv.txn({ if: never, then: [{ put: { key, value: '' } }] });
    const error = await probe.then(() => undefined, String);
    this.#isFull = error !== undefined;
    if (!this.#isFull) for (const wantedKey of this.#wanted.keys()) this.#dirty.add(wantedKey);
    else this.warn(`instances are only removed, and not added or changed: ${error}`);
    // Without this key, the origin's state is `stopped`.
    if (this.#isStatusWritten) await this.#commit([{ if: [], then: [{ delete: { key } }] }]);
    this.#isStatusWritten = false;
  }

  /** A source that was wiped or restored lacks instances that still run. It is believed once they have had time to register again. */
  #reviewMissing(): void {
    if (this.#trustedStore !== undefined || this.#store === undefined || this.#failure) return;
    const listMissing = () =>
      [...this.#copies.own].filter((key) => !this.#wanted.has(key) && !this.#gone.has(key));
    const believe = () => {
      this.#grace = void clearTimeout(this.#grace);
      this.#trustedStore = this.#store;
      for (const key of listMissing()) this.#dirty.add(key);
      this.#work.resolve();
    };
    if (this.#wanted.size === 0) this.#grace = void clearTimeout(this.#grace);
    if (this.#grace) return;
    if (listMissing().length === 0) believe();
    else if (this.#wanted.size > 0) this.#grace = setTimeout(believe, REGISTRATION_TTL_MS);
  }

  #plan(key: string): CopyWrite | undefined {
    const waiting = this.#denied.get(instanceOfKey(key)?.service);
    if (waiting) return void waiting.add(key);
    const wanted = this.#wanted.get(key);
    if (!wanted)
      return this.#trustedStore !== undefined || this.#gone.has(key)
        ? this.#copies.planDelete(key)
        : undefined;
    if (this.#isFull) return this.#copies.planDeleteIfLeaving(key, wanted);
    if (!this.#copies.isTaken(key)) return this.#copies.planPut(key, wanted);
    return void this.warn(`${key} is skipped, because somebody else has registered that id here`);
  }

  /** Writes one transaction, and returns the index of the first key that remains. */
  async #writeSome(keys: readonly string[], from: number): Promise<number> {
    const writes: CopyWrite[] = [];
    let at = from;
    for (let chars = 0; at < keys.length && writes.length < this.#writesMax && chars < TXN.chars;) {
      const write = this.#plan(keys[at++] as string);
      if (write && writes.push(write)) chars += JSON.stringify(write).length;
    }
    if (writes.length === 0) return at;
    try {
      const { epoch } = this.#position;
      const revision = await this.#commit(writes);
      if (revision === undefined) return from;
      // The next plan must know of this write. If the watch is slow, its comparisons fail instead.
      while (this.#position.epoch === epoch && this.#position.rev < revision)
        if (!(await waitAtMost(nodeClock, 20 * RETRY_MS, this.#news.promise))) break;
      return at;
    } catch (error) {
      if (isDenied(error)) return this.#skipDenied(writes).then(() => from);
      if (!(error instanceof MusterError && /TOO_MANY_OPS|TOO_LARGE/.test(error.code))) throw error;
      if (writes.length === 1) this.warn(`${Object(writes[0]?.if[0]).key} is skipped: ${error.message}`);
      else this.#writesMax = writes.length >> 1;
      return writes.length === 1 ? at : from;
    }
  }

  /** A refused transaction does not say which key was refused, so this tries one write of each service alone. */
  async #skipDenied(writes: readonly CopyWrite[]): Promise<void> {
    const samples = new Map(writes.map((write) => [instanceOfKey(Object(write.if[0]).key)?.service, write]));
    const tries = [...samples].map(([service, write]) =>
      this.#commit([write]).catch((error) => {
        if (!isDenied(error)) throw error;
        this.warn(`${service} is skipped: add it to the importer's \`sync\` in the access file`);
        this.#denied.set(service, new Set());
        setTimeout(() => {
          for (const key of this.#denied.get(service) ?? []) this.#touch(key);
          this.#denied.delete(service);
        }, DENIED_MS).unref();
      }),
    );
    await Promise.all(tries);
  }

  /** Resolves with the new revision, or with `undefined` when it is time to plan again. */
  async #commit(writes: readonly CopyWrite[]): Promise<number | undefined> {
    const { muster, ns, name } = this.#options;
    const { signal } = this.#ended;
    const { epoch } = this.#position;
    const news = this.#news.promise;
    const key = this.#lease && `${toOriginKey(ns, name)}/${leaseInKey(this.#lease)}`;
    const fence = { if: key ? [{ key, exists: true }] : [], then: [] };
    try {
      const { succeeded, revision } = await muster.kv.txn(joinWrites([fence, ...writes]), {
        epoch,
        signal,
        idempotent: true,
      });
      if (succeeded) return revision;
      await waitAtMost(nodeClock, RETRY_MS, news);
    } catch (error) {
      if (signal.aborted || !(error instanceof MusterError)) throw error;
      if (error.code === 'NO_SPACE') this.#isFull = true;
      else if (!error.retryable) throw error;
      await sleep(nodeClock, RETRY_MS, signal);
    }
    return undefined;
  }

  /** Returns `undefined` while it is too early to tell. */
  #describe(): Status | undefined {
    const failure = this.#failure;
    const last = this.#status;
    if (failure ? performance.now() - failure.atMs < QUIET_MS : this.#store === undefined) return undefined;
    const isEmpty = this.#trustedStore === undefined && this.#wanted.size === 0;
    const {
      state = isEmpty ? 'empty' : 'synced',
      reason = isEmpty ? 'the source has come back without instances' : '',
    } = failure ?? {};
    const goesOn =
      last && (last.state === 'synced' ? state === 'synced' && this.#isStatusWritten : state !== 'synced');
    const since = (goesOn ? last.since : failure?.since) ?? new Date().toISOString();
    return {
      source: this.#options.kind,
      state,
      since,
      ...(reason && { reason }),
      store: this.#trustedStore,
    };
  }

  /** `packages/services/src/keys/origins.ts` reads these keys. Another reason alone is not worth a write. */
  async #writeStatus(status: Status): Promise<void> {
    const { ns, name, say } = this.#options;
    const isNews = !this.#isStatusWritten || status.state !== this.#status?.state;
    if (!isNews && status.store === this.#status?.store) return;
    const key = toOriginKey(ns, name);
    const value = JSON.stringify(status);
    const lease = this.#lease as string;
    const then = [{ put: { key, value } }, { put: { key: `${key}.running`, value, lease } }];
    if ((await this.#commit([{ if: [], then }])) === undefined) return this.#work.resolve();
    this.#status = status;
    this.#isStatusWritten = true;
    const { size } = this.#copies.own;
    if (isNews && status.reason)
      say(`${name} is out of sync, and its last known instances (${size}) stay: ${status.reason}`);
    else if (isNews) say(`${name} is in sync, with ${size} ${size === 1 ? 'instance' : 'instances'}`);
  }
}
