import { DEFAULT_NAMESPACE } from '@muster/contract';
import { type Dispatcher, errors } from '../undici/dispatchers.ts';

/** A request carries `NAMESPACE/SERVICE@HOST` in this header. The SDK's 421 response carries the header too, but an application's 421 does not. */
export const SERVICE_HEADER = 'muster-service';
export const MISDIRECTED = 421;

/** Returns `NAMESPACE/SERVICE`, which is the part of `SERVICE_HEADER` before the `@`. */
export const qualifyName = (namespace: string | undefined, service: string): string =>
  `${encodeURIComponent(namespace ?? DEFAULT_NAMESPACE)}/${encodeURIComponent(service)}`;

/** A proxy that passes on its client's `Host` appends this text and that host to `SERVICE_HEADER`. */
export const HOST_PARAMETER = ';host=';

/** Parses the value of `SERVICE_HEADER`. Valid names need no decoding. */
export function parseServiceHeader(value: string): { namespace: string; service: string } | undefined {
  const [, namespace, service] = /^([^/@]+)\/([^/@]+)@[^,]*$/.exec(value) ?? [];
  return namespace && service ? { namespace, service } : undefined;
}

/** Headers in either form that undici's handlers get: by lowercase name, or as a list of alternating names and values. */
export type HandlerHeaders = Readonly<Record<string, unknown>> | readonly unknown[] | null;

type Given = Dispatcher.DispatchOptions['headers'];

/**
 * Copies a request's headers into a list of alternating names and values, which every attempt can read. `Host` is left out, because
 * it depends on the instance. The list ends with `SERVICE_HEADER`, whose value is still empty. That
 * header and the headers of `trace` replace given headers of the same names, which a proxy may have copied from its own request.
 */
export function copyHeaders(given: Given, trace?: Readonly<Record<string, string>>): string[] {
  if (!given && !trace) return [SERVICE_HEADER, ''];

  const list: unknown[] = trace ? Object.entries(trace).flatMap((header) => (header[1] ? header : [])) : [];
  const add = (name: unknown, value: unknown) => {
    const lower = String(name).toLowerCase();
    if (lower !== 'host' && lower !== SERVICE_HEADER && !(trace && Object.hasOwn(trace, lower)))
      list.push(name, value);
  };

  visitHeaders(given ?? [], add);
  list.push(SERVICE_HEADER, '');
  return list as string[];
}

/** Copies a list of alternating names and values, with `replacements` by lowercase name. An empty value removes its header. */
export function replaceHeaders(
  list: readonly string[],
  replacements: Readonly<Record<string, string>>,
): string[] {
  const kept = pairHeaders(list).filter(([name]) => !Object.hasOwn(replacements, name.toLowerCase()));
  const added = Object.entries(replacements).filter(([, value]) => value);
  return [...kept, ...added].flat();
}

/** Visits headers in any form that undici takes: a list of alternating names and values, pairs, or an object. */
function visitHeaders(headers: NonNullable<Given>, visit: (name: unknown, value: unknown) => void): void {
  if (Array.isArray(headers) && !Array.isArray(headers[0])) {
    if (headers.length % 2 !== 0) throw malformed();
    for (let i = 0; i < headers.length; i += 2) visit(headers[i], headers[i + 1]);
    return;
  }

  const pairs = Symbol.iterator in headers ? headers : Object.entries(headers);
  for (const pair of pairs as Iterable<unknown>) {
    if (!Array.isArray(pair) || pair.length !== 2) throw malformed();
    visit(pair[0], pair[1]);
  }
}

const malformed = () => new errors.InvalidArgumentError('expected a name and a value for each header');

/** Returns the values of a header, joined by commas, or by semicolons if a list has several of `Cookie`. */
export function readHeader(headers: HandlerHeaders, name: string): string | undefined {
  if (!Array.isArray(headers)) return (headers as Record<string, unknown> | null)?.[name]?.toString();
  let values: unknown[] | undefined;
  for (let i = 0; i < headers.length; i += 2)
    if (isNamed(headers[i], name)) values = (values ?? []).concat(headers[i + 1]);
  return values?.join(name === 'cookie' ? '; ' : ',');
}

/** Changes each value of a header in place. `name` is in lowercase. */
export function rewriteHeader(headers: unknown, name: string, change: (value: string) => string): void {
  const rewrite = (value: string | Buffer) =>
    typeof value === 'string' ? change(value) : Buffer.from(change(value.toString('latin1')), 'latin1');
  const fields = Object(headers);
  if (Array.isArray(fields)) {
    for (let i = 0; i < fields.length; i += 2)
      if (isNamed(fields[i], name)) fields[i + 1] = rewrite(fields[i + 1]);
  } else if (Object.hasOwn(fields, name)) fields[name] = fields[name].map?.(rewrite) ?? rewrite(fields[name]);
}

/** Adds a value to the headers of a response in place. `name` is in lowercase. */
export function appendHeader(headers: unknown, name: string, value: string): void {
  const fields = Object(headers);
  if (Array.isArray(fields)) {
    const field = [name, value];
    fields.push(...(typeof fields[0] === 'string' ? field : toBuffers(field)));
    return;
  }

  const values = [fields[name] ?? [], value].flat();
  fields[name] = name === 'set-cookie' ? values : values.join(', ');
}

/** Comparing the lengths first spares decoding most names. */
const isNamed = (header: string | Buffer, name: string): boolean =>
  header.length === name.length && String(header).toLowerCase() === name;

/** Converts a list of alternating names and values to the pairs that `addTrailers` of `node:http` takes. */
export const pairHeaders = (list: readonly string[]): [string, string][] =>
  list.flatMap((name, i) => (i % 2 === 0 ? [[name, list[i + 1]] as [string, string]] : []));

/** Converts a list of alternating names and values to the bytes that undici's handlers expect. */
export const toBuffers = (list: readonly string[]): Buffer[] =>
  list.map((text) => Buffer.from(text, 'latin1'));

const GRPC_UNITS_MS: Record<string, number> = { H: 3.6e6, M: 6e4, S: 1e3, m: 1, u: 1e-3, n: 1e-6 };
/** Returns `NaN` if there is no valid `grpc-timeout`. */
export const parseGrpcTimeoutMs = (value = ''): number =>
  Number.parseInt(value, 10) * (GRPC_UNITS_MS[value.slice(-1)] ?? Number.NaN);

/** gRPC allows eight digits. */
const GRPC_TIMEOUT_MAX = 99_999_999;

/** Returns what is left of a `grpc-timeout`, in the finest unit that fits. An invalid value stays as it is, for the instance to refuse. */
export function deductFromGrpcTimeout(value: string, elapsedMs: number): string {
  if (!/^\d{1,8}[HMSmun]$/.test(value)) return value;

  const leftMs = parseGrpcTimeoutMs(value) - elapsedMs;
  const fits = ([, unitMs]: [string, number]) => leftMs / unitMs <= GRPC_TIMEOUT_MAX;
  const [unit, unitMs] = Object.entries(GRPC_UNITS_MS).findLast(fits) as [string, number];
  return `${Math.max(1, Math.floor(leftMs / unitMs))}${unit}`;
}
