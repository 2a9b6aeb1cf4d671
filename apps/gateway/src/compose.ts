import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { isLoopback, KvError } from '@muster/contract';
import { assembleServer, createRuntime, type Runtime } from '@muster/daemon/assemble-server';
import { misused } from '@muster/daemon/command-line';
import { readClientLimits, readClientPolicy } from '@muster/daemon/flags';
import { openGatewayPort } from '@muster/daemon/gateway-port';
import { failStart } from '@muster/daemon/lifecycle';
import type { Logger } from '@muster/daemon/logger';
import { logLoweredLimits } from '@muster/daemon/lowered-limits';
import { openKeyFile } from '@muster/daemon/secrets-key-file';
import { MUSTER_COMMIT, MUSTER_VERSION } from '@muster/daemon/version';
import { actAs, Identities, Metrics, withScopedRecipes } from '@muster/gateway';
import { ClientPort, TlsIdentity } from '@muster/http-server';
import { type ConcurrencyApi, createConcurrency, type EtcdApi, type EtcdCallOptions } from '@muster/kv';
import { EtcdAccounts } from './etcd-accounts.ts';
import { EtcdIssuers } from './etcd-issuers.ts';
import { type GatewayFlagValues, wantsTls } from './flags.ts';
import { buildRemoteStore } from './remote-store.ts';
import { countsFor, UpstreamEtcd } from './upstream.ts';

/** The time for clients to connect elsewhere. Each client adds a millisecond, so that they do not all come at once. */
const DRAIN_MIN_MS = 500;

/** Unlike the refusal of an expired token, these refusals do not end with another login. */
const LASTING_REFUSALS = [
  'USER_EMPTY',
  'USER_NOT_FOUND',
  'PERMISSION_DENIED',
  'AUTH_FAILED',
  'AUTH_NO_PASSWORD_USER',
];
const NO_REVOCATIONS =
  'this gateway admits certificates (--trusted-ca-file), but the cluster does not tell it which keys are revoked: give it a valid login with --token-cert or --token-user, which needs the role root in front of etcd, or a list of its own with --client-crl-file';

/** Starts serving whether or not the cluster is reachable yet. If it throws, the caller must end the process. */
export async function startGateway(values: GatewayFlagValues, log: Logger) {
  const urls = values['listen-urls'];
  const limits = readClientLimits(values, { bodyBytes: 2 * values['max-request-bytes'] });
  logLoweredLimits(log, limits, countsFor);
  const runtime = createRuntime(readClientPolicy(values, urls), log, new Metrics({ member: false }));
  const { clock, metrics, budget } = runtime;
  const upstream = new UpstreamEtcd(values, clock, log);
  await upstream.poll();
  const { store, ownApi, issuers, accounts, identities } = createApis(upstream, runtime);
  const tls = loadIdentity(values, log);
  accounts.onRevoked = (keys) => tls?.revokeKeys(keys);
  accounts.onRefused = () => requireRevokedKeys(values, accounts);
  await loadUsers(values, accounts, log);
  const peerPort = await openPeerPort(values, (): Assembly => assembly);
  const assembly = await assembleServer(runtime, {
    role: 'gateway',
    tlsPorts: { client: tls },
    keyFile: openGatewayKeyFile(runtime, peerPort.entry.address),
    store,
    serverCalls: { authenticate: issuers.authenticate },
    issuers,
    ownApi,
    entry: peerPort.entry,
    identities,
    identify: (call) => issuers.findName(call),
    createConcurrency: (api) => createLocks(api, upstream, identities, runtime),
    limits,
    dashboardDir: fileURLToPath(new URL('../../dashboard/dist/', import.meta.url)),
    version: () => ({ ...upstream.version, muster: MUSTER_VERSION, commit: MUSTER_COMMIT }),
    probe: (clientUrl) => upstream.probe(clientUrl),
    inspect: async (clientUrls, call) => upstream.inspect(clientUrls, await toStoreCall(identities, call)),
    memberUrls: () => upstream.memberUrls,
    requiresLogin: () => upstream.requiresLogin,
  });
  const { registry, configs, gateway, v1, http, connectionLimiter, failReadiness, serveAdapters } = assembly;
  upstream.onConnection = () => {
    issuers.reconnected();
    accounts.reconnected();
    void loadUsers(values, accounts, log);
    registry.reconnected();
    configs.reconnected();
  };
  const port = await ClientPort.open({ urls, http, http1Only: true, tls, limits, connectionLimiter, budget });
  const adapters = await serveAdapters(values, tls);
  metrics.addGauge('muster_gateway_connections', 'Open connections of callers.', () => port.connections);
  metrics.addGauge('muster_gateway_sockets', 'Open WebSockets under /v1.', () => v1.stats().sockets);
  metrics.addGauge('muster_gateway_streams', 'Open streams and held requests.', () => v1.stats().streams);
  metrics.addGauge('muster_gateway_cluster_reachable', 'Whether the cluster answered last: 1 or 0.', () =>
    Number(upstream.reachable),
  );
  return {
    addresses: port.addresses,
    /** Fails `/readyz`, sends clients elsewhere, finishes running requests, and disconnects from the cluster. */
    async stop() {
      failReadiness();
      await delay(values['shutdown-delay']);
      await port.acceptBacklog();
      // A gateway cannot know whether its clients know others. If not, its clients have no service until it has restarted.
      const { sockets, streams } = v1.stats();
      const drained = gateway.drain(Math.min(limits.goawayJitterMs, DRAIN_MIN_MS + sockets + streams));
      const graceMs = values['shutdown-timeout'];
      await Promise.all([port.close(graceMs, values['shutdown-delay']), adapters.close(graceMs), drained]);
      await assembly.leave();
      accounts.close();
      peerPort.close();
      gateway.close();
      upstream.close();
    },
  };
}

type Assembly = Awaited<ReturnType<typeof assembleServer>>;

const openGatewayKeyFile = ({ policy, clock, log }: Runtime, address: string) =>
  openKeyFile({ server: `the gateway at ${address}`, path: policy.secretsKeyFile }, clock, log);

function openPeerPort(values: GatewayFlagValues, getAssembly: () => Assembly) {
  return openGatewayPort(
    findPeerAddress(values),
    values['advertise-peer-address'],
    async (question, askedBy) => {
      if (!(await getAssembly().gateways.isServer(askedBy))) throw new KvError('PERMISSION_DENIED');
      return getAssembly().registry.answerMember(question);
    },
  );
}

/** Others reach a gateway where its clients do. One that serves a Unix socket has only neighbours on its host. */
function findPeerAddress(values: GatewayFlagValues): string {
  const hosts = values['listen-urls'].filter((url) => /^http/.test(url)).map((url) => new URL(url).hostname);
  return (
    values['listen-peer-address'] ?? `${hosts.find((host) => !isLoopback(host)) ?? hosts[0] ?? '127.0.0.1'}:0`
  );
}

function createApis(upstream: UpstreamEtcd, { clock, log, policy }: Runtime) {
  const { store, clients, own } = buildRemoteStore(upstream, clock);
  const issuers = new EtcdIssuers(own, clients, upstream.user, policy.tokenSecret, clock);
  const accounts = new EtcdAccounts(issuers, clock, () => upstream.isMuster);
  const identities = new Identities(accounts, { clock, log, tokenFiles: policy.tokenFiles });
  return { store, ownApi: own, issuers, accounts, identities };
}

/** Returns the cluster's locks and elections, and those built on `api` for the logins that the cluster does not know. */
function createLocks(
  api: EtcdApi,
  { remote }: UpstreamEtcd,
  identities: Identities,
  { clock }: Runtime,
): ConcurrencyApi {
  const recipes = createConcurrency(api, clock);
  // Observing through ranges and watches lets the gateway charge and pace it like those.
  const observe: typeof recipes.observe = (request, options) => recipes.observe(request, options);
  return withScopedRecipes({ ...remote.concurrency, observe }, recipes, (token) => identities.covers(token));
}

/** Calling in a certificate's name takes root, which the gateway has only if it was given a user for its own work. */
const takesCertificates = (values: GatewayFlagValues): boolean =>
  values['client-cert-auth'] && (values['token-user'] || values['token-cert']) !== '';

/** Handshakes cannot wait to learn whether a key is revoked, nor adapters whether a certificate names a user. */
async function loadUsers(values: GatewayFlagValues, accounts: EtcdAccounts, log: Logger): Promise<void> {
  if (values['trusted-ca-file'] === '') return;
  await accounts.refresh().catch(async ({ code, detail }) => {
    if (code !== 'NOT_CAPABLE') return;
    if (takesCertificates(values)) log.warn({ error: detail }, 'certificates are no logins at this gateway');
    await requireRevokedKeys(values, accounts);
  });
}

/** Ends a gateway that would go on admitting a revoked certificate. A cluster that is only away is no reason for that. */
async function requireRevokedKeys(values: GatewayFlagValues, accounts: EtcdAccounts): Promise<void> {
  if (values['trusted-ca-file'] === '') return;

  try {
    await accounts.readRevokedKeys();
  } catch (error) {
    const isRefused = LASTING_REFUSALS.includes(KvError.from(error).code);
    if (isRefused && values['client-crl-file'] === '') failStart(misused(NO_REVOCATIONS));
  }
}

/** Returns the options for a call that passes none of the interceptors. */
async function toStoreCall(identities: Identities, call: EtcdCallOptions): Promise<EtcdCallOptions> {
  return identities.covers(call.token) ? (await actAs(identities, call)).call : call;
}

function loadIdentity(values: GatewayFlagValues, log: Logger): TlsIdentity | undefined {
  if (!wantsTls(values)) return undefined;
  const { 'cert-file': cert, 'key-file': key, 'trusted-ca-file': ca, 'client-crl-file': crl } = values;
  if (cert === '' || key === '') throw misused('https URLs require --cert-file and --key-file');
  const requireCertificate = values['client-cert-auth'] || ca !== '';
  if (requireCertificate && ca === '') throw misused('--client-cert-auth requires --trusted-ca-file');
  if (crl !== '' && ca === '') throw misused('--client-crl-file requires --trusted-ca-file');
  return new TlsIdentity({
    name: 'client port',
    files: { cert, key, ...(ca === '' ? {} : { ca }), ...(crl === '' ? {} : { crl }) },
    policy: {
      requireCertificate,
      admitsAnonymous: values['client-cert-optional'],
      certificateNames: takesCertificates(values),
      allowedNames: [],
      allowedHosts: [],
      cipherSuites: [],
      minVersion: 'TLSv1.2',
      maxVersion: undefined,
      trustAnyServer: false,
    },
    log,
  });
}
