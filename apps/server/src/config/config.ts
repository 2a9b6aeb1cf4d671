import { fileURLToPath } from 'node:url';
import { goDurationMs, orElse } from '@muster/base';
import type { AdapterValues } from '@muster/daemon/adapters';
import { readClientLimits, readClientPolicy } from '@muster/daemon/flags';
import { defaultDataDir } from '@muster/disk/default-path';
import type { GrpcLimits } from '@muster/etcd/grpc-server';
import { DEFAULT_LIMITS, type GatewayLimits } from '@muster/gateway';
import { StartRefused } from '@muster/process';
import { BadValue, parseUnsigned } from '@muster/process/flag-values';
import type { ServerCommandLine } from './command-line.ts';
import { readTlsConfig } from './config-tls.ts';
import { CLIENT_URL_FLAGS, FLAGS } from './flag-table.ts';
import { parseUrls } from './flag-values.ts';
import { flagsRefused } from './help.ts';

/** A member's validated configuration. Times are in milliseconds and sizes in bytes. */
export type Config = Readonly<ReturnType<typeof buildConfig>>;

export type AutoCompaction =
  | { readonly mode: 'off' }
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  | { readonly mode: 'revision'; readonly retentionRevisions: number };

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const QUOTA_DEFAULT = 2 * GIB;
const QUOTA_HIGH = 8 * GIB;
const RETENTION_DEFAULT_MS = 8 * 3_600_000;
/** The largest value of an HTTP/2 setting. */
const STREAMS_MAX = 2 ** 32 - 1;
const ELECTION_MAX_MS = 50_000;
const REQUEST_BYTES_HIGH = 10 * 2 ** 20;
/** A request must fit into one frame of the peer transport. */
const REQUEST_BYTES_MAX = 32 * 2 ** 20;

/** Checks the flags against each other, in etcd's order and wording. Throws `StartRefused`; adds to `warnings`. */
export function buildConfig(line: ServerCommandLine, warnings: string[] = []) {
  const { values } = line;
  checkUrls(line);
  checkBootstrap(line);
  checkTimes(values['heartbeat-interval'], values['election-timeout']);
  checkSizes(line, warnings);
  return {
    name: values.name,
    dataDir: values['data-dir'] || defaultDataDir(values.name),
    listenPeerUrls: values['listen-peer-urls'],
    /** By default the WAL is inside the data directory. */
    walDir: values['wal-dir'] || undefined,
    listenClientUrls: values['listen-client-urls'],
    /** If any are given, they serve HTTP and `listenClientUrls` serve only gRPC. */
    listenClientHttpUrls: values['listen-client-http-urls'],
    listenMetricsUrls: values['listen-metrics-urls'],
    socketReusePort: values['socket-reuse-port'],
    /** `undefined` where no URL needs it. */
    clientTls: readTlsConfig(line, 'client', warnings),
    peerTls: readTlsConfig(line, 'peer', warnings),
    advertiseClientUrls: values['advertise-client-urls'],
    advertisePeerUrls: values['initial-advertise-peer-urls'],
    /** Maps each member's name to its sorted peer URLs. */
    initialCluster: parseInitialCluster(line),
    /** If set, DNS records replace `initialCluster`. */
    discoverySrv: readDiscovery(line),
    initialClusterState: values['initial-cluster-state'],
    /** Only an explicit `--initial-cluster-state=new` lets a majority found the cluster, as it does in etcd. */
    awaitsAllFounders: !line.given.has('initial-cluster-state') || values['initial-cluster-state'] !== 'new',
    initialClusterToken: values['initial-cluster-token'],
    membership: {
      strictReconfig: values['strict-reconfig-check'],
      maxLearners: values['max-learners'],
      /** Starts a one-member cluster from this member's data. */
      forceNewCluster: values['force-new-cluster'],
    },
    heartbeatMs: values['heartbeat-interval'],
    electionMs: values['election-timeout'],
    snapshotCount: values['snapshot-count'],
    snapshotCatchUpEntries: Math.min(values['snapshot-catchup-entries'], values['snapshot-count']),
    /** 0 disables the quota. */
    quotaBytes: checkQuota(values['quota-backend-bytes'], warnings),
    /** The data file is defragmented at the start if this many bytes are free. 0 disables that. */
    bootDefragBytes: values['bootstrap-defrag-threshold-megabytes'] * MIB,
    maxTxnOps: values['max-txn-ops'],
    maxRequestBytes: values['max-request-bytes'],
    watchProgressMs: values['watch-progress-notify-interval'],
    autoCompaction: parseAutoCompaction(values['auto-compaction-mode'], values['auto-compaction-retention']),
    /** Whether history is also compacted before it fills the quota. A retention that is given holds whatever it costs, as in etcd. */
    historyYieldsToQuota: values['auto-compaction-retention'] === '',
    auth: readAuth(line),
    adminUser: readAdminUser(line),
    backups: readBackupSchedule(line, warnings),
    isTrustedGateway: values['trusted-gateways'],
    grpc: readGrpcLimits(line),
    ...readCorruptionChecks(line, warnings),
    metrics: values.metrics,
    ...readClientPolicy(values, [...values['listen-client-urls'], ...values['listen-client-http-urls']]),
    /** Whether etcd's JSON is served. */
    etcdJson: values['enable-grpc-gateway'],
    gateway: readGatewayLimits(line),
    adapters: values as AdapterValues,
    proxyPort: values['local-proxy'],
    dashboardDir: values['dashboard-dir'] || undefined,
    ...readLogging(line),
    shutdownMs: values['shutdown-timeout'],
    shutdownDelayMs: values['shutdown-delay'],
  };
}

function readGatewayLimits({ values, given }: ServerCommandLine): GatewayLimits {
  // A JSON body is larger than its request, because base64 adds a third.
  const bodyBytes = given.has('max-body-bytes')
    ? values['max-body-bytes']
    : Math.max(values['max-body-bytes'], 2 * values['max-request-bytes']);
  return readClientLimits(values, {
    subscriptionsPerSocket: values['max-subscriptions'],
    frameBytes: values['max-frame-bytes'],
    bodyBytes,
    headerBytes: values['max-header-bytes'],
    bufferedBytes: values['max-buffered-bytes'],
    headersTimeoutMs: values['headers-timeout'],
    requestTimeoutMs: values['body-timeout'],
    heartbeatMs: values['socket-heartbeat-interval'],
    // This has no flag, and must fit within the limit that has one.
    outFrameBytes: Math.min(DEFAULT_LIMITS.outFrameBytes, values['max-buffered-bytes']),
  });
}

function readAuth({ values }: ServerCommandLine) {
  return {
    /** The unparsed value of `--auth-token`. */
    token: values['auth-token'],
    tokenTtlSeconds: values['auth-token-ttl'],
    bcryptCost: checkBcryptCost(values['bcrypt-cost']),
    legacy: values['legacy-auth'],
  };
}

function readAdminUser({ values }: ServerCommandLine): string | undefined {
  if (values['admin-user'] === '' || values['client-cert-auth']) return values['admin-user'] || undefined;
  throw flagsRefused('--admin-user needs --client-cert-auth, because that user logs in by certificate');
}

function readBackupSchedule({ values, given }: ServerCommandLine, warnings: string[]) {
  const { 'backup-dir': directory, 'backup-interval': intervalMs, 'backup-retention': retention } = values;
  if (directory !== '') return { directory, intervalMs, retention };
  if (given.has('backup-interval') || given.has('backup-retention'))
    warnings.push('no backups are saved, because --backup-dir is not set');
  return undefined;
}

function readDiscovery({ values }: ServerCommandLine) {
  const domain = values['discovery-srv'];
  return domain === '' ? undefined : { domain, name: values['discovery-srv-name'] };
}

function readGrpcLimits({ values }: ServerCommandLine): Partial<GrpcLimits> {
  return {
    concurrentStreams: Math.min(values['max-concurrent-streams'], STREAMS_MAX),
    keepAliveMinMs: values['grpc-keepalive-min-time'],
    keepAlivePingMs: values['grpc-keepalive-interval'],
    keepAliveTimeoutMs: values['grpc-keepalive-timeout'],
  };
}

/** Reads the two feature gates that have an effect, and warns about the others. */
function readCorruptionChecks({ values, given }: ServerCommandLine, warnings: string[]) {
  const gates = values['feature-gates'];
  const pairs = [
    ['InitialCorruptCheck', 'experimental-initial-corrupt-check'],
    ['CompactHashCheck', 'experimental-compact-hash-check-enabled'],
  ] as const;
  for (const name of gates.keys()) {
    if (pairs.every(([gate]) => gate !== name)) warnings.push(`feature ${name} has no effect here`);
  }
  for (const [gate, flag] of pairs) {
    if (!gates.has(gate) || !given.has(flag)) continue;
    throw flagsRefused(
      `cannot specify both flags: --${flag} and --feature-gates=${gate}=..., at the same time`,
    );
  }
  const [initial, compactHash] = pairs.map(([gate, flag]) => gates.get(gate) ?? values[flag]);
  return {
    /** The interval between comparisons of the members' data. 0 disables them. */
    corruptCheckMs: values['corrupt-check-time'],
    /** The interval between comparisons of compaction hashes. 0 disables them. */
    compactHashCheckMs: compactHash ? values['compact-hash-check-time'] : 0,
    /** Compare with the other members before serving. */
    initialCorruptCheck: initial ?? false,
  };
}

function readLogging({ values }: ServerCommandLine) {
  return {
    logLevel: values['log-level'] === 'panic' ? 'fatal' : values['log-level'],
    logFormat: values['log-format'],
    /** `stderr`, `stdout`, or paths of files. */
    logOutputs: parseLogOutputs(values['log-outputs']),
    stallWarningMs: values['stall-warning'],
    slowApplyMs: values['warning-apply-duration'],
    slowRequestMs: values['warning-unary-request-duration'],
  } as const;
}

function parseLogOutputs(names: readonly string[]): readonly string[] {
  const outputs = names.map((name) => (name === 'default' ? 'stderr' : name));
  if (names.includes('default') && names.length > 1) {
    throw flagsRefused(`multi logoutput for "default" is not supported yet`);
  }
  if (outputs.includes('systemd/journal')) {
    throw flagsRefused(
      '--log-outputs=systemd/journal is not supported; expected stderr, which systemd keeps too',
    );
  }
  return outputs.length === 0 ? ['stderr'] : [...new Set(outputs)];
}

function checkUrls({ values, given }: ServerCommandLine): void {
  const bound = [...values['listen-peer-urls'], ...CLIENT_URL_FLAGS.flatMap((name) => values[name])];
  for (const url of bound) checkBindUrl(url);
  for (const url of [...values['listen-peer-urls'], ...values['initial-advertise-peer-urls']]) {
    if (/^https?:/.test(url)) continue;
    throw new StartRefused(
      `${url}: peers are not served on unix sockets; expected http://host:port or https://host:port`,
    );
  }
  if (given.has('listen-client-urls') && !given.has('advertise-client-urls')) {
    throw flagsRefused('--advertise-client-urls is required when --listen-client-urls is set explicitly');
  }
}

/** Refuses unsupported and conflicting ways to bootstrap. */
function checkBootstrap({ values, given }: ServerCommandLine): void {
  if (values.proxy !== 'off') {
    throw flagsRefused(
      `--proxy=${values.proxy} is not supported: the v2 proxy is gone; expected --proxy=off`,
    );
  }
  if (values['discovery-srv'] !== '' && given.has('initial-cluster')) {
    throw flagsRefused(
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery" or "discovery-srv"',
    );
  }
}

function checkBindUrl(url: string): void {
  if (url.startsWith('unix')) return;
  const host = url.replace(/^[^:]*:\/\//, '').replace(/:\d+$/, '');
  const isIp = host.startsWith('[') || /^\d{1,3}(\.\d{1,3}){3}$/.test(host);
  if (host !== 'localhost' && !isIp) throw flagsRefused(`expected IP in URL for binding (${url})`);
}

function checkTimes(heartbeatMs: number, electionMs: number): void {
  if (heartbeatMs === 0) throw flagsRefused('--heartbeat-interval must be >0 (set to 0ms)');
  if (electionMs === 0) throw flagsRefused('--election-timeout must be >0 (set to 0ms)');
  if (5 * heartbeatMs > electionMs) {
    throw flagsRefused(
      `--election-timeout[${electionMs}ms] should be at least as 5 times as --heartbeat-interval[${heartbeatMs}ms]`,
    );
  }
  if (electionMs > ELECTION_MAX_MS) {
    throw flagsRefused(
      `--election-timeout[${electionMs}ms] is too long, and should be set less than ${ELECTION_MAX_MS}ms`,
    );
  }
}

function checkSizes({ values }: ServerCommandLine, warnings: string[]): void {
  const requestBytes = values['max-request-bytes'];
  if (requestBytes === 0 || requestBytes > REQUEST_BYTES_MAX) {
    throw flagsRefused(
      `--max-request-bytes must be between 1 and ${REQUEST_BYTES_MAX} (set to ${requestBytes})`,
    );
  }
  if (requestBytes > REQUEST_BYTES_HIGH) {
    warnings.push(
      `--max-request-bytes ${requestBytes} is above the recommended maximum of ${REQUEST_BYTES_HIGH}`,
    );
  }
  if (values['max-txn-ops'] === 0) throw flagsRefused('--max-txn-ops must be >0 (set to 0)');
  if (values['snapshot-count'] === 0) throw flagsRefused('--snapshot-count must be >0 (set to 0)');
  if (values['data-dir'].includes('\0')) throw flagsRefused('--data-dir must be a path');
  if (values.name === '' || /[=,/\0]/.test(values.name)) {
    throw flagsRefused(
      `--name must be a text without "=", "," and "/" (set to ${JSON.stringify(values.name)})`,
    );
  }
}

/** An invalid cost falls back to the default, as in etcd. */
function checkBcryptCost(cost: number): number {
  return cost >= 4 && cost <= 31 ? cost : 10;
}

function checkQuota(bytes: number, warnings: string[]): number {
  if (bytes > QUOTA_HIGH) {
    warnings.push(`--quota-backend-bytes ${bytes} is above the recommended maximum of ${QUOTA_HIGH}`);
  }
  if (bytes === 0) return QUOTA_DEFAULT;
  return Math.max(0, bytes);
}

/** As in etcd, a member with a name of its own takes the default `--initial-cluster` to mean itself alone. */
function parseInitialCluster({ values }: ServerCommandLine): ReadonlyMap<string, readonly string[]> {
  const text = values['initial-cluster'];
  if (text === FLAGS['initial-cluster'].fallback && values.name !== FLAGS.name.fallback) {
    return new Map([[values.name, values['initial-advertise-peer-urls']]]);
  }
  const cluster = new Map<string, string[]>();
  // etcd ignores surplus commas in this list, though not in others.
  for (const pair of text.split(',').filter((part) => part !== '')) {
    const equals = pair.indexOf('=');
    const name = equals < 0 ? pair.trim() : pair.slice(0, equals).trim();
    const url = equals < 0 ? '' : pair.slice(equals + 1);
    try {
      cluster.set(name, [...(cluster.get(name) ?? []), ...parseUrls(url)].sort());
    } catch (error) {
      if (!(error instanceof BadValue)) throw error;
      throw new StartRefused(`error setting up initial cluster: ${error.message}`);
    }
  }
  return cluster;
}

function parseAutoCompaction(mode: string, retention: string): AutoCompaction {
  if (mode !== 'periodic' && mode !== 'revision') {
    throw flagsRefused(`unknown auto-compaction-mode "${mode}"`);
  }
  if (retention === '') return { mode: 'periodic', retentionMs: RETENTION_DEFAULT_MS };
  const whole = orElse(() => parseUnsigned(retention), undefined);
  if (whole === 0) return { mode: 'off' };
  if (mode === 'revision') {
    if (whole !== undefined) return { mode, retentionRevisions: whole };
    throw new StartRefused(
      `error parsing CompactionRetention: expected a number of revisions, got "${retention}"`,
    );
  }
  if (whole !== undefined) return { mode, retentionMs: whole * 3_600_000 };
  const retentionMs = goDurationMs(retention);
  if (retentionMs === undefined || retentionMs < 0) {
    throw new StartRefused(`error parsing CompactionRetention: time: invalid duration "${retention}"`);
  }
  return retentionMs === 0 ? { mode: 'off' } : { mode, retentionMs };
}

/** Defaults to the dashboard that was built with this installation. */
export function findDashboardDir(config: Config): string {
  return config.dashboardDir ?? fileURLToPath(new URL('../../../dashboard/dist/', import.meta.url));
}
