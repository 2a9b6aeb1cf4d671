import { constants, type ServerHttp2Session } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import type { Clock, Timer } from '@muster/base';
import type { GrpcLimits } from './grpc-limits.ts';

/** This many early pings are tolerated, as in other gRPC servers. */
const STRIKES_MAX = 2;
/**
 * Acknowledgements and window updates between two pings stay below this size. More bytes mean that responses were sent.
 */
const HOUSEKEEPING_BYTES = 128;
const TOO_MANY_PINGS = Buffer.from('too_many_pings');

/**
 * One client connection. It knows the client's identity and enforces keepalive (gRPC proposal A8, with etcd's values).
 */
export class GrpcConnection {
  /** The client's address, or `undefined` on a Unix socket. */
  readonly source: string | undefined;
  readonly session: ServerHttp2Session;
  readonly #clock: Clock;
  readonly #limits: GrpcLimits;
  #certificateName: string | undefined;
  #certificateRead = false;
  #calls = 0;
  #lastPingMs = Number.NEGATIVE_INFINITY;
  #strikes = 0;
  /** True if data was sent since the last ping. A client is then allowed to ping, for instance to measure latency. */
  #sent = true;
  /** The socket's `bytesWritten` at the last ping. A large response leaves in pieces, and clients ping after each. */
  #bytesAtPing = 0;
  #lastHeardMs: number;
  #timer: Timer | undefined;

  constructor(session: ServerHttp2Session, clock: Clock, limits: GrpcLimits) {
    this.session = session;
    this.source = session.socket.remoteAddress;
    this.#clock = clock;
    this.#limits = limits;
    this.#lastHeardMs = clock.nowMs();
    session.on('ping', () => this.#pinged());
    session.on('error', () => {});
    session.once('close', () => this.#stopTimer());
    session.setLocalWindowSize(limits.connectionWindowBytes);
    if (limits.keepAlivePingMs > 0) this.#askAfter(limits.keepAlivePingMs);
  }

  /** The common name of the client's certificate, if the certificate was verified. */
  get certificateName(): string | undefined {
    if (!this.#certificateRead) {
      this.#certificateRead = true;
      const socket = this.session.socket as Partial<TLSSocket>;
      if (socket.authorized === true) this.#certificateName = commonName(socket as TLSSocket);
    }
    return this.#certificateName;
  }

  callOpened(): void {
    this.#calls++;
    this.heard();
  }

  callClosed(): void {
    this.#calls--;
  }

  heard(): void {
    this.#lastHeardMs = this.#clock.nowMs();
  }

  sent(): void {
    this.#sent = true;
  }

  #pinged(): void {
    this.heard();
    const now = this.#clock.nowMs();
    const since = now - this.#lastPingMs;
    this.#lastPingMs = now;
    const bytes = this.session.socket.bytesWritten;
    const sending = bytes - this.#bytesAtPing > HOUSEKEEPING_BYTES;
    this.#bytesAtPing = bytes;
    if (this.#sent || sending) {
      this.#sent = false;
      this.#strikes = 0;
      return;
    }
    const { keepAliveMinMs, keepAliveIdleMinMs } = this.#limits;
    if (since < (this.#calls > 0 ? keepAliveMinMs : keepAliveIdleMinMs)) this.#strikes++;
    if (this.#strikes > STRIKES_MAX) this.#sendAway();
  }

  #sendAway(): void {
    const session = this.session;
    if (session.destroyed) return;
    session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, session.state.lastProcStreamID ?? 0, TOO_MANY_PINGS);
    // Deferring lets Node write the GOAWAY frame before the connection is destroyed.
    this.#clock.defer(() => session.destroy());
  }

  /** Pings the client once it has been silent for `keepAlivePingMs`. */
  #askAfter(delayMs: number): void {
    this.#timer = this.#clock.schedule(delayMs, () => {
      const silentMs = this.#clock.nowMs() - this.#lastHeardMs;
      const { keepAlivePingMs } = this.#limits;
      if (silentMs < keepAlivePingMs) this.#askAfter(keepAlivePingMs - silentMs);
      else this.#ask();
    });
  }

  #ask(): void {
    if (this.session.destroyed) return;
    this.#timer = this.#clock.schedule(this.#limits.keepAliveTimeoutMs, () => this.session.destroy());
    this.session.ping((error) => {
      if (error) return;
      this.#stopTimer();
      this.heard();
      this.#askAfter(this.#limits.keepAlivePingMs);
    });
  }

  #stopTimer(): void {
    if (this.#timer !== undefined) this.#clock.cancel(this.#timer);
    this.#timer = undefined;
  }
}

/**
 * A certificate without a common name gives '', which matches no user, as in etcd. With several names the last wins, as
 * in Go.
 */
function commonName(socket: TLSSocket): string {
  const name: unknown = socket.getPeerCertificate().subject?.CN;
  const last: unknown = Array.isArray(name) ? name.at(-1) : name;
  return typeof last === 'string' ? last : '';
}
