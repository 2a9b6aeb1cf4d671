/**
 * The fields of a registration and the filters of a lookup. REST, the SDK and the commands take their rules, flags and
 * variables from these tables, so that a bad value gets the same sentence everywhere.
 */
import { abridged, orElse } from '@muster/base';
import { parseSeconds } from './durations.ts';
import { KvError } from './errors.ts';
import { CHECK_MEMBERS, INSTANCE_HEALTHS, INSTANCE_STATUSES } from './gen/names.ts';
import { HIDDEN_VALUE, parseCheck } from './health-check.ts';
import { hostAndPort, isInstanceHost, isInstanceUrl, isWildcard } from './instance-address.ts';
import { leaseIdFromHex } from './json/json-codec.ts';
import { parseUrl } from './parse-url.ts';
import type { InstanceFilter, InstancePut } from './resources.ts';
import { isInstanceId, isLaneName, isNamespace, isServiceName } from './service-keys.ts';
import { REGISTRATION_TTL_MS } from './serving.ts';

/** A field or a filter. */
export type Field = {
  /** How a flag or a variable spells the value. The items of `words` contain no commas. */
  readonly type: 'text' | 'number' | 'boolean' | 'list' | 'words' | 'map' | 'check';
  /** The name of its flag, if that is not the field's. */
  readonly flag?: string;
  /** A sentence for `--help` and the reference. */
  readonly help?: string;
  /** Completes the sentence "expected …". */
  readonly expected: string;
  accepts(value: unknown): boolean;
};

export type Fields = Readonly<Record<string, Field>>;

const TTL_SECONDS = { least: 2, usual: REGISTRATION_TTL_MS / 1000 };
const WEIGHT_MAX = 1_000_000;
/** No ttl or warm-up is longer. */
export const DAY_SECONDS = 86_400;
const NAME_RULE = 'that begins with a letter or a digit and has up to';
/** One comparator only, so that a client cannot choose a range that is costly to compile or to test. */
export const CARET_RANGE = /^\^v?\d{1,9}(\.\d{1,9}){0,3}(-[\w.-]+)?(\+[\w.-]+)?$/;
/** The other ranges of npm and its like, such as `~2.1` or `2.x`, would pass for an exact version and select nothing. */
const OTHER_RANGE = /^[\^~<>=!]|^v?(\d+\.)+x(\.x)*$|\*|\|\|| - /i;

/** Why a health is reported, or an override is set. */
export const REASON = text('text of up to 500 characters', (reason) => isText(reason, 0, 500));

/** These say where a registration is kept. REST has them in the URL. */
export const NAME_FIELDS = {
  name: text(`a service's name ${NAME_RULE} 128 of those and '._-'`, isServiceName),
  id: {
    ...text(`an id ${NAME_RULE} 128 of those and '._:@-'`, isInstanceId),
    help: 'Names the instance within its service. The default is random.',
  },
  namespace: {
    ...text(`a namespace ${NAME_RULE} 64 of those and '._-'`, isNamespace),
    help: 'The namespace of the service. The default is "default".',
  },
} satisfies Fields;

/**
 * The fields in which an instance describes itself, which REST has in the body. A field with a row is validated, stored, shown and
 * imported, and has a flag and a variable. CONTRIBUTING.md shows how to add a row.
 */
export const INSTANCE_FIELDS = {
  url: {
    ...text('a URL such as http://10.0.0.7:8080, without a wildcard address or port 0', isCallableUrl),
    help: 'The URL at which callers reach the instance.',
  },
  address: {
    ...text(
      'the name or the IP address of a host, such as 10.0.0.7, without a port and not a wildcard address',
      (host) => isText(host, 1, 255) && isInstanceHost(host) && !isWildcard(host),
    ),
    help: 'The host at which callers reach the instance.',
  },
  port: {
    type: 'number',
    expected: 'a whole number from 1 to 65535',
    accepts: (port) => Number.isInteger(port) && isWithin(port, 1, 65_535),
    help: 'The port at which callers reach the instance.',
  },
  version: {
    ...text('text of up to 64 characters', (version) => isText(version, 0, 64)),
    help: 'The version of the program, such as 2.1.0.',
  },
  zone: {
    ...text('text of up to 128 characters', (zone) => isText(zone, 0, 128)),
    help: 'Where the instance runs. Callers prefer their own zone.',
  },
  lane: {
    ...text('up to 63 lowercase letters, digits and inner hyphens, such as alice', isLaneName),
    help: 'Only the requests in this lane reach the instance.',
  },
  weight: {
    type: 'number',
    expected: `a number from 0 to ${WEIGHT_MAX}`,
    accepts: (weight) => isWithin(weight, 0, WEIGHT_MAX),
    help: 'Its share of the calls. The default is 1.',
  },
  tags: { ...tags(0, 64), flag: 'tag', help: 'A tag, such as canary. Repeat the flag for more.' },
  metadata: { ...metadata(), help: 'Metadata, such as team=blue. Repeat the flag for more.' },
  status: { ...oneOf(INSTANCE_STATUSES), help: 'The status that the instance declares. The default is up.' },
  health: { ...oneOf(INSTANCE_HEALTHS), help: 'The health that the instance reports.' },
  healthReason: {
    ...REASON,
    flag: 'health-reason',
    help: 'Why the instance reports that health.',
  },
  load: {
    type: 'number',
    expected: 'a number of at least 0',
    accepts: (load) => isWithin(load, 0, Number.MAX_VALUE),
    help: 'How busy the instance is, in a unit of your choice.',
  },
  loadProbes: {
    ...boolean(),
    flag: 'load-probes',
    help: 'The instance answers load probes. The SDK sets this for a server of node:http or node:https.',
  },
  warmup: {
    ...seconds(1),
    help: 'The time in which its share of the calls rises from a tenth to its weight, such as 30s.',
  },
  ttl: {
    ...seconds(TTL_SECONDS.least),
    help: `How long the registration outlives a killed owner, unless many instances fall silent together. The default is ${TTL_SECONDS.usual}s.`,
  },
  leaseId: text('up to 16 hexadecimal digits in lowercase, other than 0', (id) =>
    /^(?!0+$)[\da-f]{1,16}$/.test(id),
  ),
  permanent: {
    ...boolean(),
    help: 'Register without a lease, so that the instance never expires.',
  },
  check: {
    type: 'check',
    expected: `a check with members out of ${CHECK_MEMBERS.join(', ')}`,
    accepts: (check) =>
      isMap(check) && Object.keys(check).every((name) => CHECK_MEMBERS.includes(name as never)),
    help: 'A health check, such as http=/healthz,interval=5s,headers.Host=shop.example or tcp or grpc.',
  },
} satisfies Record<keyof InstancePut, Field>;

/** An instance is selected if it passes all filters that are given. */
export const INSTANCE_FILTERS = {
  status: { ...someOf(INSTANCE_STATUSES), help: 'Only instances with one of these statuses.' },
  health: { ...someOf(INSTANCE_HEALTHS), help: 'Only instances with one of these healths.' },
  zone: {
    ...text('text of 1 to 128 characters', (zone) => isText(zone, 1, 128)),
    help: 'Only instances in this zone.',
  },
  cluster: {
    ...text('local, or the name of an imported cluster such as eu', isLaneName),
    help: "Only instances that were imported from this cluster, or with local only this cluster's own.",
  },
  version: {
    ...text(
      'an exact version or a caret range such as ^2.1',
      (version) => isText(version, 1, 64) && (CARET_RANGE.test(version) || !OTHER_RANGE.test(version)),
    ),
    help: 'Only instances of this version, or in a caret range such as ^2.1.',
  },
  tag: { ...tags(1, 16), help: 'Only instances with this tag. Repeat the flag to require more.' },
  metadata: { ...metadata(), help: 'Only instances with this metadata, such as team=blue.' },
} satisfies Record<keyof InstanceFilter, Field>;

/** A bad value. Its message is the sentence that every front end shows, such as `port: expected …, got 0`. */
export class FieldError extends KvError {
  readonly field: string;
  readonly expected: string;

  /** `where` is the part of an HTTP request that has the value. */
  constructor(field: string, expected: string, where = 'body') {
    const detail = `${field}: expected ${expected}`;
    const pointer = `/${field.replace('.', '/')}`;
    super('BAD_REQUEST', { detail, extra: { errors: [{ in: where, pointer, expected }] } });
    this.message = detail;
    this.field = field;
    this.expected = expected;
  }
}

/** Throws a `FieldError` unless `field` accepts the value. */
export function checkValue(name: string, field: Field, value: unknown, where?: string): void {
  if (field.accepts(value)) return;
  // A check may hold a secret, also under a misspelled name.
  const shown = field.type === 'check' && isMap(value) ? Object.keys(value) : value;
  const got = typeof shown === 'number' ? shown : orElse(() => JSON.stringify(shown), typeof shown);
  throw new FieldError(name, `${field.expected}, got ${abridged(String(got), 60)}`, where);
}

/** Throws a `FieldError` for the first bad value. It skips those that are `undefined`, or that `fields` does not have. */
export function checkValues(fields: Fields, values: object, where?: string): void {
  for (const name in values) {
    const value = (values as Record<string, unknown>)[name];
    if (value !== undefined && Object.hasOwn(fields, name))
      checkValue(name, fields[name] as Field, value, where);
  }
}

/** Throws a `FieldError` for the first field with half of a surrogate pair, for which strict parsers refuse a whole list. */
export function checkWellFormed(fields: object): void {
  for (const [name, value] of Object.entries(fields))
    if (!isWellFormed(value))
      throw new FieldError(
        name,
        'whole characters, got half of a surrogate pair: cut texts between characters',
      );
}

function isWellFormed(value: unknown): boolean {
  if (typeof value === 'string') return value.isWellFormed();
  if (Array.isArray(value)) return value.every(isWellFormed);
  return !isMap(value) || Object.entries(value).every(isWellFormed);
}

/**
 * What an instance says about itself, validated. `ttlSeconds` and `lease` count instead of the `ttl` and `leaseId` in
 * `put`, unless that is `permanent`. A `check` has its defaults filled in.
 */
export type Registration = {
  readonly put: InstancePut;
  readonly ttlSeconds: number;
  /** The lease is granted unless it exists. By default the registry chooses its id. */
  readonly lease?: bigint | undefined;
};

/**
 * Checks the fields of an instance, each alone and all together. Throws a `FieldError`, whose code is BAD_REQUEST.
 *
 * @example
 * parseRegistration({ url: 'http://10.0.0.7:8080', ttl: '1m' }).ttlSeconds; // 60
 * parseRegistration({ port: 0 }); // throws "port: expected a whole number from 1 to 65535, got 0"
 */
export function parseRegistration(body: unknown): Registration {
  if (!isMap(body))
    throw new KvError('BAD_REQUEST', { detail: 'expected an object with the fields of an instance' });
  for (const name in body)
    if (!Object.hasOwn(INSTANCE_FIELDS, name))
      throw new FieldError(
        abridged(name, 60),
        `one of the fields ${Object.keys(INSTANCE_FIELDS).join(', ')}`,
      );
  checkValues(INSTANCE_FIELDS, body);
  const put = body as InstancePut;
  // A check may be nested to any depth here, and its own rules admit only ASCII.
  checkWellFormed({ ...put, check: undefined });
  if (put.permanent && (put.ttl ?? put.leaseId) !== undefined)
    throw new FieldError(
      'permanent',
      'neither ttl nor leaseId with it, because a permanent instance has no lease',
    );
  const ttlSeconds = parseSeconds(put.ttl ?? TTL_SECONDS.usual) as number;
  const lease = put.leaseId === undefined ? undefined : leaseIdFromHex(put.leaseId);
  if (!put.check) return { put, ttlSeconds, lease };
  const check = parseCheck(put.check);
  if (Array.isArray(check)) throw new FieldError(check[0], check[1]);
  if (Object.values(check.headers ?? {}).includes(HIDDEN_VALUE))
    throw new FieldError('check.headers', `their real values, which responses show as ${HIDDEN_VALUE}`);
  const at = hostAndPort(put);
  if (at === undefined || (check.port ?? at.port) === undefined)
    throw new FieldError('check', 'a host and a port to probe: give address and port, or a url with both');
  return { put: { ...put, check }, ttlSeconds, lease };
}

function text(expected: string, accepts: (text: string) => boolean): Field {
  return { type: 'text', expected, accepts: (value) => typeof value === 'string' && accepts(value) };
}

function boolean(): Field {
  return { type: 'boolean', expected: 'true or false', accepts: (value) => typeof value === 'boolean' };
}

function seconds(least: number): Field {
  const accepts = (time: unknown) =>
    (typeof time === 'string' || typeof time === 'number') &&
    isWithin(parseSeconds(time), least, DAY_SECONDS);
  return { type: 'number', expected: `a time from ${least}s to 24h`, accepts };
}

function oneOf(words: readonly string[]): Field {
  return text(`one of ${words.join(', ')}`, (word) => words.includes(word));
}

function someOf(words: readonly unknown[]): Field {
  const accepts = (list: unknown) => isList(list, 1, 8) && list.every((word) => words.includes(word));
  return { type: 'words', expected: `a list of some of ${words.join(', ')}`, accepts };
}

function tags(least: number, most: number): Field {
  const accepts = (list: unknown) => isList(list, least, most) && list.every((tag) => isText(tag, 1, 2048));
  const expected = `a list such as ['blue'], of ${least} to ${most} texts with 1 to 2048 characters`;
  return { type: 'list', expected, accepts };
}

function metadata(): Field {
  const areTexts = (all: unknown[]) => all.length <= 64 && all.every((item) => isText(item, 0, 4096));
  const expected =
    'up to 64 names with values, such as team=blue, each value a text of up to 4096 characters';
  return {
    type: 'map',
    flag: 'meta',
    expected,
    accepts: (map) => isMap(map) && areTexts(Object.values(map)),
  };
}

function isCallableUrl(url: string): boolean {
  if (!isText(url, 1, 2048) || !isInstanceUrl(url) || isWildcard(url)) return false;
  return !url.includes(':0') || parseUrl(url)?.port !== '0';
}

/** Counts code points, as JSON Schema does. Each takes at most two units of a string. */
function isText(value: unknown, least: 0 | 1, most: number): boolean {
  if (typeof value !== 'string' || value.length < least || value.length > 2 * most) return false;
  return value.length <= most || [...value].length <= most;
}

/** The bounds also reject JSON numbers such as 1e999, which parse as Infinity. */
export function isWithin(value: unknown, least: number, most: number): value is number {
  return typeof value === 'number' && value >= least && value <= most;
}

function isList(value: unknown, least: number, most: number): value is unknown[] {
  return Array.isArray(value) && isWithin(value.length, least, most);
}

/** A `Map` or a `Date` is an object too, but JSON would lose its contents. */
export function isMap(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]';
}
