import { assert, type TextMap } from '@muster/base';
import type {
  ClientFrame,
  GapReason,
  Problem,
  ServerFrame,
  SubFrame,
  WatchSelection,
} from '@muster/contract';
import { MusterError } from '../core/errors.ts';
import { type Cursor, type Position, toCursor } from './cursor.ts';

/** The frames that concern one subscription. */
export type SubscriptionFrame = Extract<
  ServerFrame,
  { readonly t: 'subd' | 'snap' | 'ev' | 'gap' | 'lag' | 'end' }
>;

/** Tells a session how to read items and events. `identity` returns a stable, unique name for an item. */
export type WireShape<I, E> = {
  identity(item: I): string;
  event(event: E): WireEvent<I>;
};

type WireEvent<I> =
  | { readonly type: 'put'; readonly identity: string; readonly item: I; readonly prev?: I }
  | {
      readonly type: 'delete';
      readonly identity: string;
      readonly prev?: I;
      readonly filtered?: boolean;
    };

/** Keys and instances both carry the revision of their last change. */
export type Item = { readonly modRevision: number };

type Cause = 'live' | 'snapshot' | 'repair';

export type SessionChange<I> =
  | { readonly type: 'put'; readonly item: I; readonly prev?: I; readonly cause: Cause }
  | {
      readonly type: 'delete';
      readonly identity: string;
      readonly prev?: I;
      readonly cause: 'live' | 'repair';
      /** The item still exists but no longer matches the selection. */
      readonly filtered?: boolean;
    };

/** One revision, snapshot or repair, which is delivered atomically. */
export type SessionBatch<I> = {
  readonly at: Position;
  readonly changes: readonly SessionChange<I>[];
  /** Whether this batch brings the consumer up to date, as the end of a snapshot or repair does. */
  readonly synced: boolean;
  /** How much of the flow-control window the batch occupies until it is consumed. */
  readonly credit: number;
  /** All identities that exist, if this is a repair that may have missed deletions. */
  readonly keys?: readonly string[];
};

export type SessionOutput<I> =
  | { readonly type: 'batch'; readonly batch: SessionBatch<I> }
  /** The selection has not changed up to this position. */
  | { readonly type: 'bookmark'; readonly at: Position }
  /** The session's `status` has changed. */
  | { readonly type: 'status' }
  /** The member broke the protocol or is behind the client, so the client must switch members. */
  | { readonly type: 'violation'; readonly detail: string }
  /**
   * The subscription ended on this socket and can be retried. If the error is not `retryable`, retries fail until its
   * cause is fixed.
   */
  | { readonly type: 'ended'; readonly error: MusterError };

export type SessionStatus =
  | { readonly state: 'detached' }
  | { readonly state: 'subscribing' }
  | { readonly state: 'snapshot'; readonly repair: boolean }
  /** The session has reconnected and is catching up. */
  | { readonly state: 'resuming' }
  | { readonly state: 'live' }
  /** The server has stopped reading for this subscription until credit comes back. */
  | { readonly state: 'lagging'; readonly behind: number }
  | { readonly state: 'ended' };

type Phase<I> =
  | { readonly kind: 'detached' }
  | { readonly kind: 'subscribing'; readonly id: string; readonly epoch: string }
  | {
      readonly kind: 'snapshot';
      readonly id: string;
      readonly epoch: string;
      /** This is `undefined` until the first chunk arrives. */
      rev: number | undefined;
      readonly items: KeyMap<I>;
    }
  | {
      readonly kind: 'live';
      readonly id: string;
      readonly epoch: string;
      /** The revision that the session is catching up to, or 0 if it has caught up. */
      missedTo: number;
      /** This is set while the subscription lags. */
      behind?: number | undefined;
    }
  | { readonly kind: 'ended' };

type Known<I> = { readonly modRevision: number; readonly item: I | undefined };

type KeyMap<V> = Map<string, V> | TextMap<V>;
/** Node passes `TextMap`, because whoever writes under a watched prefix chooses the keys. Pages save its size. */
export type KeyMapClass = new <V>() => KeyMap<V>;

export type WatchSessionOptions<I, E> = {
  /** Default: `Map`. */
  readonly keyMap?: KeyMapClass | undefined;
  readonly selection: WatchSelection;
  readonly shape: WireShape<I, E>;
  readonly from?: Position | undefined;
  /** Whether to start with the current contents of the selection. */
  readonly snapshot: boolean;
  /** The number of revisions that may be buffered for the consumer. */
  readonly credit: number;
  /**
   * Whether to compare with a new snapshot after a gap and report the difference. If false, the session skips the gap
   * and keeps no state.
   */
  readonly repair: boolean;
  /** Whether to keep whole items, so that changes can include the previous one. If false, only revisions are kept. */
  readonly keepItems: boolean;
};

/**
 * Tracks one subscription across any number of sockets. It is pure: frames go in and outputs come out, with no clock or
 * I/O.
 *
 * These invariants hold even if frames are cut off, repeated or missing:
 * - `received` advances only with a complete revision, a complete snapshot or a bookmark. The session resumes from it,
 *   so a reconnect loses nothing.
 * - Each revision is delivered atomically, once, and in ascending order within an epoch.
 * - After a repair, applying all outputs gives exactly the server's state.
 *
 * A session that starts without a snapshot does not know the earlier keys, so a repair cannot report their deletion.
 * It names the remaining keys instead.
 */
export class WatchSession<I extends Item, E> {
  readonly #options: WatchSessionOptions<I, E>;
  readonly #known: KeyMap<Known<I>>;
  #phase: Phase<I> = { kind: 'detached' };
  #received: Position | undefined;
  /** The server reported that `received` belongs to another store. Behind a gateway to etcd, the epochs can match even so. */
  #foreign = false;
  /** Whether `#known` holds the whole selection, rather than only the items that changed since the start. */
  #complete = false;
  #everSynced = false;
  /** The number of unconsumed batches, and how many of them the server no longer counts against the window. */
  #outstanding = 0;
  #carried = 0;
  #parts: { readonly rev: number; readonly of: number; next: number; readonly events: E[] } | undefined;

  constructor(options: WatchSessionOptions<I, E>) {
    this.#options = options;
    this.#known = new ((options.keyMap ?? Map) as KeyMapClass)();
    this.#received = options.from;
  }

  /** The last completely received position. The consumer may not have reached it yet. */
  get received(): Cursor | undefined {
    return this.#received && toCursor(this.#received);
  }

  /** Whether the consumer's buffer is full. `subscribe` must not be called while it is. */
  get full(): boolean {
    return this.#outstanding >= this.#options.credit;
  }

  /** Whether the session has ever been in sync with the store. */
  get hasBegun(): boolean {
    return this.#everSynced;
  }

  get size(): number {
    return this.#known.size;
  }

  get status(): SessionStatus {
    const phase = this.#phase;
    switch (phase.kind) {
      case 'snapshot':
        return { state: 'snapshot', repair: this.#everSynced };
      case 'live':
        if (phase.behind !== undefined) return { state: 'lagging', behind: phase.behind };
        return { state: phase.missedTo > 0 ? 'resuming' : 'live' };
      default:
        return { state: phase.kind };
    }
  }

  /** Starts on a socket. Partial data from the previous socket is discarded. */
  subscribe(id: string, epoch: string): SubFrame {
    /* @__PURE__ */ assert(!this.full, 'a full session subscribes');
    this.#parts = undefined;
    this.#foreign = false;
    this.#carried = this.#outstanding;
    this.#phase = { kind: 'subscribing', id, epoch };
    return {
      t: 'sub',
      id,
      sel: this.#options.selection,
      ...(this.received ? { from: this.received } : this.#options.snapshot && { snapshot: true }),
      credit: this.#window(),
    };
  }

  /** The socket is gone. */
  detach(): void {
    this.#parts = undefined;
    if (this.#phase.kind !== 'ended') this.#phase = { kind: 'detached' };
  }

  end(): void {
    this.#phase = { kind: 'ended' };
  }

  /**
   * Records that the consumer has reached `at` and freed `credit` revisions. Returns the `ack` frame, if there is a
   * socket. A position from another epoch acknowledges no revision.
   */
  consumed(at: Position, credit: number): ClientFrame | undefined {
    this.#outstanding = Math.max(0, this.#outstanding - credit);
    const widened = this.#carried > 0;
    this.#carried = Math.max(0, this.#carried - credit);
    const phase = this.#phase;
    if (phase.kind !== 'live' && phase.kind !== 'snapshot') return undefined;
    if (phase.kind === 'live') phase.behind = undefined;
    const rev = at.epoch === phase.epoch ? at.rev : 0;
    return { t: 'ack', id: phase.id, rev, ...(widened && { credit: this.#window() }) };
  }

  /** Batches left from an earlier socket are unknown to this server, so they reduce the window instead. */
  #window(): number {
    return Math.max(1, this.#options.credit - this.#carried);
  }

  receive(frame: SubscriptionFrame): SessionOutput<I>[] {
    const phase = this.#phase;
    if (phase.kind === 'detached' || phase.kind === 'ended' || phase.id !== frame.id) return [];
    switch (frame.t) {
      case 'subd':
        return this.#onSubscribed(phase, frame);
      case 'snap':
        return this.#onSnapshot(phase, frame.rev, frame.items as readonly Item[] as readonly I[], frame.more);
      case 'ev':
        return this.#onEvents(phase, frame.rev, frame.events as readonly E[], frame.part);
      case 'gap':
        return this.#onGap(phase, frame.reason);
      case 'lag':
        if (phase.kind === 'live') phase.behind = frame.behind;
        return STATUS;
      case 'end':
        return this.#onEnd(frame.problem);
      default:
        return [];
    }
  }

  /** Records that the server has sent everything up to `rev`. */
  bookmark(rev: number): SessionOutput<I>[] {
    const phase = this.#phase;
    if (phase.kind !== 'live' || phase.behind !== undefined || this.#parts) return [];
    if (this.#received?.epoch === phase.epoch && rev <= this.#received.rev) return [];
    this.#received = { epoch: phase.epoch, rev };
    return [{ type: 'bookmark', at: this.#received }, ...this.#caughtUp(phase, rev)];
  }

  #onSubscribed(
    phase: Attached<I>,
    { mode, rev, newest = 0 }: Extract<ServerFrame, { t: 'subd' }>,
  ): SessionOutput<I>[] {
    if (phase.kind !== 'subscribing') return violation(phase, 'subd');
    const { id, epoch } = phase;
    if (mode === 'snapshot') return this.#expectSnapshot(phase);
    // A watch without a cursor starts at this revision, and must resume from it if the socket breaks before any event.
    this.#received ??= { epoch, rev };
    this.#phase = { kind: 'live', id, epoch, missedTo: newest };
    const outputs: SessionOutput<I>[] = [...STATUS];
    if (!this.#everSynced || !this.#options.repair) {
      this.#everSynced = true;
      outputs.push({ type: 'batch', batch: { at: this.#received, changes: [], synced: true, credit: 0 } });
    }
    return outputs;
  }

  #onGap(phase: Attached<I>, reason: GapReason): SessionOutput<I>[] {
    this.#parts = undefined;
    this.#foreign = reason === 'epoch';
    if (!this.#options.repair) {
      this.#received = undefined;
      this.detach();
      return [{ type: 'ended', error: new MusterError('COMPACTED', 'history is gone', { retryable: true }) }];
    }
    // The server forgets what it has sent before a gap, so its whole window is open again.
    this.#carried = this.#outstanding;
    return this.#expectSnapshot(phase);
  }

  #expectSnapshot({ id, epoch }: Attached<I>): SessionOutput<I>[] {
    this.#phase = {
      kind: 'snapshot',
      id,
      epoch,
      rev: undefined,
      items: new (this.#known.constructor as KeyMapClass)(),
    };
    return STATUS;
  }

  #onSnapshot(phase: Attached<I>, rev: number, items: readonly I[], more: boolean): SessionOutput<I>[] {
    if (phase.kind !== 'snapshot') return violation(phase, 'snap');
    if (phase.rev !== rev) phase.items.clear();
    phase.rev = rev;
    for (const item of items) phase.items.set(this.#options.shape.identity(item), item);
    if (more) return [];
    const received = this.#received;
    const sameStore = received?.epoch === phase.epoch && !this.#foreign;
    if (sameStore && rev < received.rev) {
      return violation(phase, `snap ${rev} after ${received.rev}`);
    }
    if (this.#overflows()) return this.#tooSlow();
    const changes = this.#diff(phase.items, sameStore);
    const keys = received && !this.#complete && [...phase.items].map(([identity]) => identity);
    const at = { epoch: phase.epoch, rev };
    this.#received = at;
    this.#foreign = false;
    this.#complete = true;
    this.#everSynced = true;
    this.#phase = { kind: 'live', id: phase.id, epoch: phase.epoch, missedTo: 0 };
    return [
      { type: 'batch', batch: { at, changes, synced: true, credit: 1, ...(keys && { keys }) } },
      ...STATUS,
    ];
  }

  /** Replaces the known items with `items`, and returns the minimal list of changes. */
  #diff(items: KeyMap<I>, sameStore: boolean): SessionChange<I>[] {
    const changes: SessionChange<I>[] = [];
    const cause: Cause = this.#everSynced ? 'repair' : 'snapshot';
    for (const [identity, known] of this.#known) {
      if (items.has(identity)) continue;
      this.#known.delete(identity);
      changes.push({ type: 'delete', identity, cause: 'repair', ...includePrev(known) });
    }
    for (const [identity, item] of items) {
      const { modRevision } = item;
      const known = this.#known.get(identity);
      this.#learn(identity, item);
      // A consumer that resumed from a cursor has seen everything up to it, even items that this session has not.
      const seen = known
        ? known.modRevision === modRevision
        : !this.#complete && modRevision <= (this.#received?.rev ?? -1);
      if (seen && sameStore) continue;
      changes.push({ type: 'put', item, cause, ...includePrev(known) });
    }
    return changes;
  }

  #onEvents(
    phase: Attached<I>,
    rev: number,
    events: readonly E[],
    part: readonly [number, number] | undefined,
  ): SessionOutput<I>[] {
    if (phase.kind !== 'live') return violation(phase, 'ev');
    const whole = part ? this.#collect(rev, events, part) : this.#parts ? undefined : events;
    if (whole === undefined) return violation(phase, `a part of ${rev}`);
    if (whole === 'more') return [];
    const received = this.#received;
    const again = received?.epoch === phase.epoch && rev <= received.rev;
    // A duplicate becomes an empty batch, so that it is still acknowledged.
    if (again) return [{ type: 'batch', batch: { at: received, changes: [], synced: false, credit: 0 } }];
    if (this.#overflows()) return this.#tooSlow();
    const at = { epoch: phase.epoch, rev };
    const changes = whole
      .map((event) => this.#apply(this.#options.shape.event(event), rev))
      .filter((change) => change !== undefined);
    this.#received = at;
    return [
      { type: 'batch', batch: { at, changes, synced: false, credit: 1 } },
      ...this.#caughtUp(phase, rev),
    ];
  }

  #caughtUp(phase: Extract<Phase<I>, { kind: 'live' }>, rev: number): SessionOutput<I>[] {
    if (phase.missedTo === 0 || rev < phase.missedTo) return [];
    phase.missedTo = 0;
    return STATUS;
  }

  /**
   * Counts one more batch, or returns true if that is too many. The window alone does not bound the buffer, because
   * each gap reopens it.
   */
  #overflows(): boolean {
    if (this.#outstanding >= 2 * this.#options.credit + 2) return true;
    this.#outstanding++;
    return false;
  }

  #tooSlow(): SessionOutput<I>[] {
    this.detach();
    const error = new MusterError('RATE_LIMITED', 'the consumer is too slow', { retryable: true });
    return [{ type: 'ended', error }];
  }

  #collect(
    rev: number,
    events: readonly E[],
    [n, of]: readonly [number, number],
  ): readonly E[] | 'more' | undefined {
    this.#parts ??= { rev, of, next: 1, events: [] };
    const parts = this.#parts;
    if (parts.rev !== rev || parts.of !== of || parts.next !== n) return undefined;
    for (const event of events) parts.events.push(event);
    parts.next++;
    if (n < of) return 'more';
    this.#parts = undefined;
    return parts.events;
  }

  #apply(event: WireEvent<I>, rev: number): SessionChange<I> | undefined {
    const known = this.#known.get(event.identity);
    if (event.type === 'put') {
      if (known && known.modRevision >= event.item.modRevision) return undefined;
      this.#learn(event.identity, event.item);
      return {
        type: 'put',
        item: event.item,
        cause: 'live',
        ...includePrev(known, event.prev),
      };
    }
    if (known && known.modRevision > rev) return undefined;
    this.#known.delete(event.identity);
    return {
      type: 'delete',
      identity: event.identity,
      cause: 'live',
      ...includePrev(known, event.prev),
      ...(event.filtered && { filtered: true }),
    };
  }

  #learn(identity: string, item: I): void {
    if (!this.#options.repair) return;
    this.#known.set(identity, {
      modRevision: item.modRevision,
      item: this.#options.keepItems ? item : undefined,
    });
  }

  #onEnd(problem: Problem | undefined): SessionOutput<I>[] {
    const error = problem
      ? MusterError.fromProblem(problem)
      : new MusterError('CLOSED', 'the watch was ended', { retryable: true });
    this.detach();
    return [{ type: 'ended', error }];
  }
}

const STATUS: [{ type: 'status' }] = [{ type: 'status' }];

type Attached<I> = Exclude<Phase<I>, { kind: 'detached' } | { kind: 'ended' }>;

function violation<I>({ kind }: Attached<I>, what: string): [{ type: 'violation'; detail: string }] {
  return [{ type: 'violation', detail: `sent ${what} while ${kind}` }];
}

function includePrev<I>(known: Known<I> | undefined, prev = known?.item): { prev?: I } {
  return prev === undefined ? {} : { prev };
}
