/** Shows how far a server has got with its answer to one request, in the same way for each protocol. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { GRPC_STATUSES } from '@muster/calls';
import type { CallStatus } from '@muster/contract';
import { readHead } from '../../process/private-names.ts';

export type Answer = {
  /** It is `undefined` until the server has begun its response. */
  readonly status: CallStatus | undefined;
  /** It is empty if the response has none. */
  readonly contentType: string;
  /** Whether a part of the body has been written. */
  readonly hasData: boolean;
  /** Whether the application has ended the response, and had not destroyed it before. */
  readonly isComplete: boolean;
  /** Whether the connection or the stream is gone. */
  readonly isCut: boolean;
  /** Whether it is the client that has cut it, and not the server. */
  readonly hasClientLeft: boolean;
  /** Has `listener` called when the answer is complete or cut. */
  onEnd(listener: () => void): void;
};

/** With these errors, Node ends the connection of a client that has gone, is too slow, or breaks the protocol. */
const CLIENT_ERRORS =
  /^(?:ECONNRESET|EPIPE|ETIMEDOUT|HPE_|ERR_SSL_|ERR_HTTP_REQUEST_TIMEOUT|ERR_HTTP2_(?:SESSION_)?ERROR)/;
const CONTENT_TYPE = /\ncontent-type: *([^\r]*)/i;
const STATUS_LINE = /^HTTP\/1\.[01] ([1-9]\d\d)/;
const LAST_CHUNK = '0\r\n\r\n';
/** A client that gives up a stream of HTTP/2 resets it with NO_ERROR or CANCEL. */
const LEAVING_CODES: readonly unknown[] = [0, 8];

const isClientError = (error: NodeJS.ErrnoException | null): boolean => CLIENT_ERRORS.test(error?.code ?? '');
const hasPeerLeft = (socket: Socket): boolean => socket.readableEnded || isClientError(socket.errored);

export class Http1Answer implements Answer {
  readonly #socket: Socket;
  readonly #response: ServerResponse;
  readonly #bytesBefore: number;

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.#socket = request.socket;
    this.#response = response;
    this.#bytesBefore = request.socket.bytesWritten;
  }

  get status(): CallStatus | undefined {
    const response = this.#response;
    return response.headersSent ? String(response.statusCode) : undefined;
  }

  get contentType(): string {
    const response = this.#response;
    return String(response.getHeader('content-type') ?? CONTENT_TYPE.exec(readHead(response))?.[1] ?? '');
  }

  /** A response to a pipelined request may still wait for the socket, and is then taken to have a body. */
  get hasData(): boolean {
    const response = this.#response;
    const bytes = this.#socket.bytesWritten - this.#bytesBefore;
    if (bytes === 0) return response.writableEnded;
    return bytes > readHead(response).length + (response.chunkedEncoding ? LAST_CHUNK.length : 0);
  }

  /** A framework ends a response even if the handler has destroyed its socket. */
  get isComplete(): boolean {
    const socket = this.#socket;
    return this.#response.writableEnded && (!socket.destroyed || socket.bytesWritten > this.#bytesBefore);
  }

  get isCut(): boolean {
    return this.#socket.destroyed;
  }

  /** An application may destroy a response with the error of another connection. */
  get hasClientLeft(): boolean {
    return this.#socket.readableEnded || (!this.#response.errored && hasPeerLeft(this.#socket));
  }

  onEnd(listener: () => void): void {
    this.#response.on('close', listener);
  }
}

/** The application writes its answer to an upgrade on the socket itself. That answer is complete with its status. */
export class UpgradeAnswer implements Answer {
  status: CallStatus | undefined;
  readonly contentType = '';
  readonly hasData = true;
  readonly #socket: Socket;
  #listener: (() => void) | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
    observeWrites(socket, (chunk) => {
      this.status = STATUS_LINE.exec(String(chunk.slice(0, 16)))?.[1] ?? '101';
      this.#listener?.();
    });
  }

  get isComplete(): boolean {
    return this.status !== undefined;
  }

  get isCut(): boolean {
    return this.#socket.destroyed;
  }

  get hasClientLeft(): boolean {
    return hasPeerLeft(this.#socket);
  }

  onEnd(listener: () => void): void {
    this.#listener = listener;
    this.#socket.on('close', listener);
  }
}

/** Node's compatibility API answers on the same stream as the `stream` event does. */
export class Http2Answer implements Answer {
  hasData = false;
  readonly #stream: ServerHttp2Stream;
  /** A reset by the client aborts a stream before Node destroys it. The server's own `destroy` does so afterwards. */
  #isDestroyedHere = false;

  constructor(stream: ServerHttp2Stream) {
    this.#stream = stream;
    observeWrites(stream, () => (this.hasData = true));
    stream.on('aborted', () => (this.#isDestroyedHere = stream.destroyed));
  }

  /** gRPC sends its failures with the HTTP status 200, and without `grpc-status` it has failed. */
  get status(): CallStatus | undefined {
    const { sentHeaders } = this.#stream;
    if (!sentHeaders) return undefined;

    const code = this.#grpcCode;
    if (code !== undefined) return GRPC_STATUSES[Number(code)] ?? 'UNKNOWN';
    if (!isGrpcType(this.contentType)) return String(sentHeaders[':status'] ?? 200);
    return this.isComplete ? 'UNKNOWN' : 'OK';
  }

  get contentType(): string {
    return String(findHeader(this.#stream.sentHeaders, 'content-type') ?? '');
  }

  get isComplete(): boolean {
    const { closed, aborted, rstCode, sentHeaders } = this.#stream;
    return this.#grpcCode !== undefined || (closed && !aborted && rstCode === 0 && sentHeaders !== undefined);
  }

  get isCut(): boolean {
    return this.#stream.destroyed;
  }

  get hasClientLeft(): boolean {
    const { errored, rstCode } = this.#stream;
    return isClientError(errored) || (!this.#isDestroyedHere && LEAVING_CODES.includes(rstCode));
  }

  get #grpcCode(): unknown {
    const { sentHeaders, sentTrailers } = this.#stream;
    return findHeader(sentTrailers, 'grpc-status') ?? findHeader(sentHeaders, 'grpc-status');
  }

  onEnd(listener: () => void): void {
    this.#stream.on('close', listener);
  }
}

export const isGrpcType = (type: string): boolean =>
  type.startsWith('application/grpc') && !type.startsWith('application/grpc-');

/** A stream keeps the names of its headers as the application has spelt them. */
function findHeader(headers: OutgoingHttpHeaders | undefined, name: string): unknown {
  for (const own in headers)
    if (own.length === name.length && own.toLowerCase() === name) return headers[own];
  return undefined;
}

type Chunk = string | Buffer;
type Written = {
  _write(chunk: Chunk, ...rest: unknown[]): void;
  _writev?(chunks: { readonly chunk: Chunk }[], ...rest: unknown[]): void;
};

/** Shows `onFirst` the first data that is written to a stream, whether by `write`, by `end` or by a pipe. */
function observeWrites(stream: object, onFirst: (chunk: Chunk) => void): void {
  const written = stream as Written;
  const { _write, _writev } = written;
  const see = (chunk: Chunk | undefined) => {
    if (!chunk?.length) return;
    Object.assign(written, { _write, _writev });
    onFirst(chunk);
  };
  written._write = (chunk, ...rest) => {
    see(chunk);
    _write.call(stream, chunk, ...rest);
  };
  if (!_writev) return;
  written._writev = (chunks, ...rest) => {
    see(chunks.find(({ chunk }) => chunk.length > 0)?.chunk);
    _writev.call(stream, chunks, ...rest);
  };
}
