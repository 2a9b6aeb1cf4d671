/** Wires one member out of its parts, and takes it down again in order. */

import { randomBytes } from 'node:crypto';
import { ByteBudget, hex, idText, Prng, Refusals } from '@muster/base';
import { KvError } from '@muster/contract';
import type { Logger } from '@muster/daemon/logger';
import { memberIdOf } from '@muster/disk/member-ids';
import {
  createGateway,
  createMetrics,
  createV1,
  DEFAULT_LIMITS,
  type Gateway,
  type GatewayLimits,
  gatewayLimits,
  openRateLimit,
  PageGuard,
  type RateLimit,
  type V1,
} from '@muster/gateway';
import { type ConcurrencyApi, createConcurrency } from '@muster/kv';
import type { MemberLog } from '@muster/member';
import { CorruptionMonitor, isUnfilled, type LocalApi, localApi, Member } from '@muster/member';
import { bindRefusal, connectionsThatFit, descriptorLimit, Places, tcpAddress } from '@muster/port';
import { NodeClock } from '@muster/port/clock';
import { StartRefused } from '@muster/port/start-refused';
import {
  ENVELOPE_BYTES,
  fetchClusterInfo,
  GrpcServer,
  type GrpcServerOptions,
  TcpPeerTransport,
} from '@muster/wire';
import { openAuthPorts } from '../auth/auth-ports.ts';
import { type Identity, identify, join } from '../bootstrap/bootstrap.ts';
import { checkEnvironment } from '../bootstrap/environment.ts';
import { type Config, dashboardDirOf } from '../config/config.ts';
import type { Arrival } from '../container/place.ts';
import { KeyTotal } from '../monitoring/key-total.ts';
import { featuresOf, memberMetrics, OBSERVED } from '../monitoring/member-metrics.ts';
import { slowCallLog } from '../monitoring/slow-calls.ts';
import { StallMonitor } from '../monitoring/stall-monitor.ts';
import { ETCD_CLUSTER_VERSION, ETCD_STORAGE_VERSION, ETCD_VERSION, MUSTER_VERSION } from '../version.ts';
import { AutoCompactor } from './auto-compactor.ts';
import { ClientPorts } from './client-ports.ts';
import { askOthers } from './other-gateways.ts';
import { ReadinessGate } from './readiness-gate.ts';
import { untilServing } from './ready.ts';
import { loadStatic } from './static.ts';
import type { OpenParts, OpenStorage, Storage } from './storage.ts';
import { openTls, type TlsIdentities } from './tls-identities.ts';

type ServerOptions = {
  readonly config: Config;
  readonly logger: Logger;
  readonly openStorage: OpenStorage;
  /** What must never happen did: the process is to end with this. */
  readonly onFatal: (error: Error) => void;
  /** Another process runs as this member, and this one came with a copy of its data, or with none. */
  readonly onTwin?: (reason: string) => void;
  /** This member was removed from the cluster: it is to be stopped, and not to be started again. */
  readonly onRemoved: () => void;
  /** Where the member is to look for its place in the cluster itself; default: where the flags put it. */
  readonly place?: ((arrival: Arrival) => Promise<Config>) | undefined;
};

type Parts = {
  readonly storage: Storage;
  readonly transport: TcpPeerTransport;
  readonly member: Member;
  readonly api: LocalApi;
  readonly gateway: Gateway;
  readonly readiness: ReadinessGate;
  readonly port: ClientPorts;
  readonly compactor: AutoCompactor;
  readonly corruption: CorruptionMonitor;
  readonly stalls: StallMonitor;
};

/** A running member with its client port. */
export class Server {
  readonly #options: ServerOptions;
  readonly #parts: Parts;
  #stopping = false;

  private constructor(options: ServerOptions, parts: Parts) {
    this.#options = options;
    this.#parts = parts;
  }

  /** Opens everything and starts; what was opened is closed again when something fails. */
  static async start(options: ServerOptions): Promise<Server> {
    const undo: (() => Promise<void>)[] = [];
    try {
      return new Server(options, await open(options, undo));
    } catch (error) {
      for (const step of undo.reverse()) await step();
      throw error;
    }
  }

  get memberId(): bigint {
    return this.#parts.member.id;
  }

  get clientAddresses(): readonly string[] {
    return this.#parts.port.addresses;
  }

  /** For a program that has the member within itself. */
  get inside(): Pick<Parts, 'member' | 'api' | 'port'> {
    return this.#parts;
  }

  /** Resolves once linearizable requests can be answered. Rejects when the server is stopped before. */
  serving(): Promise<void> {
    return untilServing(this.#parts.member, () => this.#stopping);
  }

  /**
   * Stops in order: not ready any more, clients told to go elsewhere, leadership handed over, running requests
   * answered, then peers, log and engine closed.
   */
  async stop(): Promise<void> {
    this.#stopping = true;
    const { config, logger } = this.#options;
    const { readiness, gateway, member, port, transport, storage, compactor, corruption, stalls } =
      this.#parts;
    readiness.close();
    corruption.stop();
    compactor.stop();
    const isAlone = member.machine.members().length === 1;
    const drained = gateway.drain(isAlone ? 0 : undefined);
    await new Promise<void>((resolve) => member.handOver(resolve));
    await port.takeWaiting();
    await Promise.all([drained, port.close(config.shutdownMs)]);
    gateway.close();
    await new Promise<void>((resolve) => member.stop(resolve));
    await new Promise<void>((resolve) => transport.close(resolve));
    await storage.close();
    stalls.stop();
    logger.info({ member: idText(member.id) }, 'stopped');
  }
}

async function open(options: ServerOptions, undo: (() => Promise<void>)[]): Promise<Parts> {
  const { config, logger, onFatal } = options;
  const clock = new NodeClock();
  const prng = new Prng(hex(randomBytes(16)));
  const metrics = createMetrics({
    extensive: config.metrics === 'extensive',
    slowCall: {
      seconds: config.slowRequestMs / 1000,
      report: slowCallLog(clock, logger, config.slowRequestMs),
    },
  });
  const refusals = new Refusals(clock, logger);
  metrics.addRefusals(() => refusals.totals);
  const budget = new ByteBudget(config.clientBytes, refusals);
  metrics.addGauge(
    'muster_client_bytes',
    'Bytes held for clients: requests in part, answers not taken.',
    () => budget.used,
  );
  let logBytes = 0;
  const storage = await options.openStorage(config, logger, {
    onLogSync: (seconds, bytes) => {
      metrics.observe('etcd_disk_wal_fsync_duration_seconds', seconds);
      logBytes += bytes;
    },
    onEngineCommit: (seconds) => metrics.observe('etcd_disk_backend_commit_duration_seconds', seconds),
    onImageSync: (seconds) => metrics.observe('etcd_snap_fsync_duration_seconds', seconds),
  });
  undo.push(() => storage.close());
  const tls = openTls(config, logger);
  const ask = (url: string) => fetchClusterInfo(url, { clock, tls: tls.peer });
  const isKnown = storage.identity !== undefined;
  const placed = (await options.place?.({ config, isKnown, ask, log: logger })) ?? config;
  let start = await identify(placed, storage.identity, ask, (text) => logger.warn(text));
  const { identity } = start;
  const parts = await storage.open(identity, config.name);
  await defragmentAtStart(parts, config.bootDefragBytes, logger);
  // Joining was cut short before the others had sent anything.
  if (start.founding.length === 0 && !start.joining && isUnfilled(parts.engine)) {
    start = await join(placed, ask, identity);
  }
  if (parts.place.isCopy) {
    logger.warn(
      { dataDir: config.dataDir },
      'the data directory is a copy, which may have forgotten writes: unless another member leads, clients are told to read again',
    );
  }
  const authPorts = await openAuthPorts(config.auth, memberLog(logger), refusals);
  let member: Member | undefined;
  let answerGateway: V1['answerMember'] | undefined;
  const epochs = () => member?.machine.epochs ?? [];
  const isNewcomer = parts.place.isCopy || start.joining !== undefined;
  const transport = await openTransport(options, {
    ...{ clock, prng, identity, tls, metrics, epochs, isNewcomer },
    storage: parts,
  });
  undo.push(() => new Promise((resolve) => transport.close(resolve)));
  member = new Member({
    id: identity.memberId,
    clusterId: identity.clusterId,
    name: config.name,
    clientUrls: config.advertiseClientUrls,
    initialMembers: start.founding,
    ...(start.joining && { joining: start.joining }),
    forceNewCluster: config.membership.forceNewCluster,
    isCopy: parts.place.isCopy,
    onCopySettled: () => void parts.place.settle(),
    membership: {
      strictReconfigCheck: config.membership.strictReconfig,
      learnersMax: config.membership.maxLearners,
      // etcd leaves the cluster's token out of ids that are given at run time.
      memberIdOf: (peerUrls, unixSeconds) => memberIdOf(peerUrls, String(unixSeconds)),
      unixSeconds: () => Math.floor(Date.now() / 1000),
    },
    tokenTtlSeconds: config.auth.tokenTtlSeconds,
    heartbeatMs: config.heartbeatMs,
    electionMs: config.electionMs,
    quotaBytes: config.quotaBytes,
    watchProgressMs: config.watchProgressMs,
    slowApplyMs: config.slowApplyMs,
    observe: (what, value) => metrics.observe(OBSERVED[what], value),
    limits: {
      requestBytesMax: config.maxRequestBytes,
      proposalBatchBytesMax: Math.max(PROPOSAL_BATCH_BYTES, config.maxRequestBytes),
      txnOpsMax: config.maxTxnOps,
      logEntriesMax: config.snapshotCount,
      logCatchUpEntries: config.snapshotCatchUpEntries,
    },
    clock,
    prng: new Prng(hex(randomBytes(16))),
    engine: parts.engine,
    wal: parts.wal,
    walContents: parts.walContents,
    transport,
    snapshots: parts.snapshots,
    log: memberLog(logger),
    answerGateway: (question) => answerGateway?.(question),
    onFatal,
    onRemoved: options.onRemoved,
  });
  await checkEnvironment(config, identity.memberId, member.machine.members());
  const stalls = new StallMonitor(clock, config.stallWarningMs, (stalledMs) =>
    logger.warn({ stalledMs: Math.round(stalledMs) }, 'the event loop stood still'),
  );
  undo.push(async () => stalls.stop());
  const api = localApi(member, {
    version: ETCD_VERSION,
    storageVersion: ETCD_STORAGE_VERSION,
    quotaBytes: config.quotaBytes,
    upkeep: parts.upkeep,
    auth: authPorts,
  });
  const corruption = new CorruptionMonitor(member, {
    periodicMs: config.corruptCheckMs,
    compactionMs: config.compactHashCheckMs,
    log: memberLog(logger),
  });
  if (config.initialCorruptCheck) await checkCorruption(member, corruption, undo);
  const { quotaBytes } = config;
  metrics.addSource(
    memberMetrics({ member, engine: parts.engine, transport, quotaBytes, logBytes: () => logBytes }),
  );
  const keys = new KeyTotal(api, clock);
  metrics.addGauge('etcd_debugging_mvcc_keys_total', 'Keys in the store.', () => keys.read());
  const memberUrls = () => member.machine.members().flatMap(({ clientUrls }) => clientUrls);
  const pages = new PageGuard({ ...config.pages, memberUrls }, refusals);
  const rate = await openRateLimit({
    clock,
    ...config.rate,
    userOf: (token) => api.userOf(token),
    refusals,
    log: logger,
  });
  undo.push(async () => rate?.close());
  // One for both doors: a client's second try may come through the other.
  const concurrency = createConcurrency(api, clock);
  const gateway = await openGateway(options, {
    rate,
    api,
    concurrency,
    member,
    transport,
    clock,
    prng,
    stalls,
    metrics,
    pages,
    budget,
    onQuestion: (answer) => {
      answerGateway = answer;
    },
  });
  const readiness = new ReadinessGate(gateway.listener);
  const health = (): 'serving' | 'notServing' => {
    // As etcd's learners, which answer next to nothing.
    if (member.isLearner) throw new KvError('LEARNER_UNSUPPORTED');
    return readiness.closed ? 'notServing' : 'serving';
  };
  const grpc = openGrpc(options, {
    api,
    concurrency,
    member,
    clock,
    health,
    metrics,
    pages,
    budget,
    rate,
  });
  const connections = connectionsThatFit(config.gateway.connections, descriptorLimit(), (fields, text) =>
    logger.warn(fields, text),
  );
  const port = await ClientPorts.open({
    config,
    door: {
      request: readiness.listener,
      upgrade: gateway.upgrade,
      shouldUpgrade: gateway.serverOptions.shouldUpgradeCallback,
    },
    grpc,
    tls: tls.client,
    places: new Places(connections, refusals),
    budget,
  });
  undo.push(() => port.close(0));
  const compactor = new AutoCompactor(
    config.autoCompaction,
    clock,
    {
      isLeader: () => member.isLeader,
      revision: () => member.machine.currentRevision,
      compact: async (revision) => void (await api.compact({ revision }, { internal: true })),
    },
    (error) => logger.warn({ error: error.message }, 'auto compaction failed'),
  );
  if (!config.initialCorruptCheck) member.start();
  corruption.start();
  const ids = { member: idText(identity.memberId), cluster: idText(identity.clusterId) };
  logger.info(
    { name: config.name, ...ids, dataDir: config.dataDir, version: MUSTER_VERSION },
    'member started',
  );
  return { storage, transport, member, api, gateway, readiness, port, compactor, corruption, stalls };
}

/** etcd's `--bootstrap-defrag-threshold-megabytes`; 0 bytes is never. */
async function defragmentAtStart(
  { engine, upkeep }: OpenParts,
  bytes: number,
  logger: Logger,
): Promise<void> {
  const { total, inUse } = engine.size();
  if (bytes === 0 || total - inUse < bytes) return;
  try {
    await upkeep.defragment();
    logger.info({ bytesBefore: total, bytesAfter: engine.size().total }, 'defragmented at the start');
  } catch (error) {
    logger.warn({ error: String(error) }, 'the defragmentation at the start failed');
  }
}

/** Before any client is let in. The others are asked over the member's own connections, so that it has to run. */
async function checkCorruption(
  member: Member,
  corruption: CorruptionMonitor,
  undo: (() => Promise<void>)[],
): Promise<void> {
  undo.push(() => new Promise((resolve) => member.stop(resolve)));
  member.start();
  try {
    await corruption.checkInitial();
  } catch (error) {
    throw new StartRefused(error instanceof KvError ? (error.detail ?? error.message) : String(error));
  }
}

const PROPOSAL_BATCH_BYTES = 4 * 1024 * 1024;

async function openTransport(
  { config, logger, onTwin }: ServerOptions,
  parts: {
    readonly clock: NodeClock;
    readonly prng: Prng;
    readonly identity: Identity;
    readonly storage: OpenParts;
    readonly tls: TlsIdentities;
    readonly metrics: ReturnType<typeof createMetrics>;
    readonly epochs: () => readonly bigint[];
    readonly isNewcomer: boolean;
  },
): Promise<TcpPeerTransport> {
  const listen = config.listenPeerUrls.map((url) => ({ ...tcpAddress(url), tls: url.startsWith('https:') }));
  try {
    return await TcpPeerTransport.listen({
      clusterId: parts.identity.clusterId,
      id: parts.identity.memberId,
      serverVersion: MUSTER_VERSION,
      epochs: parts.epochs,
      listen,
      clock: parts.clock,
      prng: parts.prng,
      snapshots: parts.storage.snapshotFiles,
      ...(parts.tls.peer && { tls: parts.tls.peer }),
      // Whose own data it is goes on, and says so: it may be the other process that is wrong.
      ...(parts.isNewcomer && onTwin && { onTwin }),
      onRoundTrip: (peer, ms) => parts.metrics.observeRoundTrip(idText(peer), ms / 1000),
      log: logger,
    });
  } catch (error) {
    const { address, port } = error as { address?: string; port?: number };
    throw bindRefusal(error, {
      host: address ?? listen[0]?.host ?? '',
      port: port ?? listen[0]?.port ?? 0,
    });
  }
}

async function openGateway(
  { config, logger }: ServerOptions,
  parts: {
    readonly api: LocalApi;
    readonly concurrency: ConcurrencyApi;
    readonly member: Member;
    readonly transport: TcpPeerTransport;
    readonly clock: NodeClock;
    readonly prng: Prng;
    readonly stalls: StallMonitor;
    readonly metrics: ReturnType<typeof createMetrics>;
    readonly pages: PageGuard;
    readonly budget: ByteBudget;
    readonly rate: RateLimit | undefined;
    /** Who answers the gateways of other members from now on. */
    readonly onQuestion: (answer: V1['answerMember']) => void;
  },
): Promise<Gateway> {
  const { api, member, transport, clock, prng, stalls, metrics, pages, budget } = parts;
  const limits = gatewayLimits(limitsOf(config));
  stalls.register(metrics.registry);
  metrics.identify({
    serverId: idText(member.id),
    serverVersion: ETCD_VERSION,
    clusterVersion: ETCD_CLUSTER_VERSION.replace(/\.\d+$/, ''),
    runtimeVersion: process.version,
    features: featuresOf(config),
  });
  const v1 = createV1({
    api,
    clock,
    prng,
    limits,
    budget,
    log: logger,
    memberHealth: (id) => id === member.id || transport.connectedForMs(id) !== undefined,
    askOthers: askOthers(member, transport),
  });
  parts.onQuestion(v1.answerMember);
  return createGateway({
    api,
    authEnabled: () => api.authEnabled,
    concurrency: parts.concurrency,
    clock,
    prng,
    limits,
    pages,
    budget,
    rate: parts.rate,
    etcdJson: config.etcdJson,
    metrics,
    version: () => ({ server: ETCD_VERSION, cluster: ETCD_CLUSTER_VERSION, storage: ETCD_STORAGE_VERSION }),
    staticFiles: await loadStatic(dashboardDirOf(config)),
    log: logger,
    v1,
  });
}

/** Health checks are free. */
function admission(rate: RateLimit): NonNullable<GrpcServerOptions['admit']> {
  return ({ source, token }, path) =>
    path.startsWith('/grpc.health.') || rate.take({ address: source, token }, path).ok;
}

function openGrpc(
  { config, logger }: ServerOptions,
  parts: {
    readonly api: LocalApi;
    readonly concurrency: ConcurrencyApi;
    readonly member: Member;
    readonly clock: NodeClock;
    readonly health: () => 'serving' | 'notServing';
    readonly metrics: ReturnType<typeof createMetrics>;
    readonly pages: PageGuard;
    readonly budget: ByteBudget;
    readonly rate: RateLimit | undefined;
  },
): GrpcServer {
  const { maxConcurrentStreams, keepAliveMinMs, keepAliveIntervalMs, keepAliveTimeoutMs } = config.grpc;
  return new GrpcServer({
    api: parts.api,
    concurrency: parts.concurrency,
    clock: parts.clock,
    health: parts.health,
    refuse: (headers, socket) => parts.pages.refuseOrigin(headers, socket),
    ...(parts.rate && { admit: admission(parts.rate) }),
    epoch: () => parts.member.machine.epoch,
    budget: parts.budget,
    limits: {
      messageBytes: config.maxRequestBytes + ENVELOPE_BYTES,
      concurrentStreams: maxConcurrentStreams,
      keepAliveMinMs,
      keepAlivePingMs: keepAliveIntervalMs,
      keepAliveTimeoutMs,
    },
    observer: parts.metrics,
    log: logger,
  });
}

/** The gateway's limits out of the flags; those that no flag names follow from those that one does. */
export function limitsOf(config: Config): Partial<GatewayLimits> {
  const { gateway, maxRequestBytes, maxTxnOps } = config;
  const valueBytes = Math.min(maxRequestBytes, gateway.bodyBytes);
  return {
    ...gateway,
    valueBytes,
    keyBytes: Math.min(DEFAULT_LIMITS.keyBytes, valueBytes),
    outFrameBytes: Math.min(DEFAULT_LIMITS.outFrameBytes, gateway.bufferedBytes),
    txnOps: maxTxnOps,
  };
}

/** The logger as the member's port. */
function memberLog(logger: Logger): MemberLog {
  return (level, text, fields) => {
    if (fields === undefined) logger[level](text);
    else logger[level](fields, text);
  };
}
