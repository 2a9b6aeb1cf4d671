/** Sees to it that a name is a configuration or a plain key, and never both. `write-guard.ts` does that for the writes of clients. */
import { sleep, toSpan, Waiters } from '@muster/base';
import { CONFIG_PREFIX, describePublishing, formatEpoch, isOnlyAdopted, KvError } from '@muster/contract';
import type { KeyValue, WatchBatch } from '@muster/kv';
import { Reflector, type StorePosition } from '@muster/registry';
import { SCAN_LIMITS, scan } from '@muster/store-access';
import { follow } from '../store/follow.ts';
import { isDefaultLayer, toDefaultLayer, toLayerKey } from '../store/layer-id.ts';
import type { News } from '../store/live-records.ts';
import { toPlainKey } from '../store/own-store.ts';
import type { PlainKeys, StoreParts } from '../store/parts.ts';
import { decodeRecord, ifExists, type LayerHead, toLiveKey } from '../store/records.ts';
import type { ChangeDraft } from '../store/writer.ts';
import { importHistories } from './import.ts';
import { parseKeyName } from './key-names.ts';
import { needsRepair, repairCopies } from './repair.ts';
import { draftTakeover, refuseLayersOverKeys } from './takeover.ts';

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

export class PlainKeyKeeper implements PlainKeys {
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

  async refuseToRead(names: readonly string[]): Promise<void> {
    const [name] = await this.#filterPlain(names);
    if (name !== undefined) throw createPlainKeyError(name);
  }

  check(draft: ChangeDraft): Promise<void> {
    return refuseLayersOverKeys(this.#parts, draft);
  }

  async propose(plan: () => Promise<ChangeDraft | undefined>): Promise<void> {
    const done = new Set<string>();
    let takeover: ChangeDraft | undefined;
    do {
      await this.#parts.writer.propose(async () => {
        const draft = await plan();
        if (draft) await this.check(draft);
        takeover = draft && (await draftTakeover(this.#parts, draft, done));
        return takeover ?? draft;
      });
      for (const { name } of takeover?.proposal.layers ?? []) done.add(name);
    } while (takeover);
  }

  /** A copy is written and deleted together with its head, so one read of both tells it from a plain key, whatever the table shows. */
  async #filterPlain(names: readonly string[]): Promise<string[]> {
    const found = await this.#parts.store.readAll(
      names.flatMap((name) => [
        { key: toPlainKey(name), keysOnly: true },
        { key: toLiveKey('heads', toLayerKey(toDefaultLayer(name))) },
      ]),
    );
    const hasCopy = ([kv]: readonly KeyValue[] = []) => {
      const head = kv && decodeRecord<LayerHead>(kv.value);
      return ifExists(head?.current) !== undefined && !isOnlyAdopted(head?.current, head);
    };
    return names.filter((_, at) => found[2 * at]?.length && !hasCopy(found[2 * at + 1]));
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
    for (const name of await this.#filterPlain(names.filter(isAwaited)))
      this.#onPlainKey(name, createPlainKeyError(name));
  }
}

function createPlainKeyError(name: string): KvError {
  const detail = `config/${name} is a plain key, and no configuration: ${describePublishing(name)}`;
  return new KvError('INVALID_CONFIG', { detail });
}
