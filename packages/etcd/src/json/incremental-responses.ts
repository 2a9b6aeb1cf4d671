/** Produces the same text as responses.ts, but in parts, so that a large response does not block the event loop. */
import type {
  DeleteRangeResult,
  EtcdTxnResult,
  KeyValue,
  RangeResult,
  ResponseOp,
  WithHeader,
} from '@muster/kv';
import {
  areFewKeys,
  countBytes,
  ITEM_BYTES,
  isShortTxn,
  LEASE_ID_BYTES,
  SHORT_BYTES,
  SHORT_ITEMS,
  sum,
  txnBytes,
} from '../messages/sizes.ts';
import { encodeBase64 } from './base64.ts';
import {
  deletedMember,
  keyValueJson,
  openResponseOp,
  openWithHeader,
  putMembers,
  rangeTail,
} from './responses.ts';

/** Text that is encoded while it is being sent. */
export type TextParts = {
  /** Each part takes a fraction of a millisecond to produce. */
  readonly texts: Generator<string, void>;
  /** The memory that the result occupies until the last part is produced. */
  readonly heldBytes: number;
};

const PART_CHARS = 32 * 1024;
const POINTER_BYTES = 8;

export function longRangeJson(result: WithHeader<RangeResult>): TextParts | undefined {
  if (isShort(result.kvs)) return undefined;
  return inParts(openWithHeader(result.header), rangeMembers(result), countBytes(result.kvs));
}

export function longDeleteRangeJson(result: WithHeader<DeleteRangeResult>): TextParts | undefined {
  if (isShort(result.prevKvs)) return undefined;
  return inParts(openWithHeader(result.header), deleteRangeMembers(result), countBytes(result.prevKvs));
}

export function longTxnJson(result: WithHeader<EtcdTxnResult>): TextParts | undefined {
  if (isShortTxn(result, isShort)) return undefined;
  return inParts(openWithHeader(result.header), txnMembers(result), txnBytes(result));
}

/** Encodes a response whose last field is a list of keys. `toJson` writes the fields before it. */
export function longKeysJson<T extends { readonly keys: readonly Uint8Array[] }>(
  result: T,
  toJson: (result: T) => string,
): TextParts | undefined {
  if (areFewKeys(result.keys)) return undefined;
  const keys = list('keys', result.keys, (key) => `"${encodeBase64(key)}"`);
  const heldBytes = sum(result.keys, (key) => ITEM_BYTES + key.length);
  return inParts(toJson({ ...result, keys: [] }).slice(0, -1), keys, heldBytes);
}

export function longLeasesJson({
  header,
  leases,
}: WithHeader<{ readonly leases: readonly bigint[] }>): TextParts | undefined {
  if (leases.length <= SHORT_ITEMS) return undefined;
  const ids = list('leases', leases, (id) => `{"ID":"${id}"}`);
  return inParts(openWithHeader(header), ids, leases.length * LEASE_ID_BYTES);
}

/** Adds a list to the JSON object `before`. The store holds the items anyway, so only the list is charged. */
export function longListJson<T>(
  before: string,
  name: string,
  items: readonly T[],
  json: (item: T) => string,
): TextParts {
  return inParts(before.slice(0, -1), list(name, items, json), items.length * POINTER_BYTES);
}

function isShort(kvs: readonly KeyValue[]): boolean {
  return kvs.length <= SHORT_ITEMS && countBytes(kvs) <= SHORT_BYTES + SHORT_ITEMS * ITEM_BYTES;
}

function inParts(opening: string, members: Iterable<string>, heldBytes: number): TextParts {
  return { texts: joinObject(opening, members), heldBytes };
}

/** Joins the small texts of a JSON object into parts of about `PART_CHARS`, and closes the object. */
function* joinObject(opening: string, members: Iterable<string>): Generator<string, void> {
  let part = opening;
  for (const text of members) {
    part += text;
    if (part.length < PART_CHARS) continue;
    yield part;
    part = '';
  }
  yield `${part}}`;
}

function* list<T>(name: string, items: readonly T[], json: (item: T) => string): Generator<string> {
  if (items.length === 0) return;
  let before = `,"${name}":[`;
  for (const item of items) {
    yield before + json(item);
    before = ',';
  }
  yield ']';
}

function* rangeMembers(result: RangeResult): Generator<string> {
  yield* list('kvs', result.kvs, keyValueJson);
  yield rangeTail(result);
}

function* deleteRangeMembers(result: DeleteRangeResult): Generator<string> {
  yield deletedMember(result);
  yield* list('prev_kvs', result.prevKvs, keyValueJson);
}

function* txnMembers({ succeeded, responses }: EtcdTxnResult): Generator<string> {
  if (succeeded) yield ',"succeeded":true';
  if (responses.length === 0) return;
  yield ',"responses":[';
  for (const [i, op] of responses.entries()) {
    if (i > 0) yield ',';
    yield openResponseOp(op);
    yield* responseMembers(op);
    yield '}}';
  }
  yield ']';
}

function responseMembers(op: ResponseOp): Iterable<string> {
  switch (op.type) {
    case 'range':
      return rangeMembers(op.range);
    case 'put':
      return [putMembers(op.put)];
    case 'deleteRange':
      return deleteRangeMembers(op.deleteRange);
    case 'txn':
      return txnMembers(op.txn);
  }
}
