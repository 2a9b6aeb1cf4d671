/**
 * Sends requests to one instance over HTTP/2, with or without TLS. gRPC needs two things that undici's own HTTP/2 lacks: streaming in
 * both directions at once, and an error that tells when a server has refused a request unread.
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { Readable } from 'node:stream';
import { Agent, Dispatcher } from 'undici/index.js';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '../source/probe.ts';
import type { LegacyHandler } from './forwarding-handler.ts';
import { createGuard } from './guard.ts';
import { groupHeaders, toBuffers } from './headers.ts';
import type { ProxyOptions } from './node-request.ts';

/** The code of the error for a request that the server has not processed (RFC 9113, 8.7). */
export const REFUSED_STREAM = 'REFUSED_STREAM';
/** The code of the error for a server that has accepted the connection, and then not sent its settings. */
export const NO_HTTP2 = 'NO_HTTP2';
const IDLE_MS = 30_000;
/** The default window of 64 KiB would limit a stream to 64 KiB for each round trip. By default, Node accepts only 128 headers. */
export const HTTP2_OPTIONS = {
  settings: { initialWindowSize: 2 ** 20 },
  maxSessionMemory: 1024,
  maxHeaderListPairs: 2048,
};
export const HTTP2_WINDOW = 2 ** 24;

type Session = { readonly session: ClientHttp2Session; readonly ready: Promise<void>; streams: number };

/** Returns a dispatcher that takes undici's old and new kinds of handlers. The `Agent` translates between the kinds. */
export function openHttp2Pool(origin: string, tls: object | undefined): Dispatcher {
  return new Agent({ factory: () => new Http2Pool(origin, tls) });
}

class Http2Pool extends Dispatcher {
  readonly #origin: string;
  readonly #tls: object | undefined;
  readonly #sessions = new Set<Session>();
  #isClosed = false;

  constructor(origin: string, tls: object | undefined) {
    super();
    this.#origin = origin;
    this.#tls = tls;
  }

  override dispatch(options: Dispatcher.DispatchOptions, given: Dispatcher.DispatchHandler): boolean {
    const handler = given as LegacyHandler;
    const pooled = [...this.#sessions].find(hasRoom) ?? this.#connect();
    if (pooled.streams++ === 0) pooled.session.ref();
    pooled.ready
      .then(() => exchange(pooled.session, options, handler))
      .catch((error) => handler.onError(error))
      .finally(() => {
        if (--pooled.streams > 0) return;
        pooled.session.unref();
        if (this.#isClosed) pooled.session.close();
      });
    return true;
  }

  override async close(): Promise<void> {
    this.#isClosed = true;
    for (const { session, streams } of this.#sessions) if (streams === 0) session.close();
  }

  /** Opens a session, which is ready once the server's settings arrive. A port forwarder accepts connections even for a dead server. */
  #connect(): Session {
    const options = { ...this.#tls, ...HTTP2_OPTIONS, keepAlive: true, keepAliveInitialDelay: IDLE_MS };
    const session = connect(this.#origin, options);
    const late = () =>
      session.destroy(createError('UND_ERR_CONNECT_TIMEOUT', `${this.#origin} does not answer`));
    const timer = setTimeout(late, INSTANCE_CONNECT_TIMEOUT_MS).unref();
    const ready = new Promise<void>((resolve, reject) => {
      const fail = (cause?: Error & { code?: string }) => {
        const isOfProtocol = !cause || /^ERR_HTTP2|^ECONNRESET$/.test(cause.code ?? '');
        reject(isOfProtocol ? createError(NO_HTTP2, `${this.#origin} does not speak HTTP/2`) : cause);
      };
      session.on('error', fail).once('close', fail);
      session.once('remoteSettings', () => {
        if (session.destroyed) return;
        session.setLocalWindowSize(HTTP2_WINDOW);
        resolve();
      });
    }).finally(() => clearTimeout(timer));

    const pooled: Session = { session, ready, streams: 0 };
    session.setTimeout(IDLE_MS);
    session.on('timeout', () => pooled.streams === 0 && session.close());
    session.once('close', () => this.#sessions.delete(pooled));
    this.#sessions.add(pooled);
    return pooled;
  }
}

function hasRoom({ session, streams }: Session): boolean {
  if (session.closed || session.destroyed) return false;
  return session.connecting || streams < (session.remoteSettings.maxConcurrentStreams ?? streams + 1);
}

const createError = (code: string, message: string) => Object.assign(new Error(message), { code });

/** Runs one request. Resolves when the response is complete, and rejects with the error for the handler's `onError`. */
function exchange(session: ClientHttp2Session, options: ProxyOptions, handler: LegacyHandler) {
  return new Promise<void>((resolve, reject) => {
    let stream: ClientHttp2Stream | undefined;
    let isOver = false;
    const cancelled = new AbortController();
    const end = (error?: Error) => {
      if (isOver) return;
      isOver = true;
      // A server of Node closes a connection with many resets, so only a failure or an unfinished upload resets its stream.
      // `close` would end the body in order, and the instance would take a partial body for the whole.
      if (!error && options.scheme === 'grpc' && stream?.writableLength === 0) stream.end();
      else if (error || !stream?.writableEnded) cancelled.abort();
      stream?.removeAllListeners('readable').resume();
      if (error) reject(error);
      else resolve();
    };

    handler.onConnect((reason) => end(reason ?? createError('UND_ERR_ABORTED', 'the request was aborted')));
    if (isOver) return;

    const opened = send(session, options, cancelled.signal, end);
    stream = opened;
    receive(opened, session, handler, end, () => isOver);
  });
}

/** Passes the response on a stream to the handler. */
function receive(
  stream: ClientHttp2Stream,
  session: ClientHttp2Session,
  handler: LegacyHandler,
  end: (error?: Error) => void,
  isOver: () => boolean,
): void {
  const guard = createGuard(isOver, end);
  let hasResponded = false;
  let isPaused = false;
  let trailers: string[] = [];

  const respond = (head: { ':status'?: number }, _: number, raw: string[]) => {
    hasResponded ||= (head[':status'] as number) >= 200;
    // The status is the only pseudo-header, and comes first.
    isPaused = handler.onHeaders(head[':status'] as number, toBuffers(raw.slice(2)), resume, '') === false;
  };
  // The rest of a closed stream is passed on at once, because Node drops it when the connection ends.
  const read = guard(() => {
    while (!isOver() && (!isPaused || stream.closed)) {
      const chunk = stream.read();
      if (chunk === null) return;
      isPaused = handler.onData(chunk) === false;
    }
  });
  const resume = () => {
    isPaused = false;
    queueMicrotask(read);
  };

  const fail = () => {
    const isRefused = stream.rstCode === constants.NGHTTP2_REFUSED_STREAM;
    const error = createError(
      isRefused ? REFUSED_STREAM : 'UND_ERR_SOCKET',
      'the instance has ended the stream',
    );
    // Node also gives a code to the streams of a connection that broke.
    const isReset = !session.closed && !session.destroyed && !isRefused;
    end(Object.assign(error, isReset && { rstCode: stream.rstCode }));
  };
  const finish = () => {
    // Node also ends a stream that was reset, or whose connection broke.
    if (!hasResponded || stream.rstCode) return fail();
    handler.onComplete(toBuffers(trailers) as never);
    end();
  };

  stream.on('headers', guard(respond)).on('response', guard(respond as never));
  stream.on('trailers', (_, __, raw: string[]) => {
    trailers = raw;
  });
  stream.on('readable', () => (isPaused ? setImmediate(read) : read()));
  stream.on('end', guard(finish)).on('error', fail).on('close', fail);
}

/** Opens a stream, and starts to write the body to it. */
function send(
  session: ClientHttp2Session,
  { method, path, headers, body, upgrade, getTrailers }: ProxyOptions,
  signal: AbortSignal,
  fail: (error: Error) => void,
): ClientHttp2Stream {
  if (upgrade)
    throw createError('UND_ERR_NOT_SUPPORTED', 'an instance that speaks only HTTP/2 takes no upgrade');
  if (session.closed || session.destroyed)
    throw createError(REFUSED_STREAM, 'the instance is closing its connection');
  const { host, ...fields } = groupHeaders(headers as string[]);
  const head = { ...fields, ':method': method, ':path': path, ...(host && { ':authority': String(host) }) };
  const stream = session.request(head, { endStream: !body, waitForTrailers: Boolean(getTrailers), signal });
  stream.once('wantTrailers', () => {
    try {
      stream.sendTrailers(groupHeaders(getTrailers?.() ?? []));
    } catch (error) {
      // Node refuses some fields, such as two of `ETag`. That is the request's fault, and not the instance's.
      fail(createError('UND_ERR_INVALID_ARG', (error as Error).message));
    }
  });
  if (typeof body === 'string' || body instanceof Uint8Array) stream.end(body);
  else if (body) {
    const source = body instanceof Readable ? body : Readable.from(body as never, { objectMode: false });
    source.on('error', fail).pipe(stream);
    stream.once('close', () => source.destroy());
  }
  return stream;
}
