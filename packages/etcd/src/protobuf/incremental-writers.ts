/** Produces the same bytes as the codecs, but in steps, so that a large response does not block the event loop. */
import type { Steps } from '@muster/base';
import type {
  DeleteRangeResult,
  EtcdTxnResult,
  KeyValue,
  RangeResult,
  ResponseOp,
  WithHeader,
} from '@muster/kv';
import { areFewKeys, isShortTxn, payloadBytes, SHORT_BYTES, SHORT_ITEMS, sum } from '../messages/sizes.ts';
import { encode, encodeWith, type ProtoCodec } from './codec.ts';
import { writeHeader, writeRevisionHeader } from './header.ts';
import { aroundValue, writeKeyValue } from './key-value.ts';
import { writeDeleteRangeResult, writePutResult, writeRangeResult } from './kv-responses.ts';
import type { ProtoWriter } from './writer.ts';

/** A buffer is closed when it reaches this many items or bytes. */
const GROUP_ITEMS = 256;
const GROUP_BYTES = 64 * 1024;

/** Returns `undefined` for a response that is short enough to encode at once. */
export function longRange(result: WithHeader<RangeResult>): Steps<Buffer[]> | undefined {
  return isShort(result.kvs) ? undefined : behindHeader(result, rangeParts(result));
}

export function longDeleteRange(result: WithHeader<DeleteRangeResult>): Steps<Buffer[]> | undefined {
  return isShort(result.prevKvs) ? undefined : behindHeader(result, deleteRangeParts(result));
}

export function longTxn(result: WithHeader<EtcdTxnResult>): Steps<Buffer[]> | undefined {
  return isShortTxn(result, isShort) ? undefined : behindHeader(result, txnParts(result));
}

/** Encodes a response whose last field is a list of keys. `codec` writes the fields before it. */
export function longKeys<T extends { readonly keys: readonly Uint8Array[] }>(
  result: T,
  codec: ProtoCodec<T>,
  field: number,
): Steps<Buffer[]> | undefined {
  if (areFewKeys(result.keys)) return undefined;
  const keys = listParts(
    result.keys,
    (key) => key.length,
    (writer, key) => writer.setBytes(field, key),
  );
  return behind(encode(codec, { ...result, keys: [] }), keys);
}

export function longLeases(
  result: WithHeader<{ readonly leases: readonly bigint[] }>,
): Steps<Buffer[]> | undefined {
  if (result.leases.length <= SHORT_ITEMS) return undefined;
  const write = (writer: ProtoWriter, id: bigint) => writer.message(2, () => writer.id(1, id));
  return behindHeader(
    result,
    listParts(result.leases, () => 0, write),
  );
}

function isShort(kvs: readonly KeyValue[]): boolean {
  return kvs.length <= SHORT_ITEMS && sum(kvs, payloadBytes) <= SHORT_BYTES;
}

function behindHeader({ header }: WithHeader<unknown>, result: Steps<Buffer[]>): Steps<Buffer[]> {
  return behind(
    encodeWith((writer) => writeHeader(writer, header)),
    result,
  );
}

function* behind(first: Buffer, rest: Steps<Buffer[]>): Steps<Buffer[]> {
  return [first, ...(yield* rest)];
}

function* rangeParts(result: RangeResult): Steps<Buffer[]> {
  const parts = yield* keyValueParts(2, result.kvs);
  parts.push(encodeWith((writer) => writeRangeResult(writer, { ...result, kvs: [] })));
  return parts;
}

function* deleteRangeParts(result: DeleteRangeResult): Steps<Buffer[]> {
  const first = encodeWith((writer) => writeDeleteRangeResult(writer, { ...result, prevKvs: [] }));
  return [first, ...(yield* keyValueParts(3, result.prevKvs))];
}

function keyValueParts(field: number, kvs: readonly KeyValue[]): Steps<Buffer[]> {
  return listParts(
    kvs,
    payloadBytes,
    (writer, kv) => writeKeyValue(writer, field, kv),
    (kv) => (isSentUncopied(kv.value) ? message(field, aroundValue(kv)) : undefined),
  );
}

/** A small part of a buffer is copied, or a slow client would keep much more than it is charged for. */
function isSentUncopied({ length, buffer }: Uint8Array): boolean {
  return length >= GROUP_BYTES && buffer.byteLength <= 2 * length;
}

/** `alone` can return the parts of an item that fills a buffer by itself. */
function* listParts<T>(
  items: readonly T[],
  countBytes: (item: T) => number,
  write: (writer: ProtoWriter, item: T) => void,
  alone?: (item: T) => Buffer[] | undefined,
): Steps<Buffer[]> {
  const parts: Buffer[] = [];
  for (let from = 0; from < items.length;) {
    let to = from;
    let bytes = 0;
    while (to < items.length && to - from < GROUP_ITEMS && bytes < GROUP_BYTES) {
      bytes += countBytes(items[to++] as T);
    }
    // Such an item always ends its group.
    const last = alone?.(items[to - 1] as T);
    const end = last ? to - 1 : to;
    parts.push(
      encodeWith((writer) => {
        for (let i = from; i < end; i++) write(writer, items[i] as T);
      }),
      ...(last ?? []),
    );
    from = to;
    yield;
  }
  return parts;
}

function* txnParts({ succeeded, responses }: EtcdTxnResult): Steps<Buffer[]> {
  const parts = [encodeWith((writer) => writer.flag(2, succeeded))];
  for (const op of responses) {
    const { field, revision, content } = yield* responseParts(op);
    const header = encodeWith((writer) => writeRevisionHeader(writer, revision));
    for (const part of message(3, message(field, [header, ...content]))) parts.push(part);
    yield;
  }
  return parts;
}

type Response = { readonly field: number; readonly revision: number; readonly content: readonly Buffer[] };

function* responseParts(op: ResponseOp): Steps<Response> {
  switch (op.type) {
    case 'range':
      return { field: 1, revision: op.range.revision, content: yield* rangeParts(op.range) };
    case 'put': {
      const content = [encodeWith((writer) => writePutResult(writer, op.put))];
      return { field: 2, revision: op.put.revision, content };
    }
    case 'deleteRange': {
      const { revision } = op.deleteRange;
      return { field: 3, revision, content: yield* deleteRangeParts(op.deleteRange) };
    }
    case 'txn':
      return { field: 4, revision: 0, content: yield* txnParts(op.txn) };
  }
}

/** Wraps the parts as an embedded message. */
function message(field: number, parts: readonly Buffer[]): Buffer[] {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  return [encodeWith((writer) => writer.openMessage(field, length)), ...parts];
}
