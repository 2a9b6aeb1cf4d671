/** Spells the fields of `instance-schema.ts` as flags and environment variables. */
import { createObject } from '@muster/base';
import { socketAddress } from '@muster/contract';
import {
  checkValue,
  FieldError,
  type Fields,
  INSTANCE_FIELDS,
  type InstanceField,
  NAME_FIELDS,
} from './instance-schema.ts';

const { leaseId: _, ...ownFields } = INSTANCE_FIELDS;
/** The fields that have a flag and a variable. The name is an argument, and clients choose their leases. */
export const REGISTRATION_FIELDS = { namespace: NAME_FIELDS.namespace, id: NAME_FIELDS.id, ...ownFields };

/** A variable does not apply if one of these fields is given, which it would contradict. */
const OVERRULED_BY: Readonly<Record<string, readonly string[]>> = {
  url: ['address'],
  address: ['url'],
  port: ['url'],
  ttl: ['permanent'],
  permanent: ['ttl'],
};
/** Kubernetes and Docker's links set MUSTER_PORT=tcp://10.0.0.1:2379 beside a service that is named muster. */
const SERVICE_LINK = /^(tcp|udp|sctp):\/\//;
/** A comma begins the next item of a map only if a name follows, or a check's switch. `\,` never does. */
const SEPARATORS = {
  list: /(?<!\\),/,
  map: /(?<!\\),(?=[^,=]+=)/,
  check: /(?<!\\),(?=[^,=]+=|(?:tcp|tls|grpc)(?:,|$))/,
};

/** A check's headers are items such as `headers.Host=shop.example`. */
const HEADER_PREFIX = 'headers.';

/** Returns the variable of a field, which is named after its flag: MUSTER_ZONE, MUSTER_META, and MUSTER_TAGS for a list. */
export function formatVariable(name: string, { flag = name, type }: InstanceField): string {
  return `MUSTER_${flag.toUpperCase().replaceAll('-', '_')}${type === 'list' ? 'S' : ''}`;
}

/** Converts the texts of a flag, which may have been repeated. What does not convert stays text, for the rule to refuse. */
export function parseFieldTexts({ type }: InstanceField, texts: readonly string[]): unknown {
  const last = texts.at(-1) as string;
  if (type === 'text') return last;
  if (type === 'list') return texts;
  if (type === 'words') return texts.flatMap((text) => text.split(','));
  if (type !== 'map' && type !== 'check') return parseScalar(last);
  const entries = texts
    .flatMap((text) => splitItems(text, type))
    .map((item): [string, unknown] => {
      const [, name, value] = /^([^=]+)=(.*)$/s.exec(item) ?? [];
      if (name === undefined || value === undefined) return [item, true];
      return [name, type === 'check' && !isHeader([name]) ? parseScalar(value) : value];
    });
  const headers = type === 'check' ? entries.filter(isHeader) : [];
  if (headers.length === 0) return createObject(entries);
  const named = createObject(headers.map(([name, value]) => [name.slice(HEADER_PREFIX.length), value]));
  return createObject([...entries.filter((entry) => !isHeader(entry)), ['headers', named]]);
}

/** Spells a valid value as its variable does. */
export function formatFieldText(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  const formatItem = ([name, item]: [string, unknown]): string[] =>
    typeof item === 'object'
      ? Object.entries(item as object).map(([header, text]) => `${HEADER_PREFIX}${header}=${text}`)
      : [`${name}=${item}`];
  const items: string[] = Array.isArray(value) ? value : Object.entries(value).flatMap(formatItem);
  return items.map((item) => item.replaceAll(',', '\\,')).join();
}

const isHeader = ([name]: readonly [string, unknown?]): boolean => name.startsWith(HEADER_PREFIX);

/**
 * Returns the values that variables give for the fields that `given` lacks. An empty variable counts as unset. So does
 * MUSTER_URL if it names one of the registry's `endpoints`. Throws a `FieldError` that names the variable.
 */
export function readVariables(
  fields: Fields,
  env: Readonly<Record<string, string | undefined>>,
  given: Readonly<Record<string, unknown>>,
  endpoints: readonly string[] = [],
): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(fields)) {
    const variable = formatVariable(name, field);
    const text = env[variable];
    if (!text || [name, ...(OVERRULED_BY[name] ?? [])].some((flag) => given[flag] !== undefined)) continue;
    if (name === 'port' && SERVICE_LINK.test(text)) continue;
    if (name === 'url' && endpoints.some((url) => (socketAddress(url) ?? url) === socketAddress(text)))
      continue;
    values[name] = parseFieldTexts(field, field.type === 'list' ? splitItems(text, 'list') : [text]);
    try {
      checkValue(name, field, values[name]);
    } catch (error) {
      throw new FieldError(name, `${(error as FieldError).expected} from ${variable}`);
    }
  }
  return values;
}

function splitItems(text: string, kind: keyof typeof SEPARATORS): string[] {
  return text.split(SEPARATORS[kind]).map((item) => item.replaceAll('\\,', ','));
}

function parseScalar(text: string): unknown {
  if (/^(?:true|false)$/i.test(text)) return text.toLowerCase() === 'true';
  return /^-?\d+(\.\d+)?$/.test(text) ? Number(text) : text;
}
