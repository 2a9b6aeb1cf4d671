/** Builds the registry and the HTTP API on an `EtcdApi`, which is a local member's or a remote cluster's. */

import { MemoryBudget, Refusals } from '@muster/admission';
import {
  createGateway,
  createV1,
  type GatewayOptions,
  type Metrics,
  OriginPolicy,
  openRatePolicy,
  type V1Deps,
} from '@muster/gateway';
import {
  ConnectionLimiter,
  connectionsThatFit,
  descriptorLimit,
  type TlsIdentity,
} from '@muster/http-server';
import { nodeClock } from '@muster/http-server/clock';
import { Registry, type RegistryOptions } from '@muster/registry';
import { type AdapterValues, type GrpcSettings, openAdapters } from './adapters.ts';
import type { ClientPolicy } from './flags.ts';
import type { Logger } from './logger.ts';
import { failingReadiness } from './readiness-gate.ts';
import { SecurePrng } from './secure-prng.ts';
import { openStaticFiles } from './static-files.ts';

/** What all parts of one server share. */
export type Runtime = Readonly<ReturnType<typeof createRuntime>>;

export function createRuntime(policy: ClientPolicy, log: Logger, metrics: Metrics) {
  const clock = nodeClock;
  const refusals = new Refusals(clock, log);
  const budget = new MemoryBudget(policy.clientBytes, refusals);
  metrics.addRefusals(() => refusals.totals);
  metrics.addLimiters(clock);
  metrics.addGauge(
    'muster_client_bytes',
    'Bytes of partial requests and unread responses.',
    () => budget.used,
  );
  return { policy, log, metrics, clock, refusals, budget, prng: new SecurePrng() };
}

type FrontendOptions = Omit<
  GatewayOptions & V1Deps & RegistryOptions,
  keyof Runtime | 'originPolicy' | 'rate' | 'registry' | 'v1' | 'staticFiles'
> & {
  /** Names the server in the response of a failing `/readyz`. */
  readonly role: 'member' | 'gateway';
  /** Returns the members' client URLs, whose web pages may call this server. */
  readonly memberUrls: () => readonly string[];
  /** The directory of the built web pages. */
  readonly dashboardDir: string;
  /** The port of a proxy on this machine, for the console's links. */
  readonly proxyPort?: number;
};

/** In the result, `http` and `connectionLimiter` are options for `ClientPort`. Closing `gateway` also closes its rate limiter. */
export async function openFrontend(runtime: Runtime, options: FrontendOptions) {
  const { policy, log, refusals } = runtime;
  const { role, memberUrls, limits } = options;
  const staticFiles = await openStaticFiles(options.dashboardDir, options.proxyPort);
  const originPolicy = new OriginPolicy({ ...policy.pages, memberUrls }, refusals);
  const rate = await openRatePolicy({ ...runtime, ...options, ...policy.rate });
  const registry = new Registry({ ...runtime, ...options });
  const shared = { ...runtime, ...options, registry, rate };
  const v1 = createV1(shared);
  const gateway = createGateway({ ...shared, originPolicy, v1, staticFiles });
  const connections = connectionsThatFit(limits.connections, descriptorLimit(), log.warn.bind(log));
  const { listener: request, fastPath, upgrade, shouldUpgrade } = gateway;
  const http = { request, fastPath, upgrade, shouldUpgrade };
  const failReadiness = (): void => {
    http.request = failingReadiness(gateway.listener, role);
  };
  const connectionLimiter = new ConnectionLimiter(connections, refusals);
  const serveAdapters = (values: AdapterValues, tls: TlsIdentity | undefined, grpc?: GrpcSettings) =>
    openAdapters(values, { ...shared, connectionLimiter, gateway, v1, tls, grpc });
  return { registry, gateway, v1, http, connectionLimiter, failReadiness, serveAdapters };
}
