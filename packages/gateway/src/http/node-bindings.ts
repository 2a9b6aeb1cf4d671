import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Context } from 'hono';
import type { RequestHead } from './exchange.ts';

export type NodeEnv = {
  /** It is an `IncomingMessage` unless `body` is given. */
  readonly incoming?: RequestHead | undefined;
  readonly outgoing?: Pick<ServerResponse, 'destroyed'> | undefined;
  /** The whole body of a request that took the client port's short way. */
  readonly body?: Buffer | undefined;
};

/** Also works on the stand-in that HTTP/2 puts in place of the socket. */
export function isEncrypted(socket: Socket | undefined): boolean {
  return (socket as { readonly encrypted?: boolean } | undefined)?.encrypted === true;
}

/** Node's request and response. Both are absent if the request did not come through Node's HTTP server. */
export const nodeEnv = (c: Context): NodeEnv => c.env ?? {};

export const firstValue = (header: string | string[] | undefined) =>
  Array.isArray(header) ? header[0] : header;

export function socketOf(c: Context): Socket | undefined {
  return nodeEnv(c).incoming?.socket;
}

export function headersOf(c: Context): IncomingHttpHeaders {
  return nodeEnv(c).incoming?.headers ?? Object.fromEntries(c.req.raw.headers);
}

/** The peer's address. `X-Forwarded-For` is not trusted. */
export function sourceOf(c: Context): string | undefined {
  return socketOf(c)?.remoteAddress;
}
