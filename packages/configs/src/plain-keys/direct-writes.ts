/**
 * Follows the keys under `config/`, and has their writes adopted as versions. Every server does that. The one that a write has passed
 * knows its author and is the first to try, and the heads show the others that nothing is left to do.
 */
import { groupBy, sleep, toSpan, Waiters, waitAtMost } from '@muster/base';
import { CONFIG_PREFIX, formatEpoch, KvError, unless } from '@muster/contract';
import type { CallOptions, WatchBatch } from '@muster/kv';
import { type Position, Reflector } from '@muster/registry';
import { follow } from '../store/follow.ts';
import { isDefaultLayer, type LayerId, toDefaultLayer } from '../store/layer-id.ts';
import { cut, toPlainKey } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import { looksLikeJson } from '../store/plain-value.ts';
import { HISTORY } from '../store/settle.ts';
import { adopt } from './adoption.ts';
import { Authors, type Identify } from './authors.ts';
import { measureWrite, type PlainWrite, parsePlainKey } from './plain-write.ts';
import { findUnaccounted, readKeptWrites, readWrites } from './scan.ts';

/** With this many layers, a new key becomes a configuration only when somebody asks for it. */
const UNASKED_LAYERS_MAX = 10_000;
/** Beyond this the queue is dropped, and the keys are scanned instead. */
const QUEUE_BYTES_MAX = 16 * 1024 * 1024;
/** One round takes the writes of about this many names, and keeps about this many of their values in between. */
const ROUND = { names: 1000, versions: 2000, readAtOnce: 10 };
/** How long a write waits at the server that it has passed, and at the others. */
const DELAY_MS = { own: 5, other: 150, failed: 1000, idle: 60_000 };
/** After a round, the server leaves the store alone for a multiple of the time that it took. */
const REST = { factor: 4, maxMs: 2000 };
const REACH_MS = 10_000;
const FLUSH_MS = 3000;
const POLL_MS = 50;

export class DirectWrites {
  readonly #parts: StoreParts;
  readonly #authors: Authors;
  readonly #reflector: Reflector;
  readonly #demand = new Waiters();
  readonly #advanced = new Waiters();
  readonly #queued = new Waiters();
  /** The writes that may not be adopted yet, in their order, and the store that they are from. */
  #queue = { writes: [] as PlainWrite[], bytes: 0, epoch: '' };
  /** Why the next list has to scan the keys. */
  #scans: 'start' | 'flood' | undefined = 'start';
  #hasScanned = false;
  #idle: Promise<unknown> = Promise.resolve();

  constructor(parts: StoreParts, identify: Identify) {
    this.#parts = parts;
    this.#authors = new Authors(parts, identify);
    this.#reflector = new Reflector(parts.store.session, {
      request: toSpan(CONFIG_PREFIX),
      getCallOptions: () => ({ calls: false }),
      list: (previous) => this.#serialize(() => this.#list(previous)),
      apply: (batch) => this.#enqueue(batch),
      onAdvance: () => this.#advanced.wake(),
    });
  }

  follow(signal: AbortSignal): void {
    void follow(this.#reflector, this.#parts.store.session, this.#demand, signal);
    void this.#adoptQueued(signal);
  }

  /** Scans the keys again. Call this when the store may have been replaced. */
  reload(): void {
    this.#authors.clear();
    this.#startOver('start');
  }

  /** Notes who has written keys under `config/` at a revision. */
  noteAuthor(revision: number, names: readonly string[], call: CallOptions): void {
    this.#authors.note(revision, names, call);
    this.#queued.wake();
  }

  /**
   * Resolves once the table accounts for keys that a read at `revision` has seen with these `modRevision`s, or with 0 if they were
   * absent. The table must have reached that revision.
   */
  reach(
    names: readonly string[],
    keyRevisions: readonly number[],
    revision: number,
  ): Promise<void> | undefined {
    const keys = names.map((name, at) => ({ name, keyRevision: keyRevisions[at] ?? 0 }));
    const listBehind = () =>
      keys.filter(({ name, keyRevision }) => !this.#accountsFor(name, keyRevision, revision));
    return listBehind().length === 0 ? undefined : this.#reach(listBehind, revision);
  }

  /** Makes the table current, with all direct writes of these layers. */
  async catchUp(ids: readonly LayerId[]): Promise<void> {
    const { store, table } = this.#parts;
    for (const names of cut(
      ids.filter(isDefaultLayer).map(({ name }) => name),
      100,
    )) {
      const { header, responses } = await store.txn({
        ops: names.map((name) => ({ type: 'range', range: { key: toPlainKey(name), keysOnly: true } })),
      });
      const revisions = responses.map(
        (response) => (response.type === 'range' && response.range.kvs[0]?.modRevision) || 0,
      );
      await table.sync(header);
      await this.reach(names, revisions, header.revision ?? 0);
    }
    if (!ids.some(isDefaultLayer)) await table.sync();
  }

  /** Adopts all writes that were acknowledged before the call, if that is possible soon. It never rejects. */
  async flush(): Promise<void> {
    const { store, table } = this.#parts;
    const endMs = store.clock.nowMs() + FLUSH_MS;
    const work = async () => {
      const { revision = 0 } = await table.sync();
      while (!this.#hasSeen(revision) && store.clock.nowMs() < endMs) await this.#awaitWatch();
      await this.#drain();
    };
    await waitAtMost(store.clock, FLUSH_MS, work()).catch(() => {});
  }

  #accountsFor(name: string, keyRevision: number, revision: number): boolean {
    const head = this.#parts.table.getHead(toDefaultLayer(name));
    if (head) return head.keyRevision === keyRevision || head.seenRevision >= revision;
    return keyRevision === 0 && this.#hasScanned;
  }

  async #reach(listBehind: () => { name: string; keyRevision: number }[], revision: number): Promise<void> {
    const { clock } = this.#parts.store;
    for (const endMs = clock.nowMs() + REACH_MS; listBehind().length > 0; await this.#awaitWatch()) {
      const hasSeenAll = listBehind().every(({ keyRevision }) => this.#hasSeen(keyRevision || revision));
      if (this.#reflector.watch) await this.#drain();
      if (listBehind().length === 0) return;

      // These are keys that nobody has asked for so far, or that hold no JSON.
      const examine = () =>
        this.#examine(
          listBehind().map(({ name }) => name),
          { epoch: this.#queue.epoch, revision },
          HISTORY.versions,
        );
      if (
        hasSeenAll &&
        (await unless(
          'COMPACTED',
          this.#serialize(examine).then(() => true),
        ))
      )
        return;
      if (hasSeenAll) throw new KvError('READ_OVERTAKEN');
      if (clock.nowMs() >= endMs)
        throw new KvError('DEADLINE', {
          detail: 'this server is still reading the keys under config/: try again',
        });
    }
  }

  #hasSeen(revision: number): boolean {
    const reflector = this.#reflector;
    return (
      reflector.watch !== undefined &&
      reflector.epoch === this.#parts.table.epoch &&
      reflector.revision >= revision
    );
  }

  #awaitWatch(): Promise<void> {
    this.#demand.wake();
    if (this.#reflector.hasWatched) this.#reflector.watch?.requestProgress();
    return this.#advanced.wait(this.#parts.store.clock, POLL_MS);
  }

  #serialize<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#idle.then(work);
    this.#idle = done.catch(() => {});
    return done;
  }

  #startOver(cause: 'start' | 'flood'): void {
    this.#queue = { writes: [], bytes: 0, epoch: this.#queue.epoch };
    this.#scans = cause;
    this.#reflector.restart();
  }

  async #list(previous: Position | undefined): Promise<Position> {
    const { table } = this.#parts;
    const header = await table.sync();
    const isSameStore =
      previous?.epoch === formatEpoch(header) && previous.revision <= (header.revision ?? 0);
    if (previous && isSameStore && !this.#scans) return previous;

    // The queue may have values that a compaction has removed from the store.
    await this.#adoptAll();
    const { names, ...position } = await findUnaccounted(
      this.#parts,
      UNASKED_LAYERS_MAX - table.records.headCount,
    );
    await this.#examine(
      names,
      position,
      this.#scans === 'flood' ? findDepth(names.length) : HISTORY.versions,
    );

    this.#queue = { writes: [], bytes: 0, epoch: position.epoch };
    this.#scans = undefined;
    this.#hasScanned = true;
    return position;
  }

  /** Adopts what the store remembers of these names up to a revision. */
  async #examine(names: readonly string[], { epoch, revision }: Position, depth: number): Promise<void> {
    let writes: PlainWrite[] = [];
    const groups = cut(names, ROUND.readAtOnce);
    for (const [at, some] of groups.entries()) {
      const read = await Promise.all(some.map((name) => readWrites(this.#parts, name, revision, depth)));
      writes.push(...read.flat());

      const isFull = writes.length >= ROUND.versions || sumBytes(writes) >= QUEUE_BYTES_MAX;
      if (!isFull && at < groups.length - 1) continue;
      await adopt(this.#parts, writes, this.#authors.find, epoch);
      writes = [];
    }
  }

  #enqueue({ events }: WatchBatch): undefined {
    const queue = this.#queue;
    const latest = new Map<string, number>();
    for (const { type, kv } of events) {
      const { name, isCopy } = parsePlainKey(kv.key) ?? {};
      if (name === undefined) continue;

      const write = { name, revision: kv.modRevision, value: type === 'put' ? kv.value : undefined };
      const at = latest.get(name) ?? -1;
      const described = queue.writes[at];
      if (!isCopy) latest.set(name, queue.writes.push(write) - 1);
      else if (type === 'put' && described?.revision === kv.modRevision)
        queue.writes[at] = { ...described, copy: kv };
      else continue;
      queue.bytes += measureWrite(write);
    }

    if (queue.bytes > QUEUE_BYTES_MAX) this.#dropAccounted();
    // The reflector must not be restarted while it applies a batch.
    if (queue.bytes > QUEUE_BYTES_MAX) queueMicrotask(() => this.#startOver('flood'));
    if (queue.writes.length > 0) this.#queued.wake();
  }

  #dropAccounted(): void {
    const { table } = this.#parts;
    const queue = this.#queue;
    queue.writes = queue.writes.filter(
      ({ name, revision }) => revision > (table.getHead(toDefaultLayer(name))?.seenRevision ?? 0),
    );
    queue.bytes = sumBytes(queue.writes);
  }

  async #adoptQueued(signal: AbortSignal): Promise<void> {
    const { clock, session } = this.#parts.store;
    while (!signal.aborted) {
      if (this.#queue.writes.length === 0 && this.#authors.isEmpty) {
        await this.#queued.wait(clock, DELAY_MS.idle, signal);
        continue;
      }

      // An event comes a moment before the response that names its author.
      await sleep(clock, DELAY_MS.own, signal);
      if (this.#authors.isEmpty)
        await sleep(clock, DELAY_MS.other * (1 + session.context.prng.float()), signal);
      const startMs = clock.nowMs();
      try {
        if (!signal.aborted) await this.#drain();
        await sleep(clock, Math.min(REST.maxMs, REST.factor * (clock.nowMs() - startMs)), signal);
      } catch (error) {
        if (!signal.aborted) session.failed('cannot keep direct writes of configurations as versions', error);
        await sleep(clock, DELAY_MS.failed, signal);
      }
      if (!this.#reflector.watch) await sleep(clock, DELAY_MS.failed, signal);
    }
  }

  #drain(): Promise<void> {
    return this.#serialize(() => this.#adoptAll());
  }

  /** Adopts the writes that are in the queue now. */
  async #adoptAll(): Promise<void> {
    const queue = this.#queue;
    const end = Math.max(this.#reflector.revision, queue.writes.at(-1)?.revision ?? 0);
    for (this.#dropAccounted(); queue === this.#queue && (queue.writes[0]?.revision ?? Infinity) <= end;) {
      const round = takeRound(queue.writes);
      const last = round.at(-1)?.revision ?? 0;
      await adopt(this.#parts, await this.#prepare(round, last), this.#authors.find, queue.epoch);

      queue.writes = queue.writes.filter(({ revision }) => revision > last);
      queue.bytes = sumBytes(queue.writes);
    }
    await this.#authors.conclude(end);
  }

  /** Leaves out what is no configuration, and puts the history of an earlier release before a name's first write. */
  async #prepare(round: readonly PlainWrite[], revision: number): Promise<PlainWrite[]> {
    const { store, table } = this.#parts;
    const names = [...groupBy(round, ({ name }) => name)];
    const depth = findDepth(names.length);
    const hasHead = (name: string) => table.getHead(toDefaultLayer(name)) !== undefined;

    let room = UNASKED_LAYERS_MAX - table.records.headCount;
    const isWanted = (name: string, writes: readonly PlainWrite[]) => {
      const id = toDefaultLayer(name);
      if (!writes.some(({ value }) => value && looksLikeJson(value))) return false;
      return room-- > 0 || table.hasSubscribers(id) || table.records.names.has(name);
    };
    const added = names.filter(([name, writes]) => !hasHead(name) && isWanted(name, writes));
    const known = names.filter(([name]) => hasHead(name));
    const kept = await readKeptWrites(
      store,
      added.map(([name]) => name),
      revision,
    );

    const continued = added.flatMap(([, writes], at) => {
      const earlier = (kept[at] ?? []).filter(
        (write) => !writes.some((other) => other.copy && other.revision === write.revision),
      );
      const since = earlier.at(-1)?.revision ?? 0;
      const later = writes.filter((write) => write.revision > since || write === writes.at(-1));
      return [...earlier, ...later.slice(-depth)];
    });
    return [...known.flatMap(([, writes]) => writes.slice(-depth)), ...continued];
  }
}

const sumBytes = (writes: readonly PlainWrite[]) =>
  writes.reduce((sum, write) => sum + measureWrite(write), 0);

/** Returns how many writes of each name are kept, if that many names were written at once. */
const findDepth = (names: number) =>
  Math.max(1, Math.min(HISTORY.versions, Math.floor(ROUND.versions / names)));

/** Returns the first writes, up to the end of a revision. */
function takeRound(writes: readonly PlainWrite[]): readonly PlainWrite[] {
  const names = new Set<string>();
  const end = writes.findIndex(({ name, revision }, at) => {
    const isFull = names.size >= ROUND.names && revision !== writes[at - 1]?.revision;
    names.add(name);
    return isFull;
  });
  return end < 0 ? writes.slice() : writes.slice(0, end);
}
