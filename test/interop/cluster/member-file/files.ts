/** Generates a member's files, with the spellings that people and their tools use. Most are valid for etcd. */
import type { Prng } from '@muster/base';

type Entry = readonly [key: string, value: string | readonly Entry[]];
type Write = (prng: Prng) => string;

const BOOLEANS = 'true True TRUE false False FALSE yes Yes YES no No NO on On ON off Off OFF y Y n N'.split(
  ' ',
);
const NULLS = ['', '~', 'null', 'NULL', '!!null'];
const WORDS = [
  'node-1',
  'infra_2',
  'münchen',
  'a#b',
  'a b',
  '1.2.3',
  '2027-01-31',
  '1:30',
  '0x',
  'yES',
  '_1',
  "it's",
];
/** Without quotes these are no texts. */
const LOOK_ALIKES = ['yes', 'off', '007', '1.10', '1_000', 'null', '~', 'a: b', 'a #b', '*a'];

const quote = (prng: Prng, text: string) =>
  prng.pick([JSON.stringify(text), `'${text.replaceAll("'", "''")}'`]);
const spellText = (prng: Prng, text: string) => prng.pick([text, text, quote(prng, text), `!!str ${text}`]);

const boolean: Write = (prng) =>
  prng.pick([prng.pick(BOOLEANS), prng.pick(BOOLEANS), `!!bool "${prng.pick(BOOLEANS)}"`]);
const text: Write = (prng) =>
  prng.chance(0.3) ? quote(prng, prng.pick(LOOK_ALIKES)) : spellText(prng, prng.pick(WORDS));
const oneOf =
  (...texts: string[]): Write =>
  (prng) =>
    spellText(prng, prng.pick(texts));
const listOf =
  (...texts: string[]): Write =>
  (prng) =>
    `[${texts
      .filter(() => prng.chance(0.6))
      .map((item) => quote(prng, item))
      .join(prng.pick([', ', ',']))}]`;

const number =
  (...values: number[]): Write =>
  (prng) => {
    const value = prng.pick(values);
    return prng.pick([
      `${value}`,
      `+${value}`,
      `${value}`.replace(/\B(?=(\d{3})+$)/g, '_'),
      `0x${value.toString(16)}`,
      `0X${value.toString(16).toUpperCase()}`,
      `0${value.toString(8)}`,
      `0o${value.toString(8)}`,
      `0b${value.toString(2)}`,
      `${value}.0`,
      value.toExponential(),
      `!!int "${value}"`,
    ]);
  };

const duration = number(1e6, 5e8, 7e9, 36e11);
const urls = oneOf(
  'http://127.0.0.1:1',
  'http://localhost:3,http://127.0.0.1:2',
  'http://[::1]:4, https://10.0.0.1:5',
);

const SECURITY: Readonly<Record<string, Write>> = {
  'cert-file': text,
  'key-file': text,
  'client-cert-file': text,
  'client-key-file': text,
  'trusted-ca-file': text,
  'client-cert-auth': boolean,
  'auto-tls': boolean,
  'allowed-cn': listOf('root', 'Doe, Jane', 'no'),
  'allowed-hostname': listOf('a.example', 'b.example'),
};

const SECTIONS: Readonly<Record<string, Readonly<Record<string, Write>>>> = {
  'client-transport-security': SECURITY,
  'peer-transport-security': { ...SECURITY, 'skip-client-san-verification': boolean },
  'socket-options': { 'reuse-port': boolean, 'reuse-address': boolean },
  ClientTLSInfo: { CRLFile: text },
  PeerTLSInfo: { CRLFile: text },
  'x-notes': { owner: text, since: number(2020) },
};

const SETTINGS: Readonly<Record<string, Write>> = {
  name: text,
  'data-dir': text,
  'wal-dir': text,
  'listen-peer-urls': urls,
  'listen-client-urls': urls,
  'listen-client-http-urls': urls,
  'listen-metrics-urls': urls,
  'initial-advertise-peer-urls': urls,
  'advertise-client-urls': urls,
  'initial-cluster': oneOf('a=http://10.0.0.1:2380', 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380'),
  'initial-cluster-state': oneOf('new', 'existing'),
  'initial-cluster-token': text,
  'discovery-srv-name': text,
  'heartbeat-interval': number(8, 50, 100),
  'election-timeout': number(1000, 2500, 49_000),
  'snapshot-count': number(1, 100_000),
  'snapshot-catchup-entries': number(9, 5000),
  'quota-backend-bytes': (prng) => prng.pick([number(0, 8e9, 2 ** 33)(prng), '-1', '-0x10']),
  'bootstrap-defrag-threshold-megabytes': number(0, 100),
  'max-txn-ops': number(64, 1024),
  'max-request-bytes': number(1_572_864, 1e7),
  'max-concurrent-streams': number(100, 2 ** 32 - 1),
  'max-learners': number(1, 3),
  'bcrypt-cost': number(4, 12),
  'auth-token': oneOf('simple', 'jwt,pub-key=a.pem,sign-method=RS256'),
  'auth-token-ttl': number(60, 3600),
  'self-signed-cert-validity': number(0, 1, 10),
  'grpc-keepalive-min-time': duration,
  'grpc-keepalive-interval': duration,
  'grpc-keepalive-timeout': duration,
  'watch-progress-notify-interval': duration,
  'corrupt-check-time': duration,
  'compact-hash-check-time': duration,
  'warning-apply-duration': duration,
  'warning-unary-request-duration': duration,
  'strict-reconfig-check': boolean,
  'force-new-cluster': boolean,
  'enable-grpc-gateway': boolean,
  'auto-compaction-mode': oneOf('periodic', 'revision'),
  'auto-compaction-retention': (prng) => quote(prng, prng.pick(['1', '0', '5m', '010'])),
  'cipher-suites': listOf('TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384'),
  'tls-min-version': oneOf('TLS1.2', 'TLS1.3'),
  'tls-max-version': oneOf('TLS1.3'),
  cors: oneOf('https://a.example:8443', 'http://a.example:81,https://b.example:82'),
  'host-whitelist': oneOf('a.example', 'a.example,b.example'),
  metrics: oneOf('basic', 'extensive'),
  'log-level': oneOf('error', 'warn', 'WARN', 'Error'),
  'log-format': oneOf('json', 'console'),
  'log-outputs': () => '[stderr]',
  'pre-vote': boolean,
  'max-wals': number(5),
  'no-such-key': text,
};

function drawEntries(prng: Prng, table: Readonly<Record<string, Write>>, count: number): Entry[] {
  return Array.from({ length: count }, () => {
    const key = prng.pick(Object.keys(table));
    const value = (table[key] as Write)(prng);
    // In etcd, a null empties the list of a key in other letter case. A member keeps that list, as the reference says.
    return [key, prng.chance(0.07) && !value.startsWith('[') ? prng.pick(NULLS) : value];
  });
}

function spellKey(prng: Prng, key: string): string {
  // etcd has a second field named CORS, which takes no text.
  if (key === '<<' || key === 'cors' || prng.chance(0.85)) return key;
  return prng.pick([
    key.toUpperCase(),
    key.replace(/\b\w/g, (letter) => letter.toUpperCase()),
    quote(prng, key),
  ]);
}

function spellValue(prng: Prng, value: string, indent: string): string {
  const items = /^\[(.+)\]$/.exec(value)?.[1]?.match(/"[^"]*"|'[^']*'|\w+/g);
  if (!items) return /^[a-z]+[-:]/.test(value) && prng.chance(0.2) ? `>-\n${indent}  ${value}` : value;

  const inLines = items.map((item) => `\n${indent}  ${item},`).join('');
  return prng.pick([value, items.map((item) => `\n${indent}- ${item}`).join(''), `[${inLines}\n${indent}]`]);
}

function writeEntries(prng: Prng, entries: readonly Entry[], indent = ''): string {
  const write = ([key, value]: Entry) => {
    const name = indent + spellKey(prng, key);
    if (typeof value !== 'string') return `${name}:\n${writeEntries(prng, value, `${indent}  `)}`;

    const spelled = spellValue(prng, value, indent);
    const comment = prng.chance(0.1) && !spelled.includes('\n') ? ' # why: not' : '';
    return `${name}:${prng.pick([' ', ' ', '   ', '\t'])}${spelled}${comment}\n${prng.pick(['', '', '\n', '# a: b\n'])}`;
  };
  return entries.map(write).join('');
}

/** Keys repeat by chance, and merge keys stand anywhere, so that the order in which entries replace each other counts. */
export function generateFile(prng: Prng): string {
  const anchors = [
    `x-a: &a\n${writeEntries(prng, drawEntries(prng, SETTINGS, 4), '  ')}`,
    `x-b: &b\n${writeEntries(prng, drawEntries(prng, SETTINGS, 4), '  ')}  name: b\n  <<: *a\n`,
    `x-tls: &tls\n${writeEntries(prng, drawEntries(prng, SECURITY, 4), '  ')}`,
    `x-text: &text ${text(prng)}\n`,
  ];
  const aliases: Entry[] = [
    ['<<', prng.pick(['*a', '*b', '[*a, *b]', '[*b, *a]'])],
    ['name', '*text'],
    ['peer-transport-security', '*tls'],
    [
      'client-transport-security',
      [
        ['cert-file', 'own'],
        ['<<', '*tls'],
        ['key-file', 'own'],
      ],
    ],
  ];
  const sections = Object.entries(SECTIONS).map(([key, table]): Entry => [key, drawEntries(prng, table, 3)]);

  const entries = [
    ...drawEntries(prng, SETTINGS, 12),
    ...[...aliases, ...sections].filter(() => prng.chance(0.3)),
  ];
  const start = prng.pick(['', '', '---\n', '\ufeff', '%YAML 1.1\n---\n']);
  const end = prng.pick(['', '', '...\n', '---\n', '---\nname: second\n']);
  const file = start + anchors.join('') + writeEntries(prng, prng.shuffle(entries)) + end;
  return prng.chance(0.2) ? file.replaceAll('\n', '\r\n') : file;
}
