import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Context } from 'hono';
import type { IncomingHead } from './exchange.ts';

export type NodeEnv = {
  /** It is an `IncomingMessage` unless `body` is given. */
  readonly incoming?: IncomingHead | undefined;
  readonly outgoing?: Pick<ServerResponse, 'destroyed'> | undefined;
  /** The whole body of a request that took the client port's fast path. */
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

/** Returns what `RequestChecks` needs of a request, with or without Node's. */
export function getRequestHead(
  request: Request,
  { incoming }: NodeEnv,
): Partial<IncomingHead> & Pick<IncomingHead, 'headers'> {
  return incoming ?? { method: request.method, headers: Object.fromEntries(request.headers) };
}
