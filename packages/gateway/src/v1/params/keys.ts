/** Turns the parameters of a request into keys and key ranges. */
import { compareBytes, EMPTY_BYTES, equalBytes, prefixEnd, utf8 } from '@muster/base';
import { fromBase64, KvError, type KvSelection, leaseIdFromHex } from '@muster/contract';
import { badRequest } from '../../http/problem-details.ts';

/** A range as etcd defines it. Without `rangeEnd` it is a single key. */
export type KeySpan = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

const ZERO = new Uint8Array([0]);

export const ALL_KEYS: Required<KeySpan> = { key: ZERO, rangeEnd: ZERO };

function prefixSpan(prefix: Uint8Array): Required<KeySpan> {
  return prefix.length === 0 ? ALL_KEYS : { key: prefix, rangeEnd: prefixEnd(prefix) };
}

/** `end` is exclusive. Without it the span reaches to the end of the keyspace. */
function intervalSpan(start: Uint8Array, end: Uint8Array | undefined): Required<KeySpan> {
  return { key: start.length === 0 ? ZERO : start, rangeEnd: end ?? ZERO };
}

/** Throws BAD_REQUEST for a lone surrogate, which UTF-8 encoding would silently replace. */
export function textBytes(text: string, name: string): Uint8Array {
  if (text.isWellFormed()) return utf8(text);
  const detail = `${name} has half of a surrogate pair, which UTF-8 cannot hold; use base64 for other bytes`;
  throw badRequest(detail);
}

/** The schema has checked the alphabet; this throws BAD_REQUEST for a wrong length. */
function base64Bytes(text: string, name: string): Uint8Array {
  const bytes = fromBase64(text);
  if (bytes === undefined) throw badRequest(`${name} is not base64: its length is invalid`);
  return bytes;
}

/** Returns `undefined` if the value is given as `json`. */
export function valueBytes(from: {
  readonly value?: string;
  readonly valueBase64?: string;
}): Uint8Array | undefined {
  if (from.value !== undefined) return textBytes(from.value, 'value');
  return from.valueBase64 === undefined ? undefined : base64Bytes(from.valueBase64, 'valueBase64');
}

/** Throws BAD_REQUEST for 0, which the store would take for no lease in a put, and for any id in a grant. */
export function namedLease(hex: string, where: string): bigint {
  const id = leaseIdFromHex(hex) as bigint;
  if (id === 0n) throw badRequest(`${where}: a lease id other than 0 expected; omit it if there is none`);
  return id;
}

/** The keys that a transaction's operation or a `sub` frame names. */
export function toKeySpan(from: KvSelection): KeySpan {
  if (from.key !== undefined) return { key: textBytes(from.key, 'key') };
  if (from.keyBase64 !== undefined) return { key: base64Bytes(from.keyBase64, 'keyBase64') };
  if (from.prefix !== undefined) return prefixSpan(textBytes(from.prefix, 'prefix'));
  if (from.prefixBase64 !== undefined) return prefixSpan(base64Bytes(from.prefixBase64, 'prefixBase64'));
  const end = from.end === undefined ? undefined : textBytes(from.end, 'end');
  return intervalSpan(textBytes(from.start ?? '', 'start'), end);
}

type SpanQuery = { readonly [Name in (typeof SPAN_PARAMETERS)[number]]?: string };

export const SPAN_PARAMETERS = [
  'key',
  'keyB64',
  'prefix',
  'prefixB64',
  'start',
  'startB64',
  'end',
  'endB64',
] as const;

function queryBytes(query: SpanQuery, name: 'key' | 'prefix' | 'start' | 'end'): Uint8Array | undefined {
  const text = query[name];
  const base64 = query[`${name}B64`];
  if (text !== undefined && base64 !== undefined) throw refuseCombination(`${name}, ${name}B64`);
  if (text !== undefined) return utf8(text);
  return base64 === undefined ? undefined : base64Bytes(base64, `${name}B64`);
}

export const parseQueryKey = (query: SpanQuery) => queryBytes(query, 'key');
export const parseQueryPrefix = (query: SpanQuery) => queryBytes(query, 'prefix') ?? EMPTY_BYTES;

export function requireQueryKey(query: Pick<SpanQuery, 'key' | 'keyB64'>): Uint8Array {
  const key = parseQueryKey(query);
  if (key === undefined) throw refuseCombination('key, keyB64');
  return key;
}

/** Returns the keys that are in both spans. If there are none, the result ends before it starts. */
function overlap(a: Required<KeySpan>, b: Required<KeySpan>): Required<KeySpan> {
  const isOpen = ({ rangeEnd }: Required<KeySpan>) => equalBytes(rangeEnd, ZERO);
  const endsFirst = isOpen(b) || (!isOpen(a) && compareBytes(a.rangeEnd, b.rangeEnd) < 0);
  return { key: (compareBytes(a.key, b.key) > 0 ? a : b).key, rangeEnd: (endsFirst ? a : b).rangeEnd };
}

/**
 * Returns `undefined` if the query has neither a prefix nor an interval. Only a listing with a delimiter may have both,
 * because there the prefix also says where the groups begin.
 */
export function parseQuerySpan(
  query: SpanQuery & { readonly delimiter?: string },
): Required<KeySpan> | undefined {
  const prefix = queryBytes(query, 'prefix');
  const start = queryBytes(query, 'start');
  const end = queryBytes(query, 'end');
  if (parseQueryKey(query) !== undefined && (prefix ?? start ?? end) !== undefined)
    throw refuseCombination('key, prefix, start');
  if (start === undefined && end === undefined) return prefix && prefixSpan(prefix);
  const interval = intervalSpan(start ?? EMPTY_BYTES, end);
  if (prefix === undefined) return interval;
  if (query.delimiter === undefined) throw refuseCombination('prefix, start and end');
  return overlap(prefixSpan(prefix), interval);
}

export function requireKeySize(key: Uint8Array, limit: number): void {
  if (key.length === 0) throw new KvError('EMPTY_KEY');
  if (key.length > limit) {
    throw badRequest(`the key has ${key.length} bytes; at most ${limit} expected`);
  }
}

function refuseCombination(names: string): KvError {
  return badRequest(`query: exactly one of ${names} expected`, [
    { in: 'query', pointer: '', expected: `exactly one of ${names}` },
  ]);
}
