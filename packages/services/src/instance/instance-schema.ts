/**
 * The fields of a registration and the filters of a lookup. REST, the SDK and the commands take their rules, flags and
 * variables from these tables, so that a bad value gets the same sentence everywhere. Types and bounds come from the OpenAPI
 * document, and a row adds only what JSON Schema cannot say.
 */
import { abridged, orElse } from '@muster/base';
import {
  CHECK_MEMBERS,
  FIELD_SCHEMAS,
  FILTER_SCHEMAS,
  hostAndPort,
  type InstanceFilter,
  type InstancePut,
  isInstanceId,
  isNamespace,
  isServiceName,
  isServicePattern,
  isWildcard,
  KvError,
  leaseIdFromHex,
  parseSeconds,
  parseUrl,
} from '@muster/contract';
import { HIDDEN_VALUE, parseCheck } from './health-check.ts';
import { REGISTRATION_TTL_MS } from './instance.ts';
import { isInstanceHost, isInstanceUrl } from './instance-address.ts';

/** A field or a filter. */
export type InstanceField = {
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

export type Fields = Readonly<Record<string, InstanceField>>;

/** The keywords of JSON Schema that `fromSchema` applies. */
type Schema = TextSchema | WordSchema | NumberSchema | ListSchema | MapSchema | { readonly type: 'boolean' };
type TextSchema = {
  readonly type: 'string';
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: string;
};
type WordSchema = { readonly enum: readonly string[] };
type NumberSchema = {
  readonly type: 'number' | 'integer';
  readonly minimum: number;
  readonly maximum?: number;
};
type ListSchema = {
  readonly type: 'array';
  readonly minItems?: number;
  readonly maxItems: number;
  readonly items: TextSchema | WordSchema;
};
type MapSchema = {
  readonly type: 'object';
  readonly maxProperties: number;
  readonly additionalProperties: TextSchema;
};

const TTL_SECONDS = { least: 2, usual: REGISTRATION_TTL_MS / 1000 };
/** No ttl or warm-up is longer. */
export const DAY_SECONDS = 86_400;
const NAME_RULE = 'that begins with a letter or a digit and has up to';
/** One comparator only, so that a client cannot choose a range that is costly to compile or to test. */
export const CARET_RANGE = /^\^v?\d{1,9}(\.\d{1,9}){0,3}(-[\w.-]+)?(\+[\w.-]+)?$/;
/** The other ranges of npm and its like, such as `~2.1` or `2.x`, would pass for an exact version and select nothing. */
const OTHER_RANGE = /^[\^~<>=!]|^v?(\d+\.)+x(\.x)*$|\*|\|\|| - /i;

/** Why a health is reported, or an override is set. */
export const REASON = fromSchema(FIELD_SCHEMAS.healthReason);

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

/** This says which services are read or followed. */
export const PATTERN_FIELDS = {
  name: text(`${NAME_FIELDS.name.expected}, or a prefix such as payments-*`, isServicePattern),
} satisfies Fields;

/**
 * The fields in which an instance describes itself, which REST has in the body. A field with a row is validated, stored, shown and
 * imported, and has a flag and a variable. CONTRIBUTING.md shows how to add a row.
 */
export const INSTANCE_FIELDS = {
  url: {
    ...narrow(
      FIELD_SCHEMAS.url,
      'a URL such as http://10.0.0.7:8080, without a wildcard address or port 0',
      isCallableUrl,
    ),
    help: 'The URL at which callers reach the instance.',
  },
  address: {
    ...narrow(
      FIELD_SCHEMAS.address,
      'the name or the IP address of a host, such as 10.0.0.7, without a port and not a wildcard address',
      (host) => isInstanceHost(host) && !isWildcard(host),
    ),
    help: 'The host at which callers reach the instance.',
  },
  port: {
    ...fromSchema(FIELD_SCHEMAS.port),
    help: 'The port at which callers reach the instance.',
  },
  version: {
    ...fromSchema(FIELD_SCHEMAS.version),
    help: 'The version of the program, such as 2.1.0.',
  },
  zone: {
    ...fromSchema(FIELD_SCHEMAS.zone),
    help: 'Where the instance runs. Callers prefer their own zone.',
  },
  lane: {
    ...fromSchema(FIELD_SCHEMAS.lane),
    expected: 'up to 63 lowercase letters, digits and inner hyphens, such as alice',
    help: 'Only the requests in this lane reach the instance.',
  },
  weight: {
    ...fromSchema(FIELD_SCHEMAS.weight),
    help: 'Its share of the calls. The default is 1.',
  },
  tags: {
    ...fromSchema(FIELD_SCHEMAS.tags),
    flag: 'tag',
    help: 'A tag, such as canary. Repeat the flag for more.',
  },
  metadata: {
    ...fromSchema(FIELD_SCHEMAS.metadata),
    flag: 'meta',
    help: 'Metadata, such as team=blue. Repeat the flag for more.',
  },
  status: {
    ...fromSchema(FIELD_SCHEMAS.status),
    help: 'The status that the instance declares. The default is up.',
  },
  health: { ...fromSchema(FIELD_SCHEMAS.health), help: 'The health that the instance reports.' },
  healthReason: {
    ...REASON,
    flag: 'health-reason',
    help: 'Why the instance reports that health.',
  },
  load: {
    ...fromSchema(FIELD_SCHEMAS.load),
    help: 'How busy the instance is, in a unit of your choice.',
  },
  loadProbes: {
    ...fromSchema(FIELD_SCHEMAS.loadProbes),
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
  leaseId: narrow(FIELD_SCHEMAS.leaseId, 'up to 16 hexadecimal digits in lowercase, other than 0', (id) =>
    /[^0]/.test(id),
  ),
  permanent: {
    ...fromSchema(FIELD_SCHEMAS.permanent),
    help: 'Register without a lease, so that the instance never expires.',
  },
  check: {
    type: 'check',
    expected: `a check with members out of ${CHECK_MEMBERS.join(', ')}`,
    accepts: (check) =>
      isMap(check) && Object.keys(check).every((name) => CHECK_MEMBERS.includes(name as never)),
    help: 'A health check, such as http=/healthz,interval=5s,headers.Host=shop.example or tcp or grpc.',
  },
} satisfies Record<keyof InstancePut, InstanceField>;

/** An instance is selected if it passes all filters that are given. */
export const INSTANCE_FILTERS = {
  status: { ...fromSchema(FILTER_SCHEMAS.status), help: 'Only instances with one of these statuses.' },
  health: { ...fromSchema(FILTER_SCHEMAS.health), help: 'Only instances with one of these healths.' },
  zone: {
    ...fromSchema(FILTER_SCHEMAS.zone),
    help: 'Only instances in this zone.',
  },
  cluster: {
    ...fromSchema(FILTER_SCHEMAS.cluster),
    expected: 'local, or the name of an imported cluster such as eu',
    help: "Only instances that were imported from this cluster, or with local only this cluster's own.",
  },
  version: {
    ...narrow(
      FILTER_SCHEMAS.version,
      'an exact version or a caret range such as ^2.1',
      (version) => CARET_RANGE.test(version) || !OTHER_RANGE.test(version),
    ),
    help: 'Only instances of this version, or in a caret range such as ^2.1.',
  },
  tag: {
    ...fromSchema(FILTER_SCHEMAS.tag),
    help: 'Only instances with this tag. Repeat the flag to require more.',
  },
  metadata: {
    ...fromSchema(FILTER_SCHEMAS.metadata),
    flag: 'meta',
    help: 'Only instances with this metadata, such as team=blue.',
  },
} satisfies Record<keyof InstanceFilter, InstanceField>;

/** A bad value. Its message is the sentence that every front end shows, such as `port: expected …, got 0`. */
export class FieldError extends KvError {
  readonly field: string;
  readonly expected: string;

  /** `where` is the part of an HTTP request that has the value. `code` says that the name is wrong, and not the value. */
  constructor(field: string, expected: string, where = 'body', code?: 'UNKNOWN_FIELD') {
    const detail = `${field}: expected ${expected}`;
    const pointer = `/${field.replace('.', '/')}`;
    super('BAD_REQUEST', { detail, extra: { errors: [{ in: where, pointer, expected, code }] } });
    this.message = detail;
    this.field = field;
    this.expected = expected;
  }
}

/** Throws a `FieldError` unless `field` accepts the value. */
export function checkValue(name: string, field: InstanceField, value: unknown, where?: string): void {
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
      checkValue(name, fields[name] as InstanceField, value, where);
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
export type ParsedRegistration = {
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
export function parseRegistration(body: unknown): ParsedRegistration {
  if (!isMap(body))
    throw new KvError('BAD_REQUEST', { detail: 'expected an object with the fields of an instance' });
  for (const name in body)
    if (!Object.hasOwn(INSTANCE_FIELDS, name))
      throw new FieldError(
        abridged(name, 60),
        `one of the fields ${Object.keys(INSTANCE_FIELDS).join(', ')}`,
        'body',
        'UNKNOWN_FIELD',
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

function text(expected: string, accepts: (text: string) => boolean): InstanceField {
  return { type: 'text', expected, accepts: (value) => typeof value === 'string' && accepts(value) };
}

function seconds(least: number): InstanceField {
  const accepts = (time: unknown) =>
    (typeof time === 'string' || typeof time === 'number') &&
    isWithin(parseSeconds(time), least, DAY_SECONDS);
  return { type: 'number', expected: `a time from ${least}s to 24h`, accepts };
}

/** Returns the field that accepts what the schema does, and says so in words. */
function fromSchema(schema: Schema): InstanceField {
  if ('enum' in schema) return text(`one of ${schema.enum.join(', ')}`, (word) => schema.enum.includes(word));
  switch (schema.type) {
    case 'string':
      return fromTextSchema(schema);
    case 'number':
    case 'integer':
      return fromNumberSchema(schema);
    case 'array':
      return fromListSchema(schema);
    case 'object':
      return fromMapSchema(schema);
    case 'boolean':
      return { type: 'boolean', expected: 'true or false', accepts: (value) => typeof value === 'boolean' };
  }
}

/** Returns a field for the texts that pass both the schema and `isValid`. */
function narrow(schema: TextSchema, expected: string, isValid: (text: string) => boolean): InstanceField {
  const { accepts } = fromTextSchema(schema);
  return { type: 'text', expected, accepts: (value) => accepts(value) && isValid(value as string) };
}

function fromTextSchema(schema: TextSchema): InstanceField {
  const { minLength = 0, maxLength = Number.POSITIVE_INFINITY } = schema;
  const pattern = schema.pattern === undefined ? undefined : new RegExp(schema.pattern);
  const accepts = (value: unknown) =>
    isText(value, minLength, maxLength) && (!pattern || pattern.test(value));
  const expected = pattern ? `text that matches ${pattern.source}` : `text of ${describeLength(schema)}`;
  return { type: 'text', expected, accepts };
}

function describeLength({ minLength, maxLength }: TextSchema): string {
  return `${minLength || 'up'} to ${maxLength} characters`;
}

function fromNumberSchema({ type, minimum, maximum }: NumberSchema): InstanceField {
  const isWhole = type === 'integer';
  const accepts = (value: unknown) =>
    isWithin(value, minimum, maximum ?? Number.MAX_VALUE) && (!isWhole || Number.isInteger(value));
  const range = maximum === undefined ? `of at least ${minimum}` : `from ${minimum} to ${maximum}`;
  return { type: 'number', expected: `a ${isWhole ? 'whole number' : 'number'} ${range}`, accepts };
}

function fromListSchema({ minItems = 0, maxItems, items }: ListSchema): InstanceField {
  const item = fromSchema(items);
  const accepts = (list: unknown) =>
    Array.isArray(list) && isWithin(list.length, minItems, maxItems) && list.every(item.accepts);
  if ('enum' in items)
    return { type: 'words', expected: `a list of some of ${items.enum.join(', ')}`, accepts };
  const expected = `a list such as ['blue'], of ${minItems} to ${maxItems} texts with ${describeLength(items)}`;
  return { type: 'list', expected, accepts };
}

function fromMapSchema({ maxProperties, additionalProperties }: MapSchema): InstanceField {
  const member = fromTextSchema(additionalProperties);
  const areValid = (values: unknown[]) => values.length <= maxProperties && values.every(member.accepts);
  const expected = `up to ${maxProperties} names with values, such as team=blue, each value a ${member.expected}`;
  return { type: 'map', expected, accepts: (map) => isMap(map) && areValid(Object.values(map)) };
}

function isCallableUrl(url: string): boolean {
  if (!isInstanceUrl(url) || isWildcard(url)) return false;
  return !url.includes(':0') || parseUrl(url)?.port !== '0';
}

/** Counts code points, as JSON Schema does. Each takes at most two units of a string. */
function isText(value: unknown, least: number, most: number): value is string {
  if (typeof value !== 'string' || value.length > 2 * most) return false;
  const isSurelyWithin = value.length >= 2 * least && value.length <= most;
  return isSurelyWithin || isWithin([...value].length, least, most);
}

/** The bounds also reject JSON numbers such as 1e999, which parse as Infinity. */
export function isWithin(value: unknown, least: number, most: number): value is number {
  return typeof value === 'number' && value >= least && value <= most;
}

/** A `Map` or a `Date` is an object too, but JSON would lose its contents. */
export function isMap(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === '[object Object]';
}
