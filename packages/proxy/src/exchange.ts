/** A request to the proxy and its response, in either version of HTTP. */
import type { Socket } from 'node:net';

/** The proxy reads these headers, and also passes them on. */
const END_TO_END = [
  'accept',
  'authorization',
  'baggage',
  'content-disposition',
  'content-length',
  'content-type',
  'forwarded',
  'muster-service',
  'origin',
  'referer',
  'sec-fetch-dest',
  'sec-fetch-mode',
  'sec-fetch-site',
  'sec-purpose',
  'tracestate',
  'trailer',
  'user-agent',
  'via',
  'x-forwarded-for',
  'x-forwarded-host',
] as const;
/** The proxy reads these headers and does not pass them on, because they concern a single connection (RFC 9110, 7.6.1). */
const HOP_BY_HOP = [
  'connection',
  'expect',
  'host',
  'http2-settings',
  'keep-alive',
  'proxy-authorization',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
] as const;
const IS_PASSED_ON = new Map<string, boolean>([
  ...END_TO_END.map((name) => [name, true] as const),
  ...HOP_BY_HOP.map((name) => [name, false] as const),
]);

export type ParsedHeaders = Partial<
  Record<(typeof END_TO_END)[number] | (typeof HOP_BY_HOP)[number], string>
>;

/** The headers of a request or of a response. */
export type MessageHead = {
  /** The headers that are passed on, as alternating names and values, in their original case and order. */
  readonly headers: string[];
  /** The headers that the proxy reads, by lowercase name. The values of a repeated header are joined by commas. */
  readonly parsedHeaders: ParsedHeaders;
};

/** Sorts a message's headers, given as alternating names and values, into the headers to pass on and the headers to read. */
export function splitHeaders(list: readonly string[]): MessageHead {
  const headers: string[] = [];
  const parsedHeaders: Record<string, string> = {};

  for (let i = 0; i < list.length; i += 2) {
    const name = list[i] as string;
    const value = list[i + 1] as string;
    const lower = name.toLowerCase();
    const isPassedOn = IS_PASSED_ON.get(lower);
    const isRead = isPassedOn !== undefined;

    if (isRead) parsedHeaders[lower] = lower in parsedHeaders ? `${parsedHeaders[lower]}, ${value}` : value;
    if (isPassedOn || !isRead) headers.push(name, value);
  }

  return { headers: removeConnectionOptions(headers, parsedHeaders.connection), parsedHeaders };
}

/** Returns the headers without those that `Connection` names. */
function removeConnectionOptions(headers: string[], connection: string | undefined): string[] {
  if (connection === undefined || /^(?:keep-alive|close|upgrade)$/i.test(connection)) return headers;

  const options = new Set(connection.split(',').map((name) => name.trim().toLowerCase()));
  // Without `Content-Length`, the body would be read as the next message.
  options.delete('content-length');

  return filterHeaders(headers, (name) => !options.has(name));
}

/** Returns a list of alternating names and values without the header `unwanted`, which is given in lowercase. */
export function removeHeader(list: readonly string[], unwanted: string): string[] {
  return filterHeaders(list, (name) => name !== unwanted);
}

/** Returns a request's trailers without the fields that the proxy reads, which would otherwise get past its checks. */
export function filterTrailers(list: readonly string[]): string[] {
  return filterHeaders(list, (name) => !IS_PASSED_ON.has(name));
}

function filterHeaders(list: readonly string[], keeps: (lowercaseName: string) => boolean): string[] {
  const kept: string[] = [];
  for (let i = 0; i < list.length; i += 2) {
    const name = list[i] as string;
    if (keeps(name.toLowerCase())) kept.push(name, list[i + 1] as string);
  }
  return kept;
}

/** The part of a request that decides where it goes. */
export type ProxyRequestHead = MessageHead & {
  /** The method as the client has sent it, also if Node does not know it. */
  readonly method: string;
  /** A path, a whole URL, or the `host:port` of a CONNECT. */
  readonly target: string;
  /** Whether the client speaks HTTP/2. The instance may speak another version. */
  readonly isHttp2: boolean;
};

export function isGrpc({ isHttp2, parsedHeaders }: ProxyRequestHead): boolean {
  return isHttp2 && /^application\/grpc($|[+;])/.test(parsedHeaders['content-type'] ?? '');
}

/** A client's connection of HTTP/1.1. */
export type DownstreamConnection = {
  /** Ends the connection after the running response, which announces that if it still can. */
  endWhenIdle(): void;
  /** Calls `listener`, perhaps twice, when no further response can be sent. */
  onEnd(listener: () => void): void;
};

/** A request with its body, and the means to respond to it. */
export type Exchange = ProxyRequestHead & {
  /** The connection on which the request has come. Only requests of HTTP/1.1 have it. */
  readonly client?: DownstreamConnection | undefined;
  /** A small body of known length is a `Buffer`, which a retry can send again. Any other body is streamed. */
  readonly body: Buffer | AsyncIterable<Buffer> | null;
  /** The trailers of the request, as alternating names and values. They are there once a streamed body has ended. */
  readonly trailers: readonly string[];
  /** Whether the client has gone or the response has ended. From then on, the methods below send nothing. */
  readonly isOver: boolean;
  /** Whether the final status has been given, so that no refusal can follow. */
  readonly hasResponded: boolean;
  /** The code that responds sets this callback to learn that the client has gone. */
  onCancel: (() => void) | undefined;
  /** The code that responds sets this callback to learn that it may write again. */
  onDrain: (() => void) | undefined;
  /** Sends a status with its headers and reason phrase. Informational statuses (1xx) may precede the final status. */
  respond(status: number, head: MessageHead, text?: string): void;
  /** Sends a part of the response's body, which may be borrowed with HTTP/2. Returns false if nothing more should be written before `onDrain`. */
  write(chunk: Buffer): boolean;
  /** Completes the response. `trailers` are alternating names and values. */
  end(trailers: readonly string[]): void;
  /** Cuts a response short, so that the client cannot mistake it for a complete response. `rstCode` is an error code of HTTP/2. */
  destroy(rstCode?: number): void;
  /** Responds to an upgrade or a CONNECT, and returns the client's socket, paused. Only such requests of HTTP/1.1 have this method. */
  readonly hijack?: ((status: number, headers: readonly string[]) => Socket) | undefined;
};

/** An error with which the proxy itself answers a request, as a problem document or a status of gRPC. */
export class ProxyRefusal extends Error {
  /** The status of HTTP, from which the status of gRPC follows. */
  readonly status: number;
  /** The `code` of the problem document, such as `NO_INSTANCE`. */
  readonly code: string;

  constructor(status: number, code: string, detail: string) {
    super(detail);
    this.status = status;
    this.code = code;
  }
}
