/** Keeps web pages of other sites from using the proxy. A browser lets any page send requests to loopback. */
import { isIP } from 'node:net';
import { isLoopback, isWildcard, parseUrl } from '@muster/contract';
import { type Exchange, type Head, Refusal } from './exchange.ts';

/** Whether a host name is safe from DNS rebinding: no site on the internet can own the name and point it at the proxy. */
export const isPrivateName = (name: string): boolean =>
  !name.includes('.') || isIP(name) !== 0 || /\.(?:localhost|muster)$/.test(name);

function isOwnPage(page: string | undefined, host: string | undefined): boolean {
  const url = parseUrl(page ?? '');
  return (
    url !== undefined && (isLoopback(url.origin) || url.hostname.endsWith('.muster') || url.host === host)
  );
}

/** Without TLS, browsers send `Sec-Fetch-Site` only to these hosts, which they call potentially trustworthy. */
const TRUSTWORTHY = /^(?:127(?:\.\d+){3}|::1|(?:.+\.)?localhost)$/;

/** At any other name of this machine, an image's request need not show its page, so every request of a browser may be cross-site. */
function mayBeCrossSite(headers: Head['parsedHeaders'], name: string, isLocal: boolean): boolean {
  // A prefetch may have `Sec-Fetch-Site: none` although a page has asked for it.
  if (headers['sec-purpose'] && headers['sec-fetch-site'] === 'none') return true;
  if (headers['sec-fetch-site']) return headers['sec-fetch-site'] === 'cross-site';
  if (headers.referer === undefined && !headers['user-agent']?.startsWith('Mozilla/')) return false;
  return !TRUSTWORTHY.test(name) && (isLocal || isLoopback(name) || isWildcard(name));
}

/** Whether a whole window loads the URL, unlike a frame or a prefetch. The destination is `empty` behind the site's own service worker. */
const isTopLevel = (headers: Head['parsedHeaders']): boolean =>
  headers['sec-fetch-mode'] === 'navigate' &&
  /^(?:document|empty)$/.test(headers['sec-fetch-dest'] ?? '') &&
  headers['sec-purpose'] === undefined;

/**
 * Throws a `Refusal` if a browser has sent the request for a page that is not on this machine. `name` is the request's host, and
 * `isLocal` says that this name has led the client to a port on loopback.
 */
export function checkPage({ method, parsedHeaders }: Exchange, name: string, isLocal: boolean): void {
  const { origin, referer, host, 'sec-fetch-site': site } = parsedHeaders;
  // Under `Referrer-Policy: no-referrer`, even a page's own forms have `Origin: null`.
  if (site === 'same-origin' || (site === 'same-site' && TRUSTWORTHY.test(name))) return;
  if (method === 'GET' && isTopLevel(parsedHeaders)) return;
  if (origin === undefined && !mayBeCrossSite(parsedHeaders, name, isLocal)) return;
  // A server may pass on the `Origin` of its own users, and then adds one of the headers below. A page can add such a header only
  // after a CORS preflight, which lacks the header and is therefore refused.
  const { via, forwarded } = parsedHeaders;
  if (via ?? forwarded ?? parsedHeaders['x-forwarded-for'] ?? parsedHeaders['x-forwarded-host']) return;
  if (parsedHeaders['muster-service'] || isOwnPage(origin ?? referer, host)) return;
  const remedy =
    'Enter the address in the browser yourself, with localhost for this machine. A server that passes on such requests must add X-Forwarded-For';
  throw new Refusal(
    403,
    'PERMISSION_DENIED',
    `a page of ${origin ?? referer ?? 'another site'} may not use this proxy. ${remedy}`,
  );
}
