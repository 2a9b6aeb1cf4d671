/**
 * Sends requests to one instance over HTTP/2, with or without TLS. gRPC needs two things that undici's own HTTP/2 lacks: streaming in
 * both directions at once, and an error that tells when a server has refused a request unread.
 */

import { withoutBrackets } from '@muster/base';
import { type ClientConnection, connectHttp2, type Http2Endpoint } from '@muster/http2';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '@muster/services';
import { Dispatcher } from '../undici/dispatchers.ts';
import { createError, explainConnectFailure, REFUSED_STREAM } from './http2-errors.ts';
import { type Http2Origin, Http2Request } from './http2-request.ts';

const IDLE_MS = 30_000;

/** Requests share one connection, and a further one is opened only when none has room. */
export class Http2Pool extends Dispatcher {
  readonly #url: string;
  readonly #origin: Http2Origin;
  readonly #endpoint: Http2Endpoint;
  /** The connections whose server has sent its settings. A port forwarder accepts connections even for a dead server. */
  readonly #connections = new Set<ClientConnection>();
  /** The requests that wait for the one connection that is being opened. */
  readonly #waiting: Http2Request[] = [];
  #isClosed = false;

  /** `tls` has options of `tls.connect` for an `https` origin. */
  constructor(origin: string, tls: object | undefined) {
    super();
    const { protocol, host, hostname, port } = new URL(origin);
    const isSecure = protocol === 'https:';
    this.#url = origin;
    this.#origin = { scheme: isSecure ? 'https' : 'http', authority: host };
    this.#endpoint = {
      host: withoutBrackets(hostname),
      port: Number(port || (isSecure ? 443 : 80)),
      tls: isSecure ? { ...tls } : undefined,
    };
  }

  override dispatch(options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    const request = new Http2Request(options, handler);
    if (request.prepare(this.#origin)) this.#send(request);
    return true;
  }

  /** Closes each connection once its requests have ended. */
  override async close(): Promise<void> {
    this.#isClosed = true;
    for (const connection of this.#connections) connection.drain();
  }

  #send(request: Http2Request): void {
    for (const connection of this.#connections) {
      if (!connection.hasRoom) continue;
      const isOversized = request.headerBytes > connection.peerHeaderBytesMax;
      return isOversized && !this.#isClosed ? this.#sendApart(request) : request.send(connection);
    }

    this.#waiting.push(request);
    if (this.#waiting.length === 1) this.#connect();
  }

  /** A server such as grpc-go ends the connection at headers above its limit, so such a request gets a connection for itself. */
  #sendApart(request: Http2Request): void {
    const own = new Http2Pool(this.#url, this.#endpoint.tls);
    own.#isClosed = true;
    own.#send(request);
  }

  #connect(): void {
    try {
      const connection = connectHttp2(this.#endpoint, INSTANCE_CONNECT_TIMEOUT_MS);
      connection.once('ready', () => this.#adopt(connection));
      connection.once('close', () => {
        const wasReady = this.#connections.delete(connection);
        if (!wasReady) this.#failWaiting(explainConnectFailure(connection, this.#url));
      });
    } catch (error) {
      this.#failWaiting(error as Error);
    }
  }

  #adopt(connection: ClientConnection): void {
    this.#connections.add(connection);
    if (!connection.hasRoom) {
      connection.drain();
      return this.#failWaiting(createError(REFUSED_STREAM, `${this.#url} accepts no streams`));
    }

    // Only a request keeps the process alive.
    const { socket } = connection;
    socket.unref();
    connection.on('busy', () => socket.ref());
    connection.on('idle', () => socket.unref());
    socket.setTimeout(IDLE_MS).on('timeout', () => {
      if (connection.isIdle) connection.drain();
    });

    for (const request of this.#waiting.splice(0)) {
      // Once one request has found no room, the others need not search all connections again.
      if (this.#waiting.length > 0) this.#waiting.push(request);
      else this.#send(request);
    }
    if (this.#isClosed) connection.drain();
  }

  #failWaiting(error: Error): void {
    for (const request of this.#waiting.splice(0)) request.fail(error);
  }
}
