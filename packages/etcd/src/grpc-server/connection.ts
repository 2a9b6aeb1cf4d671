import type { TLSSocket } from 'node:tls';
import type { ClientId } from '@muster/admission';
import type { Clock, Timer } from '@muster/base';
import { getCommonName } from '@muster/http-server';
import { Http2Code, type ServerStreamHost } from '@muster/http2';
import type { GrpcLimits } from './grpc-limits.ts';

/** This many early pings are tolerated, as in other gRPC servers. */
const STRIKES_MAX = 2;

/**
 * One client connection. It knows the client's identity and enforces keepalive (gRPC proposal A8, with etcd's values).
 */
export class GrpcConnection {
  /** The client's address, or `undefined` on a Unix socket. */
  readonly source: string | undefined;
  /** Identifies the client that the connection's calls are charged to. */
  readonly clientId: ClientId;
  /** The common name of the client's certificate, if the certificate was verified. */
  readonly certificateName: string | undefined;
  readonly certificate: Uint8Array | undefined;
  readonly #http2: ServerStreamHost;
  readonly #clock: Clock;
  readonly #limits: GrpcLimits;
  #calls = 0;
  #lastPingMs = Number.NEGATIVE_INFINITY;
  #strikes = 0;
  /** The connection's count of response frames at the last ping. A client may ping after each, to measure latency. */
  #framesAtPing = -1;
  #lastHeardMs: number;
  #timer: Timer | undefined;

  constructor(http2: ServerStreamHost, clock: Clock, limits: GrpcLimits) {
    this.#http2 = http2;
    this.clientId = http2.clientId;
    const socket = http2.socket as TLSSocket;
    this.source = socket.remoteAddress;
    const certificate = socket.authorized ? (socket.getPeerCertificate() ?? {}) : undefined;
    // A certificate without a common name gives '', which matches no user, as in etcd.
    this.certificateName = certificate && (getCommonName(certificate) ?? '');
    this.certificate = certificate?.raw;
    this.#clock = clock;
    this.#limits = limits;
    this.#lastHeardMs = clock.nowMs();
    http2.on('ping', () => this.#pinged());
    http2.once('close', () => this.#stopTimer());
    if (limits.keepAlivePingMs > 0) this.#askAfter(limits.keepAlivePingMs);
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

  #pinged(): void {
    this.heard();
    const now = this.#clock.nowMs();
    const since = now - this.#lastPingMs;
    this.#lastPingMs = now;
    const { responseFrames } = this.#http2;
    if (responseFrames !== this.#framesAtPing) {
      this.#framesAtPing = responseFrames;
      this.#strikes = 0;
      return;
    }
    const { keepAliveMinMs, keepAliveIdleMinMs } = this.#limits;
    if (since < (this.#calls > 0 ? keepAliveMinMs : keepAliveIdleMinMs)) this.#strikes++;
    if (this.#strikes > STRIKES_MAX) this.#http2.abort(Http2Code.ENHANCE_YOUR_CALM, 'too_many_pings');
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
    const { keepAliveTimeoutMs: timeoutMs } = this.#limits;
    if (timeoutMs > 0) this.#timer = this.#clock.schedule(timeoutMs, () => this.#http2.destroy());
    this.#http2.ping(() => {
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
