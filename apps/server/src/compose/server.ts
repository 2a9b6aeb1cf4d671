/** Starts a server in three steps (data, member, clients), and stops it in reverse order. */
import { setTimeout as delay } from 'node:timers/promises';
import { idText } from '@muster/base';
import { unless } from '@muster/contract';
import { createRuntime } from '@muster/daemon/assemble-server';
import { logLoweredLimits } from '@muster/daemon/lowered-limits';
import { Metrics } from '@muster/gateway';
import type { Alarm } from '@muster/kv';
import { nodeClock } from '@muster/process';
import { MUSTER_VERSION } from '../config/version.ts';
import { warnBeforeQuota } from '../monitoring/quota-warning.ts';
import { slowCallLog } from '../monitoring/slow-calls.ts';
import { monitorStalls } from '../monitoring/stall-monitor.ts';
import { startAutoCompaction } from './auto-compactor.ts';
import { type Clients, closeClients, serveClients } from './clients.ts';
import { countsFor } from './count-limits.ts';
import { type MemberData, openData } from './data.ts';
import { type OpenMember, openMember } from './member.ts';
import { addMemberMetrics } from './member-metrics.ts';
import { startQuotaCompaction } from './quota-compactor.ts';
import { untilServing } from './readiness.ts';
import { scheduleBackups } from './scheduled-backups.ts';
import type { Startup, StartupOptions } from './startup.ts';

/** A running member with its client port. */
export type Server = Readonly<Awaited<ReturnType<typeof open>>>;

/** Starts the server. On failure it closes everything that it has opened. */
export async function startServer(options: StartupOptions): Promise<Server> {
  const undo: Startup['undo'] = [];
  try {
    return await open(options, undo);
  } catch (error) {
    for (const step of undo.reverse()) await step();
    throw error;
  }
}

async function open(options: StartupOptions, undo: Startup['undo']) {
  const { config, logger } = options;
  const startup = { ...options, undo, runtime: createRuntime(config, logger, createMetrics(options)) };
  const { clock, metrics } = startup.runtime;
  logLoweredLimits(logger, config.gateway, countsFor);
  const data = await openData(startup);
  let served: Clients | undefined;
  // Only a store that is founded now can have had no callers. Those of any other cannot return until it serves.
  let mayReport = data.isFounding;
  const opened = await openMember(startup, data, {
    answerGateway: async (question) => (mayReport ? served?.v1.answerMember(question) : undefined),
    onTick: monitorStalls(config.stallWarningMs, logger, metrics.registry),
    onPeerRemoved: () => served?.expectClients(),
  });
  const { member, transport, corruption } = opened;
  addMemberMetrics(startup, data, opened);
  const clients = await serveClients(startup, opened, data.tls);
  served = clients;
  const stopCompaction = startCompaction(startup, opened, clients);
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
    const isEnding = () => member.phase === 'stopping' || member.phase === 'stopped';
    untilServing(member, isEnding).then(onServing, () => {});
  }
  const ids = { member: idText(member.id), cluster: idText(data.identity.clusterId) };
  logger.info(
    { name: config.name, ...ids, dataDir: config.dataDir, version: MUSTER_VERSION },
    'member started',
  );
  let isStopping = false;
  const stopBackups = startBackups(startup, data, opened, clients, () => isStopping);
  return {
    ...opened,
    port: clients.port,
    /** Resolves once linearizable requests can be served. Rejects if the server stops first. */
    serving: () => untilServing(member, () => isStopping),
    /** Fails readiness, stops serving clients, and then closes the peer connections and the storage. */
    async stop(): Promise<void> {
      isStopping = true;
      clients.failReadiness();
      if (config.shutdownDelayMs > 0) await delay(config.shutdownDelayMs);
      corruption.stop();
      stopCompaction();
      stopQuotaWarning();
      const backupsStopped = stopBackups?.();
      await closeClients(config, member, clients);
      await new Promise<void>((resolve) => member.stop(resolve));
      await new Promise<void>((resolve) => transport.close(resolve));
      await backupsStopped;
      await data.storage.close();
      logger.info({ member: ids.member }, 'stopped');
    },
  };
}

function createMetrics({ config, logger }: StartupOptions): Metrics {
  const report = slowCallLog(nodeClock, logger, config.slowRequestMs);
  const slowCall = { seconds: config.slowRequestMs / 1000, report };
  return new Metrics({ extensive: config.metrics === 'extensive', slowCall });
}

function startCompaction(
  { config, logger, runtime }: Startup,
  { member }: OpenMember,
  { registry }: Clients,
): () => void {
  const { api } = registry.context;
  const internal = { internal: true };
  const target = {
    isLeader: () => member.isLeader,
    revision: () => member.machine.currentRevision,
    store: () => member.machine,
    // A client may have compacted further.
    compact: async (revision: number) =>
      void (await unless('COMPACTED', api.compact({ revision, physical: true }, internal))),
    disarm: async (alarm: Alarm) => void (await api.alarm({ action: 'deactivate', ...alarm }, internal)),
  };
  const onError = ({ message }: Error) => logger.warn({ error: message }, 'auto compaction failed');
  const stops = [startAutoCompaction(config.autoCompaction, runtime.clock, target, onError)];
  if (config.historyYieldsToQuota && config.quotaBytes > 0)
    stops.push(startQuotaCompaction(config.quotaBytes, runtime.clock, target, logger));
  return () => {
    for (const stop of stops) stop();
  };
}

function startBackups(
  { config, logger }: Startup,
  { parts }: MemberData,
  { member, api, lastBackup }: OpenMember,
  { registry }: Clients,
  isStopping: () => boolean,
) {
  const source = {
    async ready() {
      while (api.isEnablingAuth && !isStopping()) await delay(100);
      await untilServing(member, isStopping);
    },
    async *read(signal: AbortSignal) {
      // The event comes first, or the backup would be older than its store.
      await registry.events.note({
        event: { type: 'backup', action: 'scheduled', subject: config.name },
        isEtcdFeature: true,
      });
      await registry.events.flush();
      yield* parts.maintenance.backup(signal);
    },
    onKnown(timeMs: number) {
      lastBackup.timeMs = Math.max(lastBackup.timeMs, timeMs);
    },
  };
  return config.backups && scheduleBackups(config.backups, source, logger);
}
