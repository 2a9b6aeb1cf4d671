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

/** Whether no site on the internet can have this name, and point it at the proxy (DNS rebinding). */
export const isPrivateName = (name: string): boolean =>
  !name.includes('.') || isIP(name) !== 0 || /\.(?:localhost|muster)$/.test(name);

function isOwnPage(page: string | undefined, host: string | undefined): boolean {
  const url = parseUrl(page ?? '');
  return (
    url !== undefined && (isLoopback(url.origin) || url.hostname.endsWith('.muster') || url.host === host)
  );
}

/** Throws a `Refusal` if a browser has sent the request for a page that is not on this machine. */
export function checkPage(known: Head['known']): void {
  const { origin, referer, host } = known;
  if (origin === undefined && known['sec-fetch-site'] !== 'cross-site') return;
  // A server passes on the headers of its own users. A page cannot add these without asking first, which is refused here.
  if (known.via ?? known.forwarded ?? known['x-forwarded-for'] ?? known['x-forwarded-host']) return;
  if (known['muster-service'] || isOwnPage(origin ?? referer, host)) return;
  const remedy =
    'Enter the address in the browser yourself. A server that passes on such requests must add X-Forwarded-For';
  throw new Refusal(
    403,
    'PERMISSION_DENIED',
    `a page of ${origin ?? referer ?? 'another site'} may not use this proxy. ${remedy}`,
  );
}
