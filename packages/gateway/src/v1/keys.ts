/** Turns the parameters of a request into keys and key ranges. */
import { EMPTY_BYTES, prefixEnd, utf8 } from '@muster/base';
import { fromBase64, KvError } from '@muster/contract';

/** A range as etcd defines it. Without `rangeEnd` it is a single key. */
export type KeySpan = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

const ZERO = new Uint8Array([0]);

export const ALL_KEYS: Required<KeySpan> = { key: ZERO, rangeEnd: ZERO };

export function prefixSpan(prefix: Uint8Array): Required<KeySpan> {
  return prefix.length === 0 ? ALL_KEYS : { key: prefix, rangeEnd: prefixEnd(prefix) };
}

/** `end` is exclusive. Without it the span reaches to the end of the keyspace. */
export function intervalSpan(start: Uint8Array, end: Uint8Array | undefined): Required<KeySpan> {
  return { key: start.length === 0 ? ZERO : start, rangeEnd: end ?? ZERO };
}

/** Throws BAD_REQUEST for a lone surrogate, which UTF-8 encoding would silently replace. */
export function textBytes(text: string, name: string): Uint8Array {
  if (text.isWellFormed()) return utf8(text);
  const detail = `${name} has half of a surrogate pair, which UTF-8 cannot hold; for other bytes there is base64`;
  throw new KvError('BAD_REQUEST', { detail });
}

/** The schema has checked the alphabet; this throws BAD_REQUEST for a wrong length. */
export function base64Bytes(text: string, name: string): Uint8Array {
  const bytes = fromBase64(text);
  if (bytes === undefined)
    throw new KvError('BAD_REQUEST', { detail: `${name} is not base64: its length is off` });
  return bytes;
}

type SpanQuery = {
  readonly key?: string;
  readonly keyB64?: string;
  readonly prefix?: string;
  readonly prefixB64?: string;
  readonly start?: string;
  readonly startB64?: string;
  readonly end?: string;
  readonly endB64?: string;
};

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

export function keyOfQuery(query: Pick<SpanQuery, 'key' | 'keyB64'>): Uint8Array | undefined {
  if (query.key !== undefined && query.keyB64 !== undefined) throw oneOf('key, keyB64');
  if (query.key !== undefined) return utf8(query.key);
  return query.keyB64 === undefined ? undefined : base64Bytes(query.keyB64, 'keyB64');
}

export function requireQueryKey(query: Pick<SpanQuery, 'key' | 'keyB64'>): Uint8Array {
  const key = keyOfQuery(query);
  if (key === undefined) throw oneOf('key, keyB64 (or PUT /v1/kv/{key})');
  return key;
}

/** Returns `undefined` if the query has neither a prefix nor an interval. */
export function spanOfQuery(query: SpanQuery): Required<KeySpan> | undefined {
  const bytes = (
    text: string | undefined,
    base64: string | undefined,
    name: string,
  ): Uint8Array | undefined => {
    if (text !== undefined && base64 !== undefined) throw oneOf(`${name}, ${name}B64`);
    if (text !== undefined) return utf8(text);
    return base64 === undefined ? undefined : base64Bytes(base64, `${name}B64`);
  };
  const prefix = bytes(query.prefix, query.prefixB64, 'prefix');
  const start = bytes(query.start, query.startB64, 'start');
  const end = bytes(query.end, query.endB64, 'end');
  if (keyOfQuery(query) !== undefined && (prefix ?? start ?? end) !== undefined)
    throw oneOf('key, prefix, start');
  if (prefix !== undefined && (start ?? end) !== undefined) throw oneOf('prefix, start and end');
  if (prefix !== undefined) return prefixSpan(prefix);
  if (start === undefined && end === undefined) return undefined;
  return intervalSpan(start ?? EMPTY_BYTES, end);
}

export function prefixOfQuery(query: SpanQuery): Uint8Array {
  if (query.prefix !== undefined) return utf8(query.prefix);
  return query.prefixB64 === undefined ? EMPTY_BYTES : base64Bytes(query.prefixB64, 'prefixB64');
}

export function requireKeySize(key: Uint8Array, limit: number): void {
  if (key.length === 0) throw new KvError('EMPTY_KEY');
  if (key.length > limit) {
    throw new KvError('BAD_REQUEST', {
      detail: `the key has ${key.length} bytes; at most ${limit} expected`,
    });
  }
}

function oneOf(names: string): KvError {
  return new KvError('BAD_REQUEST', {
    detail: `query: exactly one of ${names} expected`,
    extra: { errors: [{ in: 'query', pointer: '', expected: `exactly one of ${names}` }] },
  });
}
