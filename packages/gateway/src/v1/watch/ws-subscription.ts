/** The subscriptions of a WebSocket, with their credit-based flow control. */
import type { ClientId, Limiter } from '@muster/admission';
import {
  type ClusterState,
  encodeFrame,
  type GapReason,
  KvError,
  type ServerFrame,
  type SubFrame,
} from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { problemOf } from '../../http/problem-details.ts';
import { textFrame } from '../../outbox/framing.ts';
import type { Outbox } from '../../outbox/outbox.ts';
import type { ClusterWatch } from '../context/cluster-state.ts';
import type { V1Context } from '../context/context.ts';
import type { Permission } from '../observers/observers.ts';
import { parseCursor } from '../params/cursors.ts';
import type { EncodedRevision } from './encode.ts';
import { Feed, type FeedSink } from './feed.ts';
import { kvSelection, type Selection, serviceSelection } from './selection.ts';

export interface SocketSubscription extends Permission {
  readonly id: string;
  start(epoch: string): void;
  /** Call this when the socket may have room again. */
  pump(): void;
  ack(rev: number, credit: number | undefined): void;
  requestProgress(): void;
  /** The revision for bookmarks, or `undefined` if they do not apply at present. */
  readonly delivered: number | undefined;
  /** The revision of the client's cursor, until `subd` is sent. */
  readonly resumesFrom?: number | undefined;
  readonly lagging: boolean;
  /** The client has processed all events up to this revision. */
  readonly seen: number;
  close(): void;
}

export type SessionHooks = {
  readonly context: V1Context;
  readonly cluster: ClusterWatch;
  readonly outbox: Outbox;
  readonly turns: Limiter;
  readonly clientId: ClientId;
  /** Returns call options with the client's latest token. */
  call(): CallOptions;
  onProgress(id: string, rev: number): void;
  onEnded(id: string): void;
  /** The client has no login, and needs one by now. */
  onRefused(): void;
  /** The store's epoch differs from the one sent in `welcome`. */
  onReplaced(): void;
};

/** These are no watches of the store, so its limit does not count them. They are all alike, and one is enough. */
const CLUSTER_SUBSCRIPTIONS_MAX = 16;

/** `others` are the socket's open subscriptions. Throws `RATE_LIMITED` if too many of them follow the cluster's state. */
export function makeSubscription(
  frame: SubFrame,
  hooks: SessionHooks,
  others: Iterable<SocketSubscription>,
): SocketSubscription {
  if ('cluster' in frame.sel) {
    const count = [...others].filter((other) => other instanceof ClusterSubscription).length;
    if (count < CLUSTER_SUBSCRIPTIONS_MAX) return new ClusterSubscription(frame.id, hooks);
    const detail = `the socket has ${count} subscriptions to the cluster's state, which is the limit: share one`;
    throw new KvError('RATE_LIMITED', { detail });
  }
  const selection = 'kv' in frame.sel ? kvSelection(frame.sel.kv) : serviceSelection(frame.sel.service);
  return new KeySubscription(frame, selection, hooks);
}

class KeySubscription implements SocketSubscription, FeedSink {
  readonly id: string;
  resumesFrom: number | undefined;
  readonly #hooks: SessionHooks;
  readonly #feed: Feed;
  #window: number;
  /** Unacknowledged revisions in ascending order. The credit window bounds their number. */
  #outstanding: number[] = [];
  #toldLag = false;
  /** The highest acknowledged revision, and the revision of the latest snapshot. */
  #acked = 0;
  #snapshotAt = 0;

  constructor(frame: SubFrame, selection: Selection, hooks: SessionHooks) {
    this.id = frame.id;
    this.#hooks = hooks;
    const { credit, creditDefault } = hooks.context.limits;
    this.#window = Math.min(frame.credit ?? creditDefault, credit);
    const from = frame.from === undefined ? undefined : parseCursor(frame.from);
    this.resumesFrom = from?.revision;
    this.#feed = new Feed(hooks.context, selection, this, {
      from,
      snapshot: frame.snapshot === true,
      coalesce: frame.coalesce === 'key',
      call: hooks.call(),
    });
  }

  get delivered(): number | undefined {
    return this.#feed.delivered;
  }

  get lagging(): boolean {
    return this.#feed.lagging;
  }

  get mayHaveView(): boolean {
    return this.#feed.mayHaveView;
  }

  isDenied(): Promise<boolean> {
    return this.#feed.isDenied();
  }

  get seen(): number {
    const { delivered } = this.#feed;
    if (delivered === undefined || this.#snapshotAt > this.#acked) return this.#acked;
    const [first] = this.#outstanding;
    return first === undefined ? delivered : first - 1;
  }

  start(epoch: string): void {
    this.#feed.start(epoch);
  }

  pump(): void {
    this.#feed.pump();
  }

  ack(rev: number, credit: number | undefined): void {
    if (credit !== undefined) this.#window = Math.min(credit, this.#hooks.context.limits.credit);
    this.#acked = Math.max(this.#acked, rev);
    const first = this.#outstanding.findIndex((sent) => sent > rev);
    if (first === -1) this.#outstanding = [];
    else this.#outstanding.splice(0, first);
    if (this.#outstanding.length < this.#window) this.#toldLag = false;
    this.pump();
  }

  requestProgress(): void {
    this.#feed.requestProgress();
  }

  close(): void {
    this.#feed.close();
  }

  get turns(): Limiter {
    return this.#hooks.turns;
  }

  get clientId(): ClientId {
    return this.#hooks.clientId;
  }

  get hasRoom(): boolean {
    return this.#hooks.outbox.hasRoom;
  }

  readyForRevision(behind: number): boolean {
    if (this.#outstanding.length < this.#window) return this.hasRoom;
    if (!this.#toldLag) {
      this.#toldLag = true;
      this.#send({ t: 'lag', id: this.id, behind });
    }
    return false;
  }

  revision(encoded: EncodedRevision): void {
    this.#outstanding.push(encoded.rev);
    const frames = encoded.frames(this.id, (members) =>
      textFrame(`{"t":"ev","id":${JSON.stringify(this.id)},${members}`),
    );
    for (const frame of frames) this.#hooks.outbox.push(frame);
  }

  subscribed(mode: 'resume' | 'snapshot', rev: number, newest?: number): void {
    this.resumesFrom = undefined;
    this.#send({ t: 'subd', id: this.id, mode, rev, ...(newest && { newest }) });
  }

  snapshot(rev: number, items: string, more: boolean, replace: boolean): void {
    this.#snapshotAt = rev;
    const head = `{"t":"snap","id":${JSON.stringify(this.id)},"rev":${rev},"more":${more}`;
    this.#hooks.outbox.push(textFrame(`${head}${replace ? ',"replace":true' : ''},"items":${items}}`));
  }

  gap(reason: GapReason, from: string, to: number): void {
    this.#outstanding = [];
    this.#toldLag = false;
    this.#send({ t: 'gap', id: this.id, reason, from, to });
  }

  progress(rev: number): void {
    this.#hooks.onProgress(this.id, rev);
  }

  end(error: KvError): void {
    this.#send({ t: 'end', id: this.id, problem: problemOf(error) });
    this.#hooks.onEnded(this.id);
  }

  replaced(): void {
    this.#hooks.onReplaced();
  }

  #send(frame: ServerFrame): void {
    this.#hooks.outbox.push(textFrame(encodeFrame(frame)));
  }
}

/** Sends the members and the leader. Under backpressure only the latest state is kept. */
class ClusterSubscription implements SocketSubscription {
  readonly id: string;
  readonly delivered = undefined;
  readonly lagging = false;
  readonly seen = 0;
  readonly mayHaveView = false;
  readonly #hooks: SessionHooks;
  #stop = (): void => {};
  #waiting: ClusterState | undefined;
  #subscribed = false;

  constructor(id: string, hooks: SessionHooks) {
    this.id = id;
    this.#hooks = hooks;
  }

  start(): void {
    this.#stop = this.#hooks.cluster.listen({
      call: () => this.#hooks.call(),
      onState: (state) => {
        this.#waiting = state;
        this.pump();
      },
      onRefused: (error) => {
        if (error.code === 'USER_EMPTY') return this.#hooks.onRefused();
        // The socket's watches outlive their token, so only this subscription ends.
        this.#hooks.outbox.push(textFrame(encodeFrame({ t: 'end', id: this.id, problem: problemOf(error) })));
        this.#hooks.onEnded(this.id);
      },
    });
  }

  pump(): void {
    const state = this.#waiting;
    const { outbox } = this.#hooks;
    if (!state || !outbox.hasRoom) return;
    this.#waiting = undefined;
    if (!this.#subscribed) {
      this.#subscribed = true;
      const subd: ServerFrame = { t: 'subd', id: this.id, mode: 'snapshot', rev: state.revision };
      outbox.push(textFrame(encodeFrame(subd)));
    }
    outbox.push(textFrame(encodeFrame({ t: 'cluster', id: this.id, ...state })));
  }

  async isDenied(): Promise<boolean> {
    return false;
  }

  ack(): void {}

  requestProgress(): void {}

  close(): void {
    this.#stop();
    this.#waiting = undefined;
  }
}
