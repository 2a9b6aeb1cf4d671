import { KvError } from '@muster/contract';
import type { GrpcSettings } from '@muster/daemon/adapters';
import { assembleServer } from '@muster/daemon/assemble-server';
import { ENVELOPE_BYTES, GrpcServer } from '@muster/etcd/grpc-server';
import { Identities } from '@muster/gateway';
import { createConcurrency, txnItemsMax } from '@muster/kv';
import type { Member } from '@muster/member';
import { createMemberAccounts, openKeyStore } from '../auth/member-accounts.ts';
import { memberIssuers } from '../auth/member-issuers.ts';
import { followRevokedKeys } from '../auth/revoked-keys.ts';
import { type Config, findDashboardDir } from '../config/config.ts';
import { MEMBER_VERSIONS } from '../config/version.ts';
import { openClientPorts } from './client-ports.ts';
import { COUNTS } from './count-limits.ts';
import type { MemberData } from './data.ts';
import type { OpenMember } from './member.ts';
import { ownMetrics } from './member-metrics.ts';
import { createAskMembers, queryPeers } from './other-gateways.ts';
import { openMemberKeyFile } from './secrets-key.ts';
import type { Startup } from './startup.ts';

export type Clients = Readonly<Awaited<ReturnType<typeof serveClients>>>;

/** Serves the member's API over HTTP and gRPC. `failReadiness` fails the health checks of both. */
export async function serveClients(startup: Startup, opened: OpenMember, ports: MemberData['tls']) {
  const { config, runtime, undo } = startup;
  const { member, api: local } = opened;
  const { clock, budget, metrics, log } = runtime;
  const tls = ports.client;
  void followRevokedKeys(member, local, [tls ?? [], ports.peer ?? []].flat(), config.dataDir);
  const identities = openIdentities(startup, opened);
  const askMembers = createAskMembers(local, member, (question) => assembly.registry.answerMember(question));
  const epoch = () => member.machine.epoch;
  const assembly = await assembleServer(runtime, {
    role: 'member',
    tlsPorts: ports,
    keyFile: openMemberKeyFile(startup, member),
    store: local,
    serverCalls: { askMembers },
    issuers: memberIssuers(member, local, config.tokenSecret),
    createConcurrency: (api) => createConcurrency(api, clock),
    limits: config.gateway,
    etcdJson: config.etcdJson,
    authEnabled: () => local.authEnabled,
    requiresLogin: () => local.authEnabled,
    isEnablingAuth: () => local.isEnablingAuth,
    epoch,
    identities,
    findUser: (token) => local.findUser(token) ?? identities.recall(token)?.user,
    memberUrls: () => member.machine.members().flatMap(({ clientUrls }) => clientUrls),
    memberHealth: (id) => id === member.id || member.isConnected(id),
    queryPeers: queryPeers(member),
    isLeader: () => member.isLeader,
    identify: async (call) => (local.authEnabled ? local.asUser(call, (name) => name) : undefined),
    ownMetrics: () => ownMetrics(metrics, member),
    version: () => MEMBER_VERSIONS,
    proxyPort: config.proxyPort,
    dashboardDir: findDashboardDir(config),
  });
  const { registry, gateway, v1, http, connectionLimiter } = assembly;
  undo.push(async () => gateway.close());
  undo.push(async () => void (await assembly.leave()));
  let isReady = true;
  const settings: GrpcSettings = {
    observer: metrics,
    health: () => {
      // etcd's learners refuse this call too.
      if (member.isLearner) throw new KvError('LEARNER_UNSUPPORTED');
      return isReady && !local.isEnablingAuth ? 'serving' : 'notServing';
    },
    refuse: (headers, socket) => gateway.checks.refuseCall(headers, socket),
    admit: (caller, path) => gateway.checks.admitCall(caller, path, config.isTrustedGateway),
    limits: {
      messageBytes: config.maxRequestBytes + ENVELOPE_BYTES,
      txnItems: txnItemsMax(config.maxTxnOps),
      calls: COUNTS.grpcCalls,
      ...config.grpc,
    },
  };
  // HTTP and gRPC share the locks, because a client may retry one over the other protocol.
  const { grpcApi: api, concurrency } = assembly;
  const grpc = new GrpcServer({ ...settings, api, concurrency, clock, budget, log, epoch });
  const port = await openClientPorts({ config, http, grpc, tls, connectionLimiter, budget });
  undo.push(() => port.close(0));
  const adapters = await assembly.serveAdapters(config.adapters, tls, settings);
  undo.push(() => adapters.close(0));
  const failReadiness = (): void => {
    isReady = false;
    assembly.failReadiness();
  };
  const { expectClients, leave } = assembly;
  return { registry, gateway, v1, port, adapters, failReadiness, expectClients, leave };
}

function openIdentities({ config, runtime, undo }: Startup, { member, api: local }: OpenMember): Identities {
  const { clock, log } = runtime;
  const options = { clock, log, tokenFiles: config.tokenFiles, keyStore: openKeyStore(config.dataDir, log) };
  const identities = new Identities(createMemberAccounts(member, local), options);
  undo.push(async () => identities.close());
  return identities;
}

/** Sends clients elsewhere, transfers leadership, and finishes running requests. */
export async function closeClients(config: Config, member: Member, clients: Clients): Promise<void> {
  const { gateway, port, adapters } = clients;
  const { shutdownMs, shutdownDelayMs } = config;
  const isAlone = member.machine.members().length === 1;
  // A removed member learns of no more changes, so its watches must move at once.
  const drained = gateway.drain(isAlone || member.removed ? 0 : undefined);
  await new Promise<void>((resolve) => member.transferLeadership(resolve));
  await port.acceptBacklog();
  await Promise.all([drained, port.close(shutdownMs, shutdownDelayMs), adapters.close(shutdownMs)]);
  await clients.leave();
  gateway.close();
}
