/** The listeners through which programs without the SDK find services. Each is loaded only if its flag is given. */
import { isIPv4, isIPv6 } from 'node:net';
import { hostname } from 'node:os';
import type { AdapterContext, AdapterListener } from '@muster/adapters/context';
import type { XdsOptions } from '@muster/adapters/xds';
import { throttleWarnings } from '@muster/base';
import type { Gateway, Identities, Metrics, openRatePolicy, V1 } from '@muster/gateway';
import { BadValue, parseListenUrls, parseNames, parseNetworks } from '@muster/process/flag-values';
import type { Credentials } from '@muster/registry';
import { flag, misused, type ParsedFlags } from './command-line.ts';

/** Parses `name` or `name:password`. */
function parseUser(text: string): Credentials | undefined {
  if (text === '') return undefined;
  const [, user, password] = /^([^:]+)(?::(.+))?$/s.exec(text) ?? [];
  if (user === undefined) throw new BadValue('expected name or name:password');
  return password === undefined ? { user } : { user, password };
}

function isSocketAddress(text: string): boolean {
  const [, v6, host = '', port] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(text) ?? [];
  return Number(port) <= 65_535 && (v6 === undefined ? host === 'localhost' || isIPv4(host) : isIPv6(v6));
}

export function parseAddresses(text: string): readonly string[] {
  const addresses = parseNames(text);
  const wrong = addresses.find((address) => !isSocketAddress(address));
  if (wrong !== undefined) throw new BadValue(`${wrong}: expected an address such as 127.0.0.1:8600`);
  return addresses;
}

function parseNetworkNames(text: string): readonly string[] {
  parseNetworks(text);
  return parseNames(text);
}

const userFlag = (readers: string) =>
  flag(parseUser, '', `The user as whom ${readers} read: name:password, or on a member just the name.`);

export const ADAPTER_FLAGS = {
  'listen-dns': flag(parseAddresses, '', 'Addresses for DNS over UDP and TCP, such as 127.0.0.1:8600.'),
  'dns-user': userFlag('DNS queries'),
  'listen-consul-urls': flag(
    parseListenUrls,
    '',
    "URLs for Consul's read API, such as http://127.0.0.1:8500.",
  ),
  'consul-user': userFlag("Consul's clients without a token"),
  'listen-xds-urls': flag(parseListenUrls, '', 'URLs for xDS, such as http://127.0.0.1:8502.'),
  'xds-user': userFlag('xDS clients'),
  'health-check-networks': flag(
    parseNetworkNames,
    '',
    'Networks in which this server may probe instances, such as 10.0.0.0/8. Without any, it runs no checks.',
  ),
  'health-check-user': flag(
    parseUser,
    '',
    'The user as whom health checks read and write, as name:password. A member needs none.',
  ),
};

/** The flags whose URLs share the TLS settings of the client port. */
export const ADAPTER_URL_FLAGS = ['listen-consul-urls', 'listen-xds-urls'] as const;

export type AdapterValues = ParsedFlags<typeof ADAPTER_FLAGS>;

/** What a member's flags say about gRPC. A stand-alone gateway has the defaults. */
export type GrpcSettings = XdsOptions['grpc'];

type Host = AdapterContext & {
  readonly role: 'member' | 'gateway';
  readonly gateway: Gateway;
  readonly identities?: Identities;
  readonly v1: V1;
  readonly metrics: Metrics;
  readonly grpc: GrpcSettings | undefined;
  readonly rate: Awaited<ReturnType<typeof openRatePolicy>>;
};

/** Binds every address that `values` name, or none. Throws `StartRefused`. */
export async function openAdapters(
  values: AdapterValues,
  host: Host,
): Promise<Pick<AdapterListener, 'close'>> {
  for (const name of ['dns-user', 'consul-user', 'xds-user', 'health-check-user'] as const) {
    const user = values[name];
    if (host.role === 'gateway' && user !== undefined && !('password' in user))
      throw misused(`--${name} needs a password in a stand-alone gateway: write name:password`);
  }
  const listeners: AdapterListener[] = [];
  const close = async (graceMs: number) => {
    await Promise.all(listeners.map((listener) => listener.close(graceMs)));
    host.registry.cache.close();
  };
  try {
    for (const [name, open] of Object.entries(ADAPTERS)) {
      const listener = await open(values, host);
      if (listener === undefined) continue;
      listeners.push(listener);
      host.log.info({ addresses: listener.addresses }, `serving ${name}`);
    }
  } catch (error) {
    await close(0);
    throw error;
  }
  return { close };
}

const NETWORK_WARNINGS = { lines: 5, periodMs: 60_000 };

/** Each resolves with `undefined` if it was not asked for. */
const ADAPTERS: Record<string, (values: AdapterValues, host: Host) => Promise<AdapterListener | undefined>> =
  {
    /** The server stands for election until it is closed. Its `addresses` are the networks. */
    'health checks': async (
      { 'health-check-networks': networks, 'health-check-user': credentials },
      host,
    ) => {
      if (networks.length === 0) return undefined;
      const { HealthChecks } = await import('@muster/registry/health-checks');
      const { probeWithin } = await import('./probe.ts');
      const { registry, clock, metrics } = host;
      const probe = probeWithin(parseNetworks(networks.join()), clock);
      const name = `${hostname()}, process ${process.pid}`;
      const { context, secretKeys } = registry;
      const checks = new HealthChecks(context, { name, probe, credentials, secretKeys });
      const help = 'Whether this server runs the health checks: 1 or 0.';
      metrics.addGauge('muster_health_check_prober', help, () => Number(checks.isElected));
      metrics.addGauge('muster_health_checks', 'Health checks that this server runs.', () => checks.size);
      return { addresses: networks, close: () => checks.close() };
    },

    /** It comes before the listeners that it works for. Its `addresses` are the networks. */
    async 'expired instances'(values, { registry, clock, log }) {
      const { 'health-check-networks': networks, 'health-check-user': credentials } = values;
      const needsAddresses = values['listen-dns'].length + values['listen-xds-urls'].length > 0;
      if (!needsAddresses && values['listen-consul-urls'].length === 0) return undefined;
      const { AdapterFallbacks } = await import('@muster/registry/fallbacks');
      const warn = throttleWarnings(log, clock, NETWORK_WARNINGS.lines, NETWORK_WARNINGS.periodMs);
      const isAllowed = networks.length > 0 ? parseNetworks(networks.join()) : () => true;
      const { resolve, ...checks } = (await import('./network.ts')).networkWithin(isAllowed, warn);
      const options = { ...checks, resolve: needsAddresses ? resolve : undefined, credentials };
      const fallbacks = new AdapterFallbacks(registry.context, registry, options);
      registry.cache.useOverlays(fallbacks);
      return { addresses: networks, close: async () => fallbacks.close() };
    },

    DNS: async ({ 'listen-dns': addresses, 'dns-user': user }, host) => {
      if (addresses.length === 0) return undefined;
      const { openDns } = await import('@muster/adapters/dns');
      const admit = (address: string, transport: 'udp' | 'tcp') =>
        host.rate?.admitQuery(address, transport) ?? true;
      const dns = await openDns({ ...host, addresses, user, admit });
      host.metrics.addCounter(
        'muster_dns_responses_total',
        'Responses to DNS queries.',
        ['transport', 'rcode'],
        () =>
          Object.entries(dns.totals).flatMap(([transport, totals]) =>
            Object.entries(totals).map(([rcode, total]): [Record<string, string>, number] => [
              { transport, rcode },
              total,
            ]),
          ),
      );
      return dns;
    },

    "Consul's API": async ({ 'listen-consul-urls': urls, 'consul-user': user }, host) => {
      if (urls.length === 0) return undefined;
      const { openConsul } = await import('@muster/adapters/consul');
      const { checks, guard } = host.gateway;
      return openConsul({
        ...host,
        urls,
        user,
        longPolls: host.v1.longPolls,
        check: checks.forReadsOn(urls),
        findCertificate: (request) => checks.findUserCertificate(request),
        guard,
      });
    },

    async xDS({ 'listen-xds-urls': urls, 'xds-user': user }, host) {
      if (urls.length === 0) return undefined;
      const { gateway, metrics, identities } = host;
      const grpc: GrpcSettings = {
        observer: metrics,
        refuse: (headers, socket) => gateway.checks.refuseCall(headers, socket),
        admit: (caller, path) => gateway.checks.admitCall(caller, path, () => false),
        ...host.grpc,
      };
      const { serveXds } = await import('@muster/adapters/xds');
      const findCertificate = (name: string) =>
        identities?.accounts.has(name) ? identities.toToken(name) : undefined;
      const xds = await serveXds({ urls, user, findCertificate, grpc }, host);
      metrics.addGauge('muster_xds_streams', 'Open xDS streams.', () => xds.stats.streams);
      const help = 'xDS responses that clients have rejected.';
      metrics.addCounter('muster_xds_nacks_total', help, [], () => [[{}, xds.stats.nacks]]);
      return xds;
    },
  };
