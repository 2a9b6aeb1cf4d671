/** Every reason for the status 508: a request that has come back to this proxy, or that would. Each check throws a `ProxyRefusal`. */
import { isLoopback } from '@muster/contract';
import { ProxyRefusal, type ProxyRequestHead } from './exchange.ts';
import type { ProxyIdentity } from './listener.ts';

export function isOwnUrl(url: URL, proxy: ProxyIdentity): boolean {
  return isLoopback(url.origin) && proxy.hasPort(Number(url.port));
}

/**
 * Adds the proxy and the destination to the request's `Via`, and refuses a request that has that entry already. The proxy's name
 * alone shows no loop, because a service may pass a request's headers on to another service through the same proxy.
 */
export function checkAndAddVia(request: ProxyRequestHead, destination: string, proxy: ProxyIdentity): void {
  const entry = `${proxy.pseudonym} (${destination})`;
  if (request.parsedHeaders.via?.includes(entry)) throw describeLoop(destination);

  const version = request.isHttp2 ? '2' : '1.1';
  request.headers.push('via', `${version} ${entry}`);
}

/** Refuses a tunnel to the proxy itself. The bytes in a tunnel get no `Via`, so that loop would go unnoticed. */
export function checkTunnelLoop(url: URL, proxy: ProxyIdentity): void {
  if (isOwnUrl(url, proxy)) throw describeLoop(url.host);
}

/** Refuses a request that the proxy has sent to its own address. */
export function checkOwnAddressLoop({ parsedHeaders }: ProxyRequestHead, proxy: ProxyIdentity): void {
  if (parsedHeaders.via?.includes(proxy.pseudonym)) throw describeLoop(parsedHeaders.host ?? '');
}

function describeLoop(destination: string): ProxyRefusal {
  return new ProxyRefusal(
    508,
    'LOOP_DETECTED',
    `the request for ${destination} has come back to this proxy: check the URLs of its instances`,
  );
}
