/** Describes a client's request to undici, which sends it on to an instance or to another host. */
import type { DispatcherCallOptions } from '@muster/calls';
import { chooseConnection } from './connection-logins.ts';
import { type Exchange, filterTrailers, isGrpc } from './exchange.ts';
import type { RequestTarget } from './request-target.ts';

/** The options take over the exchange's headers and body. Of their `origin` only the scheme counts, because the host is chosen later. */
export function buildCallOptions(
  exchange: Exchange,
  target: RequestTarget,
  destination: string,
): DispatcherCallOptions & { headers: string[] } {
  const { method, headers, parsedHeaders, body } = exchange;
  const isStreamed = body !== null && !Buffer.isBuffer(body);
  const isGrpcCall = isGrpc(exchange);
  const upgrade = exchange.hijack ? parsedHeaders.upgrade : undefined;

  // The receiver decides whether the client sends a body that the proxy has not read yet.
  if (isStreamed && parsedHeaders.expect) headers.push('expect', parsedHeaders.expect);

  return {
    origin: target.scheme === 'https' ? 'https://service' : 'http://service',
    method,
    path: target.path,
    headers,
    body: body as never,
    getTrailers: isStreamed && !isGrpcCall ? () => filterTrailers(exchange.trailers) : undefined,
    dedicated: chooseConnection(exchange, destination),
    isRelayed: true,
    borrowsData: exchange.isHttp2,
    upgrade: upgrade || null,
    scheme: isGrpcCall ? 'grpc' : undefined,
    arrivedAtMs: isGrpcCall ? performance.now() : undefined,
    // The host reaches an instance unchanged, because web applications compare `Origin` with `Host` and build redirects from `Host`.
    virtualHost: target.authority,
    // The proxy sets no time limits, because the client decides how long it waits.
    headersTimeout: 0,
    bodyTimeout: 0,
  };
}
