/** One request of HTTP/1.1 and its response, on the objects of `node:http`. */
import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import { PassThrough } from 'node:stream';
import { pairHeaders } from '@muster/calls';
import {
  type Exchange,
  type MessageHead,
  type ParsedHeaders,
  removeHeader,
  splitHeaders,
} from './exchange.ts';

/** Up to this size, a part of a response's body is copied into a string, which Node joins with the head. */
const COPIED_BYTES_MAX = 4096;
const PRINTABLE_ASCII = /^[ -~]+$/;

export const formatStatus = (status: number) => `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`;

export function formatHead(firstLine: string, headers: readonly string[]): string {
  let text = `${firstLine}\r\n`;
  for (let i = 0; i < headers.length; i += 2) text += `${headers[i]}: ${headers[i + 1]}\r\n`;
  return `${text}\r\n`;
}

export class Http1Exchange implements Exchange {
  readonly client: Exchange['client'];
  readonly method: string;
  readonly target: string;
  readonly headers: string[];
  readonly parsedHeaders: ParsedHeaders;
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

  constructor(request: IncomingMessage, response: ServerResponse, client?: Exchange['client']) {
    const { headers, parsedHeaders } = splitHeaders(request.rawHeaders);
    this.client = client;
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
    this.#upload = new PassThrough();
    this.#upload.on('error', () => {});
    this.#request.pipe(this.#upload);

    // A call records the start of an iterable for a retry, but not the start of a stream.
    this.body = this.#upload[Symbol.asyncIterator]();
  }

  /** Makes the response the last of its connection, unless its head has been written. */
  announceClose(): void {
    this.#response.shouldKeepAlive = false;
  }

  cancel(): void {
    if (this.isOver) return;

    this.isOver = true;
    this.onCancel?.();
    this.#dropUpload();
  }

  respond(status: number, head: MessageHead, text?: string): void {
    if (this.isOver) return;
    if (status < 200) return this.#sendInformational(status, head);

    this.hasResponded = true;
    const reason = text && PRINTABLE_ASCII.test(text) ? text : undefined;
    const fields = this.#adaptHeadersToNode(status, head);

    try {
      this.#response.writeHead(status, reason, fields);
      // Node holds the head until the first write, but a stream may be silent for long before its first event.
      if (!head.parsedHeaders['content-length']) this.#response.write('', 'latin1');
    } catch {
      this.destroy();
    }
  }

  get #isHttp10(): boolean {
    return this.#request.httpVersionMinor === 0;
  }

  #sendInformational(status: number, { headers }: MessageHead): void {
    // HTTP/1.0 has no such responses.
    if (this.#isHttp10) return;
    if (status === 100) return this.#response.writeContinue();

    this.#request.socket.write(formatHead(formatStatus(status), headers), 'latin1');
  }

  #adaptHeadersToNode(status: number, { headers, parsedHeaders }: MessageHead): string[] {
    const { 'content-length': length, 'content-disposition': disposition, trailer } = parsedHeaders;
    let fields = headers;

    // Node throws if a response that is not chunked announces trailers.
    const mayHaveBody = this.method !== 'HEAD' && status !== 204 && status !== 304;
    const isChunked = mayHaveBody && !length && !this.#isHttp10;
    if (trailer !== undefined && !isChunked) fields = removeHeader(fields, 'trailer');

    // Node re-encodes a `Content-Disposition` that follows `Content-Length`, which garbles a file name that is not ASCII.
    if (length && disposition && !PRINTABLE_ASCII.test(disposition))
      fields = [...removeHeader(fields, 'content-length'), 'content-length', length];

    return fields;
  }

  write(chunk: Buffer): boolean {
    if (this.isOver) return true;

    try {
      const data = chunk.length <= COPIED_BYTES_MAX ? chunk.toString('latin1') : chunk;
      return this.#response.write(data, 'latin1');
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

    const { socket } = this.#request;
    socket.uncork();
    this.cancel();

    // In HTTP/1.0 a body may end with its connection, so only a reset shows that the body is incomplete.
    if (this.#isHttp10) socket.resetAndDestroy();
    else socket.destroy();
  }

  /** Reads and discards the rest of the request's body, so that the connection can serve the next request. */
  #dropUpload(): void {
    if (!this.#upload) return;

    this.#request.unpipe();
    this.#request.resume();
    this.#upload.destroy();
  }
}
