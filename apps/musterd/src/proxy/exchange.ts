/** A request to the proxy and its response, in either version of HTTP. */
import type { Socket } from 'node:net';

/** The headers that the proxy acts on. */
const READ = [
  'baggage',
  'content-length',
  'content-type',
  'forwarded',
  'muster-service',
  'origin',
  'referer',
  'sec-fetch-site',
  'via',
  'x-forwarded-for',
  'x-forwarded-host',
] as const;
/** It acts on these too, but they concern one connection, and are not passed on (RFC 9110, 7.6.1). */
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
  ...READ.map((name) => [name, true] as const),
  ...HOP_BY_HOP.map((name) => [name, false] as const),
]);

export type Head = {
  /** What is passed on, as alternating names and values. */
  readonly headers: string[];
  /** By lowercase name. The values of a repeated header are joined by commas. */
  readonly known: Partial<Record<(typeof READ)[number] | (typeof HOP_BY_HOP)[number], string>>;
};

/** Takes alternating names and values. */
export function splitHeaders(list: readonly string[]): Head {
  const headers: string[] = [];
  const known: Record<string, string> = {};
  for (let i = 0; i < list.length; i += 2) {
    const [name, value] = [list[i] as string, list[i + 1] as string];
    const lower = name.toLowerCase();
    const isPassedOn = IS_PASSED_ON.get(lower);
    if (isPassedOn !== undefined) known[lower] = lower in known ? `${known[lower]}, ${value}` : value;
    if (isPassedOn !== false) headers.push(name, value);
  }
  const { connection } = known;
  if (connection === undefined || /^(?:keep-alive|close|upgrade)$/i.test(connection))
    return { headers, known };
  const named = new Set(
    connection
      .toLowerCase()
      .split(',')
      .map((name) => name.trim()),
  );
  // Without its length, a body would be taken for the next message.
  named.delete('content-length');
  return { headers: headers.filter((_, i) => !named.has(headers[i - (i % 2)]?.toLowerCase() ?? '')), known };
}

export type Exchange = Head & {
  readonly method: string;
  /** A path, a whole URL, or the `host:port` of a CONNECT. */
  readonly target: string;
  /** A body that is in memory can be sent again. */
  readonly body: Buffer | AsyncIterable<Buffer> | null;
  readonly isHttp2: boolean;
  /** The client has gone, or the response has ended. Whatever is sent now is dropped. */
  readonly isOver: boolean;
  readonly hasResponded: boolean;
  /** The one who responds sets these. */
  onCancel: (() => void) | undefined;
  onDrain: (() => void) | undefined;
  /** An informational status may come before the final one. */
  respond(status: number, head: Head, text?: string): void;
  /** Returns false if nothing more should be written before `onDrain`. */
  write(chunk: Buffer): boolean;
  end(trailers: readonly string[]): void;
  /** Cuts a response short, so that the client cannot take it for whole. */
  destroy(): void;
  /** Responds to an upgrade or a CONNECT, and hands over the connection, paused. Only HTTP/1.1 can. */
  hijack?(status: number, headers: readonly string[]): Socket;
};

/** A request that the proxy answers itself, with a problem document or a status of gRPC. */
export class Refusal extends Error {
  readonly status: number;
  readonly code: string;

  constructor(status: number, code: string, detail: string) {
    super(detail);
    this.status = status;
    this.code = code;
  }
}
