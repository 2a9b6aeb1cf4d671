/** Shows how far a server has got with its answer to one request, in the same way for each protocol. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { GRPC_STATUSES } from '@muster/calls';
import type { CallStatus } from '@muster/contract';
import { readHead } from '../process/private-names.ts';

/** How an answer has ended: the application has completed it, its client has left, or the server has cut it. */
type Ending = 'complete' | 'left' | 'cut';

/** The state of an answer at one moment. It refers to nothing that is large. */
export type AnswerProgress = {
  /** It is `undefined` until the server has begun its response. */
  readonly status: CallStatus | undefined;
  /** It is empty if the response has none. */
  readonly contentType: string;
  /** Whether a part of the body has been written. */
  readonly hasData: boolean;
  readonly ending: Ending | undefined;
};

export type ServedAnswer = {
  /** Whether the answer has ended already. Otherwise `listener` is called when it does. */
  hasEnded(listener: () => void): boolean;
  read(): AnswerProgress;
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

export class Http1Answer implements ServedAnswer {
  readonly #socket: Socket;
  readonly #response: ServerResponse;
  readonly #bytesBefore: number;

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.#socket = request.socket;
    this.#response = response;
    this.#bytesBefore = request.socket.bytesWritten;
  }

  hasEnded(listener: () => void): boolean {
    if (this.#response.writableEnded) return true;
    this.#response.on('close', listener);
    return false;
  }

  read(): AnswerProgress {
    return readResponse(this.#response, this.#socket, this.#socket.bytesWritten - this.#bytesBefore);
  }
}

/** Node takes the socket from a response that it has sent completely. */
export const wasSent = (response: ServerResponse): boolean => response.socket === null;

/** `bytes` is how much the response has written, with its head. */
export function readResponse(response: ServerResponse, socket: Socket, bytes: number): AnswerProgress {
  const head = readHead(response);
  const framingBytes = head.length + (response.chunkedEncoding ? LAST_CHUNK.length : 0);
  // A response to a pipelined request may still wait for the socket, and is then taken to have a body.
  const hasData = bytes === 0 ? response.writableEnded : bytes > framingBytes;
  return new Http1Progress(head, response.statusCode, hasData, findEnding(response, socket, bytes));
}

function findEnding(response: ServerResponse, socket: Socket, bytes: number): Ending | undefined {
  // A framework ends a response even if the handler has destroyed its socket.
  if (response.writableEnded && (bytes > 0 || !socket.destroyed || wasSent(response))) return 'complete';
  if (!socket.destroyed) return undefined;

  // An application may destroy a response with the error of another connection.
  return socket.readableEnded || (!response.errored && hasPeerLeft(socket)) ? 'left' : 'cut';
}

/** It parses the head only when it is asked. */
class Http1Progress implements AnswerProgress {
  readonly hasData: boolean;
  readonly ending: Ending | undefined;
  readonly #head: string;
  readonly #statusCode: number;

  constructor(head: string, statusCode: number, hasData: boolean, ending: Ending | undefined) {
    this.#head = head;
    this.#statusCode = statusCode;
    this.hasData = hasData;
    this.ending = ending;
  }

  get status(): CallStatus | undefined {
    return this.#head === '' ? undefined : String(this.#statusCode);
  }

  get contentType(): string {
    return CONTENT_TYPE.exec(this.#head)?.[1] ?? '';
  }
}

/** The application writes its answer to an upgrade on the socket itself. That answer is complete with its status. */
export class UpgradeAnswer implements ServedAnswer {
  readonly #socket: Socket;
  #status: CallStatus | undefined;
  #listener: (() => void) | undefined;

  constructor(socket: Socket) {
    this.#socket = socket;
    observeWrites(socket, (chunk) => {
      this.#status = STATUS_LINE.exec(String(chunk.slice(0, 16)))?.[1] ?? '101';
      this.#listener?.();
    });
  }

  hasEnded(listener: () => void): boolean {
    if (this.#status !== undefined) return true;
    this.#listener = listener;
    this.#socket.on('close', listener);
    return false;
  }

  read(): AnswerProgress {
    const status = this.#status;
    return { status, contentType: '', hasData: status !== undefined, ending: this.#findEnding() };
  }

  #findEnding(): Ending | undefined {
    if (this.#status !== undefined) return 'complete';
    if (!this.#socket.destroyed) return undefined;
    return hasPeerLeft(this.#socket) ? 'left' : 'cut';
  }
}

/** Node's compatibility API answers on the same stream as the `stream` event does. */
export class Http2Answer implements ServedAnswer {
  readonly #stream: ServerHttp2Stream;
  #hasData = false;
  /** A reset by the client aborts a stream before Node destroys it. The server's own `destroy` does so afterwards. */
  #isDestroyedHere = false;

  constructor(stream: ServerHttp2Stream) {
    this.#stream = stream;
    observeWrites(stream, () => (this.#hasData = true));
    stream.on('aborted', () => (this.#isDestroyedHere = stream.destroyed));
  }

  /** Trailers may follow the end of the body. */
  hasEnded(listener: () => void): boolean {
    this.#stream.on('close', listener);
    return false;
  }

  read(): AnswerProgress {
    return readStream(this.#stream, this.#hasData, this.#isDestroyedHere);
  }
}

export function readStream(
  stream: ServerHttp2Stream,
  hasData: boolean,
  isDestroyedHere: boolean,
): AnswerProgress {
  const { sentHeaders, sentTrailers } = stream;
  const contentType = String(findHeader(sentHeaders, 'content-type') ?? '');
  const code = findHeader(sentTrailers, 'grpc-status') ?? findHeader(sentHeaders, 'grpc-status');
  const ending = code === undefined ? findStreamEnding(stream, isDestroyedHere) : 'complete';

  let status = sentHeaders && String(sentHeaders[':status'] ?? 200);
  // gRPC sends its failures with the HTTP status 200, and a call that ends without `grpc-status` has failed.
  if (code !== undefined) status = GRPC_STATUSES[Number(code)] ?? 'UNKNOWN';
  else if (isGrpcType(contentType)) status = ending === 'complete' ? 'UNKNOWN' : 'OK';
  return { status, contentType, hasData, ending };
}

function findStreamEnding(stream: ServerHttp2Stream, isDestroyedHere: boolean): Ending | undefined {
  const { destroyed, aborted, rstCode, sentHeaders, errored } = stream;
  if (!destroyed) return undefined;
  if (sentHeaders && !aborted && rstCode === 0) return 'complete';

  const isResetByClient = !isDestroyedHere && LEAVING_CODES.includes(rstCode);
  return isResetByClient || isClientError(errored) ? 'left' : 'cut';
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
