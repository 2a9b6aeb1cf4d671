/** Serves HTTP/1.1 with `node:http`, on sockets whose protocol has been detected. */
import { createServer, IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { REPLAY_BYTES_MAX } from '@muster/calls';
import {
  type DownstreamConnection,
  type Exchange,
  type ParsedHeaders,
  ProxyRefusal,
  removeHeader,
  splitHeaders,
} from './exchange.ts';
import { formatHead, formatStatus, Http1Exchange } from './http1-exchange.ts';
import { sendRefusal } from './responses.ts';
import type { ServedConnection } from './transfers/transfers.ts';

const HEAD_BYTES_MAX = 65_536;
/** A client has this long to finish a head or a small body that it has begun, and to hang up after the last response. */
export const PATIENCE_MS = 60_000;
/** A client that has closed its side after its last request may still read, so its response may be silent for this long. */
const HALF_CLOSED_MS = 2_000;
/** While more pipelined requests than this wait for their turn, their connection is not read. */
const WAITING_MAX = 32;
/** Some clients offer these upgrades with ordinary requests, and go on without them. The proxy could not check requests after one. */
const OPTIONAL_UPGRADE = /(?:^|[\s,])(?:h2c?|HTTP|TLS)\b/i;
/** Other servers accept such a request line, also if Node does not know its method or if its target has bytes beyond ASCII. */
const REQUEST_LINE = /^([A-Z][A-Z\d_-]{0,63}) ((?:\/|http:\/\/)[!-~\x80-\xff]*)(?= HTTP\/1\.[01]\r\n)/;

/** This result of `on_headers_complete` tells llhttp to expect neither a body nor further messages. */
const SKIP_BODY_AND_UPGRADE = 2;

type UndocumentedParser = { onIncoming(request: { upgrade: boolean }, keepAlive: boolean): number };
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
export function serveHttp1(socket: Socket, handle: (exchange: Exchange) => void): ServedConnection {
  const connection = new Http1Connection(socket, handle);
  connections.set(socket, connection);
  startParser(socket);
  return connection;
}

function startParser(socket: Socket): void {
  server.emit('connection', socket);
  stopAtUpgrades(socket);
  socket.resume();
}

/**
 * Makes the parser stop after the head of an upgrade, so that `receiveUpgrade` can have the request read again. Node 26 would consume
 * the body. If `shouldUpgradeCallback` declined the upgrade, it would drop the requests that have arrived behind it.
 */
function stopAtUpgrades(socket: Socket): void {
  const { parser } = socket as Socket & { parser: UndocumentedParser };
  const { onIncoming } = parser;
  parser.onIncoming = (request, keepAlive) => {
    const verdict = onIncoming(request, keepAlive);
    return request.upgrade ? SKIP_BODY_AND_UPGRADE : verdict;
  };
}

/** Serves a connection's requests one after another. Node itself would start all pipelined requests at once. */
class Http1Connection implements DownstreamConnection {
  readonly #socket: Socket;
  readonly #handle: (exchange: Exchange) => void;
  /** The request whose turn it is, or was last. */
  #exchange: Http1Exchange | undefined;
  /** The response to the latest request, which may still wait for its turn. */
  #lastResponse: ServerResponse | undefined;
  /** The number of pipelined requests that wait for their turn. */
  #waiting = 0;
  /** Whether the socket is waiting for a new parser. Bytes that flowed meanwhile would be lost. */
  #isBetweenParsers = false;
  /** The reason why the parser has stopped. */
  #refusal: ProxyRefusal | undefined;
  /** The method and the target of the connection's last request, if the parser has got substitutes for them. */
  #replaced: { method: string; url: string } | undefined;

  /** Node removes its own listeners when it meets an upgrade, although earlier responses may still be under way. */
  readonly #listeners = Object.entries({
    drain: () => this.#exchange?.onDrain?.(),
    end: () => this.#receiveHalfClose(),
    close: () => this.#exchange?.cancel(),
    timeout: () => this.#socket.destroy(),
    resume: () => {
      if (this.#isBetweenParsers || this.#waiting > WAITING_MAX) this.#socket.pause();
    },
  });

  constructor(socket: Socket, handle: (exchange: Exchange) => void) {
    this.#socket = socket;
    this.#handle = handle;
    for (const [event, listener] of this.#listeners) socket.on(event, listener);

    // Node calls this method after the last response. Closing under the rest of an upload would reset the connection before the
    // client has read that response, so the proxy waits for the client to close.
    socket.destroySoon = () => {
      socket.setTimeout(PATIENCE_MS);
      socket.resume();
      socket.end();
    };
  }

  endWhenIdle(): void {
    // An upgrade or a tunnel is the last request anyway, and ends by its own rules.
    if (this.#exchange?.hijack) return;

    this.#exchange?.announceClose();
    this.#afterResponses(() => this.#socket.destroySoon());
  }

  onEnd(listener: () => void): void {
    this.#socket.once('finish', listener).once('close', listener);
  }

  receive(request: IncomingMessage, response: ServerResponse): void {
    this.#lastResponse = response;
    if (response.socket) return this.#serve(request, response);

    this.#waiting++;
    if (this.#waiting > WAITING_MAX) this.#socket.pause();

    // Node gives a response the socket when its turn has come.
    response.once('socket', () => {
      const wasPaused = this.#waiting > WAITING_MAX;
      this.#waiting--;
      if (wasPaused) this.#socket.resume();

      this.#serve(request, response);
    });
  }

  /** Takes a CONNECT or a request with `Upgrade`. Node has stopped parsing after its head, and `unread` came after that head. */
  receiveUpgrade(request: IncomingMessage, unread: Buffer): void {
    this.#socket.pause();
    this.#socket.unshift(unread);

    if (isIgnoredUpgrade(request)) this.#parseAgain(request, removeHeader(request.rawHeaders, 'upgrade'));
    else if (this.isResponding) this.#parseAgain(request, request.rawHeaders);
    else if (this.#socket.writable) this.#serveUpgrade(request);
    else this.#socket.destroy();
  }

  /** Puts a request back with these `headers`. A new parser reads the request when its turn has come. */
  #parseAgain({ method, url, httpVersion }: IncomingMessage, headers: readonly string[]): void {
    this.#socket.unshift(formatHead(`${method} ${url} HTTP/${httpVersion}`, headers), 'latin1');
    this.#isBetweenParsers = true;

    this.#afterResponses(() => {
      this.#isBetweenParsers = false;
      startParser(this.#socket);
    });
  }

  #serveUpgrade(request: IncomingMessage): void {
    const socket = this.#socket;
    this.#restoreRequestLine(request);
    const response = this.#createLastResponse(request);
    const exchange = new Http1Exchange(request, response, this);

    exchange.hijack = (status, fields) => {
      exchange.hasResponded = true;
      exchange.isOver = true;

      response.detachSocket(socket);
      for (const [event, listener] of this.#listeners) socket.off(event, listener);
      Reflect.deleteProperty(socket, 'destroySoon');

      socket.write(formatHead(formatStatus(status), fields), 'latin1');
      return socket;
    };

    this.#exchange = exchange;
    this.#handle(exchange);
  }

  #receiveHalfClose(): void {
    if (!this.#exchange || this.#exchange.isOver) return;

    // A client that wanted to keep its connection, or whose response has begun, has given up.
    const wantedToKeep = this.#lastResponse?.shouldKeepAlive ?? true;
    if (wantedToKeep || this.#exchange.hasResponded) this.#socket.destroy();
    else this.#socket.setTimeout(HALF_CLOSED_MS);
  }

  /** Takes an error of the socket or of the parser. The parser repeats its error for all bytes that follow. */
  receiveError(error: ParseError): void {
    if (this.#refusal) return;
    if (this.#replaceRequestLine(error)) return;

    const isFromParser = error.code?.startsWith('HPE_');
    // A client of another protocol would not understand a response. Members close such a connection too.
    const isForeign =
      error.code === 'HPE_INVALID_METHOD' && !error.rawPacket?.includes(' HTTP/') && !this.#lastResponse;
    if (!isFromParser || isForeign) return this.#afterResponses(() => this.#socket.destroy());

    this.#refusal = explainParseError(error);
    if (this.#isInBody) this.#refuseBody(this.#lastResponse as ServerResponse, this.#refusal);
    else this.#refuseHead(this.#refusal);
  }

  #refuseHead(refusal: ProxyRefusal): void {
    this.#afterResponses(() => {
      const response = this.#createLastResponse(new IncomingMessage(this.#socket));
      refuse(response, refusal);
    });
  }

  /** A request that still waits for its turn has no socket, and is refused later by `#serve`. */
  #refuseBody(response: ServerResponse, refusal: ProxyRefusal): void {
    if (response.headersSent) {
      this.#socket.destroy();
    } else if (response.socket) {
      this.#exchange?.cancel();
      refuse(response, refusal);
    }
  }

  /** If the parser has refused only a method or a target, a new parser reads the request with substitutes. Returns whether it does. */
  #replaceRequestLine({ code = '', rawPacket, bytesParsed = 0 }: ParseError): boolean {
    const isIdle = !this.#replaced && !this.isResponding && !this.#isInBody;
    if (!isIdle || !rawPacket || !/^HPE_INVALID_(?:METHOD|URL)$/.test(code)) return false;

    const [start = '', method = '', url = ''] = REQUEST_LINE.exec(rawPacket.toString('latin1')) ?? [];
    if (bytesParsed >= start.length) return false;

    this.#replaced = { method, url };
    const substitute = Buffer.from(method === 'HEAD' ? 'HEAD /' : 'POST /');

    // A listener for `data` makes Node take the socket away from the old parser.
    this.#socket.on('data', () => {});
    this.#socket.pause();
    this.#socket.removeAllListeners('data');

    this.#socket.unshift(Buffer.concat([substitute, rawPacket.subarray(start.length)]));
    process.nextTick(startParser, this.#socket);
    return true;
  }

  /** Gives a request the method and the target back that `#replaceRequestLine` has hidden from the parser. */
  #restoreRequestLine(request: IncomingMessage): void {
    if (this.#replaced) Object.assign(request, this.#replaced);
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    if (!this.#socket.writable) return;
    if (this.#refusal && !request.complete) return refuse(response, this.#refusal);

    // Node frees a parser that has failed only with its connection.
    if (this.#replaced) response.shouldKeepAlive = false;
    this.#restoreRequestLine(request);
    const exchange = new Http1Exchange(request, response, this);

    const framingError = findFramingError(request, exchange.parsedHeaders);
    if (framingError) return refuse(response, framingError);

    this.#exchange = exchange;
    const bodyMode = chooseBodyMode(exchange.parsedHeaders);
    if (bodyMode === 'buffered') return this.#handleAfterBody(request, exchange);
    if (bodyMode === 'streamed') exchange.streamBody();
    else continueWithoutBody(exchange);
    this.#handle(exchange);
  }

  #handleAfterBody(request: IncomingMessage, exchange: Http1Exchange): void {
    const chunks: Buffer[] = [];
    this.#socket.setTimeout(PATIENCE_MS);

    request.on('data', (chunk) => chunks.push(chunk));
    request.on('end', () => {
      this.#socket.setTimeout(0);
      exchange.body = Buffer.concat(chunks);
      if (!exchange.isOver) this.#handle(exchange);
    });
  }

  /** Whether the parser has read the head of the latest request, but not all of its body. */
  get #isInBody(): boolean {
    return this.#lastResponse?.req.complete === false;
  }

  get isResponding(): boolean {
    return this.#lastResponse?.destroyed === false;
  }

  /** Calls `proceed` once all requests so far have their responses, unless the connection has ended by then. */
  #afterResponses(proceed: () => void): void {
    if (this.isResponding) this.#lastResponse?.once('close', () => this.#afterResponses(proceed));
    else if (this.#socket.writable) proceed();
  }

  /** Creates the response to a request for which Node has created none. The connection ends with that response. */
  #createLastResponse(request: IncomingMessage): ServerResponse {
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(this.#socket);
    response.on('finish', () => this.#socket.destroySoon());
    return response;
  }
}

/** Whether a request with `Upgrade` is served as an ordinary request. */
function isIgnoredUpgrade(request: IncomingMessage): boolean {
  if (request.method === 'CONNECT') return false;

  return hasBody(request) || OPTIONAL_UPGRADE.test(request.headers.upgrade ?? '');
}

/** A small body is buffered, so that a retry can send it again. */
function chooseBodyMode(headers: ParsedHeaders): 'none' | 'buffered' | 'streamed' {
  if (headers['transfer-encoding'] !== undefined) return 'streamed';

  const length = Number(headers['content-length'] ?? 0);
  if (length === 0) return 'none';

  // With `Expect`, the instance decides whether the client sends its body.
  const bufferedBytesMax = headers.expect ? 0 : REPLAY_BYTES_MAX;
  return length > bufferedBytesMax ? 'streamed' : 'buffered';
}

/** Without a body, the instance gets no `Expect`. Node would close the connection after a response that no 100 has preceded. */
function continueWithoutBody(exchange: Http1Exchange): void {
  const { expect } = exchange.parsedHeaders;
  if (expect && /100-continue/i.test(expect)) exchange.respond(100, splitHeaders([]));
}

/** Returns a refusal for a version or a transfer coding that Node's parser accepts, but that the proxy cannot pass on. */
function findFramingError(request: IncomingMessage, headers: ParsedHeaders): ProxyRefusal | undefined {
  if (request.httpVersionMajor !== 1)
    return new ProxyRefusal(400, 'BAD_REQUEST', 'expected HTTP/1.0 or HTTP/1.1');

  // Node accepts other codings before `chunked`, but does not decode them.
  const coding = headers['transfer-encoding']?.toLowerCase();
  if (coding === undefined) return undefined;
  if (coding === 'chunked' && request.httpVersionMinor !== 0) return undefined;
  return new ProxyRefusal(400, 'BAD_REQUEST', 'expected Content-Length, or only chunked in HTTP/1.1');
}

function explainParseError({ code, message }: ParseError): ProxyRefusal {
  if (code === 'HPE_HEADER_OVERFLOW')
    return new ProxyRefusal(431, 'BAD_REQUEST', `expected headers of at most ${HEAD_BYTES_MAX} bytes`);
  return new ProxyRefusal(400, 'BAD_REQUEST', `expected a request of HTTP/1.1. ${message}`);
}

/** Answers a request whose end cannot be found, and ends its connection. */
function refuse(response: ServerResponse, refusal: ProxyRefusal): void {
  response.shouldKeepAlive = false;
  sendRefusal(new Http1Exchange(response.req, response), refusal);
}
