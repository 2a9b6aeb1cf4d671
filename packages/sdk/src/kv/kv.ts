import { utf8Text } from '@muster/base';
import type { EntryResource, KeyPage, PutResource } from '@muster/contract';
import { type Duration, durationMs } from '../core/duration.ts';
import { MusterError, toMusterError } from '../core/errors.ts';
import { checkOptions, omitUndefined } from '../core/options.ts';
import {
  ACCEPT_JSON,
  CALL_OPTIONS,
  type CallOptions,
  parseJsonBody,
  type RestClient,
} from '../transport/rest-client.ts';
import type { RetryPolicy } from '../transport/retry.ts';
import { type Codec, chooseCodec, type RawValue, rawCodec } from './codec.ts';
import { type Entry, encodeBase64, type Key, readEpoch, toEntry } from './entry.ts';
import { keepDigits } from './rounded-reads.ts';
import { commit, type Txn, type TxnOptions, type TxnResult } from './txn.ts';

export type GetOptions<T> = CallOptions & {
  /** Decodes the values, as `jsonCodec()` does. Default: `textCodec`. */
  readonly codec?: Codec<T>;
  /** Reads the store as it was at this revision. Default: the current revision. */
  readonly at?: number;
  /** `serializable` reads one member's local state, which may be stale. Default: `linearizable`. */
  readonly consistency?: 'linearizable' | 'serializable';
};

export type ConditionOptions = CallOptions & {
  /**
   * Writes only if the key has this `modRevision`, and rejects with `PRECONDITION_FAILED` otherwise. Prefer to pass the entry
   * that you read: then a wiped or restored store rejects with `FOREIGN_EPOCH` even if the number matches. Default: no
   * condition.
   */
  readonly ifRevision?: number | Pick<Entry<unknown>, 'modRevision' | 'epoch'>;
};

export type PutOptions<T = unknown> = ConditionOptions & {
  /** Encodes the value. By default strings and bytes are stored as they are, and other values as JSON. */
  readonly codec?: Codec<T>;
  /**
   * Writes only if the key does not exist, and rejects with `PRECONDITION_FAILED` otherwise. It excludes `ifRevision`. Default:
   * false.
   */
  readonly ifAbsent?: boolean;
  /** Attaches the key to this lease, or to the lease with this id, so that both end together. Default: no lease. */
  readonly lease?:
    | {
        /** The id of the lease, in hexadecimal. */
        readonly id: string;
      }
    | string;
  /**
   * Makes the key expire after this time, rounded up to whole seconds. The key gets its own lease, which is not renewed.
   * Default: no expiry.
   */
  readonly ttl?: Duration;
};

/** `created`, `createRevision` and `version` are absent if the user may write the key but not read it. */
export type PutResult = {
  readonly created?: boolean;
  readonly revision: number;
  readonly createRevision?: number;
  readonly modRevision: number;
  readonly version?: number;
  readonly leaseId?: string;
  /** Identifies the store that was written to. See `Entry.epoch`. */
  readonly epoch?: string;
};

/** A prefix or a half-open range of keys. A range without `end` extends to the end of the keyspace. */
export type Selection =
  | string
  | {
      /** Selects all keys that begin with this text. */
      readonly prefix: string;
    }
  | {
      /** The first key of the range. */
      readonly start: string;
      /** The first key after the range. Default: the end of the keyspace. */
      readonly end?: string;
    };

export type ListOptions<T> = GetOptions<T> & {
  /** The number of entries per page, at most 1000. Default: 1000. */
  readonly pageSize?: number;
  /** Reads no values, so that each entry's `value` is `undefined`. Default: false. */
  readonly keysOnly?: boolean;
};

export type Page<T> = {
  /** All pages of a listing are read at this revision. */
  readonly revision: number;
  readonly cursor: string;
  readonly items: readonly Entry<T>[];
  readonly nextCursor?: string;
};

/** Await it to get the first page, or iterate over it to get every entry, all at one revision. */
export type Listing<T> = AsyncIterable<Entry<T>> & PromiseLike<Page<T>>;

/**
 * The key-value API. Reads, and writes with `ifRevision`, are retried on other members until the deadline. Other writes
 * are retried only if they cannot have been applied, or if `idempotent` is set.
 *
 * @example
 * await muster.kv.put('app/greeting', 'hello');
 * const entry = await muster.kv.get('app/greeting');
 */
export interface Kv {
  /** Resolves with `null` if the key does not exist. */
  get<T = string>(key: Key, options?: GetOptions<T>): Promise<Entry<T> | null>;
  /** Stores strings and bytes as they are. Without a codec, it stores other values as JSON. */
  put<T>(key: Key, value: T, options?: PutOptions<T>): Promise<PutResult>;
  /** Resolves with whether the key existed. */
  delete(key: Key, options?: ConditionOptions): Promise<boolean>;
  /** Lists a prefix or a range in the order of its keys. Await the result for one page, or iterate over it for all entries. */
  list<T = string>(selection: Selection, options?: ListOptions<T>): Listing<T>;
  /**
   * Reads the key, calls `change` and writes the result with compare-and-swap. After a conflict it pauses briefly and
   * tries again, until the deadline. The key keeps its lease. `change` gets `null` for a missing key and may return `undefined`
   * to write nothing. If the outcome of a write is unknown, the call fails as `ambiguous` instead of applying `change` twice.
   */
  update<T = string>(
    key: Key,
    change: (current: T | null) => T | undefined,
    options?: CallOptions & {
      /** Decodes the current value and encodes the new one. Default: `textCodec`. */
      readonly codec?: Codec<T>;
    },
  ): Promise<Entry<T> | null>;
  /**
   * Runs a transaction atomically, in one revision. It takes plain data because `await` would mistake a builder with a
   * `then` method for a promise.
   */
  txn(txn: Txn, options?: TxnOptions): Promise<TxnResult>;
}

const GET_OPTIONS = { ...CALL_OPTIONS, codec: 1, at: 1, consistency: 1 } as const;
const PUT_OPTIONS = { ...CALL_OPTIONS, codec: 1, ifRevision: 1, ifAbsent: 1, lease: 1, ttl: 1 } as const;

export function createKv(restClient: RestClient): Kv {
  const kv: Kv = {
    get: (key, options = {}) => get(restClient, key, options),
    put: (key, value, options = {}) => put(restClient, key, value, options),
    delete: (key, options = {}) => remove(restClient, key, options),
    list: (selection, options = {}) => list(restClient, selection, options),
    update: (key, change, options = {}) => update(kv, key, change, options, restClient.startRetries(options)),
    txn: (txn, options = {}) => commit(restClient, txn, options),
  };
  return kv;
}

async function get<T>(restClient: RestClient, key: Key, options: GetOptions<T>): Promise<Entry<T> | null> {
  checkOptions('kv.get', options, GET_OPTIONS);
  const query = readQuery(keyQuery(key), options);
  const response = await restClient.call(
    {
      method: 'GET',
      path: `/v1/kv?${query}`,
      headers: ACCEPT_JSON,
      repeat: 'safe',
      accept: ['KEY_NOT_FOUND'],
    },
    options,
  );
  if (response.status === 404) return null;
  return toEntry(parseJsonBody<EntryResource>(response), chooseCodec(options.codec), readEpoch(response));
}

async function put<T>(
  restClient: RestClient,
  key: Key,
  value: T,
  options: PutOptions<T>,
): Promise<PutResult> {
  checkOptions('kv.put', options, PUT_OPTIONS);
  const query = keyQuery(key);
  const { lease } = options;
  // The server refuses whatever has no id, such as a promise of a lease.
  if (lease !== undefined) query.set('lease', (lease as { id?: string } | null)?.id ?? (lease as string));
  if (options.ttl !== undefined) query.set('ttl', `${Math.ceil(durationMs(options.ttl, 'ttl') / 1000)}s`);
  const response = await restClient.call(
    {
      method: 'POST',
      path: `/v1/put?${query}`,
      headers: {
        ...ACCEPT_JSON,
        'content-type': 'application/octet-stream',
        ...conditionHeaders(options),
      },
      body: encodeValue(key, value, options.codec),
      repeat: chooseRetryPolicy(options),
    },
    options,
  );
  const result = parseJsonBody<PutResource>(response);
  const { lease: leaseId, created, revision, createRevision, modRevision, version } = result;
  const epoch = readEpoch(response);
  return { revision, modRevision, ...omitUndefined({ created, createRevision, version, leaseId, epoch }) };
}

async function remove(restClient: RestClient, key: Key, options: ConditionOptions): Promise<boolean> {
  checkOptions('kv.delete', options, { ...CALL_OPTIONS, ifRevision: 1 });
  const response = await restClient.call(
    {
      method: 'POST',
      path: `/v1/delete?${keyQuery(key)}`,
      headers: { ...ACCEPT_JSON, ...conditionHeaders(options) },
      repeat: chooseRetryPolicy(options),
      accept: ['KEY_NOT_FOUND'],
    },
    options,
  );
  if (response.status !== 404) return true;
  // The key was deleted either by an earlier attempt of this call or by another client.
  if (response.repeated && options.ifRevision !== undefined) {
    throw new MusterError('PRECONDITION_FAILED', 'the key is gone', { status: 404, ambiguous: true });
  }
  return false;
}

function list<T>(restClient: RestClient, selection: Selection, options: ListOptions<T>): Listing<T> {
  checkOptions('kv.list', options, { ...GET_OPTIONS, pageSize: 1, keysOnly: 1 });
  const query = readQuery(selectionQuery(selection), options);
  if (options.pageSize !== undefined) query.set('limit', String(options.pageSize));
  if (options.keysOnly) query.set('keysOnly', 'true');
  const page = async (cursor: string | undefined): Promise<Page<T>> => {
    if (cursor !== undefined) {
      query.set('cursor', cursor);
      // The cursor contains the revision.
      query.delete('at');
    }
    const response = await restClient.call(
      { method: 'GET', path: `/v1/kv?${query}`, headers: ACCEPT_JSON, repeat: 'safe' },
      options,
    );
    const wire = parseJsonBody<KeyPage>(response);
    const codec = options.keysOnly ? { decode: () => undefined as T } : chooseCodec(options.codec);
    const items = wire.items.map((item) => toEntry(item, codec, readEpoch(response)));
    const { revision } = wire;
    return { revision, cursor: wire.cursor, items, ...(wire.nextCursor && { nextCursor: wire.nextCursor }) };
  };
  return {
    then: (onPage, onError) => page(undefined).then(onPage, onError),
    async *[Symbol.asyncIterator]() {
      let cursor: string | undefined;
      do {
        const next = await page(cursor);
        yield* next.items;
        cursor = next.nextCursor;
      } while (cursor !== undefined);
    },
  };
}

async function update<T>(
  kv: Kv,
  key: Key,
  change: (current: T | null) => T | undefined,
  options: CallOptions & { readonly codec?: Codec<T> },
  mayRetry: () => Promise<boolean>,
): Promise<Entry<T> | null> {
  checkOptions('kv.update', options, { ...CALL_OPTIONS, codec: 1 });
  for (;;) {
    const stored = await kv.get(key, { ...options, codec: rawCodec });
    // No other read may come between decoding and encoding, because the last one gives long numbers their digits.
    const current = stored && {
      ...stored,
      value: chooseCodec(options.codec).decode(stored.value, stored.key),
    };
    const value = change(current ? current.value : null);
    if (value === undefined) return current;
    const leaseId = current?.leaseId;
    const condition = current ? { ifRevision: current } : { ifAbsent: true };
    try {
      const written = await kv.put(key, value, {
        ...options,
        ...condition,
        ...(leaseId && { lease: leaseId }),
      });
      // These fields are present, because the user has just read the key.
      const { createRevision = 0, modRevision, version = 0, epoch } = written;
      return {
        key: formatKey(key),
        ...(typeof key !== 'string' && { keyBytes: key }),
        value,
        createRevision,
        modRevision,
        version,
        ...omitUndefined({ leaseId, epoch }),
      };
    } catch (thrown) {
      const error = toMusterError(thrown);
      const changed = ['PRECONDITION_FAILED', 'FOREIGN_EPOCH', 'LEASE_NOT_FOUND'].includes(error.code);
      if (!changed || error.ambiguous || !(await mayRetry())) throw error;
    }
  }
}

function encodeValue<T>(key: Key, value: T, codec: Codec<T> | undefined): RawValue {
  const isRaw = typeof value === 'string' || value instanceof Uint8Array;
  const raw = codec ? codec.encode(value) : isRaw ? value : JSON.stringify(value);
  // JSON turns a promise, a map or a buffer into `{}`.
  const kind = (value as { [Symbol.toStringTag]?: string } | null)?.[Symbol.toStringTag];
  if (kind && raw === '{}' && (!codec || kind === 'Promise'))
    throw new MusterError('BAD_REQUEST', `value: expected text, bytes or JSON, got ${kind}`);
  // `JSON.stringify` can return `undefined`, and the text codec passes any value through.
  if (typeof raw !== 'string' && !(raw instanceof Uint8Array))
    throw new MusterError('BAD_REQUEST', `value: expected text, bytes or JSON, got ${raw}`);
  requireCharacters(raw, 'value');
  if (isRaw && !codec) return raw;
  return keepDigits?.(formatKey(key), raw as string, codec) ?? raw;
}

/** Returns a key as `Entry.key` has it. */
const formatKey = (key: Key): string => (typeof key === 'string' ? key : utf8Text(key));

function readQuery<T>(query: URLSearchParams, { at, consistency }: GetOptions<T>): URLSearchParams {
  if (at !== undefined) query.set('at', String(at));
  if (consistency) query.set('consistency', consistency);
  return query;
}

function keyQuery(key: Key): URLSearchParams {
  return toQuery(ArrayBuffer.isView(key) ? { keyB64: encodeBase64(key) } : { key });
}

function selectionQuery(selection: Selection): URLSearchParams {
  const names = typeof selection === 'string' ? { prefix: selection } : { ...selection };
  if (!('prefix' in names || 'start' in names || 'end' in names))
    throw new MusterError('BAD_REQUEST', 'kv.list: expected a prefix, { prefix } or { start, end }');
  return toQuery(names);
}

function toQuery(names: Record<string, string>): URLSearchParams {
  const query = new URLSearchParams();
  for (const [name, text] of Object.entries(names)) {
    requireCharacters(text, name);
    if (typeof text === 'string') query.set(name, text);
    else if (name !== 'end' || text !== undefined)
      throw new MusterError('BAD_REQUEST', `${name}: expected text`);
  }
  return query;
}

/** Rejects lone surrogates, because UTF-8 encoding would silently replace them. */
function requireCharacters(text: RawValue, name: string): void {
  if (typeof text !== 'string' || text.isWellFormed()) return;
  throw new MusterError(
    'BAD_REQUEST',
    `${name}: expected text, got half of a surrogate pair; pass bytes as a Uint8Array`,
  );
}

/** Revisions never repeat, so `ifRevision` succeeds at most once. `ifAbsent` can succeed again after a delete. */
function chooseRetryPolicy({ ifAbsent, ifRevision }: PutOptions): RetryPolicy {
  return ifAbsent !== true && ifRevision ? 'conditional' : 'once';
}

function conditionHeaders(options: PutOptions): Record<string, string> {
  const { ifAbsent, ifRevision } = options;
  if (ifAbsent) {
    if (ifAbsent !== true) throw new MusterError('BAD_REQUEST', 'ifAbsent: expected true or false');
    if (ifRevision) throw new MusterError('BAD_REQUEST', 'expected ifAbsent or ifRevision');
    return { 'if-none-match': '*' };
  }
  if (!('ifRevision' in options)) return {};
  // `entry?.modRevision` of a missing key must not turn into an unconditional write.
  if (ifRevision === undefined || ifRevision === null)
    throw new MusterError(
      'BAD_REQUEST',
      `ifRevision is ${ifRevision}: expected an entry or a revision; a put of a new key takes ifAbsent`,
    );
  if (typeof ifRevision === 'number') return { 'if-match': `"${ifRevision}"` };
  const { modRevision, epoch } = ifRevision;
  return { 'if-match': `"${modRevision}"`, ...(epoch !== undefined && { 'x-store-epoch': epoch }) };
}
