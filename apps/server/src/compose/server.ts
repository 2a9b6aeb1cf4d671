/** Starts a server in three steps (data, member, clients), and stops it in reverse order. */
import { setTimeout as delay } from 'node:timers/promises';
import { idText } from '@muster/base';
import { createRuntime } from '@muster/daemon/frontend';
import { logLoweredLimits } from '@muster/daemon/lowered-limits';
import { Metrics } from '@muster/gateway';
import { nodeClock } from '@muster/http-server/clock';
import { MUSTER_VERSION } from '../config/version.ts';
import { warnBeforeQuota } from '../monitoring/quota-warning.ts';
import { slowCallLog } from '../monitoring/slow-calls.ts';
import { monitorStalls } from '../monitoring/stall-monitor.ts';
import { startAutoCompaction } from './auto-compactor.ts';
import { serveClients } from './clients.ts';
import { countsFor } from './count-limits.ts';
import { openData } from './data.ts';
import { openMember } from './member.ts';
import { addMemberMetrics } from './member-metrics.ts';
import { untilServing } from './readiness.ts';
import type { ServerOptions, Startup } from './startup.ts';

type Components = Readonly<Awaited<ReturnType<typeof open>>>;

/** A running member with its client port. */
export class Server {
  readonly #options: ServerOptions;
  readonly #components: Components;
  #stopping = false;

  private constructor(options: ServerOptions, components: Components) {
    this.#options = options;
    this.#components = components;
  }

  /** Starts the server. On failure it closes everything that it has opened. */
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
    return this.#components.member.id;
  }

  get clientAddresses(): readonly string[] {
    return this.#components.port.addresses;
  }

  /** Gives access to a program that embeds the member. */
  get inside(): Pick<Components, 'member' | 'api' | 'port'> {
    return this.#components;
  }

  /** Resolves once linearizable requests can be served. Rejects if the server stops first. */
  serving(): Promise<void> {
    return untilServing(this.#components.member, () => this.#stopping);
  }

  /**
   * Fails readiness, sends clients elsewhere, transfers leadership, finishes running requests, and then closes the
   * peer connections and the storage.
   */
  async stop(): Promise<void> {
    this.#stopping = true;
    const { config, logger } = this.#options;
    const { gateway, member, port, adapters, transport, storage, corruption, stopCompaction } =
      this.#components;
    this.#components.failReadiness();
    if (config.shutdownDelayMs > 0) await delay(config.shutdownDelayMs);
    corruption.stop();
    stopCompaction();
    this.#components.stopQuotaWarning();
    const isAlone = member.machine.members().length === 1;
    // A removed member learns of no more changes, so its watches must move at once.
    const drained = gateway.drain(isAlone || member.removed ? 0 : undefined);
    await new Promise<void>((resolve) => member.transferLeadership(resolve));
    await port.acceptBacklog();
    await Promise.all([
      drained,
      port.close(config.shutdownMs, config.shutdownDelayMs),
      adapters.close(config.shutdownMs),
    ]);
    gateway.close();
    await new Promise<void>((resolve) => member.stop(resolve));
    await new Promise<void>((resolve) => transport.close(resolve));
    await storage.close();
    this.#components.stopStallMonitor();
    logger.info({ member: idText(member.id) }, 'stopped');
  }
}

async function open(options: ServerOptions, undo: Startup['undo']) {
  const { config, logger } = options;
  const clock = nodeClock;
  const metrics = new Metrics({
    extensive: config.metrics === 'extensive',
    slowCall: {
      seconds: config.slowRequestMs / 1000,
      report: slowCallLog(clock, logger, config.slowRequestMs),
    },
  });
  const startup = { ...options, undo, runtime: createRuntime(config, logger, metrics) };
  logLoweredLimits(logger, config.gateway, countsFor);
  const data = await openData(startup);
  let served: Awaited<ReturnType<typeof serveClients>> | undefined;
  // Only a store that is founded now can have had no callers. Those of any other cannot return until it serves.
  let mayReport = data.isFounding;
  const opened = await openMember(startup, data, {
    answerGateway: async (question) => (mayReport ? served?.v1.answerMember(question) : undefined),
    onPeerRemoved: () => served?.registry.observers.expectCallers(),
  });
  const { member, api, corruption } = opened;
  addMemberMetrics(startup, data, opened);
  const stopStallMonitor = monitorStalls(clock, config.stallWarningMs, logger, metrics.registry);
  undo.push(async () => stopStallMonitor());
  const clients = await serveClients(startup, opened, data.tls.client);
  served = clients;
  const stopCompaction = startAutoCompaction(
    config.autoCompaction,
    clock,
    {
      isLeader: () => member.isLeader,
      revision: () => member.machine.currentRevision,
      compact: async (revision) => void (await api.compact({ revision }, { internal: true })),
    },
    (error) => logger.warn({ error: error.message }, 'auto compaction failed'),
  );
  const stopQuotaWarning = warnBeforeQuota(config, clock, logger, () => member.machine);
  undo.push(async () => stopQuotaWarning());
  if (!config.initialCorruptCheck) member.start();
  corruption.start();
  if (!data.isFounding) {
    clients.registry.observers.expectCallers();
    const onServing = (): void => {
      clients.registry.observers.expectCallers();
      mayReport = true;
    };
    untilServing(member, () => member.phase === 'stopping' || member.phase === 'stopped').then(
      onServing,
      () => {},
    );
  }
  const ids = { member: idText(member.id), cluster: idText(data.identity.clusterId) };
  logger.info(
    { name: config.name, ...ids, dataDir: config.dataDir, version: MUSTER_VERSION },
    'member started',
  );
  return { ...opened, ...clients, storage: data.storage, stopCompaction, stopStallMonitor, stopQuotaWarning };
}
