/** Answers that take more than an instant to put into words: the text of responses.ts, in parts. */
import type { Steps } from '@muster/base';
import type {
  DeleteRangeResult,
  KeyValue,
  LeaseTimeToLiveResult,
  RangeResult,
  ResponseOp,
  TxnResult,
  WithHeader,
} from '@muster/kv';
import { encodeBase64 } from './base64.ts';
import { openWithHeader } from './members.ts';
import {
  deletedMember,
  deleteRangeJson,
  keyValueJson,
  leaseTimeToLiveJson,
  openResponseOp,
  putMembers,
  rangeJson,
  rangeTail,
  txnJson,
} from './responses.ts';

/** Text that is made while it goes out. */
export type TextParts = {
  /** Each takes a fraction of a millisecond. */
  readonly texts: Generator<string, void>;
  /** What is held until the last text is made. */
  readonly heldBytes: number;
};

/** Up to so many items and bytes an answer is one text. */
const SHORT_ITEMS = 256;
const SHORT_BYTES = 64 * 1024;
const PART_CHARS = 32 * 1024;
/** What a key and its value take besides their bytes, about. */
const ITEM_BYTES = 200;

export function rangeText(result: WithHeader<RangeResult>): string | TextParts {
  return isShort(result.kvs)
    ? rangeJson(result)
    : inParts(answer(result, rangeMembers(result)), bytesOf(result.kvs));
}

export function deleteRangeText(result: WithHeader<DeleteRangeResult>): string | TextParts {
  if (isShort(result.prevKvs)) return deleteRangeJson(result);
  return inParts(answer(result, deleteRangeMembers(result)), bytesOf(result.prevKvs));
}

export function txnText(result: WithHeader<TxnResult>): string | TextParts {
  return isShortTxn(result) ? txnJson(result) : inParts(answer(result, txnMembers(result)), txnBytes(result));
}

export function leaseTimeToLiveText(result: WithHeader<LeaseTimeToLiveResult>): string | TextParts {
  if (result.keys.length <= SHORT_ITEMS) return leaseTimeToLiveJson(result);
  const keys = list('keys', result.keys, (key) => `"${encodeBase64(key)}"`);
  const texts = function* () {
    yield leaseTimeToLiveJson({ ...result, keys: [] }).slice(0, -1);
    yield* keys;
    yield '}';
  };
  return inParts(
    texts(),
    sum(result.keys, (key) => ITEM_BYTES + key.length),
  );
}

/** All of it, where it has to be one text. */
export function* wholeText(parts: TextParts): Steps<string> {
  const texts: string[] = [];
  for (const part of parts.texts) {
    texts.push(part);
    yield;
  }
  return texts.join('');
}

function isShort(kvs: readonly KeyValue[]): boolean {
  return kvs.length <= SHORT_ITEMS && bytesOf(kvs) <= SHORT_BYTES + SHORT_ITEMS * ITEM_BYTES;
}

const sum = <T>(items: readonly T[], of: (item: T) => number): number => {
  let all = 0;
  for (const item of items) all += of(item);
  return all;
};

/** As they are held in memory. */
export const bytesOf = (kvs: readonly KeyValue[]): number =>
  sum(kvs, ({ key, value }) => ITEM_BYTES + key.length + value.length);

export const txnBytes = ({ responses }: TxnResult): number =>
  sum(responses, (op) => {
    if (op.type === 'txn') return txnBytes(op.txn);
    if (op.type === 'range') return bytesOf(op.range.kvs);
    return op.type === 'deleteRange' ? bytesOf(op.deleteRange.prevKvs) : ITEM_BYTES;
  });

/** Transactions have few operations; a few with a short answer each may be a little more together. */
function isShortTxn({ responses }: TxnResult): boolean {
  let items = 0;
  for (const op of responses) {
    if (op.type === 'txn' && !isShortTxn(op.txn)) return false;
    const kvs = op.type === 'range' ? op.range.kvs : op.type === 'deleteRange' ? op.deleteRange.prevKvs : [];
    items += kvs.length;
    if (items > SHORT_ITEMS || !isShort(kvs)) return false;
  }
  return true;
}

function inParts(texts: Iterable<string>, heldBytes: number): TextParts {
  return { texts: joined(texts), heldBytes };
}

/** Joins small texts to parts of a good size. */
function* joined(texts: Iterable<string>): Generator<string, void> {
  let part = '';
  for (const text of texts) {
    part += text;
    if (part.length < PART_CHARS) continue;
    yield part;
    part = '';
  }
  yield part;
}

function* answer(result: WithHeader<unknown>, members: Iterable<string>): Generator<string> {
  yield openWithHeader(result.header);
  yield* members;
  yield '}';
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

function* txnMembers({ succeeded, responses }: TxnResult): Generator<string> {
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
