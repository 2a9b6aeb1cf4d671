/** Serves HTTP/2 requests with a listener for `node:http`. It provides the part of that API which Muster and hono use. */
import { EventEmitter } from 'node:events';
import {
  type IncomingMessage,
  METHODS,
  type OutgoingHttpHeader,
  type OutgoingHttpHeaders,
  type ServerResponse,
  validateHeaderName,
  validateHeaderValue,
} from 'node:http';
import { Readable, Writable } from 'node:stream';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import { headerCharge } from '@muster/admission';
import {
  CONNECTION_HEADERS,
  encodeFields,
  Http2Code,
  type Http2RequestHeaders,
  type ServerStream,
} from '@muster/http2';
import { chargeUnsent } from '../connections/buffer-accounting.ts';

/** The memory of an open stream with its request and response objects, rounded up. */
const REQUEST_BYTES = 12 * 1024;
/** After its response, a client has this long to end its request. Some clients discard a response if a reset follows. */
const LINGER_MS = 500;

/** Libraries for `node:http` rely on its parser to pass no other method than these. A tunnel is never offered. */
const SERVED_METHODS = new Set(METHODS.filter((method) => method !== 'CONNECT'));

const CONTINUE = encodeFields([':status', '100']);

/** Answers with a status alone. */
export function refuse(stream: ServerStream, status: number): void {
  stream.end(encodeFields([':status', String(status)]));
}

/** Passes a request to `listener`. Headers that are longer than `headerBytes` get 431. */
export function serveRequest(
  stream: ServerStream,
  listener: (req: IncomingMessage, res: ServerResponse) => void,
  headerBytes: number,
): void {
  const { headers, rawHeaders } = stream;
  if (!SERVED_METHODS.has(headers[':method'] ?? '')) return refuse(stream, 405);
  if (rawHeaders.reduce((bytes, part) => bytes + part.length, 0) > headerBytes) return refuse(stream, 431);
  // A client can keep the stream open for ever by not reading the response.
  const charge = REQUEST_BYTES + headerCharge(rawHeaders);
  stream.charge(charge);
  if (stream.closed) return;
  const host = headers[':authority'] ?? headers.host;
  if (host !== undefined) headers.host = host;
  const req = new Http2Request(stream);
  const res = new Http2Response(stream, req);
  chargeUnsent(res, (bytes) => stream.charge(charge + bytes));
  let lingering: NodeJS.Timeout | undefined;
  stream.listener = {
    onData: (chunk) => req.receive(chunk),
    onEnd: () => req.finish(),
    onDrain: () => res.sent(),
    onEarlyResponse() {
      lingering = setTimeout(() => stream.reset(Http2Code.NO_ERROR), LINGER_MS);
      res.sent();
    },
    onClose() {
      clearTimeout(lingering);
      if (stream.isOutputComplete) res.sent();
      else res.destroy();
      if (stream.isOutputComplete && req.isDelivered) req.resume();
      else req.destroy();
      process.nextTick(() => req.socket.emit('close'));
    },
  };
  if (headers.expect === '100-continue') stream.respond(CONTINUE);
  listener(req as unknown as IncomingMessage, res as unknown as ServerResponse);
}

function abort(stream: ServerStream): void {
  stream.reset(stream.isOutputComplete ? Http2Code.NO_ERROR : Http2Code.INTERNAL_ERROR);
}

/** Stands in for the socket. It describes the connection, but destroying it ends only this request. */
class StreamSocket extends EventEmitter {
  /** Identifies the connection. */
  readonly parent: object;
  readonly #socket: Partial<TLSSocket>;
  readonly #stream: ServerStream;

  constructor(stream: ServerStream) {
    super();
    this.#stream = stream;
    this.parent = stream.connection;
    this.#socket = stream.connection.socket as Partial<TLSSocket>;
  }

  get remoteAddress(): string | undefined {
    return this.#socket.remoteAddress;
  }

  get localAddress(): string | undefined {
    return this.#socket.localAddress;
  }

  get localPort(): number | undefined {
    return this.#socket.localPort;
  }

  get encrypted(): boolean | undefined {
    return this.#socket.encrypted;
  }

  get authorized(): boolean | undefined {
    return this.#socket.authorized;
  }

  get destroyed(): boolean {
    return this.#stream.closed;
  }

  getPeerCertificate(): PeerCertificate | undefined {
    return this.#socket.getPeerCertificate?.();
  }

  destroy(): void {
    abort(this.#stream);
  }
}

class Http2Request extends Readable {
  readonly httpVersion = '2.0';
  readonly httpVersionMajor = 2;
  readonly httpVersionMinor = 0;
  readonly method: string | undefined;
  url: string | undefined;
  readonly headers: Http2RequestHeaders;
  readonly rawHeaders: readonly string[];
  readonly socket: StreamSocket;
  /** Whether the end of the body has been pushed. */
  isDelivered = false;
  readonly #stream: ServerStream;

  constructor(stream: ServerStream) {
    // Unread input stays in the stream, which stores it compactly and charges for it.
    super({ highWaterMark: 1 });
    this.#stream = stream;
    this.headers = stream.headers;
    this.rawHeaders = stream.rawHeaders;
    this.method = stream.headers[':method'];
    this.url = stream.headers[':path'];
    this.socket = new StreamSocket(stream);
  }

  get complete(): boolean {
    return this.#stream.isInputComplete;
  }

  /** Copies the chunk, because a handler may keep it and would then keep the whole read buffer. */
  receive(chunk: Buffer): void {
    if (!this.push(Buffer.from(chunk))) this.#stream.pause();
  }

  finish(): void {
    this.isDelivered = true;
    this.push(null);
  }

  override _read(): void {
    this.#stream.resume();
  }

  /** As in `node:http`, an error reaches only those who listen for it. */
  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    if (!this.isDelivered) abort(this.#stream);
    done(this.listenerCount('error') > 0 ? error : null);
  }
}

type HeaderList = OutgoingHttpHeaders | readonly OutgoingHttpHeader[];

class Http2Response extends Writable {
  statusCode = 200;
  headersSent = false;
  readonly #stream: ServerStream;
  readonly #headers = new Map<string, OutgoingHttpHeader>();
  /** The callback of the write, or of the end, that waits for the client. */
  #waiting: (() => void) | undefined;

  constructor(stream: ServerStream, req: Http2Request) {
    super();
    this.#stream = stream;
    // As in `node:http`, a body that nobody has read by now is discarded.
    this.once('finish', () => req.resume());
  }

  get #hasBody(): boolean {
    return this.statusCode !== 204 && this.statusCode !== 304 && this.#stream.headers[':method'] !== 'HEAD';
  }

  /** Silently drops the headers that HTTP/2 forbids. Throws `TypeError` for an invalid name or value. */
  setHeader(name: string, value: OutgoingHttpHeader): this {
    validateHeaderName(name);
    validateHeaderValue(name, String(value));
    if (!CONNECTION_HEADERS.has(name.toLowerCase())) this.#headers.set(name.toLowerCase(), value);
    return this;
  }

  hasHeader(name: string): boolean {
    return this.#headers.has(name.toLowerCase());
  }

  /** Accepts HTTP/1.1's arguments: a reason phrase, which is dropped, and headers as an object or a flat list. */
  writeHead(status: number, ...rest: readonly (HeaderList | string | undefined)[]): this {
    const given = rest.find((argument) => typeof argument === 'object') ?? [];
    const list: readonly (OutgoingHttpHeader | undefined)[] = Array.isArray(given)
      ? given
      : Object.entries(given).flat();
    for (let i = 0; i < list.length; i += 2) {
      const value = list[i + 1];
      if (value !== undefined) this.setHeader(String(list[i]), value);
    }
    this.statusCode = status;
    this.flushHeaders();
    return this;
  }

  flushHeaders(): void {
    if (this.headersSent) return;
    this.headersSent = true;
    const fields = [':status', String(this.statusCode)];
    if (!this.#headers.has('date')) fields.push('date', new Date().toUTCString());
    for (const [name, values] of this.#headers) {
      for (const value of [values].flat()) fields.push(name, String(value).trim());
    }
    this.#stream.respond(encodeFields(fields));
  }

  /** Called when the stream has sent everything that it was given. */
  sent(): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.flushHeaders();
    if (!this.#hasBody || this.#stream.write(chunk)) done();
    else this.#waiting = done;
  }

  override _final(done: () => void): void {
    this.flushHeaders();
    this.#waiting = done;
    this.#stream.end();
  }

  /** As in `node:http`, no error is emitted. */
  override _destroy(_error: Error | null, done: () => void): void {
    if (!this.#stream.isOutputComplete) abort(this.#stream);
    done();
  }
}
