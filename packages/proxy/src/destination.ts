/** Decides where a request goes, or why it is refused. These functions are pure, and `destination.test.ts` is their table. */
import { HOST_PARAMETER, parseServiceHeader, SERVICE_HEADER } from '@muster/calls';
import { DEFAULT_NAMESPACE, isServiceName, LOCAL_CLUSTER, parseUrl } from '@muster/contract';
import { splitClusterName } from '@muster/services';
import { checkHost, checkPage, checkRelay } from './access.ts';
import { isGrpc, ProxyRefusal, type ProxyRequestHead } from './exchange.ts';
import type { ProxyIdentity, ProxyListener } from './listener.ts';
import { checkOwnAddressLoop, checkTunnelLoop } from './loops.ts';
import { formatServiceUrl, type RequestTarget } from './request-target.ts';

/** The request goes to an instance of a service. */
export type ServiceDestination = {
  readonly kind: 'service';
  /** The name of the service, which may end with its cluster, as `orders.eu.cluster` does. */
  readonly service: string;
  /** The lane that the host names, if the listener allows lanes. */
  readonly lane: string | undefined;
};

export type Destination =
  | ServiceDestination
  /** The host is `a.b.localhost`, and only the registry knows which of these labels are the service and the lane. */
  | { readonly kind: 'dotted-name'; readonly labels: string }
  /** The request is relayed to a host that is no service. */
  | { readonly kind: 'other-host'; readonly url: URL }
  /** The proxy answers with its page of services. */
  | { readonly kind: 'service-list' };

/** Takes a request through the checks, and returns the first destination that applies. Any step may throw a `ProxyRefusal`. */
export function findDestination(
  request: ProxyRequestHead,
  target: RequestTarget,
  listener: ProxyListener,
  proxy: ProxyIdentity,
): Destination {
  checkPage(request, target, listener, proxy);
  checkTunnel(request, listener);
  const imported = findImportedService(request, target, listener, proxy);
  checkHost(request, target, listener, proxy, imported !== undefined);

  if (listener.service !== undefined) return routeToService(listener.service, listener.lane, listener);
  if (imported !== undefined) return routeToService(imported, undefined, listener);
  if (namesService(target, listener)) return routeByHost(target, listener);
  if (target.form !== 'path') return routeToOtherHost(target, listener, proxy);
  return routeToServiceList(request, target, proxy);
}

function checkTunnel({ method, isHttp2 }: ProxyRequestHead, listener: ProxyListener): void {
  if (method !== 'CONNECT') return;

  if (isHttp2 || listener.service !== undefined)
    throw new ProxyRefusal(
      405,
      'METHOD_NOT_ALLOWED',
      'CONNECT needs HTTP/1.1, and the port for all services',
    );
}

/**
 * A caller in another cluster has imported a service with this proxy's URL for each instance. For the request of such a caller,
 * returns the name of that service's local instances, so that no request bounces between clusters.
 */
function findImportedService(
  request: ProxyRequestHead,
  target: RequestTarget,
  listener: ProxyListener,
  proxy: ProxyIdentity,
): string | undefined {
  if (target.form !== 'path' || listener.service !== undefined) return undefined;

  const name = readImportedName(request, target);
  if (!name) return undefined;

  if (name.namespace !== proxy.namespace)
    throw new ProxyRefusal(
      503,
      'NO_INSTANCE',
      `this proxy serves another namespace: start one with --namespace ${name.namespace}`,
    );
  return `${name.service}.${LOCAL_CLUSTER}.cluster`;
}

function readImportedName(
  request: ProxyRequestHead,
  target: RequestTarget,
): { namespace: string; service: string } | undefined {
  const header = request.parsedHeaders[SERVICE_HEADER];
  const host = request.parsedHeaders.host ?? '';

  // A host that names a service wins over the header, which a service may have copied from its own request. The exception is a
  // host that the header repeats, which the other cluster's proxy has passed on.
  if (target.domain && !header?.endsWith(HOST_PARAMETER + host)) return undefined;
  if (header) return parseServiceHeader(header);

  // A client that has dialed `xds:///orders` sends no such header, but has that name as its authority.
  if (isGrpc(request) && isServiceName(host)) return { namespace: DEFAULT_NAMESPACE, service: host };
  return undefined;
}

function namesService({ domain, form, port }: RequestTarget, listener: ProxyListener): boolean {
  // A whole URL such as `http://app.localhost:3000/` means another server of this machine.
  if (domain === 'localhost') return form === 'path' || port === listener.port;
  return domain === 'muster';
}

function routeByHost({ domain, labels }: RequestTarget, listener: ProxyListener): Destination {
  if (domain === 'localhost' && labels.includes('.')) return { kind: 'dotted-name', labels };
  return routeToService(labels, undefined, listener);
}

/** Throws a `ProxyRefusal` if no service can have that name. */
export function routeToService(
  service: string,
  lane: string | undefined,
  listener: ProxyListener,
): ServiceDestination {
  if (!isServiceName(splitClusterName(service).service))
    throw new ProxyRefusal(400, 'BAD_REQUEST', `${service} is not the name of a service`);

  return { kind: 'service', service, lane: listener.allowsLanes ? lane : undefined };
}

function routeToOtherHost(target: RequestTarget, listener: ProxyListener, proxy: ProxyIdentity): Destination {
  const origin = `${target.scheme}://${target.authority}`;
  const url = parseUrl(origin);
  if (!url) throw new ProxyRefusal(400, 'BAD_REQUEST', `expected a host, got ${origin}`);

  checkRelay(url, listener);
  if (target.form === 'tunnel') checkTunnelLoop(url, proxy);

  return { kind: 'other-host', url };
}

function routeToServiceList(
  request: ProxyRequestHead,
  target: RequestTarget,
  proxy: ProxyIdentity,
): Destination {
  checkOwnAddressLoop(request, proxy);

  const isRead = request.method === 'GET' || request.method === 'HEAD';
  if (isRead && request.target === '/') return { kind: 'service-list' };

  const example = formatServiceUrl('orders', target.port);
  throw new ProxyRefusal(404, 'NOT_FOUND', `this is a proxy: name a service, as in ${example}`);
}
