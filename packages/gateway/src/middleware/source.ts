import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Context } from 'hono';

type NodeEnv = { readonly incoming?: { readonly socket?: Socket; readonly headers: IncomingHttpHeaders } };

/** Also works on the proxy object that HTTP/2 puts in place of the socket. */
export function isEncrypted(socket: Socket | undefined): boolean {
  return (socket as { readonly encrypted?: boolean } | undefined)?.encrypted === true;
}

const incoming = (c: Context): NodeEnv['incoming'] => ((c.env ?? {}) as NodeEnv).incoming;

export function socketOf(c: Context): Socket | undefined {
  return incoming(c)?.socket;
}

export function headersOf(c: Context): IncomingHttpHeaders {
  return incoming(c)?.headers ?? Object.fromEntries(c.req.raw.headers);
}

/** The peer's address. `X-Forwarded-For` is not trusted. */
export function sourceOf(c: Context): string | undefined {
  return socketOf(c)?.remoteAddress;
}
