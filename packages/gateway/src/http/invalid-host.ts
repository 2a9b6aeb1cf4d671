import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { parseUrl } from '@muster/contract';

/** Matches ordinary hosts, so that they need no parsing. */
const USUAL = /^[\w.-]{1,254}(?::\d{1,4})?$/;

/**
 * Whether the `Host` header is invalid in a URL. Go's servers accept lists of addresses and
 * `#initially=[10.0.0.1:2379]`, which etcd's client 3.5.0 sends, but hono builds a URL for every request.
 */
export function hasInvalidHost({ headers }: IncomingMessage): boolean {
  const { host } = headers;
  if (host === undefined || host === '' || USUAL.test(host)) return false;
  const url = parseUrl(`http://${host}`);
  return url === undefined || url.hostname !== host.replace(/:\d*$/, '').toLowerCase();
}

const replaced = new WeakSet<IncomingHttpHeaders>();

/** Call this only after `OriginPolicy` has checked the request, because the original host is lost. */
export function replaceHost({ headers }: IncomingMessage): void {
  replaced.add(headers);
  headers.host = 'localhost';
  if (headers[':authority'] !== undefined) headers[':authority'] = 'localhost';
}

export const isHostReplaced = (headers: IncomingHttpHeaders): boolean => replaced.has(headers);
