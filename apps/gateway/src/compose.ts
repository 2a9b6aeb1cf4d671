/** Wires the gateway out of its parts, and takes it down again in order. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ByteBudget, Prng, Refusals } from '@muster/base';
import {
  asksForRights,
  createGateway,
  createMetrics,
  createV1,
  DEFAULT_LIMITS,
  defaultClientBytes,
  type Gateway,
  type GatewayLimits,
  gatewayLimits,
  listensOnLoopback,
  openRateLimit,
  PageGuard,
} from '@muster/gateway';
import { connectionsThatFit, descriptorLimit, Places, TlsFilesRefused, TlsIdentity } from '@muster/port';
import { NodeClock } from '@muster/port/clock';
import { type FlagValues, StartRefused } from './flags.ts';
import { HttpPort } from './http-port.ts';
import type { Logger } from './logger.ts';
import { Upstream } from './upstream.ts';

/** A look at one member, for the list of members. */
const PROBE_TIMEOUT_MS = 1_000;

type Parts = {
  readonly upstream: Upstream;
  readonly gateway: Gateway;
  readonly port: HttpPort;
  readonly shutdownMs: number;
  readonly beginStop: () => void;
};

/** A running gateway. */
export class GatewayServer {
  readonly #parts: Parts;

  private constructor(parts: Parts) {
    this.#parts = parts;
  }

  get addresses(): readonly string[] {
    return this.#parts.port.addresses;
  }

  /** Serves whether or not the cluster is there yet. Throws `StartRefused`. */
  static async start(values: FlagValues, log: Logger): Promise<GatewayServer> {
    const clock = new NodeClock();
    const upstream = new Upstream(values, clock, log);
    try {
      await upstream.start();
      return new GatewayServer(await open(values, log, clock, upstream));
    } catch (error) {
      upstream.close();
      throw error;
    }
  }

  /** `/readyz` fails, clients are told to go elsewhere, running requests are answered, then the cluster is left. */
  async stop(): Promise<void> {
    const { beginStop, gateway, port, upstream, shutdownMs } = this.#parts;
    beginStop();
    await port.takeWaiting();
    await Promise.all([port.close(shutdownMs), gateway.drain()]);
    gateway.close();
    upstream.close();
  }
}

async function open(values: FlagValues, log: Logger, clock: NodeClock, upstream: Upstream): Promise<Parts> {
  const { api, concurrency } = upstream.remote;
  const limits = limitsOf(values);
  const prng = new Prng(crypto.randomUUID());
  const metrics = createMetrics({ member: false });
  const refusals = new Refusals(clock, log);
  metrics.addRefusals(() => refusals.totals);
  const budget = new ByteBudget(values['max-client-bytes'] || defaultClientBytes(), refusals);
  metrics.addGauge(
    'muster_client_bytes',
    'Bytes held for clients: requests in part, answers not taken.',
    () => budget.used,
  );
  const v1 = createV1({
    api,
    clock,
    prng,
    limits,
    budget,
    log,
    probe: async (clientUrl) => {
      try {
        await upstream.remote.direct(clientUrl).status({ timeoutMs: PROBE_TIMEOUT_MS });
        return true;
      } catch (error) {
        return asksForRights(error);
      }
    },
  });
  const rate = await openRateLimit({
    clock,
    perSecond: values['rate-limit'],
    redisUrl: values['redis-url'],
    refusals,
    log,
  });
  const gateway = createGateway({
    rate,
    api,
    concurrency,
    clock,
    prng,
    limits,
    pages: pagesOf(values, upstream, refusals),
    budget,
    metrics,
    version: () => upstream.version,
    log,
    v1,
  });
  const connections = connectionsThatFit(limits.connections, descriptorLimit(), log.warn);
  let stopping = false;
  const port = await HttpPort.open({
    urls: values['listen-urls'],
    request: (req, res) => {
      if (stopping && /^\/readyz(?:[/?]|$)/.test(req.url ?? '')) refuseReadiness(req, res);
      else gateway.listener(req, res);
    },
    upgrade: gateway.upgrade,
    tls: identityOf(values, log),
    serverOptions: gateway.serverOptions,
    places: new Places(connections, refusals),
    budget,
  });
  metrics.addGauge('muster_gateway_connections', 'Open connections of callers.', () => port.connections);
  metrics.addGauge('muster_gateway_sockets', 'Open WebSockets under /v1.', () => v1.stats().sockets);
  metrics.addGauge('muster_gateway_streams', 'Open streams and held requests.', () => v1.stats().streams);
  metrics.addGauge('muster_gateway_cluster_reachable', 'Whether the cluster answered last: 1 or 0.', () =>
    Number(upstream.reachable),
  );
  const beginStop = () => {
    stopping = true;
  };
  return { upstream, gateway, port, shutdownMs: values['shutdown-timeout'], beginStop };
}

function refuseReadiness(_req: IncomingMessage, res: ServerResponse): void {
  res.writeHead(503, { 'Content-Type': 'text/plain; charset=utf-8' });
  res.end('[-]stopping failed: this gateway is stopping\n');
}

function pagesOf(values: FlagValues, upstream: Upstream, refusals: Refusals): PageGuard {
  const rules = {
    origins: [...values.cors, ...values['allowed-origins']],
    hosts: values['host-whitelist'],
    loopbackOnly: listensOnLoopback(values['listen-urls']),
    memberUrls: () => upstream.remote.endpoints.map((url) => (/^\w+:/.test(url) ? url : `http://${url}`)),
  };
  return new PageGuard(rules, refusals);
}

function limitsOf(values: FlagValues): GatewayLimits {
  const bodyBytes = values['max-request-bytes'] * 2;
  const valueBytes = values['max-request-bytes'];
  return gatewayLimits({
    bodyBytes,
    valueBytes,
    keyBytes: Math.min(DEFAULT_LIMITS.keyBytes, valueBytes),
    txnOps: values['max-txn-ops'],
    connections: values['max-connections'],
    sockets: values['max-sockets'],
    streams: values['max-streams'],
  });
}

function identityOf(values: FlagValues, log: Logger): TlsIdentity | undefined {
  if (!values['listen-urls'].some((url) => url.startsWith('https:'))) return undefined;
  const { 'cert-file': cert, 'key-file': key, 'trusted-ca-file': ca } = values;
  if (cert === '' || key === '') throw new StartRefused('https URLs take --cert-file and --key-file', 2);
  const requireCertificate = values['client-cert-auth'];
  if (requireCertificate && ca === '')
    throw new StartRefused('--client-cert-auth takes --trusted-ca-file', 2);
  try {
    return new TlsIdentity({
      name: 'client port',
      files: { cert, key, ...(ca === '' ? {} : { ca }) },
      policy: {
        requireCertificate,
        certificateNames: false,
        allowedNames: [],
        allowedHosts: [],
        cipherSuites: [],
        minVersion: 'TLSv1.2',
        maxVersion: undefined,
        trustAnyServer: false,
      },
      log,
    });
  } catch (error) {
    if (error instanceof TlsFilesRefused) throw new StartRefused(error.message);
    throw error;
  }
}
