/** Flag parsers, and the flags that both programs have. Error messages follow etcd and Go's flag package. */
import {
  DEFAULT_LIMITS,
  defaultClientBytes,
  isRedisUrl,
  listensOnLoopback,
  normalOrigin,
} from '@muster/gateway';
import { fitHeap } from '@muster/http-server/heap';

/** A flag's value is invalid. The message is the part after `invalid value "x" for flag -y: `. */
export class BadValue extends Error {
  override readonly name = 'BadValue';
  /** Says more than Go's "parse error", for a program that need not repeat etcd's wording. */
  readonly explanation: string;

  constructor(message: string, explanation = message) {
    super(message);
    this.explanation = explanation;
  }
}

/** Go's message for booleans differs from that for everything else. */
export class BadBoolean extends BadValue {}

/** Longer timeouts are cut to this, which is 12 days. Node's timers fire at once if they are set to over twice as much. */
export const TIMER_MS_MAX = 2 ** 30;

export type Parser<T> = (text: string) => T;

const INT = /^[+-]?\d+$/;
const UINT = /^\d+$/;

export function parseText(text: string): string {
  return text;
}

export function parseBoolean(text: string): boolean {
  if (['1', 't', 'T', 'true', 'TRUE', 'True'].includes(text)) return true;
  if (['0', 'f', 'F', 'false', 'FALSE', 'False'].includes(text)) return false;
  throw new BadBoolean('parse error', 'expected true or false');
}

/** Accepts safe integers only, although etcd's range is wider. */
export function parseInteger(text: string): number {
  if (!INT.test(text)) throw new BadValue('parse error', 'expected a whole number');
  return inRange(Number(text));
}

export function parseUnsigned(text: string): number {
  if (!UINT.test(text)) throw new BadValue('parse error', 'expected a whole number');
  return inRange(Number(text));
}

export function parsePositive(text: string): number {
  const value = parseUnsigned(text);
  if (value === 0) throw new BadValue('expected a whole number above 0');
  return value;
}

function inRange(value: number): number {
  if (!Number.isSafeInteger(value)) throw new BadValue('value out of range');
  return value;
}

/** Parses comma-separated origins, or `*`, and normalises them as browsers do. */
function parseOrigins(text: string): string[] {
  return parseNames(text).map((one) => {
    if (one === '*') return one;
    if (!/^https?:\/\//i.test(one)) {
      throw new BadValue(
        `URL scheme must be http, https, unix, or unixs: ${one}`,
        `${one}: expected scheme://host:port`,
      );
    }
    const origin = normalOrigin(one);
    if (origin === undefined) {
      throw new BadValue(`an origin has the form scheme://host:port, without a path or a pattern: ${one}`);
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

/** Accepts one of `choices`. The error lists them. */
export function parseOneOf<const T extends string>(choices: readonly T[]): Parser<T> {
  return (text) => {
    const choice = choices.find((one) => one === text);
    if (choice === undefined) throw new BadValue(`expected one of ${choices.join(', ')}`);
    return choice;
  };
}

/** Splits at commas, trims the items and drops empty ones. */
export function parseNames(text: string): string[] {
  return text
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
}

/** Hides the credentials of a URL, because a rejected value is printed and logged. */
export function withoutPassword(text: string): string {
  return text.replace(/.*@/s, '…@');
}

/** `fallback` is the default, written as a user would type it. */
export type Flag<T> = { readonly parse: Parser<T>; readonly fallback: string; readonly help: string };

export type ValuesOf<Table> = { readonly [K in keyof Table]: Table[K] extends Flag<infer T> ? T : never };

export const flag = <T>(parse: Parser<T>, fallback: string, help: string): Flag<T> => ({
  parse,
  fallback,
  help,
});

/** A limit on things that clients hold open. Its default follows the heap, but a given value is taken as it is. */
const countFlag = (usual: number, help: string): Flag<number> =>
  flag(parsePositive, String(fitHeap(usual)), `${help} The default is lower with a heap under 2 GiB.`);

export const CLIENT_FLAGS = {
  cors: flag(
    parseOrigins,
    '',
    "Origins whose web pages may send requests; * allows all. This server's and the members' origins are always " +
      'allowed, and so are local ones while the server listens on loopback only.',
  ),
  'host-whitelist': flag(
    parseNames,
    '',
    'Host names accepted without TLS; * allows all. Empty allows all too, except that a server on loopback only ' +
      "accepts just IP addresses, localhost and the members' names.",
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
};

/** Which web pages may call, how often a client may call, and how many bytes all clients may have buffered. */
export type ClientPolicy = Readonly<ReturnType<typeof clientPolicyOf>>;

export function clientPolicyOf(values: ValuesOf<typeof CLIENT_FLAGS>, listenUrls: readonly string[]) {
  return {
    pages: {
      origins: [...values.cors, ...values['allowed-origins']],
      hosts: values['host-whitelist'],
      loopbackOnly: listensOnLoopback(listenUrls),
    },
    rate: { perSecond: values['rate-limit'], redisUrl: values['redis-url'] },
    clientBytes: values['max-client-bytes'] || defaultClientBytes(),
  };
}
