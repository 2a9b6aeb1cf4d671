/** A request to the proxy and its response, in either version of HTTP. */
import type { Socket } from 'node:net';

/** The proxy reads these headers, and also passes them on. */
const END_TO_END = [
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

export type Head = {
  /** The headers that are passed on, as alternating names and values, in their original case and order. */
  readonly headers: string[];
  /** The headers that the proxy reads, by lowercase name. The values of a repeated header are joined by commas. */
  readonly parsedHeaders: Partial<Record<(typeof END_TO_END)[number] | (typeof HOP_BY_HOP)[number], string>>;
};

/** Sorts a message's headers, given as alternating names and values, into the headers to pass on and the headers to read. */
export function splitHeaders(list: readonly string[]): Head {
  const headers: string[] = [];
  const parsedHeaders: Record<string, string> = {};
  for (let i = 0; i < list.length; i += 2) {
    const [name, value] = [list[i] as string, list[i + 1] as string];
    const lower = name.toLowerCase();
    const isPassedOn = IS_PASSED_ON.get(lower);
    if (isPassedOn !== undefined)
      parsedHeaders[lower] = lower in parsedHeaders ? `${parsedHeaders[lower]}, ${value}` : value;
    if (isPassedOn !== false) headers.push(name, value);
  }
  const { connection } = parsedHeaders;
  if (connection === undefined || /^(?:keep-alive|close|upgrade)$/i.test(connection))
    return { headers, parsedHeaders };
  const named = new Set(
    connection
      .toLowerCase()
      .split(',')
      .map((name) => name.trim()),
  );
  // The headers that `Connection` names are removed, except `Content-Length`: without it, the body would be read as the next message.
  named.delete('content-length');
  return {
    headers: headers.filter((_, i) => !named.has(headers[i - (i % 2)]?.toLowerCase() ?? '')),
    parsedHeaders,
  };
}

/** Returns a list of alternating names and values without the header `name`, which is given in lowercase. */
export const removeHeader = (list: readonly string[], name: string): string[] =>
  list.filter((_, i) => list[i - (i % 2)]?.toLowerCase() !== name);

/** Returns a request's trailers without the fields that the proxy reads, which would otherwise get past its checks. */
export const filterTrailers = (list: readonly string[]): string[] =>
  list.filter((_, i) => !IS_PASSED_ON.has(list[i - (i % 2)]?.toLowerCase() ?? ''));

export type Exchange = Head & {
  readonly method: string;
  /** A path, a whole URL, or the `host:port` of a CONNECT. */
  readonly target: string;
  /** A small body of known length is a `Buffer`, which a retry can send again. Any other body is streamed. */
  readonly body: Buffer | AsyncIterable<Buffer> | null;
  /** The trailers of the request, as alternating names and values. They are there once a streamed body has ended. */
  readonly trailers: readonly string[];
  readonly isHttp2: boolean;
  /** Whether the client has gone or the response has ended. From then on, the methods below send nothing. */
  readonly isOver: boolean;
  readonly hasResponded: boolean;
  /** The code that responds sets this callback to learn that the client has gone. */
  onCancel: (() => void) | undefined;
  /** The code that responds sets this callback to learn that it may write again. */
  onDrain: (() => void) | undefined;
  /** Sends a status with its headers and reason phrase. Informational statuses (1xx) may precede the final status. */
  respond(status: number, head: Head, text?: string): void;
  /** Sends a part of the response's body. Returns false if nothing more should be written before `onDrain`. */
  write(chunk: Buffer): boolean;
  end(trailers: readonly string[]): void;
  /** Cuts a response short, so that the client cannot mistake it for a complete response. `rstCode` is an error code of HTTP/2. */
  destroy(rstCode?: number): void;
  /** Responds to an upgrade or a CONNECT, and returns the client's socket, paused. Only such requests of HTTP/1.1 have this method. */
  readonly hijack?: ((status: number, headers: readonly string[]) => Socket) | undefined;
};

/** An error with which the proxy itself answers a request, as a problem document or a status of gRPC. */
export class Refusal extends Error {
  readonly status: number;
  readonly code: string;

  constructor(status: number, code: string, detail: string) {
    super(detail);
    this.status = status;
    this.code = code;
  }
}
