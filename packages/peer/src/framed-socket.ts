import type { Socket } from 'node:net';
import type { Clock, Timer } from '@muster/base';
import { tlsReason } from '@muster/http-server';
import { FRAME, MalformedFrame, type PeerFrame, PeerFrameReader } from './frames.ts';
import { decodeGoodbye, encodeGoodbye, type Goodbye } from './handshake.ts';
import type { PeerLimits } from './limits.ts';

/** How a connection ended, when the other side or the network ended it. */
export type SocketEnd =
  /** The peer closed it deliberately and gave a reason. */
  | { readonly kind: 'goodbye'; readonly why: Goodbye }
  /** It was refused, reset or closed without a goodbye, so the peer's process is gone. */
  | { readonly kind: 'gone'; readonly detail: string }
  /** The peer is unreachable or timed out, and may still be running. */
  | { readonly kind: 'lost'; readonly detail: string }
  /** The peer has refused the handshake. */
  | { readonly kind: 'refused'; readonly reason: string }
  | { readonly kind: 'malformed'; readonly detail: string };

export function describeEnd(end: SocketEnd): string {
  if (end.kind === 'refused') return `refused: ${end.reason}`;
  return end.kind === 'goodbye' ? `goodbye: ${end.why}` : end.detail;
}

export type FramedSocketHandlers = {
  /** Not called for goodbyes. May throw `MalformedFrame`. */
  readonly onFrame: (frame: PeerFrame) => void;
  /** Called at most once, and never after `goodbye` or `destroy`. */
  readonly onEnd: (end: SocketEnd) => void;
};

const GONE_CODES = new Set(['ECONNREFUSED', 'ECONNRESET', 'ECONNABORTED', 'EPIPE', 'ENOENT']);

/** One TCP connection that carries frames. */
export class FramedSocket {
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #limits: PeerLimits;
  #handlers: FramedSocketHandlers;
  readonly #reader: PeerFrameReader;
  #lingering: Timer | undefined;
  #over = false;
  /** How many more bytes may arrive after the end. */
  #discardable: number;
  /** The clock's time when data last arrived. */
  lastHeardMs: number;
  bytesRead = 0;

  constructor(socket: Socket, clock: Clock, limits: PeerLimits, handlers: FramedSocketHandlers) {
    this.#socket = socket;
    this.#clock = clock;
    this.#limits = limits;
    this.#handlers = handlers;
    this.#reader = new PeerFrameReader(limits.handshakeFrameBytes);
    this.#discardable = limits.handshakeFrameBytes;
    this.lastHeardMs = clock.nowMs();
    socket.setNoDelay(true);
    socket.setKeepAlive(true, limits.silenceMs);
    socket.on('data', (chunk: Uint8Array) => this.#onData(chunk));
    socket.on('end', () => this.#finish({ kind: 'gone', detail: 'closed without a goodbye' }));
    socket.on('error', (error: NodeJS.ErrnoException) => this.#finish(classifyError(error)));
    socket.on('close', () => {
      if (this.#lingering) clock.cancel(this.#lingering);
      this.#finish({ kind: 'gone', detail: 'closed without a goodbye' });
    });
  }

  /** Once this is true, no handler is called any more. */
  get over(): boolean {
    return this.#over;
  }

  get remoteAddress(): string | undefined {
    return this.#socket.remoteAddress;
  }

  get remoteText(): string {
    return `${this.#socket.remoteAddress ?? 'unknown'}:${this.#socket.remotePort ?? 0}`;
  }

  /** Bytes that have been written but not yet passed to the kernel. */
  get backlog(): number {
    return this.#socket.writableLength;
  }

  /** Allows full-size frames. Call it after the handshake. */
  trust(): void {
    this.#reader.maxBytes = this.#limits.frameBytes;
    this.#discardable = Number.POSITIVE_INFINITY;
  }

  /** Replaces the handlers, starting with the next frame. */
  handleWith(handlers: FramedSocketHandlers): void {
    this.#handlers = handlers;
  }

  /** Returns false on backpressure. Wait for `onceDrained` then. */
  write(bytes: Uint8Array, written?: () => void): boolean {
    return this.#socket.write(bytes, written === undefined ? undefined : () => written());
  }

  onceDrained(run: () => void): void {
    this.#socket.once('drain', run);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Sends the reason and closes. Earlier writes have `closeMs` to go out. */
  goodbye(why: Goodbye): void {
    this.endWith(encodeGoodbye(why));
  }

  /** Writes a last frame, and closes. */
  endWith(lastFrame: Uint8Array): void {
    if (this.#over) return;
    this.#over = true;
    this.#socket.resume();
    this.#socket.end(lastFrame);
    this.#lingering = this.#clock.schedule(this.#limits.closeMs, () => this.#socket.destroy());
  }

  destroy(): void {
    this.#over = true;
    this.#socket.destroy();
  }

  /** Calls `run` when the socket has closed, or at once if it already has. */
  onceClosed(run: () => void): void {
    if (this.#socket.closed) run();
    else this.#socket.once('close', run);
  }

  #onData(chunk: Uint8Array): void {
    if (this.#over) {
      // Reading on lets the last frame arrive without a reset, but an unknown client could keep the thread busy that way.
      this.#discardable -= chunk.length;
      if (this.#discardable < 0) this.#socket.destroy();
      return;
    }
    this.lastHeardMs = this.#clock.nowMs();
    this.bytesRead += chunk.length;
    try {
      this.#reader.push(chunk, (frame) => {
        if (frame.type === FRAME.goodbye) {
          this.#finish({ kind: 'goodbye', why: decodeGoodbye(frame) });
        } else {
          this.#handlers.onFrame(frame);
        }
        return !this.#over;
      });
    } catch (error) {
      if (!(error instanceof MalformedFrame)) throw error;
      if (this.#over) return;
      this.goodbye('malformed');
      this.#handlers.onEnd({ kind: 'malformed', detail: error.message });
    }
  }

  #finish(end: SocketEnd): void {
    if (this.#over) return;
    this.#over = true;
    this.#socket.destroy();
    this.#handlers.onEnd(end);
  }
}

function classifyError(error: NodeJS.ErrnoException): SocketEnd {
  const detail = error.message === '' ? String(error.code) : tlsReason(error);
  return { kind: GONE_CODES.has(error.code ?? '') ? 'gone' : 'lost', detail };
}
