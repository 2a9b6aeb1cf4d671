/** One table of flags drives parsing, environment variables and `--help`. */

import { ADAPTER_FLAGS, ADAPTER_URL_FLAGS } from '@muster/daemon/adapters';
import { flag, type ParsedFlags, type ServerFlag, toVariableName } from '@muster/daemon/command-line';
import { CLIENT_FLAGS } from '@muster/daemon/flags';
import {
  type Parser,
  parseBoolean,
  parseDelay,
  parseDuration,
  parseEnum,
  parseInteger,
  parseNames,
  parseNetworks,
  parsePort,
  parsePositive,
  parsePositiveDuration,
  parseText,
  parseUnsigned,
} from '@muster/process/flag-values';
import {
  parseChoice,
  parseFeatureGates,
  parseTlsVersion,
  parseUrls,
  parseUrlsOrNone,
} from './flag-values.ts';

/** An `own` flag exists only in Muster, and its variable begins with `MUSTER_` instead of `ETCD_`. */
export type MemberFlag<T> = ServerFlag<T> & { readonly own?: true };

/** The environment variable of a flag. */
export const toEnvName = (name: string, isOwn = false): string =>
  toVariableName(isOwn ? 'MUSTER' : 'ETCD', name);

const asOwn = <T>(shared: ServerFlag<T>): MemberFlag<T> => ({ ...shared, own: true });
const own = <T>(parse: Parser<T>, fallback: string, help: string) => asOwn(flag(parse, fallback, help));

const LEVELS = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const;

const MEMBER = {
  name: flag(parseText, 'default', 'Human-readable name of this member.'),
  'data-dir': flag(parseText, '', "Directory of this member's data. Empty: <name>.muster."),
  'wal-dir': flag(
    parseText,
    '',
    'Directory of the write-ahead log, to put it on another disk. Empty: in the data directory.',
  ),
  'listen-peer-urls': flag(parseUrls, 'http://localhost:2380', 'URLs to listen on for other members.'),
  'listen-client-urls': flag(parseUrls, 'http://localhost:2379', 'URLs to listen on for clients.'),
  'listen-client-http-urls': flag(
    parseUrlsOrNone,
    '',
    'URLs to listen on for HTTP alone; --listen-client-urls then serves gRPC alone.',
  ),
  'socket-reuse-port': flag(
    parseBoolean,
    'false',
    'Let several processes listen on the same client addresses.',
  ),
  'heartbeat-interval': flag(parseUnsigned, '100', "Milliseconds between a leader's heartbeats."),
  'election-timeout': flag(
    parseUnsigned,
    '1000',
    'Milliseconds without a leader after which a member campaigns.',
  ),
  'snapshot-count': flag(parseUnsigned, '10000', 'Applied entries between compactions of the log.'),
  'snapshot-catchup-entries': flag(
    parseUnsigned,
    '5000',
    'Entries kept in the log for slow followers after a compaction.',
  ),
  'quota-backend-bytes': flag(
    parseInteger,
    '0',
    'Bytes of storage at which writes stop with an alarm. 0 is 2 GiB, negative is no quota.',
  ),
  'bootstrap-defrag-threshold-megabytes': flag(
    parseUnsigned,
    '0',
    'Defragment before serving when at least this much of the file, in megabytes, is free; 0 is never.',
  ),
  'max-txn-ops': flag(parseUnsigned, '128', 'Operations allowed in one transaction.'),
  'max-request-bytes': flag(parseUnsigned, '1572864', 'Largest request, in bytes.'),
  'max-concurrent-streams': flag(
    parseUnsigned,
    '4294967295',
    'Concurrent streams that each gRPC client may open.',
  ),
  'grpc-keepalive-min-time': flag(
    parseDuration,
    '5s',
    'Clients that ping more often than this are disconnected.',
  ),
  'grpc-keepalive-interval': flag(
    parseDelay,
    '2h',
    'Silence after which a gRPC client is pinged. 0 never pings.',
  ),
  'grpc-keepalive-timeout': flag(
    parseDelay,
    '20s',
    'Time for the answer to such a ping before the connection is closed. 0 never closes it.',
  ),
  'watch-progress-notify-interval': flag(
    parsePositiveDuration,
    '10m',
    'Time between progress messages to idle watches that asked for them.',
  ),
};

const CLUSTERING = {
  'initial-advertise-peer-urls': flag(
    parseUrls,
    'http://localhost:2380',
    'URLs at which the other members reach this one.',
  ),
  'initial-cluster': flag(
    parseText,
    'default=http://localhost:2380',
    'Members of a new cluster as name=url pairs; a member with several URLs is named several times.',
  ),
  'initial-cluster-state': flag(
    parseChoice(['new', 'existing']),
    'new',
    'Whether the first start founds a cluster (new) or joins one (existing). Founding waits for all members, or for a majority if new is given explicitly.',
  ),
  'initial-cluster-token': flag(
    parseText,
    'etcd-cluster',
    'Sets clusters apart: part of the member and cluster ids of a new cluster.',
  ),
  'advertise-client-urls': flag(
    parseUrlsOrNone,
    'http://localhost:2379',
    'URLs at which clients reach this member.',
  ),
  'strict-reconfig-check': flag(
    parseBoolean,
    'true',
    'Refuse changes of the membership that would cost the quorum.',
  ),
  'max-learners': flag(parsePositive, '1', 'Learners that a cluster may have at a time.'),
  'force-new-cluster': flag(
    parseBoolean,
    'false',
    'Make a cluster of this member alone out of its data: for disasters only.',
  ),
  'discovery-srv': flag(parseText, '', 'Domain whose SRV records name the members of a new cluster.'),
  'discovery-srv-name': flag(parseText, '', 'Suffix of the SRV records that are asked for.'),
  'auto-compaction-mode': flag(
    parseText,
    'periodic',
    'Meaning of the retention: periodic (a time) or revision (a number of revisions).',
  ),
  'auto-compaction-retention': flag(
    parseText,
    '',
    'History to keep, even if it fills the quota: a duration such as 5m (a bare number is hours), or a number of ' +
      'revisions. 0 never compacts. Empty keeps 8h, or less if the quota needs the room.',
  ),
};

const SECURITY = {
  'cert-file': flag(parseText, '', 'Certificate of the client port (PEM).'),
  'key-file': flag(parseText, '', 'Private key of that certificate.'),
  'client-cert-file': flag(parseText, '', 'Certificate for calls to itself; not needed here.'),
  'client-key-file': flag(parseText, '', 'Private key of that certificate.'),
  'client-cert-auth': flag(
    parseBoolean,
    'false',
    'Refuse clients without a certificate; its common name is the user, except under /v3.',
  ),
  'trusted-ca-file': flag(parseText, '', 'Authorities whose client certificates are trusted.'),
  'client-crl-file': flag(parseText, '', 'Client certificates that are revoked.'),
  'client-cert-optional': asOwn(CLIENT_FLAGS['client-cert-optional']),
  'token-secret-file': asOwn(CLIENT_FLAGS['token-secret-file']),
  'secrets-key-file': asOwn(CLIENT_FLAGS['secrets-key-file']),
  'issuer-token-file': asOwn(CLIENT_FLAGS['issuer-token-file']),
  'client-cert-allowed-cn': flag(parseNames, '', 'A client certificate must have one of these common names.'),
  'client-cert-allowed-hostname': flag(
    parseNames,
    '',
    'A client certificate must be valid for one of these host names.',
  ),
  'auto-tls': flag(parseBoolean, 'false', 'Make a certificate for the client port.'),
  'peer-cert-file': flag(parseText, '', 'Certificate of the peer port, shown to peers too.'),
  'peer-key-file': flag(parseText, '', 'Private key of that certificate.'),
  'peer-client-cert-file': flag(parseText, '', 'Certificate for connecting to peers.'),
  'peer-client-key-file': flag(parseText, '', 'Private key of that certificate.'),
  'peer-client-cert-auth': flag(parseBoolean, 'false', 'Refuse peers without a certificate.'),
  'peer-trusted-ca-file': flag(parseText, '', 'Authorities whose peer certificates are trusted.'),
  'peer-crl-file': flag(parseText, '', 'Peer certificates that are revoked.'),
  'peer-cert-allowed-cn': flag(
    parseNames,
    '',
    'The certificate of a connecting peer must have one of these common names.',
  ),
  'peer-cert-allowed-hostname': flag(
    parseNames,
    '',
    'The certificate of a connecting peer must be valid for one of these host names.',
  ),
  'peer-skip-client-san-verification': flag(
    parseBoolean,
    'false',
    'Do not compare the address of a connecting peer with the names in its certificate.',
  ),
  'peer-auto-tls': flag(parseBoolean, 'false', 'Make a certificate for the peer port.'),
  'self-signed-cert-validity': flag(
    parsePositive,
    '1',
    'Years for which certificates of --auto-tls and --peer-auto-tls are valid.',
  ),
  'cipher-suites': flag(
    parseNames,
    '',
    'Cipher suites of TLS 1.2 that are offered, by their IANA names. Empty: the usual ones.',
  ),
  'tls-min-version': flag(parseTlsVersion, 'TLS1.2', 'Oldest TLS: TLS1.2 or TLS1.3.'),
  'tls-max-version': flag(parseTlsVersion, '', 'Newest TLS. Empty: the newest there is.'),
};

const AUTH = {
  'auth-token': flag(
    parseText,
    'simple',
    'How credentials are kept between requests: simple, or jwt with its options (jwt,pub-key=...,priv-key=...,' +
      'sign-method=RS256,ttl=10m).',
  ),
  'auth-token-ttl': flag(parsePositive, '300', 'Seconds that a simple token lives after its last use.'),
  'legacy-auth': own(
    parseBoolean,
    'false',
    'Allow listing members and renewing leases without a login, like etcd before 3.6. Patroni 3 needs it.',
  ),
  'admin-user': own(
    parseText,
    '',
    'If authentication is off at the start, give this certificate user the role root and enable it before serving.',
  ),
  'bcrypt-cost': flag(parseUnsigned, '10', "Cost of a password's bcrypt hash: 4 to 31."),
};

const CHECKS = {
  'corrupt-check-time': flag(
    parseDuration,
    '0s',
    'Time between checks that the members have the same data. 0 is never.',
  ),
  'compact-hash-check-time': flag(
    parsePositiveDuration,
    '1m',
    'Time between checks of the hashes at compactions, where CompactHashCheck is on.',
  ),
  'experimental-initial-corrupt-check': flag(
    parseBoolean,
    'false',
    'Compare the data with the other members before serving. The same as the feature InitialCorruptCheck.',
  ),
  'experimental-compact-hash-check-enabled': flag(
    parseBoolean,
    'false',
    'The same as the feature CompactHashCheck.',
  ),
  'feature-gates': flag(
    parseFeatureGates,
    '',
    'Features to turn on or off: InitialCorruptCheck=true,CompactHashCheck=true.',
  ),
};

const BACKUPS = {
  'backup-dir': own(parseText, '', 'Directory in which this member saves backups. Empty: it saves none.'),
  'backup-interval': own(
    parsePositiveDuration,
    '24h',
    'Age of the newest backup at which the next is saved.',
  ),
  'backup-retention': own(parsePositive, '7', 'Number of backups to keep. Older ones are deleted.'),
};

const METRICS = {
  'listen-metrics-urls': flag(
    parseUrlsOrNone,
    '',
    'More URLs to listen on, for /metrics, /health, /livez and /readyz alone.',
  ),
  metrics: flag(
    parseChoice(['basic', 'extensive']),
    'basic',
    'extensive adds histograms of the times of gRPC calls.',
  ),
};

const GATEWAY = {
  cors: CLIENT_FLAGS.cors,
  'host-whitelist': CLIENT_FLAGS['host-whitelist'],
  'enable-grpc-gateway': flag(parseBoolean, 'true', "Serve etcd's JSON below /v3."),
  'allowed-origins': asOwn(CLIENT_FLAGS['allowed-origins']),
  'max-connections': asOwn(CLIENT_FLAGS['max-connections']),
  'rate-limit': asOwn(CLIENT_FLAGS['rate-limit']),
  'redis-url': asOwn(CLIENT_FLAGS['redis-url']),
  'trusted-gateways': own(
    parseNetworks,
    '',
    'Addresses or networks of stand-alone gateways, whose gRPC calls have no rate limit here.',
  ),
  'max-sockets': asOwn(CLIENT_FLAGS['max-sockets']),
  'max-streams': asOwn(CLIENT_FLAGS['max-streams']),
  'max-subscriptions': own(parsePositive, '256', 'Subscriptions on one WebSocket.'),
  'max-frame-bytes': own(parsePositive, '65536', 'One WebSocket frame from a client, in bytes.'),
  'max-body-bytes': own(parsePositive, '3145728', 'One request body, in bytes.'),
  'max-header-bytes': own(parsePositive, '16384', 'Request line and headers together, in bytes.'),
  'max-client-bytes': asOwn(CLIENT_FLAGS['max-client-bytes']),
  'allow-lanes': asOwn(CLIENT_FLAGS['allow-lanes']),
  'event-limit': asOwn(CLIENT_FLAGS['event-limit']),
  'event-retention': asOwn(CLIENT_FLAGS['event-retention']),
  'event-webhook': asOwn(CLIENT_FLAGS['event-webhook']),
  'event-webhook-secret-file': asOwn(CLIENT_FLAGS['event-webhook-secret-file']),
  'event-webhook-types': asOwn(CLIENT_FLAGS['event-webhook-types']),
  'traffic-rows': asOwn(CLIENT_FLAGS['traffic-rows']),
  'max-buffered-bytes': own(
    parsePositive,
    '1048576',
    'Bytes that may wait for one slow client before reading for it stops.',
  ),
  'headers-timeout': own(parsePositiveDuration, '10s', "Time for a request's headers to arrive."),
  'body-timeout': own(parsePositiveDuration, '60s', 'Time for a whole request to arrive.'),
  'socket-heartbeat-interval': own(
    parsePositiveDuration,
    '15s',
    'Time between heartbeats on WebSockets and event streams.',
  ),
  'dashboard-dir': own(
    parseText,
    '',
    'Directory of the built dashboard. Empty: the one of this installation.',
  ),
  // Kubernetes would set MUSTER_PROXY_PORT for a service named muster-proxy.
  'local-proxy': own(
    parsePort,
    '0',
    'The port of a proxy on this machine, through which the console links to services. Only plain musterd starts that proxy itself.',
  ),
};

const ADAPTERS = Object.fromEntries(
  Object.entries(ADAPTER_FLAGS).map(([name, shared]) => [name, asOwn<unknown>(shared)]),
) as typeof ADAPTER_FLAGS;

const LOGGING = {
  'log-level': flag(parseEnum(LEVELS), 'info', `One of ${LEVELS.join(', ')}.`),
  'log-outputs': flag(parseNames, 'default', 'Where the log goes: stderr (the default), stdout, or files.'),
  'log-format': flag(parseChoice(['json', 'console']), 'json', 'json or console.'),
  'warning-apply-duration': flag(
    parseDuration,
    '100ms',
    'Applying a batch of entries for longer than this is logged.',
  ),
  'warning-unary-request-duration': flag(
    parseDuration,
    '300ms',
    'A request that takes longer than this is logged; at most one a second.',
  ),
  'stall-warning': own(
    parsePositiveDuration,
    '250ms',
    'A pause of the event loop of at least this long is logged.',
  ),
};

const OTHER = {
  'shutdown-delay': own(
    parseDelay,
    '0s',
    'Time to keep serving after /readyz has begun to fail, so that load balancers can stop sending first.',
  ),
  'shutdown-timeout': own(parsePositiveDuration, '10s', 'Time to finish running requests when stopping.'),
  'config-file': flag(
    parseText,
    '',
    'A YAML file with the names of flags as keys. All other flags and variables are ignored then.',
  ),
  proxy: flag(parseChoice(['off', 'readonly', 'on']), 'off', 'Only off: there is no v2 proxy.'),
  version: flag(parseBoolean, 'false', 'Print the version and exit.'),
  help: flag(parseBoolean, 'false', 'Print this help and exit.'),
};

/** The sections of the help, by their titles. */
export const FLAG_GROUPS = {
  Member: MEMBER,
  Clustering: CLUSTERING,
  Security: SECURITY,
  Auth: AUTH,
  Checks: CHECKS,
  Backups: BACKUPS,
  Metrics: METRICS,
  Gateway: GATEWAY,
  Adapters: ADAPTERS,
  Logging: LOGGING,
  Other: OTHER,
};

export const FLAGS = {
  ...MEMBER,
  ...CLUSTERING,
  ...SECURITY,
  ...AUTH,
  ...CHECKS,
  ...BACKUPS,
  ...METRICS,
  ...GATEWAY,
  ...ADAPTERS,
  ...LOGGING,
  ...OTHER,
};

export type FlagName = keyof typeof FLAGS;
export type MemberFlagValues = ParsedFlags<typeof FLAGS>;

/** The flags whose URLs share the TLS settings of the client port. */
export const CLIENT_URL_FLAGS = [
  'listen-client-urls',
  'listen-client-http-urls',
  'listen-metrics-urls',
  ...ADAPTER_URL_FLAGS,
] as const;

/** Former names of flags, most of them from when they were experimental. */
export const FORMER_NAMES: Readonly<Record<string, FlagName>> = {
  'experimental-corrupt-check-time': 'corrupt-check-time',
  'experimental-compact-hash-check-time': 'compact-hash-check-time',
  'experimental-watch-progress-notify-interval': 'watch-progress-notify-interval',
  'experimental-peer-skip-client-san-verification': 'peer-skip-client-san-verification',
  'experimental-max-learners': 'max-learners',
  'experimental-snapshot-catchup-entries': 'snapshot-catchup-entries',
  'experimental-bootstrap-defrag-threshold-megabytes': 'bootstrap-defrag-threshold-megabytes',
  'experimental-warning-apply-duration': 'warning-apply-duration',
  'experimental-warning-unary-request-duration': 'warning-unary-request-duration',
};
