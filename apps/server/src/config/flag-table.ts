/** One table of flags drives parsing, environment variables and `--help`. */
import {
  CLIENT_FLAGS,
  type Flag,
  type Parser,
  parseBoolean,
  parseInteger,
  parseNames,
  parseOneOf,
  parsePositive,
  parseText,
  parseUnsigned,
  type ValuesOf,
} from '@muster/daemon/flags';
import {
  parseChoice,
  parseDelay,
  parseDuration,
  parseFeatureGates,
  parseNetworks,
  parsePositiveDuration,
  parseTlsVersion,
  parseUrls,
  parseUrlsOrNone,
} from './flag-values.ts';

export const FLAG_GROUPS = [
  'Member',
  'Clustering',
  'Security',
  'Auth',
  'Checks',
  'Metrics',
  'Gateway',
  'Logging',
  'Other',
] as const;
type FlagGroup = (typeof FLAG_GROUPS)[number];

/** An `own` flag exists only in Muster, and its variable begins with `MUSTER_` instead of `ETCD_`. */
export type MemberFlag<T> = Flag<T> & {
  readonly group: FlagGroup;
  readonly own: boolean;
  /** A boolean flag needs no value. */
  readonly boolean: boolean;
};

function flag<T>(group: FlagGroup, parse: Parser<T>, fallback: string, help: string): MemberFlag<T> {
  return { group, fallback, parse, help, own: false, boolean: (parse as unknown) === parseBoolean };
}

function own<T>(group: FlagGroup, parse: Parser<T>, fallback: string, help: string): MemberFlag<T> {
  return { ...flag(group, parse, fallback, help), own: true };
}

function shared<T>(define: typeof flag, { parse, fallback, help }: Flag<T>): MemberFlag<T> {
  return define('Gateway', parse, fallback, help);
}

const LEVELS = ['debug', 'info', 'warn', 'error', 'panic', 'fatal'] as const;

export const FLAGS = {
  name: flag('Member', parseText, 'default', 'Human-readable name of this member.'),
  'data-dir': flag('Member', parseText, '', "Directory of this member's data. Empty: <name>.muster."),
  'wal-dir': flag(
    'Member',
    parseText,
    '',
    'Directory of the write-ahead log, to put it on another disk. Empty: in the data directory.',
  ),
  'listen-peer-urls': flag(
    'Member',
    parseUrls,
    'http://localhost:2380',
    'URLs to listen on for other members.',
  ),
  'listen-client-urls': flag('Member', parseUrls, 'http://localhost:2379', 'URLs to listen on for clients.'),
  'listen-client-http-urls': flag(
    'Member',
    parseUrlsOrNone,
    '',
    'URLs to listen on for HTTP alone; --listen-client-urls then serves gRPC alone.',
  ),
  'socket-reuse-port': flag(
    'Member',
    parseBoolean,
    'false',
    'Let several processes listen on the same client addresses.',
  ),
  'heartbeat-interval': flag('Member', parseUnsigned, '100', "Milliseconds between a leader's heartbeats."),
  'election-timeout': flag(
    'Member',
    parseUnsigned,
    '1000',
    'Milliseconds without a leader after which a member campaigns.',
  ),
  'snapshot-count': flag('Member', parseUnsigned, '10000', 'Applied entries between compactions of the log.'),
  'snapshot-catchup-entries': flag(
    'Member',
    parseUnsigned,
    '5000',
    'Entries kept in the log for slow followers after a compaction.',
  ),
  'quota-backend-bytes': flag(
    'Member',
    parseInteger,
    '0',
    'Bytes of storage at which writes stop with an alarm. 0 is 2 GiB, negative is no quota.',
  ),
  'bootstrap-defrag-threshold-megabytes': flag(
    'Member',
    parseUnsigned,
    '0',
    'Defragment before serving when at least this much of the file, in megabytes, is free; 0 is never.',
  ),
  'max-txn-ops': flag('Member', parseUnsigned, '128', 'Operations allowed in one transaction.'),
  'max-request-bytes': flag('Member', parseUnsigned, '1572864', 'Largest request, in bytes.'),
  'max-concurrent-streams': flag(
    'Member',
    parseUnsigned,
    '4294967295',
    'Concurrent streams that each gRPC client may open.',
  ),
  'grpc-keepalive-min-time': flag(
    'Member',
    parseDuration,
    '5s',
    'Clients that ping more often than this are disconnected.',
  ),
  'grpc-keepalive-interval': flag(
    'Member',
    parseDelay,
    '2h',
    'Silence after which a gRPC client is pinged. 0 never pings.',
  ),
  'grpc-keepalive-timeout': flag(
    'Member',
    parseDelay,
    '20s',
    'Time for the answer to such a ping before the connection is closed. 0 never closes it.',
  ),
  'watch-progress-notify-interval': flag(
    'Member',
    parsePositiveDuration,
    '10m',
    'Time between progress messages to idle watches that asked for them.',
  ),

  'initial-advertise-peer-urls': flag(
    'Clustering',
    parseUrls,
    'http://localhost:2380',
    'URLs at which the other members reach this one.',
  ),
  'initial-cluster': flag(
    'Clustering',
    parseText,
    'default=http://localhost:2380',
    'Members of a new cluster as name=url pairs; a member with several URLs is named several times.',
  ),
  'initial-cluster-state': flag(
    'Clustering',
    parseChoice(['new', 'existing']),
    'new',
    'Whether the first start founds a cluster (new) or joins one (existing).',
  ),
  'initial-cluster-token': flag(
    'Clustering',
    parseText,
    'etcd-cluster',
    'Sets clusters apart: part of the member and cluster ids of a new cluster.',
  ),
  'advertise-client-urls': flag(
    'Clustering',
    parseUrlsOrNone,
    'http://localhost:2379',
    'URLs at which clients reach this member.',
  ),
  'strict-reconfig-check': flag(
    'Clustering',
    parseBoolean,
    'true',
    'Refuse changes of the membership that would cost the quorum.',
  ),
  'max-learners': flag('Clustering', parsePositive, '1', 'Learners that a cluster may have at a time.'),
  'force-new-cluster': flag(
    'Clustering',
    parseBoolean,
    'false',
    'Make a cluster of this member alone out of its data: for disasters only.',
  ),
  'discovery-srv': flag(
    'Clustering',
    parseText,
    '',
    'Domain whose SRV records name the members of a new cluster.',
  ),
  'discovery-srv-name': flag('Clustering', parseText, '', 'Suffix of the SRV records that are asked for.'),
  'auto-compaction-mode': flag(
    'Clustering',
    parseText,
    'periodic',
    'Meaning of the retention: periodic (a time) or revision (a number of revisions).',
  ),
  'auto-compaction-retention': flag(
    'Clustering',
    parseText,
    '0',
    'History to keep when compacting by itself: a duration such as 5m (a bare number is hours), or a number of ' +
      'revisions. 0 never compacts.',
  ),

  cors: shared(flag, CLIENT_FLAGS.cors),
  'host-whitelist': shared(flag, CLIENT_FLAGS['host-whitelist']),
  'enable-grpc-gateway': flag('Gateway', parseBoolean, 'true', "Serve etcd's JSON below /v3."),
  'allowed-origins': shared(own, CLIENT_FLAGS['allowed-origins']),
  'max-connections': shared(own, CLIENT_FLAGS['max-connections']),
  'rate-limit': shared(own, CLIENT_FLAGS['rate-limit']),
  'redis-url': shared(own, CLIENT_FLAGS['redis-url']),
  'trusted-gateways': own(
    'Gateway',
    parseNetworks,
    '',
    'Addresses or networks of stand-alone gateways, whose gRPC calls have no rate limit here.',
  ),
  'max-sockets': shared(own, CLIENT_FLAGS['max-sockets']),
  'max-streams': shared(own, CLIENT_FLAGS['max-streams']),
  'max-subscriptions': own('Gateway', parsePositive, '256', 'Subscriptions on one WebSocket.'),
  'max-frame-bytes': own('Gateway', parsePositive, '65536', 'One WebSocket frame from a client, in bytes.'),
  'max-body-bytes': own('Gateway', parsePositive, '3145728', 'One request body, in bytes.'),
  'max-header-bytes': own('Gateway', parsePositive, '16384', 'Request line and headers together, in bytes.'),
  'max-client-bytes': shared(own, CLIENT_FLAGS['max-client-bytes']),
  'max-buffered-bytes': own(
    'Gateway',
    parsePositive,
    '1048576',
    'Bytes that may wait for one slow client before reading for it stops.',
  ),
  'headers-timeout': own('Gateway', parsePositiveDuration, '10s', "Time for a request's headers to arrive."),
  'body-timeout': own('Gateway', parsePositiveDuration, '60s', 'Time for a whole request to arrive.'),
  'socket-heartbeat-interval': own(
    'Gateway',
    parsePositiveDuration,
    '15s',
    'Time between heartbeats on WebSockets and event streams.',
  ),
  'dashboard-dir': own(
    'Gateway',
    parseText,
    '',
    'Directory of the built dashboard. Empty: the one of this installation.',
  ),

  'cert-file': flag('Security', parseText, '', 'Certificate of the client port (PEM).'),
  'key-file': flag('Security', parseText, '', 'Private key of that certificate.'),
  'client-cert-file': flag('Security', parseText, '', 'Certificate for calls to itself; not needed here.'),
  'client-key-file': flag('Security', parseText, '', 'Private key of that certificate.'),
  'client-cert-auth': flag(
    'Security',
    parseBoolean,
    'false',
    'Refuse clients without a certificate; its common name is the user of gRPC calls.',
  ),
  'trusted-ca-file': flag('Security', parseText, '', 'Authorities whose client certificates are trusted.'),
  'client-crl-file': flag('Security', parseText, '', 'Client certificates that are revoked.'),
  'client-cert-allowed-cn': flag(
    'Security',
    parseNames,
    '',
    'A client certificate must have one of these common names.',
  ),
  'client-cert-allowed-hostname': flag(
    'Security',
    parseNames,
    '',
    'A client certificate must be valid for one of these host names.',
  ),
  'auto-tls': flag('Security', parseBoolean, 'false', 'Make a certificate for the client port.'),
  'peer-cert-file': flag('Security', parseText, '', 'Certificate of the peer port, shown to peers too.'),
  'peer-key-file': flag('Security', parseText, '', 'Private key of that certificate.'),
  'peer-client-cert-file': flag('Security', parseText, '', 'Certificate for connecting to peers.'),
  'peer-client-key-file': flag('Security', parseText, '', 'Private key of that certificate.'),
  'peer-client-cert-auth': flag('Security', parseBoolean, 'false', 'Refuse peers without a certificate.'),
  'peer-trusted-ca-file': flag('Security', parseText, '', 'Authorities whose peer certificates are trusted.'),
  'peer-crl-file': flag('Security', parseText, '', 'Peer certificates that are revoked.'),
  'peer-cert-allowed-cn': flag(
    'Security',
    parseNames,
    '',
    'The certificate of a connecting peer must have one of these common names.',
  ),
  'peer-cert-allowed-hostname': flag(
    'Security',
    parseNames,
    '',
    'The certificate of a connecting peer must be valid for one of these host names.',
  ),
  'peer-skip-client-san-verification': flag(
    'Security',
    parseBoolean,
    'false',
    'Do not compare the address of a connecting peer with the names in its certificate.',
  ),
  'peer-auto-tls': flag('Security', parseBoolean, 'false', 'Make a certificate for the peer port.'),
  'self-signed-cert-validity': flag(
    'Security',
    parsePositive,
    '1',
    'Years for which certificates of --auto-tls and --peer-auto-tls are valid.',
  ),
  'cipher-suites': flag(
    'Security',
    parseNames,
    '',
    'Cipher suites of TLS 1.2 that are offered, by their IANA names. Empty: the usual ones.',
  ),
  'tls-min-version': flag('Security', parseTlsVersion, 'TLS1.2', 'Oldest TLS: TLS1.2 or TLS1.3.'),
  'tls-max-version': flag('Security', parseTlsVersion, '', 'Newest TLS. Empty: the newest there is.'),

  'auth-token': flag(
    'Auth',
    parseText,
    'simple',
    'How credentials are kept between requests: simple, or jwt with its options (jwt,pub-key=...,priv-key=...,' +
      'sign-method=RS256,ttl=10m).',
  ),
  'auth-token-ttl': flag(
    'Auth',
    parsePositive,
    '300',
    'Seconds that a simple token lives after its last use.',
  ),
  'legacy-auth': own(
    'Auth',
    parseBoolean,
    'false',
    'Allow listing members and renewing leases without a login, like etcd before 3.6. Patroni 3 needs it.',
  ),
  'bcrypt-cost': flag('Auth', parseUnsigned, '10', "Cost of a password's bcrypt hash: 4 to 31."),

  'corrupt-check-time': flag(
    'Checks',
    parseDuration,
    '0s',
    'Time between checks that the members have the same data. 0 is never.',
  ),
  'compact-hash-check-time': flag(
    'Checks',
    parsePositiveDuration,
    '1m',
    'Time between checks of the hashes at compactions, where CompactHashCheck is on.',
  ),
  'experimental-initial-corrupt-check': flag(
    'Checks',
    parseBoolean,
    'false',
    'Compare the data with the other members before serving. The same as the feature InitialCorruptCheck.',
  ),
  'experimental-compact-hash-check-enabled': flag(
    'Checks',
    parseBoolean,
    'false',
    'The same as the feature CompactHashCheck.',
  ),
  'feature-gates': flag(
    'Checks',
    parseFeatureGates,
    '',
    'Features to turn on or off: InitialCorruptCheck=true,CompactHashCheck=true.',
  ),

  'listen-metrics-urls': flag(
    'Metrics',
    parseUrlsOrNone,
    '',
    'More URLs to listen on, for /metrics, /health, /livez and /readyz alone.',
  ),
  metrics: flag(
    'Metrics',
    parseChoice(['basic', 'extensive']),
    'basic',
    'extensive adds histograms of the times of gRPC calls.',
  ),

  'log-level': flag('Logging', parseOneOf(LEVELS), 'info', `One of ${LEVELS.join(', ')}.`),
  'log-outputs': flag(
    'Logging',
    parseNames,
    'default',
    'Where the log goes: stderr (the default), stdout, or files.',
  ),
  'log-format': flag('Logging', parseChoice(['json', 'console']), 'json', 'json or console.'),
  'warning-apply-duration': flag(
    'Logging',
    parseDuration,
    '100ms',
    'Applying a batch of entries for longer than this is logged.',
  ),
  'warning-unary-request-duration': flag(
    'Logging',
    parseDuration,
    '300ms',
    'A request that takes longer than this is logged; at most one a second.',
  ),
  'stall-warning': own(
    'Logging',
    parsePositiveDuration,
    '250ms',
    'A pause of the event loop of at least this long is logged.',
  ),
  'shutdown-delay': own(
    'Other',
    parseDelay,
    '0s',
    'Time to keep serving after /readyz has begun to fail, so that load balancers can stop sending first.',
  ),
  'shutdown-timeout': own(
    'Other',
    parsePositiveDuration,
    '10s',
    'Time to finish running requests when stopping.',
  ),
  'config-file': flag(
    'Other',
    parseText,
    '',
    'A YAML file with the names of flags as keys. All other flags and variables are ignored then.',
  ),
  proxy: flag('Other', parseChoice(['off', 'readonly', 'on']), 'off', 'Only off: there is no v2 proxy.'),
  version: flag('Other', parseBoolean, 'false', 'Print the version and exit.'),
  help: flag('Other', parseBoolean, 'false', 'Print this help and exit.'),
} as const satisfies Readonly<Record<string, MemberFlag<unknown>>>;

export type FlagName = keyof typeof FLAGS;
export type FlagValues = ValuesOf<typeof FLAGS>;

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
