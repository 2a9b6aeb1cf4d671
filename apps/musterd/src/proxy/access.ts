/** Keeps web pages of other sites from using the proxy. A browser lets any page send requests to loopback. */
import { isIP } from 'node:net';
import { isLoopback, parseUrl } from '@muster/contract';
import { type Head, Refusal } from './exchange.ts';

/** Splits `host:port`. The name is in lowercase, and without the brackets of IPv6. */
export function splitAuthority(authority: string): { name: string; port: number | undefined } | undefined {
  const [, v6, other, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]*))(?::(\d{0,5}))?$/i.exec(authority) ?? [];
  const name = v6 ?? other;
  return name === undefined ? undefined : { name: name.toLowerCase(), port: port ? Number(port) : undefined };
}

/** Whether a host name is safe from DNS rebinding: no site on the internet can own the name and point it at the proxy. */
export const isPrivateName = (name: string): boolean =>
  !name.includes('.') || isIP(name) !== 0 || /\.(?:localhost|muster)$/.test(name);

function isOwnPage(page: string | undefined, host: string | undefined): boolean {
  const url = parseUrl(page ?? '');
  return (
    url !== undefined && (isLoopback(url.origin) || url.hostname.endsWith('.muster') || url.host === host)
  );
}

/** Throws a `Refusal` if a browser has sent the request for a page that is not on this machine. */
export function checkPage(parsedHeaders: Head['parsedHeaders']): void {
  const { origin, referer, host } = parsedHeaders;
  if (origin === undefined && parsedHeaders['sec-fetch-site'] !== 'cross-site') return;
  // A server may pass on the `Origin` of its own users, and then adds one of the headers below. A page can add such a header only
  // after a CORS preflight, which lacks the header and is therefore refused.
  if (
    parsedHeaders.via ??
    parsedHeaders.forwarded ??
    parsedHeaders['x-forwarded-for'] ??
    parsedHeaders['x-forwarded-host']
  )
    return;
  if (parsedHeaders['muster-service'] || isOwnPage(origin ?? referer, host)) return;
  const remedy =
    'Enter the address in the browser yourself. A server that passes on such requests must add X-Forwarded-For';
  throw new Refusal(
    403,
    'PERMISSION_DENIED',
    `a page of ${origin ?? referer ?? 'another site'} may not use this proxy. ${remedy}`,
  );
}
