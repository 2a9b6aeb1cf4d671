/** One WebSocket of the watch protocol. */

import type { IncomingMessage } from 'node:http';
import { abortedWhen, type BudgetShare, keyCharge, LIMITS, Limiter } from '@muster/admission';
import type { Timer } from '@muster/base';
import { FIELDS_MAX } from '@muster/configs';
import {
  type ClientFrame,
  CloseCode,
  idToHex,
  KvError,
  passedBound,
  RENEW_IDS_MAX,
  REPORT_BYTES_MAX,
  type ServerFrame,
  WATCH_VERSION,
} from '@muster/contract';
import type { Caller, EtcdCallOptions } from '@muster/kv';
import type { SocketClient } from '@muster/registry';
import type { RawData, WebSocket } from 'ws';
import { socketToken } from '../../http/credentials.ts';
import { isBrowser, isFromPage } from '../../http/origin-policy.ts';
import { badRequest, toProblem } from '../../http/problem-details.ts';
import { getClientId } from '../../http/request-body.ts';
import { pingFrame, textFrame } from '../../outbox/framing.ts';
import { Outbox, type Outboxes } from '../../outbox/outbox.ts';
import type { ClusterWatch } from '../context/cluster-state.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import { Bookmarks } from './bookmarks.ts';
import { parseClientFrame } from './client-frames.ts';
import { ClusterFeed } from './cluster-feed.ts';
import { ConfigSubscriptions } from './config-subscriptions.ts';
import type { RenewalBatcher } from './renewal-batcher.ts';
import type { SubscriptionAdmission } from './subscription-admission.ts';
import { type SessionHooks, SocketSubscription } from './ws-subscription.ts';

/** A connection is closed after this many heartbeat intervals of silence. */
const SILENT_HEARTBEATS = 2.5;
/** A client that was never welcomed may have no login, and has only this long to answer a close. */
const REFUSED_MS = 1000;

/** These are no watches of the store, so its limit does not count them. They are all alike, and one is enough. */
const CLUSTER_SUBSCRIPTIONS_MAX = 16;

/** The client's name in `hello` is truncated to this length. */
const CLIENT_CHARS_MAX = 200;

/** No valid frame comes near these bounds, and parsing 64 KiB of brackets takes several milliseconds. */
const FRAME_BOUNDS = { depth: 64, parts: 1000 };

/** A report has many numbers, so its length bounds it instead. */
const REPORT = /^\s*\{\s*"t"\s*:\s*"report"/;

/** The close codes of a client that has finished: normal closure, a page that was left, and no code at all. */
const FINISHED: ReadonlySet<number> = new Set([1000, 1001, 1005]);
/** With these reasons, a normal closure comes from a client that keeps its views and will subscribe again. */
const RETURNING: ReadonlySet<string> = new Set(['moved', 'paused']);

export type SessionDeps = {
  readonly context: V1Context;
  readonly cluster: ClusterWatch;
  readonly renewals: RenewalBatcher;
  readonly admission: SubscriptionAdmission;
  readonly outboxes: Outboxes;
  onClosed(session: WsSession): void;
};

type State = 'hello' | 'welcoming' | 'open' | 'closed';

export class WsSession {
  readonly #deps: SessionDeps;
  readonly #context: V1Context;
  readonly #ws: WebSocket;
  readonly #outbox: Outbox;
  readonly #subscriptions = new Map<string, SocketSubscription>();
  readonly #configs: ConfigSubscriptions;
  readonly #bookmarks: Bookmarks;
  readonly #hooks: SessionHooks;
  readonly #self: SocketClient;
  readonly #isPage: boolean;
  /** Frames that arrived before `welcome` was sent. */
  #early: ClientFrame[] = [];
  #earlyBytes = 0;
  readonly #earlyShare: BudgetShare;
  #state: State = 'hello';
  #epoch = '';
  #heardAtMs: number;
  #heartbeat: Timer | undefined;
  #heartbeatAtMs = 0;
  /** Whether the client has sent a frame since the last heartbeat. */
  #hasSpoken = false;
  #isRenewing = false;
  /** The numbers of the last ping that asks for a confirmation, and of the last that was answered. */
  #pings = 0;
  #pongs = 0;
  #roundRobin = 0;
  #closeTimer: Timer | undefined;
  #token: string | undefined;
  /** The time between reports that the client was told last. */
  #reportMs: number | undefined;

  constructor(deps: SessionDeps, ws: WebSocket, request: IncomingMessage, certificate?: string) {
    this.#deps = deps;
    this.#context = deps.context;
    this.#ws = ws;
    const clientId = getClientId(request);
    this.#outbox = new Outbox(deps.outboxes, request.socket, {
      limitBytes: this.#context.limits.bufferedBytes,
      onRoom: () => this.#onRoom(),
      isOpen: () => ws.readyState === ws.OPEN,
      client: { budget: this.#context.budget, clientId },
    });
    this.#earlyShare = this.#context.budget.share(clientId, () =>
      this.#close(CloseCode.LATER, 'too many requests'),
    );
    this.#self = this.#context.registry.trackSocket(request.socket.remoteAddress ?? '');
    this.#self.onTrial = (frame) => this.#control(frame);
    this.#heardAtMs = this.#context.clock.nowMs();
    this.#isPage = isFromPage((name) => request.headers[name]?.toString());
    this.#token = socketToken(request.headers) ?? certificate;
    this.#bookmarks = new Bookmarks(this.#context.clock, this.#subscriptions, (frame) => this.#data(frame));
    this.#hooks = {
      context: this.#context,
      cluster: deps.cluster,
      outbox: this.#outbox,
      snapshotPages: new Limiter(LIMITS.snapshotPages),
      clientId,
      call: () => this.#call(),
      send: (frame) => this.#data(frame),
      confirm: () => this.#confirm(),
      askProgress: (id) => this.#bookmarks.askOne(id),
      onProgress: (id, rev) => this.#bookmarks.noteProgress(id, rev),
      onEnded: (id) => this.#forget(id, true),
      onRefused: () => this.#close(CloseCode.UNAUTHENTICATED, 'not logged in any more'),
      onReplaced: () => this.#close(CloseCode.LATER, 'the store was replaced'),
    };
    this.#configs = new ConfigSubscriptions(this.#hooks, deps.admission, isBrowser(request.headers));
    ws.on('message', (data, isBinary) => this.#onMessage(data, isBinary));
    ws.on('pong', (data) => {
      this.#heard();
      this.#pongs = Math.max(this.#pongs, Math.min(this.#pings, Number(data.toString()) || 0));
    });
    ws.on('close', (code, reason) => this.#onClosed(code, reason.toString()));
    ws.on('error', (error) => this.#context.log.debug({ err: error }, 'watch socket failed'));
    this.#scheduleHeartbeat();
  }

  /** Tells the client to reconnect elsewhere, and closes the socket `withinMs` later if the client has not. */
  goaway(withinMs: number): void {
    if (this.#state === 'closed' || this.#closeTimer) return;
    const afterMs = this.#context.prng.int(0, withinMs);
    this.#control({ t: 'goaway', afterMs, reason: 'shutdown' });
    const { clock } = this.#context;
    this.#closeTimer = clock.schedule(withinMs, () => this.#close(CloseCode.GOING_AWAY, 'shutdown'));
  }

  #onMessage(data: RawData, isBinary: boolean): void {
    this.#heard();
    this.#hasSpoken = true;
    if (this.#state === 'closed') return;
    if (isBinary) {
      this.#refuse('', 'a text frame');
      return;
    }
    if (REPORT.test((data as Buffer).toString('latin1', 0, 32))) return this.#report(data as Buffer);
    const passed = passedBound(data as Buffer, FRAME_BOUNDS);
    if (passed) {
      const { parts, depth } = FRAME_BOUNDS;
      this.#refuse(
        '',
        passed === 'name' ? 'shorter member names' : `at most ${parts} values and ${depth} levels`,
      );
      return;
    }
    const parsed = parseClientFrame(data.toString());
    if (!parsed.ok) {
      const { sub: id, pointer, expected } = parsed;
      // A bad `sub` frame fails only that subscription, not the whole socket.
      if (this.#state === 'open' && id !== undefined && !this.#isInUse(id))
        this.#control({ t: 'end', id, problem: toProblem(badFrame(pointer, expected)) });
      else this.#refuse(pointer, expected);
      return;
    }
    // Backpressure: stop reading from a client that does not read its responses.
    if (!this.#outbox.hasRoom) this.#ws.pause();
    this.#handle(parsed.frame);
  }

  /** A bad report must not cost the client its views, so it is only counted. */
  #report(data: Buffer): void {
    const { traffic } = this.#context.registry;
    if (this.#reportMs === undefined) return void traffic.reports.forbidden++;
    if (data.length > REPORT_BYTES_MAX) return void traffic.reports.oversized++;
    const parsed = parseClientFrame(data.toString());
    if (!parsed.ok || parsed.frame.t !== 'report') return void traffic.reports.malformed++;
    this.#self.report(parsed.frame.rows, parsed.frame.ns);
    const reportMs = traffic.intervalMs as number;
    if (reportMs === this.#reportMs || !this.#outbox.hasRoom) return;
    this.#reportMs = reportMs;
    this.#control({ t: 'limits', reportMs });
  }

  #handle(frame: ClientFrame): void {
    // While frames wait for `welcome`, a token waits with them, so that it applies only to those sent after it.
    if (frame.t === 'auth' && this.#state !== 'welcoming') {
      this.#token = frame.token;
      return;
    }
    switch (this.#state) {
      case 'hello':
        if (frame.t === 'hello') {
          this.#self.client = (frame.client ?? '').slice(0, CLIENT_CHARS_MAX).toWellFormed();
          void this.#welcome(frame.v);
        } else this.#refuse('/t', 'hello first');
        return;
      case 'welcoming':
        if (this.#early.push(frame) > this.#context.limits.pendingFrames) {
          this.#close(CloseCode.LIMITS, 'too many frames before the welcome');
        } else {
          this.#earlyBytes += keyCharge(JSON.stringify(frame).length);
          this.#earlyShare.hold(this.#earlyBytes);
        }
        return;
      case 'open':
        this.#handleOpen(frame);
        return;
      case 'closed':
        return;
    }
  }

  async #welcome(version: number): Promise<void> {
    if (version !== WATCH_VERSION) {
      this.#refuse('/v', `version ${WATCH_VERSION}`);
      return;
    }
    this.#state = 'welcoming';
    const context = this.#context;
    let cluster: string;
    try {
      const caller = abortedWhen(this.#hooks.clientId, () => this.#ended());
      const header = await context.checkLogin({ ...context.leaderlessCall(this.#call()), caller });
      if (this.#ended()) return;
      this.#epoch = context.getEpoch(header);
      this.#bookmarks.newest = getRevision(header);
      cluster = idToHex(header.clusterId);
    } catch (error) {
      if (this.#ended()) return;
      this.#control({ t: 'err', problem: toProblem(error) });
      const { http } = KvError.from(error).row;
      if (http === 401) this.#close(CloseCode.UNAUTHENTICATED, 'not logged in');
      else if (http === 403) this.#close(CloseCode.FORBIDDEN, 'not allowed');
      else this.#close(CloseCode.LATER, 'not ready');
      return;
    }
    const {
      subscriptionsPerSocket: subs,
      configsPerSocket: configs,
      frameBytes,
      credit,
      heartbeatMs,
    } = context.limits;
    const reportMs = context.registry.traffic.intervalMs;
    this.#reportMs = reportMs;
    this.#control({
      t: 'welcome',
      v: WATCH_VERSION,
      session: context.prng.uint64().toString(16).padStart(16, '0'),
      epoch: this.#epoch,
      cluster,
      rev: this.#bookmarks.newest,
      heartbeatMs,
      limits: {
        subs,
        configs,
        fields: FIELDS_MAX,
        frameBytes,
        credit,
        leases: RENEW_IDS_MAX,
        ...(reportMs && { reportMs }),
      },
    });
    this.#state = 'open';
    const early = this.#early;
    this.#early = [];
    this.#earlyShare.hold(0);
    for (const frame of early) this.#handle(frame);
  }

  #call(caller?: Caller): EtcdCallOptions {
    const call = this.#context.callOptions(undefined, this.#token, undefined, this.#self.address, caller);
    return this.#isPage ? { ...call, isPage: true } : call;
  }

  #ended(): boolean {
    return this.#state === 'closed';
  }

  #handleOpen(frame: ClientFrame): void {
    switch (frame.t) {
      case 'hello':
        this.#refuse('/t', 'hello once');
        return;
      case 'sub':
        this.#subscribe(frame);
        return;
      case 'unsub':
        this.#unsubscribe(frame.id);
        return;
      case 'ack':
        this.#subscriptions.get(frame.id)?.ack(frame.rev, frame.credit);
        return;
      case 'answer':
        this.#configs.answer(frame);
        return;
      case 'renew':
        if (this.#isRenewing) this.#refuse('/t', 'one renew at a time');
        else void this.#renew(frame);
        return;
      case 'report':
        this.#context.registry.traffic.reports.malformed++;
        return;
      case 'sync':
        this.#self.sync = frame;
        return;
      case 'ping':
        this.#control({ t: 'pong', n: frame.n });
        return;
      case 'progress':
        if (frame.id === undefined) this.#bookmarks.askAll();
        else this.#bookmarks.askOne(frame.id);
        return;
    }
  }

  async #renew({ ids, lingerMs = 0 }: ClientFrame & { t: 'renew' }): Promise<void> {
    const { clock, limits } = this.#context;
    this.#isRenewing = true;
    try {
      const call = this.#call(abortedWhen(this.#hooks.clientId, () => this.#ended()));
      const { results, revision } = await this.#deps.renewals.renew(ids, lingerMs, call);
      if (this.#ended()) return;
      this.#data({ t: 'renewed', results });
      // An early bookmark leaves in the same write, which spares both sides the heartbeat.
      if (revision === 0 || clock.nowMs() - this.#heartbeatAtMs < limits.heartbeatMs / 2) return;
      this.#scheduleHeartbeat();
      this.#bookmarks.askAll(revision);
    } catch (error) {
      this.#data({ t: 'renewed', results: [], problem: toProblem(error) });
    } finally {
      this.#isRenewing = false;
    }
  }

  #isInUse(id: string): boolean {
    return this.#subscriptions.has(id) || this.#configs.has(id);
  }

  #subscribe(frame: ClientFrame & { t: 'sub' }): void {
    const { id, sel } = frame;
    if (this.#isInUse(id)) {
      this.#refuse('/id', 'an id that is not in use');
      return;
    }
    if ('config' in sel) return this.#configs.subscribe(id, sel.config);

    const { subscriptionsPerSocket } = this.#context.limits;
    try {
      if (this.#subscriptions.size >= subscriptionsPerSocket) {
        const detail = `the socket has ${subscriptionsPerSocket} subscriptions, which is the limit`;
        throw new KvError('RATE_LIMITED', { detail });
      }
      const isCluster = ({ feed }: SocketSubscription) => feed instanceof ClusterFeed;
      if (
        'cluster' in frame.sel &&
        [...this.#subscriptions.values()].filter(isCluster).length >= CLUSTER_SUBSCRIPTIONS_MAX
      ) {
        const detail = `the socket has ${CLUSTER_SUBSCRIPTIONS_MAX} subscriptions to the cluster's state, which is the limit: share one`;
        throw new KvError('RATE_LIMITED', { detail });
      }
      const subscription = new SocketSubscription({ ...frame, sel }, this.#hooks);
      this.#subscriptions.set(id, subscription);
      this.#self.add(id, frame.sel, this.#token, () => subscription.seen, subscription.feed);
      if (isCluster(subscription)) return subscription.feed.start(this.#epoch);
      const client = abortedWhen(this.#hooks.clientId, () => this.#subscriptions.get(id) !== subscription);
      this.#deps.admission
        .run(client, () => subscription.start(this.#epoch))
        .catch((error) => client.aborted || subscription.end(KvError.from(error)));
    } catch (error) {
      this.#forget(id, false);
      this.#control({ t: 'end', id, problem: toProblem(error) });
    }
  }

  #unsubscribe(id: string): void {
    if (this.#configs.has(id)) return this.#configs.unsubscribe(id);

    const subscription = this.#subscriptions.get(id);
    if (!subscription) return;
    subscription.close();
    this.#forget(id, false);
    this.#data({ t: 'end', id });
    this.#bookmarks.stopAwaiting(id);
  }

  #forget(id: string, isLost: boolean): void {
    this.#subscriptions.delete(id);
    this.#bookmarks.forget(id);
    this.#self.delete(id, isLost);
  }

  #onRoom(): void {
    if (this.#state === 'closed') return;
    if (this.#ws.isPaused) this.#ws.resume();
    // Each round starts with a different subscription, so that none can starve the others.
    const subscriptions = [...this.#subscriptions.values()];
    const first = subscriptions.length === 0 ? 0 : this.#roundRobin++ % subscriptions.length;
    for (let i = 0; i < subscriptions.length; i++) {
      subscriptions[(first + i) % subscriptions.length]?.pump();
    }
    this.#configs.pump();
  }

  #scheduleHeartbeat(): void {
    const { clock, limits } = this.#context;
    if (this.#heartbeat) clock.cancel(this.#heartbeat);
    this.#heartbeatAtMs = clock.nowMs();
    this.#hasSpoken = false;
    this.#heartbeat = clock.schedule(limits.heartbeatMs, () => {
      if (clock.nowMs() - this.#heardAtMs > SILENT_HEARTBEATS * limits.heartbeatMs) {
        this.#close(CloseCode.SILENT, 'nothing heard');
        return;
      }
      if (this.#state === 'hello') {
        this.#close(CloseCode.SILENT, 'no hello');
        return;
      }
      const isQuiet = !this.#hasSpoken;
      this.#scheduleHeartbeat();
      if (!this.#outbox.hasRoom) return;
      // Browsers answer pings automatically, which keeps an idle page connected.
      if (isQuiet) this.#ws.ping();
      if (this.#state === 'open') this.#bookmarks.askAll();
    });
  }

  /** Every WebSocket answers a ping once it has passed on the frames before it, also that of a client which ignores those. */
  #confirm(): () => boolean {
    const ping = ++this.#pings;
    this.#outbox.push(pingFrame(String(ping)));
    return () => this.#pongs >= ping;
  }

  #heard(): void {
    this.#heardAtMs = this.#context.clock.nowMs();
  }

  #control(frame: ServerFrame): void {
    this.#outbox.pushControl(textFrame(JSON.stringify(frame)));
  }

  #data(frame: ServerFrame): void {
    this.#outbox.push(textFrame(JSON.stringify(frame)));
  }

  /** Reports a malformed frame and closes the socket. */
  #refuse(pointer: string, expected: string): void {
    this.#control({ t: 'err', problem: toProblem(badFrame(pointer, expected)) });
    this.#close(CloseCode.BAD_FRAME, 'bad frame');
  }

  #close(code: number, reason: string): void {
    if (this.#state === 'closed') return;
    const wasWelcomed = this.#state === 'open';
    this.#release(true);
    this.#outbox.flush();
    this.#ws.close(code, reason);
    if (wasWelcomed) return;
    const { clock } = this.#context;
    const timer = clock.schedule(REFUSED_MS, () => this.#ws.terminate());
    this.#ws.once('close', () => clock.cancel(timer));
  }

  #onClosed(code: number, reason: string): void {
    const wasSentAway = this.#closeTimer !== undefined;
    this.#release(wasSentAway || !FINISHED.has(code) || RETURNING.has(reason));
    this.#deps.onClosed(this);
  }

  #release(isLost: boolean): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#early = [];
    this.#earlyShare.hold(0);
    this.#self.close(isLost);
    const loss = this.#closeTimer === undefined ? 'lost' : 'dropped';
    this.#configs.close(isLost ? loss : 'left');
    for (const subscription of this.#subscriptions.values()) subscription.close();
    this.#subscriptions.clear();
    this.#bookmarks.close();
    for (const timer of [this.#heartbeat, this.#closeTimer]) {
      if (timer) this.#context.clock.cancel(timer);
    }
  }
}

function badFrame(pointer: string, expected: string): KvError {
  return badRequest(`frame ${pointer || '/'}: expected ${expected}`, [{ in: 'body', pointer, expected }]);
}
