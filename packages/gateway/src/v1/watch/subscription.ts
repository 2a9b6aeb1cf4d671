/** One subscription to a selection of keys: a cursor, and at most a reference to one shared batch. */
import { type BudgetShare, type Holder, slicesOf, type Turns } from '@muster/base';
import { type GapReason, KvError } from '@muster/contract';
import type { CallOptions, KeyValue, ResponseHeader, WatchHandle, WatchResponse } from '@muster/kv';
import { revisionOf, type V1Context } from '../context.ts';
import { type Cursor, formatCursor } from '../cursors.ts';
import { cancelReason } from '../long-poll.ts';
import { scan } from '../scan.ts';
import { type EncodedRevision, encodeBatch, jsonArrays } from './encode.ts';
import type { Selection } from './selection.ts';

/** Where a subscription's frames go. Calls come in the order in which the client is to see them. */
export interface Outlet {
  /** A further revision may be sent. `behind` says how many revisions wait, for an outlet that is out of credit. */
  readyForRevision(behind: number): boolean;
  /** There is room in the send buffer. */
  readonly hasRoom: boolean;
  /** Of all that share the send buffer one reads a slice of a snapshot at a time, and holds it. */
  readonly turns: Turns;
  /** Who is served, for what is held for him. */
  readonly holder: Holder;
  subscribed(mode: 'resume' | 'snapshot', rev: number): void;
  snapshot(rev: number, items: string, more: boolean, replace: boolean): void;
  revision(encoded: EncodedRevision): void;
  gap(reason: GapReason, from: string, to: number): void;
  /** Everything up to `rev` has been passed in. */
  progress(rev: number): void;
  /** The last call. */
  ended(error: KvError): void;
  /** The last call: another store took the place of the one whose epoch was given to `start`. */
  replaced(error: KvError): void;
}

export type SubscriptionOptions = {
  /** Continue after this. */
  readonly from?: Cursor;
  readonly snapshot?: boolean;
  readonly coalesce?: boolean;
};

type Pending = { readonly revisions: readonly EncodedRevision[]; readonly at: number; readonly last: number };

const GROUP_BYTES = 256 * 1024;

/** In their order, cut where values come to so much; at least one group. */
function groupsOf(kvs: readonly KeyValue[]): KeyValue[][] {
  const groups: KeyValue[][] = [[]];
  let bytes = 0;
  for (const kv of kvs) {
    if (bytes > GROUP_BYTES) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)?.push(kv);
    bytes += kv.value.length;
  }
  return groups;
}

const REPLACED = 'the store was replaced by another one: come back with the last cursor';

export class Subscription {
  readonly #context: V1Context;
  readonly #selection: Selection;
  readonly #outlet: Outlet;
  readonly #options: SubscriptionOptions;
  readonly #call: () => CallOptions;
  readonly #abort = new AbortController();
  #epoch = '';
  #handle: WatchHandle | undefined;
  /** The rest of the batch in which room ran out. */
  #pending: Pending | undefined;
  #heldCancel: (WatchResponse & { type: 'canceled' }) | undefined;
  /** The position at which the next watch begins is known to be one in this store. */
  #vouched = false;
  /** The watch was told that there is no room. */
  #stalled = false;
  #subscribed = false;
  #snapshotting = false;
  #delivered = 0;
  #newest = 0;
  #closed = false;
  #wake = (): void => {};
  readonly #held: BudgetShare;

  /** `call` is how its calls are made now: with which token. */
  constructor(
    context: V1Context,
    selection: Selection,
    outlet: Outlet,
    options: SubscriptionOptions,
    call: () => CallOptions,
  ) {
    this.#call = call;
    this.#context = context;
    this.#selection = selection;
    this.#outlet = outlet;
    this.#options = options;
    this.#held = context.budget.share(outlet.holder, () => this.#end(new KvError('TOO_MANY_REQUESTS')));
  }

  /** Everything up to this revision has been passed to the outlet; `undefined` while a snapshot is under way. */
  get delivered(): number | undefined {
    if (!this.#subscribed || this.#snapshotting) return undefined;
    if (this.#pending || !this.#handle) return this.#delivered;
    return Math.max(this.#delivered, this.#handle.nextRevision - 1);
  }

  /** Waiting for its outlet. */
  get lagging(): boolean {
    return this.#stalled || this.#pending !== undefined;
  }

  /** `epoch` is the store's. */
  start(epoch: string): void {
    this.#epoch = epoch;
    const { from, snapshot } = this.#options;
    if (from && from.epoch !== epoch) {
      this.#repair('epoch', formatCursor(from.epoch, from.revision), 0);
    } else if (from) {
      this.#watch(from.revision + 1);
    } else if (snapshot) {
      void this.#snapshot(false);
    } else {
      this.#watch(0);
    }
  }

  /** The outlet may have room again. */
  pump(): void {
    if (this.#closed) return;
    this.#wake();
    const pending = this.#pending;
    if (pending && !this.#deliver(pending)) return;
    if (this.#heldCancel) {
      this.#canceled(this.#heldCancel);
      return;
    }
    if (!this.#stalled || !this.#outlet.readyForRevision(this.#behind())) return;
    this.#stalled = false;
    this.#handle?.resume();
  }

  /** The outlet gets `progress` when everything up to now has been passed to it. */
  requestProgress(): void {
    this.#handle?.requestProgress();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#keep(undefined);
    this.#handle?.cancel();
    this.#abort.abort();
    this.#wake();
  }

  #behind(): number {
    return Math.max(0, this.#newest - this.#delivered);
  }

  #watch(startRevision: number): void {
    const { span, filters, prevKv } = this.#selection;
    const request = { ...span, startRevision, filters, prevKv };
    this.#handle = this.#context.api.watch(
      request,
      (response) => this.#take(response, startRevision),
      this.#context.watchCall(this.#call()),
    );
  }

  #take(response: WatchResponse, startRevision: number): boolean | 'later' {
    if (this.#closed) return true;
    this.#newest = Math.max(this.#newest, revisionOf(response.header));
    switch (response.type) {
      case 'created':
        this.#created(startRevision, response.header);
        return true;
      case 'events': {
        if (!this.#outlet.readyForRevision(this.#behind())) {
          this.#stalled = true;
          return 'later';
        }
        const { batch } = response;
        const merge = this.#options.coalesce === true;
        const revisions = encodeBatch(batch, this.#selection, merge, this.#context.limits.outFrameBytes);
        return this.#deliver({ revisions, at: 0, last: batch.lastRevision });
      }
      case 'progress':
        this.#delivered = Math.max(this.#delivered, revisionOf(response.header));
        this.#outlet.progress(this.#delivered);
        return true;
      case 'canceled':
        if (this.#pending) this.#heldCancel = response;
        else this.#canceled(response);
        return true;
    }
  }

  #created(startRevision: number, header: ResponseHeader): void {
    // Also after a snapshot: the store may have been replaced since.
    if (this.#isReplaced(header)) return;
    const current = revisionOf(header);
    if (startRevision > current + 1 && !this.#vouched) {
      this.#handle?.cancel();
      void this.#judge(startRevision - 1);
      return;
    }
    this.#vouched = false;
    if (this.#subscribed) return;
    this.#subscribed = true;
    this.#delivered = startRevision === 0 ? current : startRevision - 1;
    this.#outlet.subscribed('resume', this.#delivered);
    const far = current - this.#delivered > this.#context.limits.replayRevisions;
    if (!far || !this.#options.coalesce) return;
    this.#handle?.cancel();
    this.#repair('overflow', formatCursor(this.#epoch, this.#delivered), current);
  }

  /**
   * The client has seen more than the member here: either this member is behind the others, or the store began anew and
   * would be silent until it has come so far.
   */
  async #judge(position: number): Promise<void> {
    try {
      const newest = await this.#context.newest(this.#selection.span.key, this.#call());
      if (this.#closed || this.#isReplaced(newest)) return;
      this.#vouched = position <= revisionOf(newest);
      if (this.#vouched) this.#watch(position + 1);
      else this.#repair('epoch', formatCursor(this.#epoch, position), revisionOf(newest));
    } catch (thrown) {
      this.#end(KvError.from(thrown));
    }
  }

  #isReplaced(header: ResponseHeader): boolean {
    if (this.#context.epochOf(header) === this.#epoch) return false;
    this.#end(new KvError('FOREIGN_EPOCH'));
    return true;
  }

  /** Passes on what there is room for and keeps the rest; true when there is room for more. */
  #deliver({ revisions, at, last }: Pending): boolean {
    this.#keep(undefined);
    for (let i = at; i < revisions.length; i++) {
      if (!this.#outlet.readyForRevision(this.#behind())) {
        this.#keep({ revisions, at: i, last });
        this.#stalled = true;
        return false;
      }
      const encoded = revisions[i] as EncodedRevision;
      this.#outlet.revision(encoded);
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

  #canceled({ compactRevision, reason, header }: WatchResponse & { type: 'canceled' }): void {
    this.#heldCancel = undefined;
    this.#handle = undefined;
    this.#stalled = false;
    if (compactRevision > 0) {
      this.#repair('compacted', formatCursor(this.#epoch, this.#delivered), revisionOf(header));
    } else {
      this.#end(cancelReason(0, reason));
    }
  }

  #repair(reason: GapReason, from: string, to: number): void {
    if (this.#subscribed) this.#outlet.gap(reason, from, to);
    void this.#snapshot(true, this.#subscribed ? undefined : () => this.#outlet.gap(reason, from, to));
  }

  async #snapshot(replace: boolean, onSubscribed?: () => void): Promise<void> {
    this.#snapshotting = true;
    for (let attempt = 1; !this.#closed; attempt++) {
      try {
        const revision = await this.#sendSnapshot(replace, onSubscribed);
        if (this.#closed) return;
        this.#snapshotting = false;
        this.#delivered = revision;
        this.#watch(revision + 1);
        return;
      } catch (thrown) {
        const error = KvError.from(thrown);
        // Compaction overtook the snapshot between two slices: a newer one, which replaces what was sent of this.
        if (error.code === 'COMPACTED' && attempt < this.#context.limits.snapshotAttempts) continue;
        this.#end(error);
        return;
      }
    }
  }

  async #sendSnapshot(replace: boolean, onSubscribed?: () => void): Promise<number> {
    const { api, limits, clock } = this.#context;
    const { span, keysOnly } = this.#selection;
    const call: CallOptions = { ...this.#call(), signal: this.#abort.signal };
    const slices = scan(api, { span, keysOnly }, limits, call);
    let revision = 0;
    const sendSlice = async (): Promise<boolean> => {
      await this.#room();
      if (this.#closed) return false;
      const { value: slice } = await slices.next();
      if (this.#closed || !slice) return false;
      revision = slice.revision;
      if (!this.#subscribed) {
        this.#subscribed = true;
        this.#outlet.subscribed('snapshot', revision);
        onSubscribed?.();
      }
      const groups = groupsOf(slice.kvs);
      for (const [g, kvs] of groups.entries()) {
        // Large values take time to put into words: others have theirs in between.
        if (g > 0) await slicesOf(clock).turn(this.#outlet.holder);
        if (this.#closed) return false;
        const chunks = jsonArrays(this.#items(kvs), limits.outFrameBytes);
        for (const [i, chunk] of chunks.entries()) {
          const more = slice.more || g < groups.length - 1 || i < chunks.length - 1;
          this.#outlet.snapshot(revision, chunk, more, replace);
        }
      }
      return slice.more;
    };
    while (await this.#outlet.turns.take(sendSlice)) {}
    return revision;
  }

  #items(kvs: readonly KeyValue[]): string[] {
    const out: string[] = [];
    for (const kv of kvs) {
      const item = this.#selection.item(kv);
      if (item !== undefined) out.push(item);
    }
    return out;
  }

  async #room(): Promise<void> {
    while (!this.#closed && !this.#outlet.hasRoom) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #end(error: KvError): void {
    if (this.#closed) return;
    this.close();
    if (error.code === 'FOREIGN_EPOCH')
      this.#outlet.replaced(new KvError('WATCH_CANCELED', { detail: REPLACED }));
    else this.#outlet.ended(error);
  }
}
