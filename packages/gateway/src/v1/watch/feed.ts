/** Feeds a selection's snapshot and events to a socket or stream. It buffers at most one shared batch. */

import {
  abortedWhen,
  type BudgetShare,
  type ClientId,
  headerCharge,
  keyCharge,
  type Limiter,
} from '@muster/admission';
import type { Steps } from '@muster/base';
import { type GapReason, isRefusal, KvError } from '@muster/contract';
import { chargeForEvents } from '@muster/etcd';
import type { EtcdCallOptions, ResponseHeader, WatchBatch, WatchHandle, WatchResponse } from '@muster/kv';
import { type ScanTotals, startingOver, toCancelError } from '@muster/store-access';
import { getRevision, type V1Context } from '../context/context.ts';
import { formatCursor, type ParsedCursor } from '../params/cursors.ts';
import { type BatchEncoding, type EncodedRevision, getEncoding } from './event-encoding.ts';
import type { FeedSelection } from './selection.ts';
import { instanceSnapshot, keySnapshot } from './snapshot.ts';

/** Receives a feed's output, in the order in which the client must see it. */
export interface FeedSink {
  /** Whether another revision may be sent. `behind` is the backlog, which a sink without credit reports. */
  readyForRevision(behind: number): boolean;
  /** Whether the send buffer has room. */
  readonly hasRoom: boolean;
  /** `newest` is the store's revision, if that is ahead of `rev`. */
  subscribed(mode: 'resume' | 'snapshot', rev: number, newest?: number): void;
  snapshot(rev: number, items: string, more: boolean, replace: boolean): void;
  revision(encoded: EncodedRevision): void;
  gap(reason: GapReason, from: string, to: number): void;
  /** All events up to `rev` have been delivered. */
  progress(rev: number): void;
  /** The feed has failed. No call follows. */
  end(error: KvError): void;
  /** The store's epoch no longer matches the one given to `start`. No call follows. */
  replaced(error: KvError): void;
}

export type FeedOptions = {
  /** Without `from` and `snapshot`, the feed begins at this revision. By default it begins whenever its watch does. */
  readonly startRevision?: number;
  /** Resumes after this cursor. */
  readonly from: ParsedCursor | undefined;
  readonly snapshot: boolean;
  readonly coalesce: boolean;
  readonly call: EtcdCallOptions;
  /** Feeds that share a send buffer share this, so that only one page of a snapshot is in memory at a time. */
  readonly snapshotPages: Limiter;
  /** The client whose budget is charged. */
  readonly clientId: ClientId;
};

type Pending = { readonly revisions: readonly EncodedRevision[]; readonly at: number; readonly last: number };

/** An encoded batch of this size is sent without waiting for a time slice, and is not charged while it waits for one. */
const SMALL_BYTES = 16 * 1024;
/**
 * The charge for an unfinished snapshot besides its slice. It has no watch yet, so the limit on those does not bound it.
 * It keeps a quarter of this, but in many small objects, and a budget full of those makes garbage collections long.
 */
const SNAPSHOT_BYTES = 16 * 1024;

const REPLACED = 'the store was replaced by another one: reconnect with the last cursor';
/** One eviction can end thousands of feeds, and building an error for each would take most of its time. */
const EVICTED = new KvError('TOO_MANY_REQUESTS');

export class Feed {
  readonly #context: V1Context;
  readonly #selection: FeedSelection;
  readonly #sink: FeedSink;
  readonly #options: FeedOptions;
  /** It exists only during a snapshot, because its signal is as large as the rest of an idle feed. */
  #abort: AbortController | undefined;
  #epoch = '';
  #handle: WatchHandle | undefined;
  /** The rest of a batch that was interrupted by backpressure. */
  #pending: Pending | undefined;
  /** A batch that is being encoded, or that waits for a time slice. */
  #encoding: BatchEncoding | undefined;
  /** What this feed is charged for that batch. */
  #encodingBytes = 0;
  #heldCancel: (WatchResponse & { type: 'canceled' }) | undefined;
  /** The next watch's start revision has been verified to exist in this store. */
  #isVerified = false;
  /** The store's watch is paused until `resume` is called. */
  #stalled = false;
  #subscribed = false;
  #isCutOff = false;
  #snapshotting = false;
  #hasOverflowed = false;
  #delivered = 0;
  #newest = 0;
  #closed = false;
  #wake: (() => void) | undefined;
  readonly #held: BudgetShare;
  /** Accounts for the selection and the token, if they are unusually long. */
  #retained: BudgetShare | undefined;

  constructor(context: V1Context, selection: FeedSelection, sink: FeedSink, options: FeedOptions) {
    this.#context = context;
    this.#selection = selection;
    this.#sink = sink;
    this.#options = options;
    this.#held = context.budget.share(options.clientId, () => this.#evicted());
  }

  /** All events up to this revision have reached the sink. It is `undefined` during a snapshot. */
  get delivered(): number | undefined {
    if (!this.#subscribed || this.#snapshotting) return undefined;
    if (this.#pending || this.#encoding || !this.#handle) return this.#delivered;
    return Math.max(this.#delivered, this.#handle.nextRevision - 1);
  }

  /**
   * Whether the client may hold a view of the selection: the store let it read, or had no leader to check that. A client
   * without permission must leave no trace among the callers of a service.
   */
  get mayHaveView(): boolean {
    return this.#subscribed || this.#isCutOff;
  }

  /** Asks the store whether it denies the client this selection. Resolves with false if it gives no verdict. */
  isDenied(): Promise<boolean> {
    const { span } = this.#selection;
    const { token, source } = this.#options.call;
    const call = this.#context.callOptions(undefined, token, undefined, source);
    return this.#context.api
      .range({ ...span, countOnly: true, uncounted: true }, call)
      .then(() => false, isRefusal);
  }

  /** Whether backpressure is holding events back. */
  get lagging(): boolean {
    return this.#stalled || this.#pending !== undefined;
  }

  start(epoch: string): void {
    if (this.#closed || !this.#retain()) return;
    this.#epoch = epoch;
    const { from, snapshot, startRevision = 0 } = this.#options;
    if (from && from.epoch !== epoch) {
      this.#repair('epoch', formatCursor(from.epoch, from.revision));
    } else if (from) {
      this.#watch(from.revision + 1);
    } else if (snapshot) {
      void this.#snapshot(false);
    } else {
      this.#watch(startRevision);
    }
  }

  /** Call this when the sink may have room again. */
  pump(): void {
    if (this.#closed || this.#encoding) return;
    this.#wake?.();
    const pending = this.#pending;
    if (pending && !this.#deliver(pending)) return;
    if (this.#heldCancel) {
      this.#canceled(this.#heldCancel);
      return;
    }
    if (!this.#stalled) return;
    // Without a known backlog there is no lag to report. The next batch, if there is one, asks for credit itself.
    const behind = this.#behind();
    if (!(behind === 0 ? this.#sink.hasRoom : this.#sink.readyForRevision(behind))) return;
    this.#stalled = false;
    this.#handle?.resume();
  }

  /** Calls the sink's `progress` once all events up to now have been delivered. */
  requestProgress(): void {
    this.#handle?.requestProgress();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#retained?.close();
    this.#pending = undefined;
    this.#encoding = undefined;
    this.#held.close();
    this.#handle?.cancel();
    // Without a reason, `abort` builds an error and its stack trace, and very many feeds can close at once.
    this.#abort?.abort(0);
    this.#wake?.();
  }

  /** Returns false if the feed was ended because the memory budget is full. */
  #retain(): boolean {
    const { span, shape } = this.#selection;
    const length = span.key.length + (span.rangeEnd?.length ?? 0) + shape.length;
    const bytes = keyCharge(length) + headerCharge([this.#options.call.token ?? '']);
    if (bytes === 0 || this.#closed) return true;
    this.#retained ??= this.#context.budget.share(this.#options.clientId, () => this.#end(EVICTED));
    return this.#retained.hold(bytes);
  }

  #behind(): number {
    return Math.max(0, this.#newest - this.#delivered);
  }

  #watch(startRevision: number): void {
    const { span, filters, prevKv, items } = this.#selection;
    const { call, clientId } = this.#options;
    const { api, registry } = this.#context;
    const options = this.#context.watchCall({ ...call, caller: { ...clientId, aborted: false } });
    const take = (response: WatchResponse) => this.#take(response, startRevision);
    this.#handle =
      'service' in items
        ? registry.watch(items, startRevision, take, options)
        : api.watch({ ...span, startRevision, filters, prevKv }, take, options);
  }

  #take(response: WatchResponse, startRevision: number): boolean | 'later' {
    if (this.#closed) return true;
    this.#newest = Math.max(this.#newest, getRevision(response.header));
    switch (response.type) {
      case 'created':
        this.#created(startRevision, response.header);
        return true;
      case 'events':
        if (this.#sink.readyForRevision(this.#behind())) return this.#takeBatch(response.batch);
        this.#stalled = true;
        return 'later';
      case 'progress':
        this.#delivered = Math.max(this.#delivered, getRevision(response.header));
        this.#sink.progress(this.#delivered);
        return true;
      case 'canceled':
        if (this.#pending || this.#encoding) this.#heldCancel = response;
        else this.#canceled(response);
        return true;
    }
  }

  /** Returns false if part of the batch has to wait, for a time slice or for room. */
  #takeBatch(batch: WatchBatch): boolean {
    const { limits, scheduler } = this.#context;
    const encoding = getEncoding(batch, this.#selection, this.#options.coalesce, limits.outFrameBytes);
    const { revisions, bytes } = encoding;
    if (revisions && bytes <= SMALL_BYTES)
      return this.#deliver({ revisions, at: 0, last: batch.lastRevision });
    this.#encoding = encoding;
    this.#encodingBytes = 0;
    const rest = scheduler.queues.feed.advance(this.#options.clientId, this.#encode());
    if (rest === undefined) return this.#pending === undefined;
    rest.then(() => this.pump()).catch((thrown) => this.#end(KvError.from(thrown)));
    // The first steps may have been too much for the budget.
    if (this.#snapshotting) return false;
    this.#stalled = true;
    this.#chargeEncoding(chargeForEvents(batch.events));
    return false;
  }

  /** The steps do not hold the batch themselves, so that `close` releases it at once. */
  *#encode(): Steps<void> {
    while (this.#encoding && !this.#encoding.revisions) {
      this.#chargeEncoding(this.#encoding.step());
      yield;
    }
    if (!this.#encoding?.revisions) return;
    this.#held.hold(0);
    this.#deliver({ revisions: this.#encoding.revisions, at: 0, last: this.#encoding.batch.lastRevision });
    this.#encoding = undefined;
  }

  #chargeEncoding(bytes: number): void {
    this.#encodingBytes += bytes;
    if (this.#encodingBytes > SMALL_BYTES) this.#held.hold(this.#encodingBytes);
  }

  #created(startRevision: number, header: ResponseHeader): void {
    // The store may even have been replaced between the snapshot and the watch.
    if (this.#isReplaced(header)) return;
    const current = getRevision(header);
    if (startRevision > current + 1 && !this.#isVerified) {
      this.#handle?.cancel();
      void this.#verifyCursor(startRevision - 1);
      return;
    }
    this.#isVerified = false;
    if (this.#subscribed) return;
    this.#subscribed = true;
    this.#delivered = startRevision === 0 ? current : startRevision - 1;
    this.#sink.subscribed('resume', this.#delivered, current > this.#delivered ? current : undefined);
    const far = current - this.#delivered > this.#context.limits.replayRevisions;
    if (!far || !this.#options.coalesce) return;
    this.#handle?.cancel();
    this.#repair('overflow', formatCursor(this.#epoch, this.#delivered), current);
  }

  /**
   * Handles a cursor that is ahead of this member. Either the member lags, or the store started over and the watch
   * would stay silent until it reached that revision. A linearizable read tells which.
   */
  async #verifyCursor(position: number): Promise<void> {
    try {
      const { call } = this.#options;
      const newest = await this.#context
        .newest(this.#selection.span.key, call)
        .finally(() => call.caller?.hold?.(0));
      if (this.#closed || this.#isReplaced(newest)) return;
      this.#isVerified = position <= getRevision(newest);
      if (this.#isVerified) this.#watch(position + 1);
      else this.#repair('epoch', formatCursor(this.#epoch, position), getRevision(newest));
    } catch (thrown) {
      this.#end(KvError.from(thrown));
    }
  }

  #isReplaced(header: ResponseHeader): boolean {
    if (this.#context.getEpoch(header) === this.#epoch) return false;
    this.#end(new KvError('FOREIGN_EPOCH'));
    return true;
  }

  /** Delivers as much as fits and keeps the rest. Returns true if everything was delivered. */
  #deliver({ revisions, at, last }: Pending): boolean {
    this.#keep(undefined);
    for (let i = at; i < revisions.length; i++) {
      if (!this.#sink.readyForRevision(this.#behind())) {
        this.#keep({ revisions, at: i, last });
        this.#stalled = true;
        return false;
      }
      const encoded = revisions[i] as EncodedRevision;
      this.#sink.revision(encoded);
      this.#delivered = encoded.rev;
    }
    this.#delivered = Math.max(this.#delivered, last);
    return true;
  }

  #keep(pending: Pending | undefined): void {
    if (pending === undefined && this.#pending === undefined) return;
    this.#pending = pending;
    const rest = pending?.revisions.slice(pending.at) ?? [];
    this.#held.hold(rest.reduce((sum, { bytes }) => sum + bytes, 0));
  }

  #canceled(response: WatchResponse & { type: 'canceled' }): void {
    const { compactRevision } = response;
    this.#heldCancel = undefined;
    this.#handle = undefined;
    this.#stalled = false;
    if (compactRevision > 0) {
      // Over etcd's protocol, this response has no revision in its header.
      this.#newest = Math.max(this.#newest, compactRevision);
      this.#repair('compacted', formatCursor(this.#epoch, this.#delivered));
    } else {
      const error = toCancelError(response, this.#epoch);
      // A client of services cannot do without previous values, and the store does not say whether they were the cause.
      const mayBeTooLarge = this.#subscribed && 'service' in this.#selection.items;
      if (error.code === 'TOO_MANY_REQUESTS' && mayBeTooLarge) this.#overflow(error);
      else this.#end(error);
    }
  }

  #evicted(): void {
    if (this.#encoding && this.#context.budget.isCrowdedBy(this.#encodingBytes)) this.#overflow(EVICTED);
    else this.#end(EVICTED);
  }

  /**
   * Passes over a batch that does not fit in memory, with a gap and a snapshot. A client that resumed from its cursor
   * would meet that batch again, for ever. A second refusal ends the feed, so that the client's backoff sets the pace.
   */
  #overflow(error: KvError): void {
    if (this.#hasOverflowed) {
      this.#end(error);
      return;
    }
    this.#hasOverflowed = this.#snapshotting = true;
    this.#handle?.cancel();
    this.#handle = this.#encoding = this.#heldCancel = undefined;
    this.#stalled = false;
    // The budget may be in the middle of making room, and a snapshot charges it.
    this.#context.clock.defer(() => {
      if (!this.#closed) this.#repair('overflow', formatCursor(this.#epoch, this.#delivered));
    });
  }

  /** By default the gap ends at the newest known revision, which for a new feed is that of its snapshot. */
  #repair(reason: GapReason, from: string, to?: number): void {
    const tell = (revision: number) => this.#sink.gap(reason, from, to ?? revision);
    if (this.#subscribed) tell(this.#newest);
    void this.#snapshot(true, this.#subscribed ? undefined : tell);
  }

  async #snapshot(replace: boolean, onSubscribed?: (revision: number) => void): Promise<void> {
    this.#snapshotting = true;
    try {
      // If it starts over, the newer snapshot replaces what was sent.
      const revision = await startingOver(this.#context.limits, async (sample) =>
        this.#closed ? 0 : this.#sendSnapshot(sample, replace, onSubscribed),
      );
      if (this.#closed) return;
      this.#snapshotting = false;
      this.#delivered = revision;
      this.#watch(revision + 1);
    } catch (thrown) {
      this.#end(KvError.from(thrown));
    }
  }

  async #sendSnapshot(
    sample: ScanTotals,
    replace: boolean,
    onSubscribed?: (revision: number) => void,
  ): Promise<number> {
    const { span, items } = this.#selection;
    let keptBytes = 0;
    // The feed pays for a slice while it is read and sent, because a socket has no request that could.
    const hold = (bytes: number): void => void this.#held.hold(SNAPSHOT_BYTES + keptBytes + bytes);
    const keep = (bytes: number): void => {
      keptBytes = bytes;
      hold(0);
    };
    const client = abortedWhen(this.#options.clientId, () => this.#closed);
    const owner = Object.assign(client, { hold });
    this.#abort = new AbortController();
    const call = { ...this.#options.call, caller: owner, signal: this.#abort.signal };
    const source =
      'service' in items
        ? instanceSnapshot(this.#context, items, call, keep)
        : keySnapshot(this.#context, { ...items, span, sample }, call);
    let revision = 0;
    const sendSlice = async (): Promise<boolean> => {
      await this.#room();
      if (this.#closed) return false;
      const slice = await source.next();
      if (this.#closed) return false;
      revision = slice.revision;
      if (!this.#subscribed) {
        this.#subscribed = true;
        this.#sink.subscribed('snapshot', revision);
        onSubscribed?.(revision);
      }
      const steps = slice.steps(
        (text, more) => this.#closed || this.#sink.snapshot(revision, text, more, replace),
      );
      await this.#context.scheduler.queues.feed.advance(owner, steps);
      return slice.more && !this.#closed;
    };
    hold(0);
    try {
      // Subscriptions that come together then share one read index, and their snapshots one write.
      if (source.open && this.#sink.hasRoom) await source.open();
      while (await this.#options.snapshotPages.run(undefined, () => sendSlice().finally(() => hold(0)))) {}
    } finally {
      this.#held.hold(0);
      this.#abort = undefined;
      source.close?.();
    }
    return revision;
  }

  async #room(): Promise<void> {
    while (!this.#closed && !this.#sink.hasRoom) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #end(error: KvError): void {
    if (this.#closed) return;
    this.close();
    this.#isCutOff = error.code === 'NO_LEADER';
    if (error.code === 'FOREIGN_EPOCH')
      this.#sink.replaced(new KvError('WATCH_CANCELED', { detail: REPLACED }));
    else this.#sink.end(error);
  }
}
