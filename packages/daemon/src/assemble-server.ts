/** Assembles a server: the registry, the HTTP API and the adapters, on an `EtcdApi`, which is a local member's or a remote cluster's. */

import { MemoryBudget, Refusals } from '@muster/admission';
import { Configs, createConfigWorker } from '@muster/configs';
import {
  createGateway,
  createRegistrants,
  createV1,
  findCurrentUser,
  type GatewayOptions,
  type Metrics,
  OriginPolicy,
  openRatePolicy,
  type V1Deps,
} from '@muster/gateway';
import { ConnectionLimiter, type TlsIdentity } from '@muster/http-server';
import { connectionsThatFit, descriptorLimit, nodeClock } from '@muster/process';
import { type AuditOptions, Gateways, Registry, type RegistryOptions } from '@muster/registry';
import { type AdapterValues, type GrpcSettings, openAdapters } from './adapters.ts';
import { formatExpiries, type TlsPorts } from './certificate-metrics.ts';
import type { ClientPolicy } from './flags.ts';
import { createGatewayClient, PUBLIC_KEY } from './gateway-port.ts';
import {
  chainInterceptors,
  type InterceptorParts,
  listInterceptors,
  type ServerParts,
} from './interceptors.ts';
import type { Logger } from './logger.ts';
import { failingReadiness } from './readiness-gate.ts';
import { SecurePrng } from './secure-prng.ts';
import { openStaticFiles } from './static-files.ts';
import { createReceivers } from './webhooks.ts';

export type { QueryPeers } from '@muster/registry';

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

type AssemblyOptions = Omit<
  GatewayOptions & V1Deps & RegistryOptions,
  | keyof Runtime
  | 'api'
  | 'concurrency'
  | 'originPolicy'
  | 'rate'
  | 'registry'
  | 'configs'
  | 'v1'
  | 'staticFiles'
> &
  ServerParts & {
    /** Builds the locks and elections on an API that accepts every kind of login. */
    readonly createConcurrency: (api: ServerParts['store']) => GatewayOptions['concurrency'];
    /** Returns the members' client URLs, whose web pages may call this server. */
    readonly memberUrls: () => readonly string[];
    /** Returns whether clients without credentials are refused now. Default: they are not. */
    readonly requiresLogin?: () => boolean;
    /** The directory of the built web pages. */
    readonly dashboardDir: string;
    /** The port of a proxy on this machine, for the console's links. */
    readonly proxyPort?: number;
    readonly tlsPorts?: TlsPorts;
    readonly identify: AuditOptions['identify'];
    /** A member has `isLeader` and `queryPeers`, and a stand-alone gateway has `entry` and `ownApi`. */
    readonly isLeader?: () => boolean;
  };

function addMetrics(metrics: Metrics, registry: Registry, configs: Configs): void {
  const reports = "Callers' reports on their traffic, by what became of them.";
  metrics.addCounter('muster_traffic_reports_total', reports, ['result'], () =>
    Object.entries(registry.traffic.reports).map(([result, total]) => [{ result }, total]),
  );

  const readers =
    "This server's readers of configurations, by how they stand with the value that they are to use.";
  metrics.addLabelledGauge('muster_config_readers', readers, ['state'], () =>
    Object.entries(configs.readers.countOwn()).map(([state, count]) => [{ state }, count]),
  );

  const changes = 'Changes of configurations that this server has finished, by their outcome.';
  metrics.addCounter('muster_config_changes_total', changes, ['outcome'], () =>
    [...configs.outcomes].map(([outcome, total]) => [{ outcome }, total]),
  );
}

function openWebhooks({ policy, metrics }: Runtime) {
  const totals = { accepted: 0, failed: 0 };
  const requests = "This server's requests to the addresses of --event-webhook, by their result.";
  metrics.addCounter('muster_event_webhook_requests_total', requests, ['result'], () =>
    Object.entries(totals).map(([result, total]) => [{ result }, total]),
  );
  return createReceivers(policy.webhooks, (result) => totals[result]++);
}

/** A gateway may be unable to name the user of a token that it did not hand out. The store still checks that user's change. */
function createAuthorFinder(options: AssemblyOptions): AuditOptions['identify'] {
  return (call) =>
    findCurrentUser(options, call).then(
      ({ name }) => name,
      (error) => (options.role === 'gateway' ? undefined : Promise.reject(error)),
    );
}

type Workers = Pick<InterceptorParts, 'gateways' | 'registrants'> & {
  readonly registry: Registry;
  readonly configs: Configs;
};

/** Starts what a server does in the store by itself. Returns the function that ends it. */
function startOwnWork(runtime: Runtime, { isLeader, identities }: AssemblyOptions, workers: Workers) {
  const { registry, configs, gateways, registrants } = workers;
  registry.events.record(isLeader ?? (() => gateways.isElected), openWebhooks(runtime));
  const left = new AbortController();
  registry.rollouts.drive(isLeader ?? gateways.claim, left.signal);
  registry.routing.follow(left.signal);
  configs.follow(isLeader ?? gateways.claim, left.signal);
  registry.revocations.run(registrants, isLeader ?? gateways.claim, left.signal);
  addMetrics(runtime.metrics, registry, configs);
  return () => {
    left.abort();
    identities.close();
    return Promise.all([registry.events.close(), gateways.close()]);
  };
}

/** Builds the interceptors around the store, and the registry on them. */
function openRegistry(runtime: Runtime, options: AssemblyOptions) {
  const { role, store, ownApi, identities, queryPeers: askMembers, isLeader } = options;
  const findUser = findCurrentUser.bind(undefined, options);
  const identify = createAuthorFinder(options);
  const registrants = createRegistrants(role, identities, findUser);
  /** The callers and the readers of a server that has left are about to connect to the others. */
  const expectClients = (): void => {
    registry.observers.expectCallers();
    configs.expectReaders();
  };
  const gateways = new Gateways(
    { ...runtime, api: ownApi ?? store },
    { send: createGatewayClient(), expectCallers: expectClients },
  );

  const parts = {
    ...runtime,
    ...options,
    identify,
    registrants,
    gateways,
    getRegistry: () => registry,
    getConfigs: () => configs,
  };
  const enterAt = chainInterceptors(store, listInterceptors(parts));
  const apis = {
    grpc: enterAt['observed watches'],
    registry: enterAt['gateway entry'],
    http: enterAt['compaction guard'],
    locks: enterAt.identities,
    instances: enterAt.identities,
  };

  const registry: Registry = new Registry({
    ...runtime,
    ...runtime.policy.history,
    ...options,
    users: { api: apis.http, accounts: identities.accounts, identify: findUser },
    registrants,
    identifyAuthor: identify,
    api: apis.registry,
    writeApi: apis.instances,
    allowsLanes: runtime.policy.allowsLanes,
    isMember: isLeader !== undefined,
    publicKey: PUBLIC_KEY,
    catchUp: (question) => gateways.catchUp(question, registry.routing.watch),
    async queryPeers(question) {
      const [members, others] = await Promise.all([askMembers?.(question), gateways.ask(question)]);
      return members ? [...members, ...(others ?? [])] : others;
    },
  });

  const worker = createConfigWorker(runtime.clock);
  const configs: Configs = new Configs({
    registry,
    worker,
    identify,
    announce: gateways.announce,
    isReachable: !runtime.policy.pages.loopbackOnly,
    requiresLogin: options.requiresLogin,
  });

  const leave = startOwnWork(runtime, options, { registry, configs, gateways, registrants });
  return { apis, registry, configs, gateways, expectClients, leave };
}

/**
 * In the result, `http` and `connectionLimiter` are options for `ClientPort`. Closing `gateway` also closes its rate limiter.
 * `leave` ends the server's own work in the store.
 */
export async function assembleServer(runtime: Runtime, options: AssemblyOptions) {
  const { policy, log, refusals } = runtime;
  const { role, memberUrls, requiresLogin = () => false, limits } = options;
  const staticFiles = await openStaticFiles(options.dashboardDir, options.proxyPort);
  const originPolicy = new OriginPolicy({ ...policy.pages, memberUrls, requiresLogin }, refusals);
  const rate = await openRatePolicy({ ...runtime, ...options, ...policy.rate });
  const { apis, registry, configs, gateways, expectClients, leave } = openRegistry(runtime, options);
  const concurrency = options.createConcurrency(apis.locks);
  const shared = { ...runtime, ...options, api: apis.http, concurrency, registry, configs, rate };
  const v1 = createV1(shared);
  const formatMore = formatExpiries.bind(undefined, options.tlsPorts ?? {}, registry);
  const gateway = createGateway({ ...shared, formatMore, originPolicy, v1, staticFiles });
  const connections = connectionsThatFit(limits.connections, descriptorLimit(), log.warn.bind(log));
  const { listener: request, fastPath, upgrade, shouldUpgrade } = gateway;
  const http = { request, fastPath, upgrade, shouldUpgrade };
  const failReadiness = (): void => {
    http.request = failingReadiness(gateway.listener, role);
  };
  const connectionLimiter = new ConnectionLimiter(connections, refusals);
  const serveAdapters = (values: AdapterValues, tls: TlsIdentity | undefined, grpc?: GrpcSettings) =>
    openAdapters(values, { ...shared, connectionLimiter, gateway, v1, tls, grpc });
  return {
    grpcApi: apis.grpc,
    concurrency,
    registry,
    configs,
    gateways,
    gateway,
    v1,
    http,
    connectionLimiter,
    failReadiness,
    serveAdapters,
    expectClients,
    leave,
  };
}
