import { idText } from '@muster/base';
import type { Event, KeyValue } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { prefixRange } from '../../client/key-range.ts';
import { watchMessages } from '../../client/watch-iterator.ts';
import type { Call, Run } from '../../parser/command.ts';
import { canceledWatchText } from '../../print/kv-views.ts';
import { badArgs, Exit, explainedForCopy, Failure, onlyArg } from '../../process/failure.ts';
import { bar, type Progress, progressLine } from '../../process/progress.ts';
import { copyAuth } from './auth.ts';
import { type Change, creations, isSame, keyText } from './change.ts';
import type { IMPORT_FLAGS } from './definitions.ts';
import { connectDestination } from './destination.ts';
import { ImportedLeases } from './leases.ts';
import { MarkerKey } from './marker.ts';
import { byKey, byRevision } from './replay.ts';
import { withRetries } from './retries.ts';
import { countCopied, isCopied } from './server-keys.ts';
import { type KeyRange, pagesByCreation, pagesByKey, type SourceState, sourceState } from './source.ts';
import { ImportTarget } from './target.ts';
import { compareClusters, type Pair, pairKeys } from './verify.ts';
import { ImportWriter } from './writer.ts';

type ImportCall = Call<typeof IMPORT_FLAGS>;

/** The marker takes one operation of each transaction. */
const OPS_MIN = 2;
const OVERWRITE = 'If no client has written to the destination, run the import again with --overwrite';

export const importCluster: Run<typeof IMPORT_FLAGS> = async (call) => {
  const { args, flags, signal } = call;
  const destination = onlyArg(args, 'import takes one destination argument');
  if (flags['max-txn-ops'] < OPS_MIN) throw badArgs(`--max-txn-ops: expected at least ${OPS_MIN}`);
  try {
    const source = withRetries(await call.connect(), 'source', call.io.err);
    const target = withRetries(await connectDestination(call, destination), 'destination', call.io.err);
    await new Importer(call, source, target, await sourceState(source, signal)).run();
  } catch (error) {
    if (flags.follow || !signal.aborted) throw explainedForCopy(error);
    throw new Failure('the import was interrupted: run it again to resume', Exit.INTERRUPTED);
  }
};

class Importer {
  readonly #call: ImportCall;
  readonly #source: EtcdClient;
  readonly #target: EtcdClient;
  readonly #state: SourceState;
  readonly #range: KeyRange;
  readonly #markerKey: MarkerKey;
  readonly #leases: ImportedLeases;
  readonly #writer: ImportWriter;
  readonly #progress: Progress;
  /** Ends the wait for the source's next change when keys have to be restored. */
  #interrupt = new AbortController();
  /** Ends the renewals, and the writes that are in flight. */
  readonly #ended = new AbortController();

  constructor(call: ImportCall, source: EtcdClient, target: EtcdClient, state: SourceState) {
    const { flags } = call;
    const signal = AbortSignal.any([call.signal, this.#ended.signal]);
    this.#call = call;
    this.#source = source;
    this.#target = target;
    this.#state = state;
    this.#range = prefixRange(flags.prefix);
    const id = idText(state.clusterId);
    this.#markerKey = new MarkerKey(target, flags.marker === '' ? `/muster/import/${id}` : flags.marker);
    this.#progress = progressLine(call.io);
    const warn = (text: string) => this.#warn(text);
    this.#leases = new ImportedLeases(source, target, signal, warn);
    const writes = new ImportTarget(target, this.#markerKey, flags['max-txn-ops'], signal);
    const marker = { source: state.epoch ?? id, prefix: flags.prefix, revision: 0 };
    this.#writer = new ImportWriter(writes, this.#leases, marker, warn);
  }

  async run(): Promise<void> {
    const { flags, signal } = this.#call;
    const renewing = this.#leases.keepAlive(() => {
      if (this.#writer.hasKeysToRestore) this.#interrupt.abort();
    });
    try {
      const isResumed = await this.#begin();
      if (flags.auth) await this.#copyAuth();
      await this.#prepare(isResumed);
      if (flags.prefix === '') await this.#leases.ensureAll();
      await this.#replay(this.#state.revision);
      signal.throwIfAborted();
      await this.#verify();
      if (flags.follow) await this.#replay(Number.POSITIVE_INFINITY);
      else await this.#target.api.deleteRange({ key: this.#markerKey.key }, this.#target.options(signal));
    } finally {
      this.#progress.done();
      this.#ended.abort();
      await renewing;
    }
  }

  #warn(text: string): void {
    this.#progress.done();
    this.#call.io.err(`warning: ${text}\n`);
  }

  async #copyAuth(): Promise<void> {
    const { io, signal } = this.#call;
    const { roles, users } = await copyAuth(this.#source, this.#target, signal);
    io.err(`copied ${roles} roles, and ${users.length} users\n`);
    this.#warn(
      'the import does not enable authentication, does not follow changes of users and roles, and never removes a ' +
        'user, role or permission: compare them before you switch',
    );
    if (users.length === 0) return;
    io.err(
      `passwords cannot be copied, and those of the users ${users.join(', ')} are random now: set them with ` +
        '"user passwd" before "auth enable" at the destination\n',
    );
  }

  /** Resumes from the marker. Without one, the destination must have no keys in the range. Returns whether it resumes. */
  async #begin(): Promise<boolean> {
    const { signal, io } = this.#call;
    const found = await this.#markerKey.read(signal);
    if (found) {
      const { source, prefix } = this.#writer.marker;
      if (found.source !== source || found.prefix !== prefix) {
        throw new Failure(
          `the marker at the destination is from store ${found.source}, prefix ${JSON.stringify(found.prefix)}; ` +
            `expected ${source}, ${JSON.stringify(prefix)}`,
        );
      }
      const { revision } = this.#state;
      if (found.revision > revision) {
        throw new Failure(
          `the marker at the destination is at revision ${found.revision}, the source at ${revision}: it was wiped or ` +
            'restored since. Delete what was imported, and the marker, to start over',
        );
      }
      this.#writer.marker = found;
      io.err(`resuming from revision ${found.revision}\n`);
      return true;
    }
    const count = await countCopied(this.#target, this.#call.flags.prefix, signal);
    if (count > 0) {
      throw new Failure(
        `the destination has ${count} keys with prefix ${JSON.stringify(this.#call.flags.prefix)}: expected none`,
      );
    }
    return false;
  }

  /** Brings the destination to a revision from which the source's history can be replayed. */
  async #prepare(isResumed: boolean): Promise<void> {
    const { revision, copying } = this.#writer.marker;
    const { compacted } = this.#state;
    if (!isResumed) {
      if (compacted > 0) await this.#copyState(compacted, 0);
    } else if (copying !== undefined || this.#call.flags.overwrite) {
      const at = Math.max(compacted, copying ?? revision);
      await this.#copyState(at, await this.#overwrite(at));
    } else if (revision < compacted) {
      throw new Failure(
        `the source is compacted up to revision ${compacted}, and the import had reached ${revision}, so it cannot ` +
          `tell the source's changes from writes at the destination. ${OVERWRITE}`,
      );
    } else {
      this.#leases.isResuming = true;
      for await (const kv of this.#copiedKeys()) await this.#leases.ensure(kv.lease);
      this.#leases.isResuming = false;
    }
  }

  /** Copies the keys at revision `at` that were created after `after`, with one transaction per create revision. */
  async #copyState(at: number, after: number): Promise<void> {
    const writer = this.#writer;
    for await (const kvs of pagesByCreation(this.#source, this.#range, at, after, this.#call.signal)) {
      for (const [revision, changes] of creations(kvs.filter(({ key }) => isCopied(key)))) {
        await writer.add(changes, revision, at);
        this.#progress.update(`${bar(revision, at)} of the state at revision ${at}`);
      }
    }
    await writer.add([], at);
    await writer.drain();
  }

  /**
   * Makes the destination equal to the source at `at` for the keys created up to the revision that it returns, and
   * deletes all others. That revision lies before every key that is missing or out of order.
   */
  async #overwrite(at: number): Promise<number> {
    const writer = this.#writer;
    const { firstMisplaced } = await compareClusters(this.#pairs(at));
    const kept = Math.min(writer.marker.revision, firstMisplaced - 1);
    await writer.apply([], kept, at);
    let changes: Change[] = [];
    let count = 0;
    for await (const { key, theirs, ours } of this.#pairs(at)) {
      const after = theirs && theirs.createRevision <= kept ? theirs : undefined;
      await this.#leases.ensure(after?.lease ?? 0n);
      if (isSame(ours, after)) continue;
      if (!isSame(ours, theirs)) count++;
      if (changes.push({ key, before: ours, after }) < this.#call.flags['max-txn-ops'] - 1) continue;
      await writer.apply(changes, kept, at);
      changes = [];
    }
    await writer.apply(changes, kept, at);
    if (count > 0) this.#warn(`overwrote or deleted ${count} keys that differed from the source`);
    return kept;
  }

  /** Replays history from the marker up to `until`, or until the import is stopped. */
  async #replay(until: number): Promise<void> {
    while (!this.#call.signal.aborted) {
      this.#interrupt = new AbortController();
      await this.#writer.restore(() => this.#copiedKeys());
      if (this.#writer.marker.revision >= until) return;
      await this.#watch(until, AbortSignal.any([this.#call.signal, this.#interrupt.signal]));
    }
  }

  async #watch(until: number, signal: AbortSignal): Promise<void> {
    const writer = this.#writer;
    const from = writer.marker.revision;
    const request = { ...this.#range, startRevision: from + 1, progressNotify: true, prevKv: true };
    const isBounded = Number.isFinite(until);
    for await (const message of watchMessages(this.#source.api, request, signal, {}, (handle) =>
      isBounded ? handle.requestProgress() : undefined,
    )) {
      if (message.type === 'canceled') throw stoppedFollowing(canceledWatchText(message));
      const passed = message.type === 'progress' ? (message.header.revision ?? 0) : 0;
      if (passed > writer.marker.revision) await writer.apply([], passed);
      for (const { revision, events } of byRevision(message.type === 'events' ? message.batch.events : [])) {
        await this.#copyRevision(events, revision);
        if (isBounded)
          this.#progress.update(`${bar(revision - from, until - from)} revision ${revision} of ${until}`);
      }
      await writer.drain();
      if (writer.marker.revision >= until) return;
    }
  }

  /** Copies what a revision did to each key in the end. */
  async #copyRevision(events: readonly Event[], revision: number): Promise<void> {
    const writer = this.#writer;
    const changes: Change[] = [];
    const removals: Change[] = [];
    for (const { first, last } of byKey(events)) {
      const { key } = first.kv;
      if (!isCopied(key)) continue;
      const before = stateBefore(first);
      const after = last.type === 'put' ? last.kv : undefined;
      // A leased key that is created anew goes to the end of its queue. A put alone would leave it where it is.
      const losesPosition = before && after?.version === 1 && after.lease !== 0n;
      if (losesPosition) removals.push({ key, before, after: undefined });
      if (before || after) changes.push({ key, before: losesPosition ? undefined : before, after });
    }
    if (removals.length > 0) {
      await writer.drain();
      await writer.apply(removals, writer.marker.revision);
    }
    await writer.add(changes, revision);
  }

  /** The source's keys as of the marker. */
  async *#copiedKeys(): AsyncGenerator<KeyValue> {
    const { signal } = this.#call;
    const { revision } = this.#writer.marker;
    // The marker stays behind while only keys outside the prefix change, so its revision may be compacted.
    const probe = { key: this.#range.key, revision, countOnly: true };
    const at = await this.#source.api.range(probe, this.#source.options(signal)).then(
      () => revision,
      async () => Math.max(revision, (await sourceState(this.#source, signal)).compacted),
    );
    for await (const { kvs } of pagesByKey(this.#source, this.#range, at, signal))
      yield* kvs.filter((kv) => kv.modRevision <= revision && isCopied(kv.key));
  }

  async *#pairs(revision: number): AsyncGenerator<Pair> {
    const { signal } = this.#call;
    const { key } = this.#markerKey;
    const { header } = await this.#target.api.range({ key }, this.#target.options(signal));
    const theirs = pagesByKey(this.#source, this.#range, revision, signal);
    yield* pairKeys(theirs, pagesByKey(this.#target, this.#range, header.revision ?? 0, signal), key);
  }

  /** Differences do not end an import that follows, because clients that have switched cause them. */
  async #verify(): Promise<void> {
    const { io, flags } = this.#call;
    const { revision } = this.#writer.marker;
    const hasEnded = async (id: bigint) => {
      const state = (await this.#leases.refresh(id))?.state;
      return state !== 'live' && state !== 'revoked';
    };
    const { keys, hash, differences, examples } = await compareClusters(this.#pairs(revision), hasEnded);
    this.#progress.done();
    const imported = `imported ${keys} keys and ${this.#leases.size} leases up to revision ${revision}`;
    if (differences === 0) return io.out(`${imported}, verified: sha256 ${hash}\n`);
    for (const example of examples) this.#warn(example);
    io.out(`${imported}, with ${differences} differences\n`);
    const text = `the destination differs from the source. ${OVERWRITE}`;
    if (!flags.follow) throw new Failure(text);
    this.#warn(text);
  }
}

function stateBefore({ type, kv, prevKv }: Event): KeyValue | undefined {
  if (!prevKv && (type === 'delete' || kv.version > 1))
    throw stoppedFollowing(`the former value of ${keyText(kv.key)} is compacted`);
  return prevKv;
}

function stoppedFollowing(reason: string): Failure {
  return new Failure(`the import cannot follow the source any more (${reason}): run it again`);
}
