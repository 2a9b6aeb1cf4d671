/** The subscriptions of a WebSocket, with their credit-based flow control. */

import type { ClientId, Limiter } from '@muster/admission';
import type { GapReason, KvError, ServerFrame, StreamFrame, SubFrame } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { toProblem } from '../../http/problem-details.ts';
import { textFrame } from '../../outbox/framing.ts';
import type { Outbox } from '../../outbox/outbox.ts';
import type { ClusterWatch } from '../context/cluster-state.ts';
import type { V1Context } from '../context/context.ts';
import { parseCursor } from '../params/cursors.ts';
import { ClusterFeed } from './cluster-feed.ts';
import type { EncodedRevision } from './event-encoding.ts';
import { Feed, type FeedSink } from './feed.ts';
import { RoutingFeed } from './routing-feed.ts';
import { kvSelection, serviceSelection } from './selection.ts';

export type SessionHooks = {
  readonly context: V1Context;
  readonly cluster: ClusterWatch;
  readonly outbox: Outbox;
  readonly snapshotPages: Limiter;
  readonly clientId: ClientId;
  /** Returns call options with the client's latest token. */
  call(): EtcdCallOptions;
  send(frame: ServerFrame): void;
  /** Sends a ping behind all frames so far. The result says whether the client has answered it. */
  confirm(): () => boolean;
  /** Sends the subscription a bookmark of its own, once it has caught up. */
  askProgress(id: string): void;
  onProgress(id: string, rev: number): void;
  onEnded(id: string): void;
  /** The client has no login, and needs one by now. */
  onRefused(): void;
  /** The store's epoch differs from the one sent in `welcome`. */
  onReplaced(): void;
};

/** `ConfigSubscriptions` serves the selections of configurations. */
type StoreSubFrame = Omit<SubFrame, 'sel'> & { readonly sel: Exclude<SubFrame['sel'], { config: unknown }> };

export class SocketSubscription implements FeedSink {
  readonly id: string;
  readonly feed: Feed | ClusterFeed;
  /** The revision of the client's cursor, until `subd` is sent. */
  resumesFrom: number | undefined;
  readonly #hooks: SessionHooks;
  readonly #routing: RoutingFeed | undefined;
  /** The routing that was sent last, and the first revision whose routing the client may lack until it confirms that. */
  #unconfirmed: { readonly from: number; readonly isConfirmed: () => boolean } | undefined;
  /** Ends the wait of `start`. */
  #onBegun: (() => void) | undefined;
  #window: number;
  /** Unacknowledged revisions in ascending order. The credit window bounds their number. */
  #outstanding: Pick<EncodedRevision, 'rev' | 'firstRev'>[] = [];
  #toldLag = false;
  /** Being behind is the usual state of such a subscription in a burst, and no news. */
  readonly #merges: boolean;
  /** The highest acknowledged revision, and the revision of the latest snapshot. */
  #acked = 0;
  #snapshotAt = 0;

  constructor(frame: StoreSubFrame, hooks: SessionHooks) {
    this.id = frame.id;
    this.#hooks = hooks;
    const { credit, creditDefault } = hooks.context.limits;
    this.#window = Math.min(frame.credit ?? creditDefault, credit);
    this.#merges = frame.coalesce === 'key';
    const { sel } = frame;
    if ('cluster' in sel) {
      this.feed = this.#openClusterFeed();
      return;
    }
    const selection =
      'kv' in sel ? kvSelection(sel.kv) : serviceSelection(hooks.context.registry, sel.service);
    if ('service' in sel) this.#routing = new RoutingFeed(hooks.context.registry.routing, sel.service, this);
    const from = frame.from === undefined ? undefined : parseCursor(frame.from);
    this.resumesFrom = from?.revision;
    this.feed = new Feed(hooks.context, selection, this, {
      from,
      snapshot: frame.snapshot === true,
      coalesce: this.#merges,
      call: hooks.call(),
      clientId: hooks.clientId,
      snapshotPages: hooks.snapshotPages,
    });
  }

  /** Resolves when the client has been answered, or the subscription has ended. */
  start(epoch: string): Promise<void> {
    return new Promise((resolve) => {
      this.#onBegun = resolve;
      // A caller's first call must follow the rules already.
      const loading = this.#routing && this.#hooks.context.registry.routing.loading;
      if (loading) void loading.then(() => this.#onBegun && this.feed.start(epoch));
      else this.feed.start(epoch);
    });
  }

  close(): void {
    this.feed.close();
    this.#routing?.close();
    this.#settleStart();
  }

  #settleStart(): void {
    this.#onBegun?.();
    this.#onBegun = undefined;
  }

  pump(): void {
    this.#routing?.pump();
    this.feed.pump();
  }

  sendRouting(frame: Extract<StreamFrame, { t: 'routing' }>, isChange: boolean): void {
    this.#hooks.send({ ...frame, id: this.id });
    // The acknowledgement of the first snapshot covers what came before it.
    if (!isChange) return;
    const owedFrom = frame.replace ? 0 : (this.#routing as RoutingFeed).owedFrom;
    this.#unconfirmed = {
      from: Math.min(owedFrom, this.#unconfirmedFrom),
      isConfirmed: this.#hooks.confirm(),
    };
  }

  get #unconfirmedFrom(): number {
    return this.#unconfirmed?.isConfirmed() === false ? this.#unconfirmed.from : Number.POSITIVE_INFINITY;
  }

  /** The client has processed all events, and all changes of rules and lanes, up to this revision. */
  get seen(): number {
    if (!this.#routing) return this.#seenEvents;
    const lacksFrom = Math.min(this.#routing.owedFrom, this.#unconfirmedFrom);
    return Math.max(
      0,
      Math.min(this.#seenEvents, this.#hooks.context.registry.routing.revision, lacksFrom - 1),
    );
  }

  get #seenEvents(): number {
    const { delivered } = this.feed;
    if (delivered === undefined || this.#snapshotAt > this.#acked) return this.#acked;
    const [first] = this.#outstanding;
    return first === undefined ? delivered : first.firstRev - 1;
  }

  ack(rev: number, credit: number | undefined): void {
    if (credit !== undefined) this.#window = Math.min(credit, this.#hooks.context.limits.credit);
    this.#acked = Math.max(this.#acked, rev);
    const first = this.#outstanding.findIndex((sent) => sent.rev > rev);
    if (first === -1) this.#outstanding = [];
    else this.#outstanding.splice(0, first);
    if (this.#outstanding.length < this.#window) this.#toldLag = false;
    this.feed.pump();
  }

  get hasRoom(): boolean {
    return this.#hooks.outbox.hasRoom;
  }

  readyForRevision(behind: number): boolean {
    if (this.#outstanding.length < this.#window) return this.hasRoom;
    if (!this.#toldLag && !this.#merges) {
      this.#toldLag = true;
      this.#hooks.send({ t: 'lag', id: this.id, behind });
    }
    return false;
  }

  revision(encoded: EncodedRevision): void {
    this.#outstanding.push({ rev: encoded.rev, firstRev: encoded.firstRev });
    const frames = encoded.frames(this.id, (members) =>
      textFrame(`{"t":"ev","id":${JSON.stringify(this.id)},${members}`),
    );
    for (const frame of frames) this.#hooks.outbox.push(frame);
  }

  subscribed(mode: 'resume' | 'snapshot', rev: number, newest?: number): void {
    this.#hooks.send({ t: 'subd', id: this.id, mode, rev, ...(newest && { newest }) });
    this.#routing?.start(this.resumesFrom !== undefined);
    this.resumesFrom = undefined;
    this.#settleStart();
    // The missed revisions may not concern the selection, and then nothing else would say that it is current.
    if (newest) this.#hooks.askProgress(this.id);
  }

  snapshot(rev: number, items: string, more: boolean, replace: boolean): void {
    this.#snapshotAt = rev;
    const head = `{"t":"snap","id":${JSON.stringify(this.id)},"rev":${rev},"more":${more}`;
    this.#hooks.outbox.push(textFrame(`${head}${replace ? ',"replace":true' : ''},"items":${items}}`));
  }

  gap(reason: GapReason, from: string, to: number): void {
    this.#outstanding = [];
    this.#toldLag = false;
    this.#hooks.send({ t: 'gap', id: this.id, reason, from, to });
  }

  progress(rev: number): void {
    this.#hooks.onProgress(this.id, rev);
  }

  end(error: KvError): void {
    this.#hooks.send({ t: 'end', id: this.id, problem: toProblem(error) });
    this.#hooks.onEnded(this.id);
    this.close();
  }

  replaced(): void {
    this.#hooks.onReplaced();
  }

  #openClusterFeed(): ClusterFeed {
    let isSubscribed = false;
    return new ClusterFeed(this.#hooks.cluster, this, {
      call: this.#hooks.call,
      onState: (state) => {
        if (!isSubscribed) this.subscribed('snapshot', state.revision);
        isSubscribed = true;
        this.#hooks.send({ t: 'cluster', id: this.id, ...state });
      },
      // The socket's watches outlive their token, so only this subscription ends.
      onRefused: (error) => (error.code === 'USER_EMPTY' ? this.#hooks.onRefused() : this.end(error)),
    });
  }
}
