/** Encodes what makes Envoy a proxy for `http://orders.muster/`: one listener, its routes, and a cluster for each service. */

import { isIP } from 'node:net';
import { abridged } from '@muster/base';
import { invalidArgument } from '@muster/etcd';
import type { Snapshot } from '@muster/registry';
import {
  ClusterSchema,
  HttpConnectionManagerSchema,
  HttpProtocolOptionsSchema,
  ListenerSchema,
  PreviousPrioritiesConfigSchema,
  RouteConfigurationSchema,
  SessionStateSchema,
  StatefulSessionPerRouteSchema,
} from './gen/xds_pb.js';
import { EDS, encoded, HTTP_FILTERS, MANAGER, RING_HASH, SAME_STREAM, typeUrl } from './resources.ts';
import { type Branch, isHashed, splitLabel, toHashPolicy } from './routes.ts';

/** The name of the listener and of its routes. */
export const PROXY_NAME = 'muster';

const PREVIOUS_HOSTS = 'extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate';
/** After three attempts a request goes to the other clusters. Otherwise calls would fail until all local instances are ejected. */
const RETRY_PRIORITY = {
  name: 'previous_priorities',
  typedConfig: {
    typeUrl: typeUrl('extensions.retry.priority.previous_priorities.v3.PreviousPrioritiesConfig'),
    value: encoded(PreviousPrioritiesConfigSchema, { updateFrequency: 3 }),
  },
};
const PROTOCOL_OPTIONS = 'extensions.upstreams.http.v3.HttpProtocolOptions';
const SESSION = typeUrl('extensions.filters.http.stateful_session.v3.StatefulSession');
const NO_TIMEOUT = { seconds: 0 };
/** After these failures no instance has received the request. */
const UNSENT = 'connect-failure,refused-stream,reset-before-request';
const IDEMPOTENT = 'GET|HEAD|OPTIONS|TRACE|PUT|DELETE|QUERY';
/** The default allows three retries at a time, so a dead instance would fail calls under any load. */
const CIRCUIT_LIMIT = { value: 100_000 };

/** Returns the listener for an address such as `127.0.0.1:10000`. Throws if that is not valid. */
export function encodeProxyListener(listen: string): Uint8Array {
  const [, v6, v4, port] = /^(?:\[(.+)\]|([^:]+)):(\d{1,5})$/.exec(listen) ?? [];
  const socketAddress = { address: v6 ?? v4 ?? '', portValue: Number(port) };
  if (isIP(socketAddress.address) === 0 || socketAddress.portValue > 65_535)
    throw invalidArgument(
      `node.metadata.listen is ${abridged(listen, 64)}: write one such as 127.0.0.1:10000`,
    );
  const value = encoded(HttpConnectionManagerSchema, {
    statPrefix: PROXY_NAME,
    // Routes inside the listener could not change without cutting its requests.
    rds: { configSource: SAME_STREAM, routeConfigName: PROXY_NAME },
    httpFilters: [{ name: 'session', typedConfig: { typeUrl: SESSION } }, ...HTTP_FILTERS],
    upgradeConfigs: [{ upgradeType: 'websocket' }],
    streamIdleTimeout: NO_TIMEOUT,
    stripAnyHostPort: true,
  });
  const filterChains = [{ filters: [{ name: 'http', typedConfig: { typeUrl: MANAGER, value } }] }];
  return encoded(ListenerSchema, { name: PROXY_NAME, address: { socketAddress }, filterChains });
}

/** No host names the cluster of a branch, so only its route leads there. */
const toClusterName = (service: string) => (splitLabel(service)[0] === '' ? `${service}.muster` : service);

/** Returns routes that send each request to the cluster of its branch, or else to the one that is named like its host. */
export function encodeProxyRoutes(branches: readonly (Branch & { readonly service: string })[]): Uint8Array {
  const others = buildRoutes({ prefix: '', headers: [] }, { clusterHeader: ':authority' });
  // The domain `*` would also expose the bootstrap's own cluster.
  const virtualHosts = [{ name: PROXY_NAME, domains: ['*.muster'], routes: others }];
  // Envoy ignores the case of domains, and rejects one that is repeated.
  for (const [domain, own] of Map.groupBy(branches, ({ service }) => toClusterName(service).toLowerCase())) {
    const routes = own.flatMap(({ service, label, match, affinity }) => {
      const host = { name: ':authority', stringMatch: { exact: toClusterName(service) } };
      const destination = { cluster: toClusterName(label + service), hashPolicy: toHashPolicy(affinity) };
      return buildRoutes({ ...match, headers: [host, ...match.headers] }, destination, affinity);
    });
    virtualHosts.push({ name: domain, domains: [domain], routes: [...routes, ...others] });
  }
  return encoded(RouteConfigurationSchema, { name: PROXY_NAME, virtualHosts });
}

/** Has Envoy put the instance's address into the session's header, or into a second cookie. */
function buildSessionConfig({ header, cookie }: NonNullable<Branch['affinity']>) {
  const [kind, type] = header ? ['envelope', 'EnvelopeSessionState'] : ['cookie', 'CookieBasedSessionState'];
  const carrier = header ? { name: header } : { name: `muster.${cookie}`, path: '/' };
  const state = encoded(SessionStateSchema, { carrier });
  const typedConfig = {
    typeUrl: typeUrl(`extensions.http.stateful_session.${kind}.v3.${type}`),
    value: state,
  };
  const statefulSession = { sessionState: { name: `envoy.http.stateful_session.${kind}`, typedConfig } };
  const value = encoded(StatefulSessionPerRouteSchema, { statefulSession });
  return { typedPerFilterConfig: { session: { typeUrl: `${SESSION}PerRoute`, value } } };
}

/** Returns one route for the requests that may be repeated, and one for the others. */
function buildRoutes(match: Branch['match'], destination: object, affinity?: Branch['affinity']) {
  const session = affinity && buildSessionConfig(affinity);
  const buildAction = (retryOn: string) => ({
    ...destination,
    timeout: NO_TIMEOUT,
    retryPolicy: {
      retryOn,
      numRetries: { value: 4 },
      retryPriority: RETRY_PRIORITY,
      retryHostPredicate: [{ name: 'previous_hosts', typedConfig: { typeUrl: typeUrl(PREVIOUS_HOSTS) } }],
      hostSelectionRetryMaxAttempts: 20,
    },
  });
  const headers = [...match.headers, { name: ':method', stringMatch: { safeRegex: { regex: IDEMPOTENT } } }];
  return [
    { match: { ...match, headers }, route: buildAction(`${UNSENT},reset`), ...session },
    { match, route: buildAction(UNSENT), ...session },
  ];
}

export type UpstreamProtocol = 'HTTP/1.1' | 'HTTP/2' | 'other';

/** Returns what the scheme of a service's first instance says, or `undefined` if it has none. Local ones come first. */
export function findProtocol({ states }: Snapshot): UpstreamProtocol | undefined {
  const all = states[0]?.instances ?? [];
  const instance = (all.find(({ value }) => !value.cluster) ?? all[0])?.value;
  if (instance === undefined) return undefined;
  const { url = 'http:' } = instance;
  if (/^(?:http|ws):/i.test(url)) return 'HTTP/1.1';
  return /^(?:grpc|h2c):/i.test(url) ? 'HTTP/2' : 'other';
}

/** Returns the cluster of a service or of a branch, which takes its endpoints from the assignment `target`. */
export function encodeProxyCluster(
  service: string,
  target: string,
  protocol: UpstreamProtocol,
): Uint8Array | undefined {
  if (protocol === 'other') return undefined;
  const http2 = { http2ProtocolOptions: {} };
  // `http://` may be a server of gRPC too, which only the caller's version tells.
  const config =
    protocol === 'HTTP/2' ? { explicitHttpConfig: http2 } : { useDownstreamProtocolConfig: http2 };
  const value = encoded(HttpProtocolOptionsSchema, config);
  const options = { [`envoy.${PROTOCOL_OPTIONS}`]: { typeUrl: typeUrl(PROTOCOL_OPTIONS), value } };
  const [maxConnections, maxPendingRequests, maxRequests, maxRetries] = Array(4).fill(CIRCUIT_LIMIT);
  return encoded(ClusterSchema, {
    name: toClusterName(service),
    type: EDS,
    lbPolicy: isHashed(service) ? RING_HASH : 0,
    edsClusterConfig: { edsConfig: SAME_STREAM, serviceName: target },
    connectTimeout: { seconds: 3 },
    circuitBreakers: { thresholds: [{ maxConnections, maxPendingRequests, maxRequests, maxRetries }] },
    // Five failed connections or statuses from 502 to 504 in a row eject an instance. Other errors may be the caller's fault.
    outlierDetection: {
      enforcingConsecutiveGatewayFailure: { value: 100 },
      enforcingConsecutive5xx: { value: 0 },
      enforcingSuccessRate: { value: 0 },
      maxEjectionPercent: { value: 100 },
    },
    // Ejected instances get calls only when next to no other is left, instead of when half are ejected.
    commonLbConfig: { healthyPanicThreshold: { value: 1 } },
    typedExtensionProtocolOptions: options,
  });
}
