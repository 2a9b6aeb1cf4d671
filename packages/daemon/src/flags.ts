/** The flags that both programs have. */

import { readFileSync } from 'node:fs';
import { orElse } from '@muster/base';
import {
  DEFAULT_LIMITS,
  defaultClientBytes,
  type GatewayLimits,
  gatewayLimits,
  isRedisUrl,
  listensOnLoopback,
  normalOrigin,
} from '@muster/gateway';
import { fitHeap, fitHeapEvenly, fitHeapSteeply } from '@muster/process';
import {
  BadValue,
  parseBoolean,
  parseNames,
  parsePositive,
  parsePositiveDuration,
  parseText,
  parseUnsigned,
} from '@muster/process/flag-values';
import { HISTORY_LIMITS } from '@muster/registry';
import { flag, misused, type ParsedFlags, type ServerFlag } from './command-line.ts';
import { parseWebhookTypes, parseWebhookUrls, readWebhookSecrets } from './webhooks.ts';

/** Parses comma-separated origins, or `*`, and normalises them as browsers do. */
function parseOrigins(text: string): string[] {
  return parseNames(text).map((given) => {
    if (given === '*') return given;
    if (!/^https?:\/\//i.test(given)) {
      throw new BadValue(
        `URL scheme must be http, https, unix, or unixs: ${given}`,
        `${given}: expected scheme://host:port`,
      );
    }
    const origin = normalOrigin(given);
    if (origin === undefined) {
      throw new BadValue(`an origin has the form scheme://host:port, without a path or a pattern: ${given}`);
    }
    return origin;
  });
}

function parseRedisUrl(text: string): string {
  if (text !== '' && !isRedisUrl(text))
    throw new BadValue(
      'expected redis://host:port, or rediss: for TLS; in a password, write % as %25 and / as %2F',
    );
  return text;
}

/** A limit on things that clients hold open. Its default follows the heap, but a given value is taken as it is. */
const countFlag = (usual: number, help: string): ServerFlag<number> =>
  flag(parsePositive, String(fitHeap(usual)), `${help} The default is lower with a heap under 2 GiB.`);

function parseTokenFiles(text: string): ReadonlyMap<string, string> {
  return new Map(
    parseNames(text).map((pair) => {
      const [, url, file] = /^(https?:[^=]+)=(.+)$/.exec(pair) ?? [];
      if (url && file) return [url, file];
      throw new BadValue(
        `${pair}: expected an issuer's URL and a file, as in https://issuer.example=/run/token`,
      );
    }),
  );
}

function readSecretFile(file: string): string | undefined {
  if (file === '') return undefined;
  const bytes = orElse(() => readFileSync(file), undefined);
  if (bytes === undefined) throw new BadValue('the file is missing, or this user may not read it');
  const secret = bytes.toString('latin1').trim();
  if (secret.length >= 32) return secret;
  throw new BadValue('expected at least 32 random characters in the file, as from `openssl rand -hex 32`');
}

export const CLIENT_FLAGS = {
  'client-cert-optional': flag(
    parseBoolean,
    'false',
    'With --client-cert-auth, admits clients without a certificate too. They log in with a password or a token.',
  ),
  'issuer-token-file': flag(
    parseTokenFiles,
    '',
    'URL=FILE, comma-separated: the bearer token with which the keys of that OIDC issuer are fetched, as Kubernetes requires.',
  ),
  'token-secret-file': flag(
    readSecretFile,
    '',
    'File with the random secret that signs scoped tokens. Give the same to all members. Gateways need it only in front of etcd, where certificates and OIDC tokens depend on it too.',
  ),
  'secrets-key-file': flag(
    parseText,
    '',
    'File with the keys that encrypt secrets, one a line, as from `openssl rand -hex 32`. Give the same to all members and gateways, and keep a copy. A single member makes its own, secrets-key in its data directory.',
  ),
  cors: flag(
    parseOrigins,
    '',
    "Origins whose web pages may send requests; * allows all. This server's and the members' origins are always " +
      'allowed, and so are local ones while the server listens on loopback only.',
  ),
  'host-whitelist': flag(
    parseNames,
    '',
    "Host names accepted without TLS; * allows all. Empty refuses browsers under public names other than the members' and " +
      "those in --cors, unless logins are required. A server on loopback only then accepts just IP addresses, localhost and the members' names.",
  ),
  'allowed-origins': flag(parseOrigins, '', 'More origins, in addition to --cors.'),
  'max-connections': countFlag(
    DEFAULT_LIMITS.connections,
    'Open client connections; fewer if ulimit -n is lower.',
  ),
  'rate-limit': flag(
    parseUnsigned,
    '200000',
    'Requests per second per address, token or user. 0 is no limit.',
  ),
  'redis-url': flag(parseRedisUrl, '', 'redis://[user:password@]host:port, to share the rate limit.'),
  'max-sockets': countFlag(DEFAULT_LIMITS.sockets, 'Open WebSockets.'),
  'max-streams': countFlag(DEFAULT_LIMITS.streams, 'Open event streams and long polls, together.'),
  'max-client-bytes': flag(
    parseUnsigned,
    '0',
    'Bytes buffered for all clients: partial requests and unread responses. 0 is an eighth of the memory, 512 MiB at most.',
  ),
  'allow-lanes': flag(
    parseBoolean,
    'false',
    'Allows lanes in the namespaces that have no setting of their own. Give all servers the same value.',
  ),
  'event-limit': flag(
    parseUnsigned,
    String(HISTORY_LIMITS.eventLimit),
    'Events that are kept. With 0 this server records none. Give all servers the same value.',
  ),
  'event-retention': flag(
    parsePositiveDuration,
    `${HISTORY_LIMITS.eventRetentionMs / 3_600_000}h`,
    'How long events are kept. Give all servers the same value.',
  ),
  'event-webhook': flag(
    parseWebhookUrls,
    '',
    'URLs to which events are posted, such as an incoming hook of Slack. Repeat the flag, or use commas. Give all members the same.',
  ),
  'event-webhook-secret-file': flag(
    readWebhookSecrets,
    '',
    'File with the secret that signs these requests, as Standard Webhooks describes. Without it they have no signature.',
  ),
  'event-webhook-types': flag(
    parseWebhookTypes,
    '',
    'The types of events that are posted, or all. Empty is what people have done, and each refusal and rollback.',
  ),
  'traffic-rows': flag(
    parseUnsigned,
    String(fitHeap(HISTORY_LIMITS.trafficRows)),
    "Rows of traffic that are kept for each ten seconds. With 0 this server's callers send no reports. The default is lower with a heap under 2 GiB.",
  ),
};

/** Returns a URL at which other machines can connect without TLS, and so without a certificate. */
export const findExposedUrl = (listenUrls: readonly string[]): string | undefined =>
  listenUrls.find((url) => url.startsWith('http:') && !listensOnLoopback([url]));

/** Which web pages may call, how often a client may call, how many bytes all clients may have buffered, and what is kept of their doings. */
export type ClientPolicy = Readonly<ReturnType<typeof readClientPolicy>>;

export function readClientPolicy(values: ParsedFlags<typeof CLIENT_FLAGS>, listenUrls: readonly string[]) {
  if (values['event-webhook'].length > 0 && values['event-limit'] === 0)
    throw misused('--event-webhook would get nothing, because --event-limit=0 turns events off');

  return {
    pages: {
      origins: [...values.cors, ...values['allowed-origins']],
      hosts: values['host-whitelist'],
      loopbackOnly: listensOnLoopback(listenUrls),
    },
    rate: { perSecond: values['rate-limit'], redisUrl: values['redis-url'] },
    clientBytes: values['max-client-bytes'] || defaultClientBytes(),
    allowsLanes: values['allow-lanes'],
    tokenSecret: values['token-secret-file'],
    secretsKeyFile: values['secrets-key-file'] || undefined,
    tokenFiles: values['issuer-token-file'],
    webhooks: {
      urls: values['event-webhook'],
      secrets: values['event-webhook-secret-file'],
      types: values['event-webhook-types'],
    },
    history: {
      eventLimit: values['event-limit'],
      eventRetentionMs: values['event-retention'],
      trafficRows: values['traffic-rows'],
    },
  };
}

/** Completes a program's `own` limits with those that both programs derive alike. A value and its key must fit a body. */
export function readClientLimits(
  values: ParsedFlags<typeof CLIENT_FLAGS> & { readonly 'max-request-bytes': number },
  own: Partial<GatewayLimits> & Pick<GatewayLimits, 'bodyBytes'>,
): GatewayLimits {
  const valueBytes = Math.min(values['max-request-bytes'], own.bodyBytes);
  return gatewayLimits({
    catalogBytes: fitHeapEvenly(DEFAULT_LIMITS.catalogBytes),
    feedBytes: fitHeapEvenly(DEFAULT_LIMITS.feedBytes),
    subscribers: fitHeapSteeply(DEFAULT_LIMITS.subscribers),
    connections: values['max-connections'],
    sockets: values['max-sockets'],
    streams: values['max-streams'],
    valueBytes,
    keyBytes: Math.min(DEFAULT_LIMITS.keyBytes, valueBytes),
    ...own,
  });
}
