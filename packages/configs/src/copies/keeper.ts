/** Watches the keys under `config/`: it has damaged copies restored, and the histories of an earlier release imported. */
import { sleep, toSpan, Waiters } from '@muster/base';
import { CONFIG_PREFIX, formatEpoch, KvError } from '@muster/contract';
import type { KeyValue, WatchBatch } from '@muster/kv';
import { Reflector, type StorePosition } from '@muster/registry';
import { SCAN_LIMITS, scan } from '@muster/store-access';
import { follow } from '../store/follow.ts';
import { isDefaultLayer, toDefaultLayer } from '../store/layer-id.ts';
import type { News } from '../store/live-records.ts';
import type { PlainKeys, StoreParts } from '../store/parts.ts';
import type { ChangeDraft } from '../store/writer.ts';
import { importHistories } from './import.ts';
import { parseKeyName } from './key-names.ts';
import { createPlainKeyError, filterPlainKeys, refusePlainKeys } from './plain-keys.ts';
import { needsRepair, repairCopies } from './repair.ts';
import { proposeWithTakeover, refuseLayersOverKeys } from './takeover.ts';

/** A suspect key waits this long. During an upgrade, that lets a server of 1.0.0-rc.3 adopt a write that it has accepted. */
const REVIEW_MS = 1000;
const IDLE_MS = 60_000;
const SCAN_MS = 600_000;
/** A request waits this long for the import. */
const IMPORT_MS = 10_000;
/** Stands for a `modRevision` that has to be read. */
const UNKNOWN = -1;

/** Tells the readers that wait for a name why they will get no value. */
type OnPlainKey = (name: string, error: KvError) => void;

export class CopyKeeper implements PlainKeys {
  readonly #parts: StoreParts;
  readonly #onPlainKey: OnPlainKey;
  readonly #reflector: Reflector;
  readonly #demand = new Waiters();
  readonly #imported = new Waiters();
  readonly #suspected = new Waiters();
  /** The `modRevision`s of the keys that are due for a review, or 0 for absent ones. Their names have layers or readers. */
  #suspects = new Map<string, number>();
  #hasImported = false;

  constructor(parts: StoreParts, onPlainKey: OnPlainKey) {
    this.#parts = parts;
    this.#onPlainKey = onPlainKey;
    this.#reflector = new Reflector(parts.store.session, {
      request: toSpan(CONFIG_PREFIX),
      getCallOptions: () => ({ calls: false }),
      list: (previous) => this.#list(previous),
      apply: (batch) => this.#noteWrites(batch),
    });
    parts.table.onChange((news) => this.#noteSkippedCopies(news));
  }

  /** Imports what an earlier release has left, and watches the keys until the signal fires. Every server does this. */
  follow(signal: AbortSignal): void {
    const { session } = this.#parts.store;
    void follow(this.#reflector, session, this.#demand, signal);
    void session.repeat("cannot restore a configuration's key", signal, () => this.#review(signal));
  }

  /** Scans the keys again. Call this when the store may have been replaced. */
  reload(): void {
    this.#hasImported = false;
    this.#reflector.restart();
  }

  async awaitImport(names?: readonly string[]): Promise<void> {
    const { store, table } = this.#parts;
    const isKnown = () => this.#hasImported || names?.every((name) => table.getHead(toDefaultLayer(name)));
    for (const endMs = store.clock.nowMs() + IMPORT_MS; !isKnown();) {
      if (store.clock.nowMs() >= endMs)
        throw new KvError('DEADLINE', {
          detail: 'this server is still reading the keys under config/: try again',
        });
      this.#demand.wake();
      await this.#imported.wait(store.clock, REVIEW_MS);
    }
  }

  refuseToRead(names: readonly string[]): Promise<void> {
    return refusePlainKeys(this.#parts, names);
  }

  check(draft: ChangeDraft): Promise<void> {
    return refuseLayersOverKeys(this.#parts, draft);
  }

  propose(plan: () => Promise<ChangeDraft | undefined>): Promise<void> {
    return proposeWithTakeover(this.#parts, plan);
  }

  async #list(previous: StorePosition | undefined): Promise<StorePosition> {
    const { table } = this.#parts;
    const header = await table.sync();
    const isSameStore =
      previous?.epoch === formatEpoch(header) && previous.revision <= (header.revision ?? 0);
    if (previous && isSameStore && this.#hasImported) return previous;

    const { position, histories } = await this.#scan();
    await importHistories(this.#parts, histories);
    this.#hasImported = true;
    this.#imported.wake();
    return position;
  }

  /** Suspects the keys of all configurations, and lists the names without a head that have keys `config/NAME@N`. */
  async #scan(): Promise<{ position: StorePosition; histories: string[] }> {
    const { store, table } = this.#parts;
    const absent = new Set(table.listNames());
    const histories = new Set<string>();
    const examine = ({ key, modRevision }: KeyValue) => {
      const { name, isHistory } = parseKeyName(key) ?? {};
      if (name === undefined) return;
      if (isHistory && !table.getHead(toDefaultLayer(name))) histories.add(name);
      if (isHistory) return;

      absent.delete(name);
      this.#suspect(name, modRevision);
    };

    const position = { epoch: '', revision: 0 };
    const request = { span: toSpan(CONFIG_PREFIX), keysOnly: true };
    await store.session.call(async (call) => {
      for await (const slice of scan(store.session.context.api, request, SCAN_LIMITS, call)) {
        position.revision = slice.revision;
        position.epoch ||= formatEpoch(slice.header);
        for (const kv of slice.kvs) examine(kv);
        if (slice.more) await store.pause();
      }
    }, SCAN_MS);
    for (const name of absent) this.#suspect(name, 0);
    return { position, histories: [...histories] };
  }

  #noteWrites({ events }: WatchBatch): undefined {
    for (const { type, kv } of events) {
      const { name, isHistory } = parseKeyName(kv.key) ?? {};
      if (name !== undefined && !isHistory) this.#suspect(name, type === 'put' ? kv.modRevision : 0);
    }
  }

  /** A promotion leaves a key alone that somebody else has written, perhaps before the name was in the table. */
  #noteSkippedCopies({ changes }: News): void {
    const promoted = changes.filter(({ progress }) => progress.state === 'promoted' && progress.done);
    for (const id of promoted.flatMap(({ layers }) => layers.filter(isDefaultLayer))) {
      const head = this.#parts.table.getHead(id);
      if (head && head.seenRevision < (head.current?.sequence ?? 0)) this.#suspect(id.name, UNKNOWN);
    }
  }

  #suspect(name: string, keyRevision: number): void {
    const { table } = this.#parts;
    if (!table.records.names.has(name) && !table.hasSubscribers(toDefaultLayer(name))) return;

    this.#suspects.set(name, keyRevision);
    this.#suspected.wake();
  }

  async #review(signal: AbortSignal): Promise<void> {
    const { store, table } = this.#parts;
    if (this.#suspects.size === 0) return this.#suspected.wait(store.clock, IDLE_MS, signal);

    const due = this.#suspects;
    this.#suspects = new Map();
    try {
      await sleep(store.clock, REVIEW_MS, signal);
      if (signal.aborted) return;

      await table.sync();
      await this.#warnReaders([...due.keys()]);
      const damaged = [...due].filter(([name, keyRevision]) => needsRepair(table, name, keyRevision));
      await repairCopies(
        this.#parts,
        damaged.map(([name]) => name),
      );
    } catch (error) {
      this.#suspects = new Map([...due, ...this.#suspects]);
      throw error;
    }
  }

  async #warnReaders(names: readonly string[]): Promise<void> {
    const { table } = this.#parts;
    const isAwaited = (name: string) => table.hasSubscribers(toDefaultLayer(name)) && !table.isConfig(name);
    for (const name of await filterPlainKeys(this.#parts, names.filter(isAwaited)))
      this.#onPlainKey(name, createPlainKeyError(name));
  }
}
