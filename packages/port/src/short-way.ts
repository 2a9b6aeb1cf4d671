/**
 * Serves the most common kind of HTTP/1.1 request without `node:http`, which costs several times as much as a read of
 * the store. A request qualifies if it is a small POST with a length that arrives whole and alone. The first input of
 * any other kind passes the connection to `node:http` for good, so two parsers never disagree on where a request ends.
 */
import { EventEmitter } from 'node:events';
import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { BudgetShare, ByteBudget } from '@muster/base';
import type { Place } from './places.ts';
import { parseShortHead, type ShortHead } from './short-head.ts';

/** A POST without its body. The names of its headers are in lower case. */
type ShortRequest = ShortHead & { readonly socket: Socket };

/** Returns false, without any effect, if `node:http` should serve the request instead. */
export type ShortHandler = (req: ShortRequest, body: Buffer, res: ShortResponse) => boolean;

export type ShortWayOptions = {
  readonly serve: ShortHandler;
  /** Gives the socket to `node:http`. */
  readonly passOn: (socket: Socket) => void;
  readonly isClosing: () => boolean;
  /** The connections that use the short way. Each adds and removes itself. */
  readonly all: Set<ShortConnection>;
  readonly budget: ByteBudget;
  readonly headerBytes: number;
  /** A connection that sends nothing for this long at first is passed on, so that Node's deadline applies to it. */
  readonly firstMs: number;
  readonly keepAliveMs: number;
};

/** Larger requests are passed on, because the handler limits and accounts for their bodies. */
const REQUEST_BYTES_MAX = 4096;
/** Unsent output up to this size is not charged: any open request costs as much. */
const FREE_BYTES = 1024;
/** A client counts the idle time from later than we do, so the connection outlasts the announced time by this much. */
const KEEP_ALIVE_MARGIN_MS = 1000;
const HEAD_END = Buffer.from('\r\n\r\n');

/** One connection, for as long as all its requests take the short way. It serves them one at a time. */
export class ShortConnection {
  readonly socket: Socket;
  readonly options: ShortWayOptions;
  readonly #place: Place | undefined;
  #response: ShortResponse | undefined;
  /** Input that arrived before the last response was sent. The socket is paused meanwhile. */
  #early: Buffer | undefined;
  #share: BudgetShare | undefined;
  /** The last request and the text of its head, which the next request often repeats. */
  #last: { readonly text: string; readonly req: ShortRequest } | undefined;
  readonly #listeners = {
    data: (piece: Buffer) => this.#take(piece),
    // As in `node:http`, a client that has stopped sending counts as gone.
    end: () => void this.socket.end(),
    drain: () => this.#response?.emit('drain'),
    timeout: () => setImmediate(() => this.#onSilence()),
    close: () => {
      this.#leave();
      this.#response?.emit('close');
    },
    error: () => {},
  };
  #isOver = false;
  #bytesRead = 0;

  constructor(socket: Socket, place: Place | undefined, options: ShortWayOptions) {
    this.socket = socket;
    this.options = options;
    this.#place = place;
    options.all.add(this);
    for (const [event, listener] of Object.entries(this.#listeners)) socket.on(event, listener);
    socket.setTimeout(options.firstMs);
  }

  closeIfIdle(): void {
    if (this.#response === undefined && this.socket.bytesRead === this.#bytesRead) this.socket.destroy();
  }

  /** Charges the client for output that it has not read. */
  account(): void {
    const bytes = this.socket.writableLength + (this.#early?.length ?? 0);
    if (bytes > FREE_BYTES) {
      const holder = { address: this.socket.remoteAddress ?? '', connection: this.socket };
      this.#share ??= this.options.budget.share(holder, () => this.socket.destroy());
    }
    if (!this.#isOver) this.#share?.hold(bytes > FREE_BYTES ? bytes : 0);
  }

  /** Called when the response has left. */
  readonly sent = (): void => {
    this.#response = undefined;
    this.#place?.end();
    const early = this.#early;
    this.#early = undefined;
    this.#share?.hold(0);
    if (early === undefined || !this.socket.writable) return;
    this.socket.resume();
    this.#take(early);
  };

  #take(piece: Buffer): void {
    if (this.#response !== undefined) {
      this.#early = piece;
      this.socket.pause();
      return this.account();
    }
    if (!this.socket.writable) return;
    if (!this.#serve(piece)) this.#passOn(piece);
  }

  #serve(piece: Buffer): boolean {
    const headEnd = piece.length > REQUEST_BYTES_MAX ? -1 : piece.indexOf(HEAD_END);
    const bodyAt = headEnd + HEAD_END.length;
    if (headEnd < 0 || bodyAt > this.options.headerBytes) return false;
    const req = this.#requestOf(piece.toString('latin1', 0, headEnd));
    if (req?.bodyBytes !== piece.length - bodyAt) return false;
    this.#response = new ShortResponse(this);
    if (!this.options.serve(req, piece.subarray(bodyAt), this.#response)) return false;
    this.#bytesRead += piece.length;
    this.#place?.begin();
    return true;
  }

  #requestOf(text: string): ShortRequest | undefined {
    if (text === this.#last?.text) return this.#last.req;
    const head = parseShortHead(text);
    if (head === undefined) return undefined;
    if (this.#last === undefined) this.socket.setTimeout(this.options.keepAliveMs + KEEP_ALIVE_MARGIN_MS);
    this.#last = { text, req: { ...head, socket: this.socket } };
    return this.#last.req;
  }

  /** Timers run before I/O, so this runs after the next read, in case a request was waiting. */
  #onSilence(): void {
    if (this.#isOver) return;
    if (this.#last === undefined) this.#passOn();
    else this.closeIfIdle();
  }

  #passOn(piece?: Buffer): void {
    const { socket } = this;
    this.#leave();
    this.#response = undefined;
    socket.setTimeout(0);
    for (const [event, listener] of Object.entries(this.#listeners)) socket.off(event, listener);
    this.options.passOn(socket);
    // The socket's own `emit` would queue the piece behind later input.
    if (piece !== undefined) EventEmitter.prototype.emit.call(socket, 'data', piece);
  }

  #leave(): void {
    this.#isOver = true;
    this.options.all.delete(this);
    this.#share?.hold(0);
  }
}

/** The part of Node's `ServerResponse` that a unary call needs. It emits `drain`, and `close` if the client leaves. */
export class ShortResponse extends EventEmitter {
  headersSent = false;
  readonly #connection: ShortConnection;
  /** The head, until it leaves with the first part of the body. */
  #head = '';
  #isChunked = true;
  #isLast = false;

  constructor(connection: ShortConnection) {
    super();
    this.#connection = connection;
  }

  get destroyed(): boolean {
    return !this.#connection.socket.writable;
  }

  get writableNeedDrain(): boolean {
    return this.#connection.socket.writableNeedDrain;
  }

  /** `headers` alternates names and values, which must be valid ASCII. Without `Content-Length`, the body is chunked. */
  writeHead(status: number, headers: readonly string[]): void {
    const { isClosing, keepAliveMs } = this.#connection.options;
    let head = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? 'unknown'}\r\n`;
    for (let i = 0; i < headers.length; i += 2) {
      head += `${headers[i]}: ${headers[i + 1]}\r\n`;
      if (headers[i] === 'Content-Length') this.#isChunked = false;
    }
    this.#isLast = isClosing();
    const fate = this.#isLast ? 'close' : `keep-alive\r\nKeep-Alive: timeout=${keepAliveMs / 1000}`;
    const framing = this.#isChunked ? 'Transfer-Encoding: chunked\r\n' : '';
    this.#head = `${head}Date: ${httpDate()}\r\nConnection: ${fate}\r\n${framing}\r\n`;
    this.headersSent = true;
  }

  /** Returns false if the caller should wait for `drain`. */
  write(text: string): boolean {
    const hasRoom = this.#connection.socket.write(this.#framed(text));
    this.#connection.account();
    return hasRoom;
  }

  end(text = '', encoding: 'utf8' | 'latin1' = 'utf8'): void {
    const connection = this.#connection;
    const { socket } = connection;
    socket.write(this.#framed(text) + (this.#isChunked ? '0\r\n\r\n' : ''), encoding, connection.sent);
    if (this.#isLast) socket.destroySoon();
    connection.account();
  }

  destroy(): void {
    this.#connection.socket.destroy();
  }

  #framed(text: string): string {
    const head = this.#head;
    this.#head = '';
    if (!this.#isChunked || text === '') return head + text;
    return `${head}${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`;
  }
}

let date = { second: 0, text: '' };

function httpDate(): string {
  const second = Math.floor(Date.now() / 1000);
  if (second !== date.second) date = { second, text: new Date(second * 1000).toUTCString() };
  return date.text;
}
