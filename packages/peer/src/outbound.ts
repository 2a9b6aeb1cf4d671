import { assert, ByteWriter, backoffDelayMs, idText, type Timer } from '@muster/base';
import type { PeerMessage } from '@muster/member';
import type { NodeId } from '@muster/raft';
import { encodePeerMessage, peerMessageBytes } from './codec.ts';
import type { PeerEnv } from './env.ts';
import { describeEnd, FramedSocket, type FramedSocketHandlers, type SocketEnd } from './framed-socket.ts';
import { beginFrame, buildFrame, createReader, endFrame, FRAME, type PeerFrame } from './frames.ts';
import {
  type ConnectionKind,
  decodeAnswer,
  encodeHello,
  type Goodbye,
  PROTOCOL_VERSION,
  PROTOCOL_VERSION_MIN,
  type Welcome,
} from './handshake.ts';
import { PeerHosts } from './handshake-limiter.ts';
import { openSocket } from './open-socket.ts';
import { PeerRoutes } from './peer-routes.ts';
import { type PeerAddress, parsePeerAddress } from './peer-url.ts';

/** Statistics of the outgoing connection to one peer. */
export type PeerStats = {
  readonly peer: NodeId;
  readonly connected: boolean;
  /** The counters are totals over all reconnects. */
  readonly sentBytes: number;
  readonly droppedMessages: number;
};

/** A connection whose hello has not been answered yet. */
type Dial = { readonly url: string; readonly link: FramedSocket; readonly timer: Timer };

/** The connection cycles through `waiting`, `dialing` and `up`. `closed` is final. */
type State =
  | { readonly at: 'waiting'; readonly timer: Timer }
  | ({ readonly at: 'dialing' } & Dial)
  | {
      readonly at: 'up';
      readonly url: string;
      readonly link: FramedSocket;
      readonly sinceMs: number;
      readonly queue: Queue;
      readonly processId: bigint;
      /** The version of the protocol that both sides speak. */
      readonly version: number;
    }
  | { readonly at: 'closed' };

/** Accounts for the messages that are being batched or have not reached the kernel yet. */
type Queue = {
  bytes: number;
  messages: number;
  /** Its frames share buffers, because most are so small that allocating one costs more than filling it. */
  readonly batch: ByteWriter;
  batchMessages: number;
  flushing: boolean;
};

/** The peer's last reported state, kept to avoid duplicate events. */
type Reported = 'nothing' | 'connected' | 'silent' | 'gone';

/** Carries all messages to one peer, and redials whenever the connection is lost. */
export class Outbound {
  readonly peer: NodeId;
  readonly hosts = new PeerHosts();
  readonly #env: PeerEnv;
  readonly #routes: PeerRoutes;
  /** Tries a listed URL while the connection is at one that is not listed. */
  #probe: Dial | undefined;
  /** The listed URLs that were last reported not to answer. */
  #unanswered = '';
  #state: State;
  #reported: Reported = 'nothing';
  #attempt = 0;
  #problem = '';
  /** When the peer began to refuse this process because another one has the same id. */
  #duplicateSinceMs: number | undefined;
  #ping = { number: 0, sentMs: 0 };
  readonly #totals = { sentBytes: 0, droppedMessages: 0 };

  constructor(peer: NodeId, urls: readonly string[], env: PeerEnv) {
    this.peer = peer;
    this.#env = env;
    this.#routes = new PeerRoutes(urls, env.mayDial);
    this.#state = { at: 'waiting', timer: env.clock.schedule(0, () => this.#dial()) };
  }

  /** A working connection stays until one of these URLs answers, so that a mistyped one cannot cost the majority. */
  setUrls(urls: readonly string[]): void {
    if (urls.join() === this.#routes.listed.join()) return;
    this.#routes.listed = urls;
    this.#endProbe();
    this.#seekListed();
  }

  /** Takes the URLs from the peer's hello, or none when that connection has ended. */
  claim(urls: readonly string[]): void {
    this.#routes.claim(urls);
  }

  /** Closes the connection and dials again, which repeats the handshake. */
  reconnect(detail: string): void {
    if (this.#state.at !== 'up') return;
    this.#state.link.goodbye('reconnect');
    this.#down({ kind: 'lost', detail });
  }

  get address(): PeerAddress | string {
    return toAddress(this.#routes.usable[0]);
  }

  /** The process that answers at the peer's URL, if one does. */
  get processId(): bigint | undefined {
    return this.#state.at === 'up' ? this.#state.processId : undefined;
  }

  get connectedForMs(): number | undefined {
    return this.#state.at === 'up' ? this.#env.clock.nowMs() - this.#state.sinceMs : undefined;
  }

  get isCurrent(): boolean {
    return this.#state.at === 'up' && this.#state.version === PROTOCOL_VERSION;
  }

  stats(): PeerStats {
    const connected = this.#state.at === 'up';
    return { peer: this.peer, connected, ...this.#totals };
  }

  /** Adds the message to a batch that is written in a microtask. Returns false if the message was dropped. */
  send(message: PeerMessage): boolean {
    const { limits } = this.#env;
    if (this.#state.at !== 'up') return this.#drop();
    const { queue } = this.#state;
    const bound = peerMessageBytes(message);
    if (bound + 16 > limits.frameBytes) return this.#drop();
    if (queue.messages >= limits.queueMessages || queue.bytes + bound > limits.queueBytes)
      return this.#drop();
    const writer = queue.batch;
    if (queue.batchMessages === 0) beginFrame(FRAME.batch, writer);
    writer.reserve(bound);
    const start = writer.length;
    writer.u32le(0);
    encodePeerMessage(writer, message);
    writer.setU32le(start, writer.length - start - 4);
    queue.bytes += writer.length - start;
    queue.messages++;
    queue.batchMessages++;
    if (writer.length >= limits.batchBytes) this.#flush();
    else if (!queue.flushing) {
      queue.flushing = true;
      queueMicrotask(() => {
        queue.flushing = false;
        this.#flush();
      });
    }
    return true;
  }

  /** Runs every `pingMs`. Pings the peer, or disconnects if it has been silent for too long. */
  tick(nowMs: number): void {
    if (this.#state.at !== 'up') return;
    const { link } = this.#state;
    const silentMs = nowMs - link.lastHeardMs;
    if (silentMs >= this.#env.limits.silenceMs) {
      link.goodbye('silent');
      this.#down({ kind: 'lost', detail: `silent for ${Math.round(silentMs)} ms` });
      return;
    }
    const number = this.#ping.number + 1;
    this.#ping = { number, sentMs: nowMs };
    link.write(buildFrame(FRAME.ping, (writer) => writer.varint(number)));
    this.#seekListed();
  }

  /** Restarts the silence timeout after this process itself has stalled. */
  resetIdleTimeout(nowMs: number): void {
    if (this.#state.at === 'up') this.#state.link.lastHeardMs = nowMs;
  }

  /** The peer's connection to us broke. Reports the peer as gone, and redials to verify that. */
  suspect(detail: string): void {
    if (this.#state.at === 'up') {
      this.#state.link.goodbye('reconnect');
      this.#down({ kind: 'gone', detail });
    } else {
      this.#report('gone');
    }
  }

  close(why: Goodbye, closed: () => void): void {
    const state = this.#state;
    this.#flush();
    this.#endProbe();
    this.#state = { at: 'closed' };
    if (state.at === 'waiting' || state.at === 'dialing') this.#env.clock.cancel(state.timer);
    if (state.at === 'dialing') state.link.destroy();
    if (state.at === 'up') {
      state.link.goodbye(why);
      state.link.onceClosed(closed);
    } else {
      this.#env.clock.defer(closed);
    }
  }

  #drop(): boolean {
    this.#totals.droppedMessages++;
    return false;
  }

  #flush(): void {
    if (this.#state.at !== 'up') return;
    const { link, queue } = this.#state;
    if (queue.batchMessages === 0) return;
    const frame = endFrame(queue.batch);
    const messages = queue.batchMessages;
    // `send` did not count the frame's header, so it is not subtracted either.
    const bytes = frame.length - BATCH_OVERHEAD;
    queue.batchMessages = 0;
    this.#totals.sentBytes += frame.length;
    link.write(frame, () => {
      queue.bytes -= bytes;
      queue.messages -= messages;
      assert(queue.bytes >= 0 && queue.messages >= 0, () => `queue of ${queue.bytes} B, ${queue.messages}`);
    });
  }

  #dial(): void {
    const dial = this.#open(this.#routes.next(), {
      onFrame: (frame) => this.#onFrame(frame),
      onEnd: (end) => this.#down(end),
    });
    this.#state = { at: 'dialing', ...dial };
  }

  #open(url: string | undefined, handlers: FramedSocketHandlers): Dial {
    const { clock, limits } = this.#env;
    const socket = openSocket(toAddress(url), this.#env);
    // This learns what the URL's name stands for, even if the peer is too busy for a handshake.
    socket.once('connect', () => this.hosts.add(socket.remoteAddress));
    const link = new FramedSocket(socket, clock, limits, handlers);
    const timer = clock.schedule(limits.dialMs + limits.handshakeMs, () => {
      link.destroy();
      handlers.onEnd({ kind: 'lost', detail: 'no answer to the dial' });
    });
    link.write(helloTo(this.peer, 'messages', this.#env));
    return { url: url ?? '', link, timer };
  }

  /** If the connection is at a URL that is not listed, dials a listed one beside it. */
  #seekListed(): void {
    const routes = this.#routes;
    if (this.#state.at !== 'up' || routes.listed.includes(this.#state.url)) return;
    if (!this.#env.mayDial(this.#state.url)) return this.reconnect('its peer URLs changed');
    this.#probe ??= this.#open(routes.next(routes.listed), {
      onFrame: (frame) => this.#onProbeAnswer(frame),
      onEnd: (end) => this.#onProbeFailed(describeEnd(end)),
    });
  }

  #onProbeAnswer(frame: PeerFrame): void {
    const answer = decodeAnswer(frame);
    if (answer.type === 'refused') return this.#onProbeFailed(`refused: ${answer.refusal.reason}`);
    const probe = this.#probe;
    assert(probe !== undefined, 'a probe that has ended hears nothing');
    this.#probe = undefined;
    // The peer closes the former connection, and that may have been noticed first.
    this.reconnect('its peer URLs changed');
    const state = this.#state;
    assert(state.at === 'waiting' || state.at === 'dialing', 'closing ends the probe');
    this.#env.clock.cancel(state.timer);
    if (state.at === 'dialing') state.link.goodbye('reconnect');
    probe.link.handleWith({ onFrame: (each) => this.#onFrame(each), onEnd: (end) => this.#down(end) });
    this.#up(probe, answer.welcome);
  }

  #onProbeFailed(reason: string): void {
    this.#endProbe();
    const { listed } = this.#routes;
    if (this.#state.at !== 'up' || this.#unanswered === listed.join()) return;
    this.#unanswered = listed.join();
    this.#env.log.warn({ peer: idText(this.peer), listed, using: this.#state.url, reason }, UNLISTED_TEXT);
  }

  #endProbe(): void {
    if (this.#probe === undefined) return;
    this.#env.clock.cancel(this.#probe.timer);
    this.#probe.link.goodbye('reconnect');
    this.#probe = undefined;
  }

  #onFrame(frame: PeerFrame): void {
    const state = this.#state;
    if (state.at === 'dialing') this.#onAnswer(frame, state);
    if (state.at !== 'up' || frame.type !== FRAME.pong) return;
    const number = createReader(frame).varint();
    if (number !== this.#ping.number) return;
    this.#env.onRoundTrip(this.peer, this.#env.clock.nowMs() - this.#ping.sentMs);
  }

  #onAnswer(frame: PeerFrame, state: State & { at: 'dialing' }): void {
    const answer = decodeAnswer(frame);
    if (answer.type === 'refused') {
      const { code, reason } = answer.refusal;
      state.link.destroy();
      if (code === 'removed-sender') this.#env.emit({ type: 'removed', by: this.peer });
      if (code === 'duplicate-id') this.#onDuplicateId(reason);
      // An unknown sender may become known at any moment. Other refusals will last.
      const delayMs = code === 'unknown-sender' ? undefined : this.#env.limits.refusedRedialMs;
      this.#down({ kind: 'refused', reason }, delayMs);
      return;
    }
    this.#up(state, answer.welcome);
  }

  #up({ url, link, timer }: Dial, welcome: Welcome): void {
    const { clock, log } = this.#env;
    clock.cancel(timer);
    this.#routes.answeredAt(url);
    if (this.#routes.listed.includes(url)) this.#unanswered = '';
    this.#duplicateSinceMs = undefined;
    link.trust();
    const batch = new ByteWriter({ pooling: true });
    const queue: Queue = { bytes: 0, messages: 0, batch, batchMessages: 0, flushing: false };
    const { processId, version } = welcome;
    this.#state = { at: 'up', url, link, sinceMs: clock.nowMs(), queue, processId, version };
    this.#problem = '';
    log.info({ peer: idText(this.peer), version: welcome.serverVersion }, 'connected to peer');
    this.#report('connected');
  }

  /** Waits before reporting a duplicate id, because the peer may still be connected to this member's previous process. */
  #onDuplicateId(reason: string): void {
    const { clock, limits, onDuplicateId } = this.#env;
    this.#duplicateSinceMs ??= clock.nowMs();
    if (clock.nowMs() - this.#duplicateSinceMs >= limits.silenceMs) onDuplicateId(reason);
  }

  /** Handles a lost connection or a failed dial. Redials after `delayMs`, or with backoff. */
  #down(end: SocketEnd, delayMs?: number): void {
    const state = this.#state;
    if (state.at === 'closed' || state.at === 'waiting') return;
    const { clock, limits, log, prng } = this.#env;
    if (state.at === 'dialing') {
      clock.cancel(state.timer);
    } else if (clock.nowMs() - state.sinceMs >= limits.redialMaxMs) {
      this.#attempt = 0;
    }
    const backoff = { firstMs: limits.redialFirstMs, maxMs: limits.redialMaxMs };
    // The peer has accepted the probe, whose answer is on its way. Another dial would replace that in turn.
    const isProbed = this.#probe !== undefined && end.kind === 'goodbye' && end.why === 'replaced';
    const usualMs = this.#attempt === 0 ? 0 : backoffDelayMs(backoff, this.#attempt - 1, prng);
    const wait = delayMs ?? (isProbed ? limits.dialMs : usualMs);
    this.#attempt++;
    this.#state = { at: 'waiting', timer: clock.schedule(wait, () => this.#dial()) };
    const detail = describeEnd(end);
    // Log the first failure and each new refusal, but not every failed dial.
    const isNews = this.#problem === '' || (end.kind === 'refused' && detail !== this.#problem);
    if (isNews) log.warn({ peer: idText(this.peer), reason: detail }, 'no connection to peer');
    if (isNews) this.#problem = detail;
    const gone = end.kind === 'gone' || (end.kind === 'goodbye' && end.why === 'stopping');
    this.#report(gone ? 'gone' : 'silent');
  }

  #report(what: 'connected' | 'silent' | 'gone'): void {
    const before = this.#reported;
    if (before === what) return;
    if (before === 'connected') this.#env.counters.disconnected++;
    if (what === 'connected') {
      this.#reported = what;
      this.#env.emit({ type: 'connected', peer: this.peer });
    } else if (before === 'connected' || what === 'gone') {
      this.#reported = what;
      this.#env.emit({ type: 'disconnected', peer: this.peer, reset: what === 'gone' });
    }
  }
}

const UNLISTED_TEXT =
  'a peer does not answer at its listed URL, so another stays in use: unless the peer is being moved or this member ' +
  'is catching up, correct the URL with `member update`';

const BATCH_OVERHEAD = beginFrame(FRAME.batch).length;

export function helloTo(to: NodeId, kind: ConnectionKind, env: PeerEnv): Uint8Array {
  const { clusterId, id, serverVersion, epochs, processId } = env.self;
  const versions = { versionMin: PROTOCOL_VERSION_MIN, versionMax: PROTOCOL_VERSION };
  const caller = { clusterId, from: id, serverVersion, urls: env.urls(), epochs: epochs(), processId };
  return encodeHello({ ...versions, ...caller, kind, to });
}

/** An invalid URL becomes an error message, which is reported when it is dialled. */
function toAddress(url: string | undefined): PeerAddress | string {
  return url === undefined ? 'the peer has no URL' : parsePeerAddress(url);
}
