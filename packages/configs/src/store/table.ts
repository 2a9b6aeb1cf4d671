import { toSpan, Waiters } from '@muster/base';
import { formatEpoch, KvError } from '@muster/contract';
import type { ResponseHeader, WatchBatch } from '@muster/kv';
import { listKeys, Reflector, type StorePosition } from '@muster/registry';
import { follow } from './follow.ts';
import { type LayerId, type LayerSelection, listLayers, toLayerKey } from './layer-id.ts';
import { LiveRecords, type News } from './live-records.ts';
import type { OwnStore } from './own-store.ts';
import {
  type ChangeRecord,
  ifExists,
  type LayerHead,
  type LayerVersion,
  LIVE_PREFIX,
  MARKER_KEY,
} from './records.ts';

const SYNC_MS = 10_000;
/** A member's watch advances without a response when other keys change. */
const POLL_MS = 50;

const candidates = new WeakMap<readonly LayerVersion[], ReadonlyMap<string, LayerVersion>>();

/** Returns the version that a change has for a layer. */
export function findCandidate(
  { layers }: Pick<ChangeRecord, 'layers'>,
  id: LayerId,
): LayerVersion | undefined {
  const byKey = candidates.getOrInsertComputed(
    layers,
    () => new Map(layers.map((version) => [toLayerKey(version), version])),
  );
  return byKey.get(toLayerKey(id));
}

/** Returns whether a change is no longer as it was seen. A fuse moves it without a new `modRevision`. */
export function hasMoved(table: Pick<ConfigTable, 'getChange'>, seen: ChangeRecord): boolean {
  const latest = table.getChange(seen.id);
  if (latest?.modRevision !== seen.modRevision) return true;
  return latest.progress.state !== seen.progress.state || latest.progress.done !== seen.progress.done;
}

/** One server's copy of all layers and changes, without their texts. It always shows a whole revision, and checks no permissions. */
export class ConfigTable {
  /** The writer reads these. They are replaced by each list. */
  records = new LiveRecords();
  readonly #store: OwnStore;
  readonly #reflector: Reflector;
  readonly #demand = new Waiters();
  readonly #advanced = new Waiters();
  readonly #subscribers = new Map<string, Set<() => void>>();
  readonly #listeners = new Set<(news: News) => void>();
  readonly #interrupted = new Set<(error: KvError | undefined) => void>();
  #syncing: Promise<unknown> = Promise.resolve();
  /** The sync that has not begun yet. */
  #nextSync: Promise<ResponseHeader> | undefined;

  constructor(store: OwnStore) {
    this.#store = store;
    this.#reflector = new Reflector(store.session, {
      request: toSpan(LIVE_PREFIX),
      getCallOptions: () => ({ calls: false }),
      list: () => this.#list(),
      apply: (batch) => this.#apply(batch),
      onAdvance: () => this.#advanced.wake(),
      onEnd: (error) => {
        for (const listener of this.#interrupted) listener(error);
      },
    });
  }

  /** The table has all changes up to this revision. */
  get revision(): number {
    return this.#reflector.revision;
  }

  get epoch(): string {
    return this.#reflector.epoch;
  }

  /** Follows the store until the signal fires. */
  follow(signal: AbortSignal): void {
    void follow(this.#reflector, this.#store.session, this.#demand, signal);
  }

  /** Lists everything again. Call this when the store may have been replaced. */
  reload(): void {
    this.#reflector.restart();
  }

  /**
   * Resolves once the table has every write that was acknowledged before the call. With the header of a linearizable read that
   * has just ended, a member needs no further read. Rejects with NOT_CAPABLE if the server's own login may not read the table.
   */
  sync(known?: ResponseHeader): ResponseHeader | Promise<ResponseHeader> {
    if (known?.epoch !== undefined && this.#isIn(known) && this.revision >= (known.revision ?? 0))
      return known;
    if (this.#nextSync) return this.#nextSync;

    this.#nextSync = this.#syncing.then(() => {
      this.#nextSync = undefined;
      return this.#readAndReach();
    });
    this.#syncing = this.#nextSync.catch(() => {});
    return this.#nextSync;
  }

  /** Returns the promoted version of a layer that exists. */
  getCurrent(id: LayerId): LayerVersion | undefined {
    return ifExists(this.getPromoted(id));
  }

  /** Works like `getCurrent`, but also returns a deletion. */
  getPromoted(id: LayerId): LayerVersion | undefined {
    return this.records.getPromoted(id);
  }

  getHead(id: LayerId): LayerHead | undefined {
    return this.records.getLayer(id)?.head;
  }

  /** Lists the names that have, or have had, a layer. */
  listNames(): string[] {
    return [...this.records.names.keys()];
  }

  /** Lists the promoted versions of a name's layers in all namespaces. */
  listVersions(name: string): LayerVersion[] {
    return this.records.listPromoted(name).filter(({ deleted }) => !deleted);
  }

  /** Lists the versions that open changes have for a name's layers. */
  listCandidates(name: string): LayerVersion[] {
    return [...(this.records.names.get(name)?.values() ?? [])].flatMap(({ latest }) => {
      const isOpen = latest && this.records.findOpen(latest.version)?.id === latest.id;
      return isOpen ? latest.version : [];
    });
  }

  /** Whether a name has a layer, or an open change of one. */
  isConfig(name: string): boolean {
    return this.listVersions(name).length > 0 || this.listCandidates(name).length > 0;
  }

  /** A name is a secret from the offer that marks it until all its layers are deleted. */
  isSecret(name: string): boolean {
    const isMarked = ({ secret }: LayerVersion) => secret === true;
    return this.listVersions(name).some(isMarked) || this.listCandidates(name).some(isMarked);
  }

  /** Whether a name has no layer left, and one of those that were deleted was a secret. */
  isDeletedSecret(name: string): boolean {
    return !this.isConfig(name) && this.records.listPromoted(name).some(({ secret }) => secret);
  }

  /** Lists the versions that a reader's value is merged from, the lowest first. With `change`, that is the value after its promotion. */
  select(selection: LayerSelection, change?: Pick<ChangeRecord, 'layers'>): LayerVersion[] {
    return listLayers(selection).flatMap(
      (id) => ifExists((change && findCandidate(change, id)) ?? this.getPromoted(id)) ?? [],
    );
  }

  getChange(id: string): ChangeRecord | undefined {
    return this.records.changes.get(id);
  }

  /** Lists the changes that are kept, the oldest first. */
  listChanges(): ChangeRecord[] {
    return [...this.records.changes.values()].sort(byOrder);
  }

  /** Lists the changes that are not done, the oldest first. */
  listPending(): ChangeRecord[] {
    return [...this.records.pending.values()].sort(byOrder);
  }

  /** Returns the change of a layer that is offered or on trial. There is at most one. */
  findOpen(id: LayerId): ChangeRecord | undefined {
    return this.records.findOpen(id);
  }

  /** Returns a layer's latest change, if it is still kept. */
  findLatest(id: LayerId): ChangeRecord | undefined {
    return this.getChange(this.records.getLayer(id)?.latest?.id ?? '');
  }

  /** Works like `findLatest`, but leaves out a change that is done if 1.0.0-rc.3 has adopted a later write of the key. */
  findNewest(id: LayerId): ChangeRecord | undefined {
    const change = this.findLatest(id);
    const version = change && findCandidate(change, id)?.version;
    const isOvertaken = change?.progress.done && (this.getPromoted(id)?.version ?? 0) > (version ?? 0);
    return isOvertaken ? undefined : change;
  }

  /** Calls `listener` once after revisions that have moved one of these layers, or a change of one. Returns the function that stops it. */
  subscribe(layerKeys: readonly string[], listener: () => void): () => void {
    for (const key of layerKeys)
      this.#subscribers.set(key, (this.#subscribers.get(key) ?? new Set()).add(listener));

    return () => {
      for (const key of layerKeys) {
        const listeners = this.#subscribers.get(key);
        listeners?.delete(listener);
        if (listeners?.size === 0) this.#subscribers.delete(key);
      }
    };
  }

  hasSubscribers(id: LayerId): boolean {
    return this.#subscribers.has(toLayerKey(id));
  }

  /** Calls `listener` after revisions that have moved anything. Returns the function that stops it. */
  onChange(listener: (news: News) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Calls `listener` when the table stops following, as on a member that is cut off. It lists again by itself. */
  onInterrupt(listener: (error: KvError | undefined) => void): () => void {
    this.#interrupted.add(listener);
    return () => void this.#interrupted.delete(listener);
  }

  async #list(): Promise<StorePosition> {
    const { kvs, ...position } = await listKeys(this.#store.session, { span: toSpan(LIVE_PREFIX) }, SYNC_MS);
    const records = new LiveRecords();
    for (const [at, kv] of kvs.entries()) {
      records.take(kv);
      if (at % 100 === 99) await this.#store.pause();
    }

    const { changes } = records.conclude();
    this.records = records;
    // The listeners ask for the revision and the epoch, which the reflector sets when this has resolved.
    this.#store.clock.defer(() => this.#announce({ layers: new Set(this.#listAllKeys()), changes }));
    return position;
  }

  *#listAllKeys(): Generator<string> {
    yield* this.#subscribers.keys();
    for (const [name, scopes] of this.records.names)
      for (const scope of scopes.keys()) yield `${scope}/${name}`;
  }

  #apply({ events }: WatchBatch): undefined {
    for (const { kv } of events) this.records.take(kv);
    const news = this.records.conclude();
    queueMicrotask(() => this.#announce(news));
  }

  #announce(news: News): void {
    const woken = new Set([...news.layers].flatMap((key) => [...(this.#subscribers.get(key) ?? [])]));
    for (const listener of this.#listeners) listener(news);
    for (const listener of woken) listener();
  }

  #isIn(header: ResponseHeader): boolean {
    return this.#reflector.watch !== undefined && this.epoch === formatEpoch(header);
  }

  /** Every write of a head or a change puts the marker, so a table that has the latest marker has everything. */
  async #readAndReach(): Promise<ResponseHeader> {
    const { clock } = this.#store;
    const known = this.revision;
    const { header, kvs } = await this.#store.range({ key: MARKER_KEY, keysOnly: true });
    const revision = header.revision ?? 0;
    const markerRevision = kvs[0]?.modRevision ?? 0;
    // etcd has no epoch. A revision that has gone back shows that it was wiped or restored.
    if (revision < known || !this.#isIn(header)) this.reload();

    const isCurrent = () => this.revision >= revision || this.records.markerRevision === markerRevision;
    for (const endMs = clock.nowMs() + SYNC_MS; !(this.#isIn(header) && isCurrent());) {
      if (clock.nowMs() >= endMs)
        throw new KvError('DEADLINE', {
          detail: 'this server is still loading the configurations: try again',
        });
      this.#demand.wake();
      await this.#advanced.wait(clock, POLL_MS);
    }
    return header;
  }
}

const byOrder = (a: ChangeRecord, b: ChangeRecord) => a.order - b.order;
