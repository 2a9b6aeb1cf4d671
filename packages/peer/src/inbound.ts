import type { Socket } from 'node:net';
import { idText, LogThrottle, type Timer } from '@muster/base';
import type { PeerMessage } from '@muster/member';
import type { NodeId } from '@muster/raft';
import { checkQuery } from './cluster-info.ts';
import { decodePeerMessage } from './codec.ts';
import type { PeerEnv } from './env.ts';
import { FramedSocket, type SocketEnd } from './framed-socket.ts';
import { batchMessages, buildFrame, FRAME, MalformedFrame, type PeerFrame } from './frames.ts';
import {
  decodeHello,
  encodeRefusal,
  encodeWelcome,
  findRefusal,
  type Goodbye,
  type HandshakeRefusal,
  type Hello,
  otherStore,
  versionSpokenWith,
} from './handshake.ts';
import { handshakeLimiter } from './handshake-limiter.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';

/** What the acceptor asks of the transport. */
type InboundHost = {
  readonly env: PeerEnv;
  membership(sender: NodeId): 'member' | 'removed' | 'unknown';
  /** Registers an unknown sender from the same cluster. Returns false to refuse it. */
  addUnknownPeer(sender: NodeId, urls: readonly string[]): boolean;
  /** Called when a sender's message connection has been accepted. */
  onSender(hello: Hello, address: string | undefined): void;
  /** Called when a sender is left without a message connection: it has ended, or a hello has not led to one. */
  onSenderGone(sender: NodeId): void;
  /** Returns the process that answers at a member's URL, if one does. */
  processAt(member: NodeId): bigint | undefined;
  /** Encodes the response to a membership query. */
  clusterInfo(): Uint8Array;
  /** Called when the peer's connection ends without a goodbye, or because the peer is stopping. */
  onPeerGone(peer: NodeId, detail: string): void;
  /** Called when the peer turns out to have another store's data. */
  onOtherStore(peer: NodeId, reason: string): void;
};

/** Pongs are not queued behind a peer that does not read them. */
const PONG_BACKLOG_BYTES = 64 * 1024;
/** One ping may be late. */
const DUPLICATE_PINGS = 2;
/** Senders whose last refusal is remembered, so that it is logged once. */
const REFUSALS_REMEMBERED = 64;
/** At most this many refusals are logged per period, over all senders. */
const REFUSALS_LOGGED = 10;
const REFUSALS_PERIOD_MS = 10_000;

/** The connections that peers dialled to this member: it reads them, and writes only handshakes and pongs. */
export class Inbound {
  readonly #host: InboundHost;
  readonly #pending = new Map<FramedSocket, { readonly timer: Timer; readonly settle: () => void }>();
  /** Limits the pending handshakes. */
  readonly #handshakes: ReturnType<typeof handshakeLimiter>;
  readonly #bySender = new Map<NodeId, FramedSocket>();
  readonly #hellos = new WeakMap<FramedSocket, Hello>();
  readonly #receivers = new Map<NodeId, SnapshotReceiver>();
  readonly #refused = new Map<string, string>();
  readonly #refusals = new LogThrottle(REFUSALS_LOGGED, REFUSALS_PERIOD_MS);
  #received = 0;
  /** Handshakes that arrive before the membership is known wait here for the first `retain`. */
  #early: (() => void)[] | undefined = [];
  #closed = false;

  constructor(host: InboundHost) {
    this.#host = host;
    this.#handshakes = handshakeLimiter(host.env);
  }

  /** Bytes of messages received since the start. */
  get receivedBytes(): number {
    let bytes = this.#received;
    for (const link of this.#bySender.values()) bytes += link.bytesRead;
    return bytes;
  }

  accept(socket: Socket): void {
    const { env } = this.#host;
    // A TLS handshake can finish after `close`, and its connection would keep the listener open.
    if (this.#closed || !this.#handshakes.admit(socket)) {
      socket.on('error', () => socket.destroy());
      socket.destroy();
      return;
    }
    const slot = this.#handshakes.of(socket);
    const link: FramedSocket = new FramedSocket(socket, env.clock, env.limits, {
      onFrame: (frame) => this.#onHello(link, frame),
      onEnd: (end) => {
        this.#settle(link);
        if (end.kind === 'malformed')
          this.#logRefusal(link.remoteText, { code: 'malformed', reason: end.detail });
      },
    });
    const timer = env.clock.schedule(env.limits.handshakeMs, () => {
      this.#settle(link);
      link.destroy();
    });
    this.#pending.set(link, { timer, settle: () => slot?.leave() });
  }

  /** Runs every `pingMs`. Closes connections that have been silent for too long or belong to another store. */
  tick(nowMs: number): void {
    const { limits } = this.#host.env;
    for (const [sender, link] of this.#bySender) {
      if (nowMs - link.lastHeardMs >= limits.silenceMs) this.#drop(sender, link, 'silent');
      this.#dropIfOtherStore(sender, link);
    }
  }

  /** Returns whether the connection was dropped. This member's epoch may have changed since the handshake. */
  #dropIfOtherStore(sender: NodeId, link: FramedSocket): boolean {
    const hello = this.#hellos.get(link);
    const refusal = hello && otherStore(hello, this.#host.env.self);
    if (refusal === undefined) return false;
    this.#logRefusal(idText(sender), refusal);
    this.#drop(sender, link, 'reconnect');
    this.#host.onOtherStore(sender, refusal.reason);
    return true;
  }

  resetIdleTimeout(nowMs: number): void {
    for (const link of this.#bySender.values()) link.lastHeardMs = nowMs;
  }

  /** Applies a new membership by closing the connections of senders that are not in it. */
  retain(knows: (sender: NodeId) => boolean): void {
    const early = this.#early ?? [];
    this.#early = undefined;
    for (const answer of early) answer();
    for (const [sender, link] of this.#bySender) if (!knows(sender)) this.#drop(sender, link, 'removed');
    for (const [sender, receiver] of this.#receivers) if (!knows(sender)) receiver.abort('removed');
  }

  close(): void {
    this.#closed = true;
    for (const [link, { timer }] of this.#pending) {
      this.#host.env.clock.cancel(timer);
      link.destroy();
    }
    this.#pending.clear();
    for (const [sender, link] of this.#bySender) this.#drop(sender, link, 'stopping');
    for (const receiver of this.#receivers.values()) receiver.abort('this member is stopping');
  }

  #settle(link: FramedSocket): void {
    const pending = this.#pending.get(link);
    if (!pending) return;
    this.#host.env.clock.cancel(pending.timer);
    pending.settle();
    this.#pending.delete(link);
  }

  #onHello(link: FramedSocket, frame: PeerFrame): void {
    const { env } = this.#host;
    if (frame.type === FRAME.query) return this.#onQuery(link, frame);
    const hello = decodeHello(frame);
    if (this.#early) {
      this.#early.push(() => link.over || this.#onHello(link, frame));
      return;
    }
    this.#settle(link);
    const refusal =
      findRefusal(hello, env.self, () => this.#membership(hello)) ??
      this.#duplicateId(hello) ??
      this.#busy(hello);
    if (refusal) {
      this.#logRefusal(idText(hello.from), refusal);
      link.endWith(encodeRefusal(refusal));
      this.#noteIfGone(hello.from);
      return;
    }
    this.#refused.delete(idText(hello.from));
    const { id, serverVersion, processId } = env.self;
    link.write(encodeWelcome({ version: versionSpokenWith(hello), id, serverVersion, processId }));
    link.trust();
    this.#hellos.set(link, hello);
    if (hello.kind === 'snapshot') this.#receiveSnapshot(link, hello.from);
    else this.#receiveMessages(link, hello);
  }

  #onQuery(link: FramedSocket, frame: PeerFrame): void {
    checkQuery(frame);
    const answer = (): void => {
      this.#settle(link);
      link.endWith(this.#host.clusterInfo());
    };
    if (this.#early) this.#early.push(answer);
    else answer();
  }

  /** Accepts unknown senders, because a lagging member may have to catch up from one that was added since. */
  #membership(hello: Hello): 'member' | 'removed' | 'unknown' {
    const { from, urls } = hello;
    const membership = this.#host.membership(from);
    if (membership !== 'unknown' || otherStore(hello, this.#host.env.self)) return membership;
    return this.#host.addUnknownPeer(from, urls) ? 'member' : 'unknown';
  }

  /**
   * Refuses a second process that was started with a running member's data or flags. A restart is different: the old
   * process's connection has then been silent for a while. The process that answers at the member's URL always wins,
   * because the other one may have connected while it was down.
   */
  #duplicateId({ from, processId }: Hello): HandshakeRefusal | undefined {
    const { clock, limits } = this.#host.env;
    const first = this.#bySender.get(from);
    const known = first && this.#hellos.get(first)?.processId;
    if (first === undefined || known === undefined || known === processId) return undefined;
    if (processId === this.#host.processAt(from)) return undefined;
    if (clock.nowMs() - first.lastHeardMs >= DUPLICATE_PINGS * limits.pingMs) return undefined;
    const reason =
      `member ${idText(from)} is connected already, by another process at ${first.remoteText}: one of the two runs with ` +
      "the other's data or flags. Give it its own --name, --initial-cluster and --data-dir";
    return { code: 'duplicate-id', reason };
  }

  #busy(hello: Hello): HandshakeRefusal | undefined {
    if (hello.kind !== 'snapshot') return undefined;
    if (this.#receivers.has(hello.from))
      return { code: 'busy', reason: 'a snapshot from this sender is already being received' };
    const { snapshotReceives } = this.#host.env.limits;
    if (this.#receivers.size < snapshotReceives) return undefined;
    return { code: 'busy', reason: `${snapshotReceives} snapshots are being received` };
  }

  #receiveSnapshot(link: FramedSocket, from: NodeId): void {
    const receiver = new SnapshotReceiver(this.#host.env, from, link, () => {
      this.#receivers.delete(from);
      this.#noteIfGone(from);
    });
    this.#receivers.set(from, receiver);
  }

  /** A newer connection from the same sender replaces the older one: the sender has given that up. */
  #receiveMessages(link: FramedSocket, hello: Hello): void {
    const { from } = hello;
    const before = this.#bySender.get(from);
    this.#received += before?.bytesRead ?? 0;
    before?.goodbye('replaced');
    this.#bySender.set(from, link);
    this.#host.onSender(hello, link.remoteAddress);
    link.handleWith({
      onFrame: (frame) => this.#onFrame(link, from, frame),
      onEnd: (end) => this.#onEnd(link, from, end),
    });
  }

  #onFrame(link: FramedSocket, from: NodeId, frame: PeerFrame): void {
    if (frame.type === FRAME.batch) {
      if (this.#dropIfOtherStore(from, link)) return;
      for (const bytes of batchMessages(frame)) {
        const message = this.#checked(decodePeerMessage(bytes), from);
        this.#host.env.emit({ type: 'message', from, message });
        if (link.over) return;
      }
    } else if (frame.type === FRAME.ping) {
      if (link.backlog < PONG_BACKLOG_BYTES)
        link.write(buildFrame(FRAME.pong, (writer) => writer.raw(frame.payload)));
    } else {
      throw new MalformedFrame(`a frame of type ${frame.type} among messages`);
    }
  }

  #checked(message: PeerMessage, from: NodeId): PeerMessage {
    if (message.type !== 'raft') return message;
    const { from: says, to } = message.message;
    if (says !== from || to !== this.#host.env.self.id) {
      throw new MalformedFrame(`a message from ${idText(says)} to ${idText(to)} sent by ${idText(from)}`);
    }
    return message;
  }

  #onEnd(link: FramedSocket, from: NodeId, end: SocketEnd): void {
    this.#forget(from, link);
    if (end.kind === 'gone') this.#host.onPeerGone(from, end.detail);
    else if (end.kind === 'goodbye' && end.why === 'stopping') this.#host.onPeerGone(from, 'it is stopping');
    else if (end.kind === 'malformed') {
      this.#host.env.counters.malformed++;
      this.#host.env.log.warn({ peer: idText(from), reason: end.detail }, 'malformed frame from peer');
    }
  }

  #drop(sender: NodeId, link: FramedSocket, why: Goodbye): void {
    this.#forget(sender, link);
    link.goodbye(why);
  }

  #forget(sender: NodeId, link: FramedSocket): void {
    if (this.#bySender.get(sender) !== link) return;
    this.#bySender.delete(sender);
    this.#received += link.bytesRead;
    this.#host.onSenderGone(sender);
  }

  /** Every hello can register a sender, so one that leads to no message connection must release it too. */
  #noteIfGone(sender: NodeId): void {
    if (!this.#bySender.has(sender) && !this.#receivers.has(sender)) this.#host.onSenderGone(sender);
  }

  #logRefusal(who: string, refusal: HandshakeRefusal): void {
    if (this.#refused.get(who) === refusal.reason) return;
    const { clock, log } = this.#host.env;
    const admitted = this.#refusals.admit(clock.nowMs());
    if (!admitted) return;
    if (this.#refused.size >= REFUSALS_REMEMBERED) this.#refused.clear();
    this.#refused.set(who, refusal.reason);
    log.warn({ from: who, ...refusal, ...admitted }, 'peer connection refused');
  }
}
