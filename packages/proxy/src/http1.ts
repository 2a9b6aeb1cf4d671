/** Serves HTTP/1.1 with `node:http`, on sockets whose protocol has been detected. */
import { createServer, IncomingMessage, ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { type Duplex, PassThrough } from 'node:stream';
import { pairHeaders, REPLAY_BYTES_MAX } from '@muster/calls';
import { type Exchange, type Head, Refusal, removeHeader, splitHeaders } from './exchange.ts';
import { countChunks } from './garbage.ts';
import { sendRefusal } from './responses.ts';

const HEAD_BYTES_MAX = 65_536;
/** Up to this size, a part of a response's body is copied into a string, which Node joins with the head. */
const COPIED_BYTES_MAX = 4096;
/** A client has this long to finish a head or a small body that it has begun, and to hang up after the last response. */
const PATIENCE_MS = 60_000;
/** A client that has closed its side after its last request may still read, so its response may be silent for this long. */
const HALF_CLOSED_MS = 2_000;
/** While more pipelined requests than this wait for their turn, their connection is not read. */
const WAITING_MAX = 32;
/** Some clients offer these upgrades with ordinary requests, and go on without them. The proxy could not check requests after one. */
const OPTIONAL_UPGRADE = /(?:^|[\s,])(?:h2c?|HTTP|TLS)\b/i;
/** Other servers accept such a request line, also if Node does not know its method or if its target has bytes beyond ASCII. */
const REQUEST_LINE = /^([A-Z][A-Z\d_-]{0,63}) ((?:\/|http:\/\/)[!-~\x80-\xff]*)(?= HTTP\/1\.[01]\r\n)/;

type ParseError = NodeJS.ErrnoException & { rawPacket?: Buffer; bytesParsed?: number };

const hasBody = ({ headers }: IncomingMessage) =>
  headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0;

const connections = new WeakMap<Duplex, Http1Connection>();
const receive = (request: IncomingMessage, response: ServerResponse) =>
  connections.get(request.socket)?.receive(request, response);
const receiveUpgrade = (request: IncomingMessage, socket: Duplex, unread: Buffer) =>
  connections.get(socket)?.receiveUpgrade(request, unread);

/** All connections share this server, which never listens. Uploads and idle connections have no time limit. */
const server = createServer({
  maxHeaderSize: HEAD_BYTES_MAX,
  headersTimeout: PATIENCE_MS,
  requestTimeout: 0,
  keepAliveTimeout: 0,
  requireHostHeader: false,
  insecureHTTPParser: false,
  optimizeEmptyRequests: true,
  // Newer versions than Node 24 consume the body of an upgrade, so `receiveUpgrade` could not have it read again.
  shouldUpgradeCallback: (request) => Number.parseInt(process.versions.node, 10) <= 24 || !hasBody(request),
})
  .on('request', receive)
  .on('checkContinue', receive)
  .on('checkExpectation', receive)
  .on('upgrade', receiveUpgrade)
  .on('connect', receiveUpgrade)
  .on('clientError', (error, socket) => connections.get(socket)?.receiveError(error));
Object.assign(server, { maxHeadersCount: 0, httpAllowHalfOpen: true });
// Node enforces `headersTimeout` only after this event.
server.emit('listening');

/** Calls `handle` for each request on `socket`, which must be paused and have all its bytes unread. */
export function serveHttp1(socket: Socket, handle: (exchange: Exchange) => void): void {
  connections.set(socket, new Http1Connection(socket, handle));
  startParser(socket);
}

function startParser(socket: Socket): void {
  server.emit('connection', socket);
  socket.resume();
}

/** Serves a connection's requests one after another. Node itself would start all pipelined requests at once. */
class Http1Connection {
  readonly #socket: Socket;
  readonly #handle: (exchange: Exchange) => void;
  #exchange: Http1Exchange | undefined;
  /** The response to the latest request, which may still wait for its turn. */
  #lastResponse: ServerResponse | undefined;
  #waiting = 0;
  /** Whether the socket is waiting for a new parser. Bytes that flowed meanwhile would be lost. */
  #isBetweenParsers = false;
  /** The reason why the parser has stopped. */
  #refusal: Refusal | undefined;
  /** The method and the target of the connection's last request, if the parser has got substitutes for them. */
  #replaced: { method: string; url: string } | undefined;

  /** Node removes its own listeners when it meets an upgrade, although earlier responses may still be under way. */
  readonly #listeners = Object.entries({
    drain: () => this.#exchange?.onDrain?.(),
    end: () => {
      if (this.#exchange?.isOver !== false) return;
      // A client that wanted to keep its connection, or whose response has begun, has given up.
      if (this.#exchange.hasResponded || this.#lastResponse?.shouldKeepAlive !== false)
        this.#socket.destroy();
      else this.#socket.setTimeout(HALF_CLOSED_MS);
    },
    close: () => this.#exchange?.cancel(),
    timeout: () => this.#socket.destroy(),
    resume: () => (this.#isBetweenParsers || this.#waiting > WAITING_MAX) && this.#socket.pause(),
  });

  constructor(socket: Socket, handle: (exchange: Exchange) => void) {
    this.#socket = socket;
    this.#handle = handle;
    for (const [event, listener] of this.#listeners) socket.on(event, listener);
    // Node calls this method after the last response. Closing under the rest of an upload would reset the connection before the
    // client has read that response, so the proxy waits for the client to close.
    socket.destroySoon = () => void socket.setTimeout(PATIENCE_MS).resume().end();
  }

  receive(request: IncomingMessage, response: ServerResponse): void {
    this.#lastResponse = response;
    if (response.socket) return this.#serve(request, response);
    if (++this.#waiting > WAITING_MAX) this.#socket.pause();
    response.once('socket', () => {
      if (this.#waiting-- > WAITING_MAX) this.#socket.resume();
      this.#serve(request, response);
    });
  }

  /** Takes a CONNECT or a request with `Upgrade`. Node has stopped parsing after its head, and `unread` came after that head. */
  receiveUpgrade(request: IncomingMessage, unread: Buffer): void {
    const socket = this.#socket.pause();
    const { method, url, httpVersion, headers, rawHeaders } = request;
    const isIgnored =
      method !== 'CONNECT' && (hasBody(request) || OPTIONAL_UPGRADE.test(headers.upgrade ?? ''));
    socket.unshift(unread);
    if (isIgnored || this.#isResponding) {
      // A new parser reads the request again when its turn has come. Without `Upgrade`, it is an ordinary request.
      const fields = isIgnored ? removeHeader(rawHeaders, 'upgrade') : rawHeaders;
      socket.unshift(formatHead(`${method} ${url} HTTP/${httpVersion}`, fields), 'latin1');
      this.#isBetweenParsers = true;
      return this.#afterResponses(() => {
        this.#isBetweenParsers = false;
        startParser(socket);
      });
    }
    if (!socket.writable) return void socket.destroy();
    const response = this.#createLastResponse(Object.assign(request, this.#replaced));
    const exchange = (this.#exchange = new Http1Exchange(request, response));
    exchange.hijack = (status, fields) => {
      exchange.isOver = exchange.hasResponded = true;
      response.detachSocket(socket);
      for (const [event, listener] of this.#listeners) socket.off(event, listener);
      Reflect.deleteProperty(socket, 'destroySoon');
      socket.write(formatHead(formatStatus(status), fields), 'latin1');
      return socket;
    };
    this.#handle(exchange);
  }

  /** Takes an error of the socket or of the parser. The parser repeats its error for all bytes that follow. */
  receiveError(error: ParseError): void {
    const { code, message } = error;
    if (this.#refusal || this.#replaceRequestLine(error)) return;
    if (!code?.startsWith('HPE_')) return this.#afterResponses(() => this.#socket.destroy());
    const refusal = (this.#refusal =
      code === 'HPE_HEADER_OVERFLOW'
        ? new Refusal(431, 'BAD_REQUEST', `expected headers of at most ${HEAD_BYTES_MAX} bytes`)
        : new Refusal(400, 'BAD_REQUEST', `expected a request of HTTP/1.1. ${message}`));
    const response = this.#lastResponse;
    const isInBody = response?.req.complete === false;
    if (!isInBody)
      this.#afterResponses(() =>
        refuse(this.#createLastResponse(new IncomingMessage(this.#socket)), refusal),
      );
    else if (response.headersSent) this.#socket.destroy();
    else if (response.socket) {
      this.#exchange?.cancel();
      refuse(response, refusal);
    }
  }

  /** If the parser has refused only a method or a target, a new parser reads the request with substitutes. Returns whether it does. */
  #replaceRequestLine({ code = '', rawPacket, bytesParsed = 0 }: ParseError): boolean {
    const isIdle = !this.#replaced && !this.#isResponding && this.#lastResponse?.req.complete !== false;
    if (!isIdle || !rawPacket || !/^HPE_INVALID_(?:METHOD|URL)$/.test(code)) return false;
    const [start = '', method = '', url = ''] = REQUEST_LINE.exec(rawPacket.toString('latin1')) ?? [];
    if (bytesParsed >= start.length) return false;
    this.#replaced = { method, url };
    const substitute = Buffer.from(method === 'HEAD' ? 'HEAD /' : 'POST /');
    // A listener for `data` makes Node take the socket away from the old parser.
    this.#socket.on('data', () => {});
    this.#socket.pause().removeAllListeners('data');
    this.#socket.unshift(Buffer.concat([substitute, rawPacket.subarray(start.length)]));
    process.nextTick(startParser, this.#socket);
    return true;
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    const socket = this.#socket;
    if (!socket.writable) return;
    if (this.#refusal && !request.complete) return refuse(response, this.#refusal);
    // Node frees a parser that has failed only with its connection.
    if (this.#replaced) response.shouldKeepAlive = false;
    const exchange = new Http1Exchange(Object.assign(request, this.#replaced), response);
    const { expect, 'content-length': length = 0, 'transfer-encoding': coding } = exchange.parsedHeaders;
    if (request.httpVersionMajor !== 1)
      return refuse(response, new Refusal(400, 'BAD_REQUEST', 'expected HTTP/1.0 or HTTP/1.1'));
    // Node accepts other codings before `chunked`, but does not decode them.
    if (coding !== undefined && (coding.toLowerCase() !== 'chunked' || request.httpVersionMinor === 0))
      return refuse(
        response,
        new Refusal(400, 'BAD_REQUEST', 'expected Content-Length, or only chunked in HTTP/1.1'),
      );
    this.#exchange = exchange;
    // With `Expect`, the instance decides whether the client sends its body.
    if (coding !== undefined || Number(length) > (expect ? 0 : REPLAY_BYTES_MAX)) exchange.streamBody();
    if (exchange.body || Number(length) === 0) return this.#handle(exchange);
    const chunks: Buffer[] = [];
    socket.setTimeout(PATIENCE_MS);
    request.on('data', (chunk) => chunks.push(chunk));
    request.on('end', () => {
      socket.setTimeout(0);
      exchange.body = Buffer.concat(chunks);
      if (!exchange.isOver) this.#handle(exchange);
    });
  }

  get #isResponding(): boolean {
    return this.#lastResponse?.destroyed === false;
  }

  /** Calls `proceed` once all requests so far have their responses, unless the connection has ended by then. */
  #afterResponses(proceed: () => void): void {
    if (this.#isResponding) this.#lastResponse?.once('close', () => this.#afterResponses(proceed));
    else if (this.#socket.writable) proceed();
  }

  /** Creates the response to a request for which Node has created none. The connection ends with that response. */
  #createLastResponse(request: IncomingMessage): ServerResponse {
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(this.#socket);
    return response.on('finish', () => this.#socket.destroySoon());
  }
}

/** Answers a request whose end cannot be found, and ends its connection. */
function refuse(response: ServerResponse, refusal: Refusal): void {
  response.shouldKeepAlive = false;
  sendRefusal(new Http1Exchange(response.req, response), refusal);
}

const formatStatus = (status: number) => `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`;

function formatHead(firstLine: string, headers: readonly string[]): string {
  let text = `${firstLine}\r\n`;
  for (let i = 0; i < headers.length; i += 2) text += `${headers[i]}: ${headers[i + 1]}\r\n`;
  return `${text}\r\n`;
}

class Http1Exchange implements Exchange {
  readonly method: string;
  readonly target: string;
  readonly headers: string[];
  readonly parsedHeaders: Head['parsedHeaders'];
  body: Exchange['body'] = null;
  readonly isHttp2 = false;
  isOver = false;
  hasResponded = false;
  onCancel: Exchange['onCancel'];
  onDrain: Exchange['onDrain'];
  hijack: Exchange['hijack'];
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  #upload: PassThrough | undefined;

  constructor(request: IncomingMessage, response: ServerResponse) {
    const { headers, parsedHeaders } = splitHeaders(request.rawHeaders);
    this.method = request.method as string;
    this.target = request.url as string;
    this.headers = headers;
    this.parsedHeaders = parsedHeaders;
    this.#request = request;
    this.#response = response;
    response.sendDate = false;
    // A body that is longer or shorter than announced would run into the next response.
    response.strictContentLength = true;
  }

  get trailers(): readonly string[] {
    return this.#request.rawTrailers;
  }

  /** The body passes through a stream of its own, because destroying Node's request would close the connection. */
  streamBody(): void {
    this.#upload = this.#request.pipe(new PassThrough().on('error', () => {}));
    // A call records the start of an iterable for a retry, but not the start of a stream.
    this.body = countChunks(this.#upload);
  }

  cancel(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.onCancel?.();
    this.#dropUpload();
  }

  respond(status: number, { headers, parsedHeaders }: Head, text?: string): void {
    if (this.isOver) return;
    const { socket, httpVersionMinor } = this.#request;
    if (status === 100 && httpVersionMinor > 0) return this.#response.writeContinue();
    // Node 20 has no method for an informational response with arbitrary headers. HTTP/1.0 has no such responses.
    if (status < 200)
      return void (httpVersionMinor > 0 && socket.write(formatHead(formatStatus(status), headers), 'latin1'));
    this.hasResponded = true;
    const { 'content-length': length, 'content-disposition': disposition, trailer } = parsedHeaders;
    const mayHaveBody = this.method !== 'HEAD' && status !== 204 && status !== 304;
    let fields = headers;
    // Node throws if a response that is not chunked announces trailers.
    if (trailer !== undefined && (length || !mayHaveBody || httpVersionMinor === 0))
      fields = removeHeader(fields, 'trailer');
    // Node re-encodes a `Content-Disposition` that follows `Content-Length`, which garbles a file name that is not ASCII.
    if (length && disposition && /[^ -~]/.test(disposition))
      fields = [...removeHeader(fields, 'content-length'), 'content-length', length];
    // Node 20 compares the bytes written with this very value, so a string would fail `strictContentLength`.
    const typed = fields.map((item, i) => (i % 2 === 1 && item === length ? Number(item) : item));
    try {
      this.#response.writeHead(status, text && /^[ -~]+$/.test(text) ? text : undefined, typed);
      // Node holds the head until the first write, but a stream may be silent for long before its first event.
      if (!length) this.#response.write('', 'latin1');
    } catch {
      this.destroy();
    }
  }

  write(chunk: Buffer): boolean {
    try {
      const data = chunk.length <= COPIED_BYTES_MAX ? chunk.toString('latin1') : chunk;
      return this.isOver || this.#response.write(data, 'latin1');
    } catch {
      this.destroy();
      return true;
    }
  }

  end(trailers: readonly string[]): void {
    if (this.isOver) return;
    try {
      if (trailers.length > 0) this.#response.addTrailers(pairHeaders(trailers));
      // On a corked socket, `end` would add an empty write, and a small response would leave by the slower `writev`.
      if (!this.#response.chunkedEncoding) this.#request.socket.uncork();
      this.#response.end();
    } catch {
      return this.destroy();
    }
    this.isOver = true;
    this.#dropUpload();
  }

  destroy(): void {
    if (this.isOver) return;
    const { socket, httpVersionMinor } = this.#request;
    socket.uncork();
    this.cancel();
    // In HTTP/1.0 a body may end with its connection, so only a reset shows that the body is incomplete.
    if (httpVersionMinor === 0) socket.resetAndDestroy();
    else socket.destroy();
  }

  /** Reads and discards the rest of the request's body, so that the connection can serve the next request. */
  #dropUpload(): void {
    if (!this.#upload) return;
    this.#request.unpipe().resume();
    this.#upload.destroy();
  }
}
