/** Serves HTTP/1.1 on a connection, one request after another. */
import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { REPLAY_BYTES_MAX } from '@muster/calls';
import { type Exchange, type Head, Refusal } from './exchange.ts';
import { countChunks } from './garbage.ts';
import { BodyParser, HEAD_BYTES_MAX, parseHead, type RequestHead } from './http1-parser.ts';
import { sendRefusal } from './responses.ts';

const NOTHING = Buffer.alloc(0);
/** Up to this size, a part of a body is copied so that it leaves in one write with the head. */
const COPIED_BYTES_MAX = 4096;
/** A client has this long to finish a head and a small body that it has begun, and to hang up after the last response. */
const PATIENCE_MS = 60_000;
const UNREADABLE: RequestHead = {
  method: '',
  target: '',
  isOld: true,
  headers: [],
  parsedHeaders: {},
  bytes: 0,
  bodyBytes: 0,
};

export class Http1Connection {
  readonly socket: Socket;
  readonly #handle: (exchange: Exchange) => void;
  #buffer: Buffer = NOTHING;
  /** A head whose small body is not all there yet. */
  #head: RequestHead | undefined;
  #exchange: Http1Exchange | undefined;
  #upload: { readonly parser: BodyParser; readonly body: Readable } | undefined;
  #isAdvancing = false;
  #isEnding = false;

  constructor(socket: Socket, handle: (exchange: Exchange) => void) {
    this.socket = socket;
    this.#handle = handle;
    for (const [event, listener] of this.#listeners) socket.on(event, listener);
    socket.resume();
  }

  /** As in `node:http` and Envoy, a client that closes its side has given up. */
  readonly #listeners: [string, (chunk: Buffer) => void][] = [
    ['data', (chunk) => this.#take(chunk)],
    ['drain', () => (this.#exchange ? this.#exchange.onDrain?.() : this.#advance())],
    ['end', () => (this.#exchange ? this.socket.destroy() : this.socket.end())],
    ['timeout', () => this.socket.destroy()],
    ['close', () => this.#cancel()],
  ];

  /** Called when a response has been written. */
  finish(isLast: boolean): void {
    this.#exchange = undefined;
    // The rest of an upload is read and dropped, because closing would reset the connection before the response is read.
    this.#upload?.body.destroy();
    if (!isLast) return this.#advance();
    this.#isEnding = true;
    this.#buffer = NOTHING;
    this.socket.setTimeout(PATIENCE_MS).resume().end();
  }

  /** Gives up the socket, with the bytes that came after the request. */
  release(): Socket {
    const { socket } = this;
    this.#isEnding = true;
    socket.pause();
    for (const [event, listener] of this.#listeners) socket.off(event, listener);
    if (this.#buffer.length > 0) socket.unshift(this.#buffer);
    return socket;
  }

  #take(chunk: Buffer): void {
    if (this.#isEnding) return;
    this.#buffer = this.#buffer.length === 0 ? chunk : Buffer.concat([this.#buffer, chunk]);
    this.#advance();
  }

  #cancel(): void {
    this.#isEnding = true;
    this.#exchange?.cancel();
    this.#upload?.body.destroy(new Error('the client has gone'));
  }

  #advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      while (!this.#isEnding && this.#buffer.length > 0 && this.#step());
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      const isAnswered = this.#exchange ? this.#exchange.hasResponded : this.#upload !== undefined;
      this.#cancel();
      if (isAnswered) this.socket.destroy();
      else sendRefusal(new Http1Exchange(this, UNREADABLE, null), error);
    } finally {
      this.#isAdvancing = false;
    }
    if (!this.#isEnding) this.#pace();
  }

  #pace(): void {
    const { socket } = this;
    const body = this.#upload?.body;
    const isBusy = this.#exchange !== undefined || socket.writableNeedDrain;
    const isFull = body
      ? !body.destroyed && body.readableLength >= body.readableHighWaterMark
      : isBusy && this.#buffer.length > HEAD_BYTES_MAX;
    if (isFull !== socket.isPaused()) isFull ? socket.pause() : socket.resume();
    const timeoutMs = !isBusy && (this.#head || this.#buffer.length > 0) ? PATIENCE_MS : 0;
    if (timeoutMs !== (socket.timeout ?? 0)) socket.setTimeout(timeoutMs);
  }

  /** Returns whether another step may find something to do. */
  #step(): boolean {
    if (this.#upload) {
      const { parser, body } = this.#upload;
      this.#skip(parser.take(this.#buffer, (chunk) => body.destroyed || body.push(chunk)));
      if (!parser.isDone) return false;
      this.#upload = undefined;
      body.push(null);
      return true;
    }
    if (this.#exchange || this.socket.writableNeedDrain) return false;
    const head = this.#head ?? this.#readHead();
    if (!head) return false;
    const { bodyBytes } = head;
    const isSmall = bodyBytes !== 'chunked' && bodyBytes <= REPLAY_BYTES_MAX;
    this.#head = isSmall && this.#buffer.length < bodyBytes ? head : undefined;
    if (this.#head) return false;
    const body = !isSmall
      ? this.#beginUpload(bodyBytes)
      : bodyBytes > 0
        ? this.#buffer.subarray(0, bodyBytes)
        : null;
    if (isSmall) this.#skip(bodyBytes);
    this.#handle((this.#exchange = new Http1Exchange(this, head, body)));
    return true;
  }

  #readHead(): RequestHead | undefined {
    // Some clients send an empty line after a body (RFC 9112, 2.2).
    while (this.#buffer[0] === 13 && this.#buffer[1] === 10) this.#skip(2);
    const head = parseHead(this.#buffer);
    if (!head) return undefined;
    this.#skip(head.bytes);
    if (head.parsedHeaders.expect && head.bodyBytes && !head.isOld)
      this.socket.write('HTTP/1.1 100 Continue\r\n\r\n');
    return head;
  }

  #beginUpload(framing: RequestHead['bodyBytes']): AsyncIterable<Buffer> {
    const resume = () => void (this.#isEnding || this.socket.resume());
    const body = new Readable({ read: resume }).on('error', () => {}).on('close', resume);
    this.#upload = { parser: new BodyParser(framing), body };
    // A call records the start of an iterable for a retry, but not that of a stream.
    return countChunks(body);
  }

  #skip(bytes: number): void {
    this.#buffer = bytes === this.#buffer.length ? NOTHING : this.#buffer.subarray(bytes);
  }
}

function formatFields(list: readonly string[]): string {
  let text = '';
  for (let i = 0; i < list.length; i += 2) text += `${list[i]}: ${list[i + 1]}\r\n`;
  return text;
}

const formatHead = (status: number, text: string | undefined, headers: readonly string[]) =>
  `HTTP/1.1 ${status} ${text && /^[ -~]+$/.test(text) ? text : (STATUS_CODES[status] ?? '')}\r\n${formatFields(headers)}`;

class Http1Exchange implements Exchange {
  readonly method: string;
  readonly target: string;
  readonly headers: string[];
  readonly parsedHeaders: Head['parsedHeaders'];
  readonly body: Exchange['body'];
  readonly isHttp2 = false;
  isOver = false;
  hasResponded = false;
  onCancel: Exchange['onCancel'];
  onDrain: Exchange['onDrain'];
  readonly #connection: Http1Connection;
  readonly #isOld: boolean;
  #isLast: boolean;
  #isChunked = false;
  /** The bytes that the body still has to have, if that is known. More or fewer would run into the next response. */
  #left: number | undefined;
  #unsent = '';

  constructor(connection: Http1Connection, head: RequestHead, body: Exchange['body']) {
    this.#connection = connection;
    this.method = head.method;
    this.target = head.target;
    this.headers = head.headers;
    this.parsedHeaders = head.parsedHeaders;
    this.body = body;
    this.#isOld = head.isOld;
    const wish = head.parsedHeaders.connection;
    this.#isLast = head.isOld
      ? !/keep-alive/i.test(wish ?? '')
      : wish !== undefined && /\bclose\b/i.test(wish);
  }

  cancel(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.onCancel?.();
  }

  respond(status: number, { headers, parsedHeaders }: Head, text?: string): void {
    if (status < 200) return void (this.#isOld || this.#append(`${formatHead(status, text, headers)}\r\n`));
    this.hasResponded = true;
    const length =
      this.method === 'HEAD' || status === 204 || status === 304 ? 0 : parsedHeaders['content-length'];
    this.#left = length === undefined ? undefined : Number(length);
    this.#isChunked = length === undefined && !this.#isOld;
    this.#isLast ||= length === undefined && this.#isOld;
    const framing = this.#isChunked ? 'transfer-encoding: chunked\r\n' : '';
    const fate = this.#isLast ? 'connection: close\r\n' : this.#isOld ? 'connection: keep-alive\r\n' : '';
    this.#append(`${formatHead(status, text, headers)}${framing}${fate}\r\n`);
  }

  write(chunk: Buffer): boolean {
    if (this.isOver || chunk.length === 0 || this.#left === 0) return true;
    const { socket } = this.#connection;
    if (this.#left !== undefined && !((this.#left -= chunk.length) >= 0)) this.destroy();
    if (this.#isChunked) this.#append(`${chunk.length.toString(16)}\r\n`);
    if (chunk.length <= COPIED_BYTES_MAX) this.#append(chunk.toString('latin1'));
    else if (!this.isOver) {
      socket.cork();
      this.#flush();
      socket.write(chunk);
      socket.uncork();
    }
    if (this.#isChunked) this.#append('\r\n');
    return !socket.writableNeedDrain;
  }

  end(trailers: readonly string[]): void {
    if (this.isOver) return;
    if (this.#left) return this.destroy();
    if (this.#isChunked) this.#append(`0\r\n${formatFields(trailers)}\r\n`);
    this.#flush();
    this.isOver = true;
    this.#connection.finish(this.#isLast);
  }

  destroy(): void {
    if (this.isOver) return;
    const { socket } = this.#connection;
    this.#flush();
    this.cancel();
    // A body without a length ends with the connection.
    if (this.#left === undefined && !this.#isChunked) socket.resetAndDestroy();
    else socket.destroy();
  }

  hijack(status: number, headers: readonly string[]): Socket {
    this.#append(`${formatHead(status, undefined, headers)}\r\n`);
    this.#flush();
    this.isOver = this.hasResponded = true;
    return this.#connection.release();
  }

  /** What is appended in one go leaves in one write. */
  #append(text: string): void {
    if (this.isOver) return;
    if (this.#unsent === '') process.nextTick(Http1Exchange.#flushLater, this);
    this.#unsent += text;
  }

  static #flushLater(exchange: Http1Exchange): void {
    exchange.#flush();
  }

  #flush(): void {
    if (this.#unsent !== '' && !this.isOver) this.#connection.socket.write(this.#unsent, 'latin1');
    this.#unsent = '';
  }
}
