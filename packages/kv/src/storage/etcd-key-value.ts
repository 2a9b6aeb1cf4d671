/**
 * A change as etcd stores it (docs/internals/etcd-behaviour.md#revisions). HashKV and backups encode every change
 * of the store, so this is written by hand.
 */
import { ByteWriter } from '@muster/base';
import type { KeyValue } from '../api/types.ts';
import { putU32, type Revision } from './revision.ts';

const SEPARATOR = 0x5f;
const TOMBSTONE_MARK = 0x74;
const REVISION_BYTES = 17;
/** Protobuf's wire type for bytes. That of numbers is 0. */
const LENGTH_DELIMITED = 2;

const writer = new ByteWriter({ pooling: true });

/** Encodes 8 bytes of main revision, `_` and 8 bytes of sub-revision. A trailing `t` marks a deletion. */
export function etcdRevisionKey(at: Revision, deleted = false): Uint8Array {
  const key = new Uint8Array(deleted ? REVISION_BYTES + 1 : REVISION_BYTES);
  writeRevisionKey(key, at.main, at.sub, deleted);
  return key;
}

/** Like `etcdRevisionKey`, but writes into a given buffer and returns the length. */
export function writeRevisionKey(into: Uint8Array, main: number, sub: number, deleted: boolean): number {
  putU32(into, 0, Math.floor(main / 2 ** 32));
  putU32(into, 4, main);
  into[8] = SEPARATOR;
  putU32(into, 9, 0);
  putU32(into, 13, sub);
  if (!deleted) return REVISION_BYTES;
  into[REVISION_BYTES] = TOMBSTONE_MARK;
  return REVISION_BYTES + 1;
}

/** Encodes an mvccpb.KeyValue. A deletion has only the key. */
export function etcdKeyValue(kv: KeyValue, deleted: boolean): Uint8Array {
  writeBytesField(1, kv.key);
  if (!deleted) {
    writeNumberField(2, kv.createRevision);
    writeNumberField(3, kv.modRevision);
    writeNumberField(4, kv.version);
    writeBytesField(5, kv.value);
    writeBigField(6, kv.lease);
  }
  return writer.take();
}

function writeBytesField(field: number, value: Uint8Array): void {
  if (value.length === 0) return;
  writer.u8((field << 3) | LENGTH_DELIMITED);
  writer.bytes(value);
}

function writeNumberField(field: number, value: number): void {
  if (value === 0) return;
  writer.u8(field << 3);
  writer.varint(value);
}

function writeBigField(field: number, value: bigint): void {
  if (value === 0n) return;
  writer.u8(field << 3);
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 0x80n; rest >>= 7n) writer.u8(Number(rest & 0x7fn) | 0x80);
  writer.u8(Number(rest));
}
