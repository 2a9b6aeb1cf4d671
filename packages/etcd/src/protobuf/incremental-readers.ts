/** Decodes large responses in steps, because a stand-alone gateway must serve its other clients meanwhile. */
import type { Steps } from '@muster/base';
import type { DeleteRangeResult, EtcdTxnResult, RangeResult, ResponseOp, WithHeader } from '@muster/kv';
import { ITEM_BYTES, LEASE_ID_BYTES, SHORT_BYTES, SHORT_ITEMS } from '../messages/sizes.ts';
import type { ProtoCodec } from './codec.ts';
import { readKeyValue } from './key-value.ts';
import { deleteRangeResponse, rangeResponse } from './kv-responses.ts';
import { ProtoReader, readId } from './reader.ts';
import { bare, checkDepth, readResponseOp, txnResponse } from './txn.ts';

/** The one list of a message that can be long. */
type List<Item> = {
  readonly tag: number;
  /** The memory of a decoded item besides its encoded bytes. */
  readonly itemBytes: number;
  read(reader: ProtoReader): Item;
};

/** Returns the items of the list, and the message as `codec` reads it without them. */
function* split<T, Item>(bytes: Uint8Array, codec: ProtoCodec<T>, list: List<Item>): Steps<[T, Item[]]> {
  const reader = new ProtoReader(bytes);
  const items: Item[] = [];
  const others: Uint8Array[] = [];
  for (let charged = 0; reader.more(reader.end);) {
    const start = reader.offset;
    const tag = reader.tag();
    if (tag !== list.tag) {
      reader.unknown(tag, 0);
      others.push(bytes.subarray(start, reader.offset));
    } else if (items.push(list.read(reader)) % SHORT_ITEMS === 0) {
      yield SHORT_ITEMS * list.itemBytes + reader.offset - charged;
      charged = reader.offset;
    }
  }
  return [codec.read(new Uint8Array(Buffer.concat(others))), items];
}

const pairs = (tag: number) => ({ tag, itemBytes: ITEM_BYTES, read: readKeyValue });

export function* readLongRange(bytes: Uint8Array): Steps<WithHeader<RangeResult>> {
  const [rest, kvs] = yield* split(bytes, rangeResponse, pairs(0x12));
  return { ...rest, kvs };
}

export function* readLongDeleteRange(bytes: Uint8Array): Steps<WithHeader<DeleteRangeResult>> {
  const [rest, prevKvs] = yield* split(bytes, deleteRangeResponse, pairs(0x1a));
  return { ...rest, prevKvs };
}

export function* readLongKeys<T>(bytes: Uint8Array, codec: ProtoCodec<T>): Steps<T> {
  const [rest, keys] = yield* split(bytes, codec, {
    tag: 0x2a,
    itemBytes: ITEM_BYTES,
    read: (reader) => reader.bytes(),
  });
  return { ...rest, keys };
}

export function* readLongLeases<T>(bytes: Uint8Array, codec: ProtoCodec<T>): Steps<T> {
  const [rest, leases] = yield* split(bytes, codec, {
    tag: 0x12,
    itemBytes: LEASE_ID_BYTES,
    read: readLeaseId,
  });
  return { ...rest, leases };
}

function readLeaseId(reader: ProtoReader): bigint {
  const end = reader.message();
  const id = readId(reader, end);
  reader.leave(end);
  return id;
}

export function* readLongTxn(bytes: Uint8Array, depth = 0): Steps<WithHeader<EtcdTxnResult>> {
  checkDepth(depth);
  // Each operation is kept with its length, which `readResponseOp` expects.
  const read = (reader: ProtoReader) => {
    const start = reader.offset;
    reader.bytes();
    return bytes.subarray(start, reader.offset);
  };
  const [rest, encoded] = yield* split(bytes, txnResponse, { tag: 0x1a, itemBytes: 0, read });
  const responses: ResponseOp[] = [];
  for (const op of encoded) {
    responses.push((yield* readLongOp(op, depth)) ?? readResponseOp(new ProtoReader(op), depth));
    yield;
  }
  return { ...rest, responses };
}

/** Returns `undefined` for an operation that can be read at once. */
function* readLongOp(bytes: Uint8Array, depth: number): Steps<ResponseOp | undefined> {
  if (bytes.length <= SHORT_BYTES) return undefined;
  const reader = new ProtoReader(bytes);
  reader.message();
  const tag = reader.tag();
  if (tag === 0x0a) return { type: 'range', range: bare(yield* readLongRange(reader.bytes())) };
  if (tag === 0x1a)
    return { type: 'deleteRange', deleteRange: bare(yield* readLongDeleteRange(reader.bytes())) };
  return tag === 0x22 ? { type: 'txn', txn: bare(yield* readLongTxn(reader.bytes(), depth + 1)) } : undefined;
}
