/**
 * Serves the most common kind of HTTP/1.1 request without `node:http`, which costs several times as much as a read of
 * the store. A request qualifies if it is small, is not chunked, and arrives whole and alone. The first input of
 * any other kind passes the connection to `node:http` for good, so two parsers never disagree on where a request ends.
 */

import { EventEmitter } from 'node:events';
import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { BudgetShare, MemoryBudget } from '@muster/admission';
import { identifyClient } from '@muster/admission';
import type { ConnectionSlot } from '../connections/connection-limiter.ts';
import { HeadParser, type ParsedHead } from './head-parser.ts';

/** A request without its body. The names of its headers are in lower case. */
type FastPathRequest = Omit<ParsedHead, 'bodyBytes'> & { readonly socket: Socket };

type Chunk = string | Uint8Array;

/** Returns false, without any effect, if `node:http` should serve the request instead. */
export type FastPathHandler = (req: FastPathRequest, body: Buffer, res: FastPathResponse) => boolean;

export type FastPathOptions = {
  readonly serve: FastPathHandler;
  /** Gives the socket to `node:http`. */
  readonly passOn: (socket: Socket) => void;
  readonly isClosing: () => boolean;
  /** The connections that use the fast path. Each adds and removes itself. */
  readonly all: Set<FastPathConnection>;
  readonly budget: MemoryBudget;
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
/** Up to this size, copying a body behind its head is cheaper than a write of several parts. */
const COPIED_BYTES = 2048;
const HEAD_END = Buffer.from('\r\n\r\n');

/** One connection, for as long as all its requests take the fast path. It serves them one at a time. */
export class FastPathConnection {
  readonly socket: Socket;
  readonly options: FastPathOptions;
  readonly #slot: ConnectionSlot | undefined;
  #response: FastPathResponse | undefined;
  /** Input that arrived before the last response was sent. The socket is paused meanwhile. */
  #early: Buffer | undefined;
  #share: BudgetShare | undefined;
  readonly #heads = new HeadParser();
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

  constructor(socket: Socket, slot: ConnectionSlot | undefined, options: FastPathOptions) {
    this.socket = socket;
    this.options = options;
    this.#slot = slot;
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
      const clientId = identifyClient(this.socket);
      this.#share ??= this.options.budget.share(clientId, () => this.socket.destroy());
    }
    if (!this.#isOver) this.#share?.hold(bytes > FREE_BYTES ? bytes : 0);
  }

  /** Called when the response has left. */
  readonly sent = (): void => {
    this.#response = undefined;
    this.#slot?.end();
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
    const head = this.#heads.parse(piece.toString('latin1', 0, headEnd));
    if (head?.bodyBytes !== piece.length - bodyAt) return false;
    const req = { method: head.method, url: head.url, headers: head.headers, socket: this.socket };
    this.#response = new FastPathResponse(this);
    if (!this.options.serve(req, piece.subarray(bodyAt), this.#response)) return false;
    if (this.#bytesRead === 0) this.socket.setTimeout(this.options.keepAliveMs + KEEP_ALIVE_MARGIN_MS);
    this.#bytesRead += piece.length;
    this.#slot?.begin();
    return true;
  }

  /** Timers run before I/O, so this runs after the next read, in case a request was waiting. */
  #onSilence(): void {
    if (this.#isOver) return;
    if (this.#bytesRead === 0) this.#passOn();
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
export class FastPathResponse extends EventEmitter {
  headersSent = false;
  readonly #connection: FastPathConnection;
  /** The head, until it leaves with the first part of the body. */
  #head = '';
  #isChunked = true;
  #isLast = false;

  constructor(connection: FastPathConnection) {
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
  write(chunk: Chunk): boolean {
    const { socket } = this.#connection;
    if (typeof chunk === 'string') socket.write(this.#framed(chunk));
    else if (!this.#isChunked) this.#writeAll([chunk]);
    else if (chunk.length > 0) this.#writeAll([`${chunk.length.toString(16)}\r\n`, chunk, '\r\n']);
    this.#connection.account();
    return socket.writable && !socket.writableNeedDrain;
  }

  end(text = '', encoding: 'utf8' | 'latin1' = 'utf8'): void {
    const { socket, sent } = this.#connection;
    socket.write(this.#framed(text) + (this.#isChunked ? '0\r\n\r\n' : ''), encoding, sent);
    this.#ended();
  }

  /**
   * Sends a whole response in one system call, unless the client has left. It adds `Content-Length` to `headers`. Texts
   * are sent as UTF-8. Bytes must not change afterwards, because long ones are not copied.
   */
  send(status: number, headers: string[], body: readonly Chunk[]): void {
    if (this.destroyed) return;
    let length = 0;
    for (const chunk of body) length += Buffer.byteLength(chunk);
    if (status !== 204 && status !== 304) headers.push('Content-Length', String(length));
    this.#isChunked = false;
    this.writeHead(status, headers);
    const only = body.length > 1 ? undefined : (body[0] ?? '');
    if (typeof only === 'string') return this.end(only, length === only.length ? 'latin1' : 'utf8');
    if (only !== undefined && length <= COPIED_BYTES)
      return this.end(Buffer.from(only.buffer, only.byteOffset, length).toString('latin1'), 'latin1');
    this.#writeAll(body, this.#connection.sent);
    this.#ended();
  }

  destroy(): void {
    this.#connection.socket.destroy();
  }

  #writeAll(chunks: readonly Chunk[], done?: () => void): void {
    const { socket } = this.#connection;
    let next: Chunk = this.#framed('');
    socket.cork();
    for (const chunk of chunks) {
      if (typeof next === 'string' && typeof chunk === 'string') next += chunk;
      else {
        socket.write(next);
        next = chunk;
      }
    }
    socket.write(next, done);
    socket.uncork();
  }

  #ended(): void {
    if (this.#isLast) this.#connection.socket.destroySoon();
    this.#connection.account();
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
