/** Records of the small tables: leases, members, alarms, and the store's own entry in `meta`. */
import { ByteReader, ByteWriter, concatBytes, utf8 } from '@muster/base';
import type { Alarm, AlarmType, MemberInfo } from '../api/types.ts';
import type { EngineReader } from './engine.ts';
import { type Revision, revisionKey, revisionMain, revisionSub } from './revision.ts';

/** A fresh store stands at 1, so that the first write gets revision 2, and was never compacted. */
export const FIRST_REVISION = 1;
export const NEVER_COMPACTED = -1;

/** The first byte of each record. */
export const FORMAT = 1;
const LEARNER = 1;
const REMOVED = 2;
const HAS_COMPACTION = 1;
const HAS_PUT_TOTAL = 2;

export const STORE_META_KEY: Uint8Array = utf8('store');
/** This record is absent in a new store, and after `forgetEpoch`. */
export const EPOCH_KEY: Uint8Array = utf8('epoch');
/** This empty record is present from a restore or a recovery until the store has skipped the revisions that the lost one may have used. */
export const SKIP_REVISIONS_KEY: Uint8Array = utf8('skipRevisions');
/** A store remembers this many of its most recent epochs. */
const EPOCHS_MAX = 8;

/** Encodes the epochs in 8 bytes each, the current one first. That is 0 while a restored store has none yet. */
export function encodeEpochs(epochs: readonly bigint[]): Uint8Array {
  return concatBytes(...epochs.slice(0, EPOCHS_MAX).map(idKey));
}

export function decodeEpochs(bytes: Uint8Array | undefined): readonly bigint[] {
  const epochs: bigint[] = [];
  for (let at = 0; at < (bytes?.length ?? 0); at += 8)
    epochs.push(idOfKey((bytes as Uint8Array).subarray(at, at + 8)));
  return epochs;
}

/** A compaction under way: everything it has to remove before `cursor` is removed. */
export type CompactionState = { readonly target: number; readonly cursor: Revision };
export type StoreMeta = {
  readonly currentRevision: number;
  readonly compactRevision: number;
  /** The revision up to which removal is complete; -1 when nothing was ever removed. */
  readonly finishedRevision: number;
  readonly compaction: CompactionState | undefined;
  /** See `MvccStore`. */
  readonly putTotal: number;
};

const writer = new ByteWriter();

export function openRecord(bytes: Uint8Array, what: string): ByteReader {
  const reader = new ByteReader(bytes);
  const format = reader.u8();
  if (format !== FORMAT) throw new Error(`${what} has format ${format}; this version reads format ${FORMAT}`);
  return reader;
}

export function encodeStoreMeta(meta: StoreMeta): Uint8Array {
  writer.u8(FORMAT);
  writer.varint(meta.currentRevision);
  writer.signedVarint(meta.compactRevision);
  writer.signedVarint(meta.finishedRevision);
  writer.u8((meta.compaction === undefined ? 0 : HAS_COMPACTION) | (meta.putTotal > 0 ? HAS_PUT_TOTAL : 0));
  if (meta.putTotal > 0) writer.varint(meta.putTotal);
  if (meta.compaction !== undefined) {
    writer.varint(meta.compaction.target);
    writer.raw(revisionKey(meta.compaction.cursor.main, meta.compaction.cursor.sub));
  }
  return writer.take();
}

function decodeStoreMeta(bytes: Uint8Array): StoreMeta {
  const reader = openRecord(bytes, 'the store record');
  const currentRevision = reader.varint();
  const compactRevision = reader.signedVarint();
  const finishedRevision = reader.signedVarint();
  const flags = reader.u8();
  const putTotal = flags & HAS_PUT_TOTAL ? reader.varint() : 0;
  const meta = { currentRevision, compactRevision, finishedRevision, putTotal };
  if (!(flags & HAS_COMPACTION)) return { ...meta, compaction: undefined };
  const target = reader.varint();
  const cursor = reader.rest();
  const at = { main: revisionMain(cursor), sub: revisionSub(cursor) };
  return { ...meta, compaction: { target, cursor: at } };
}

const EMPTY_STORE_META: StoreMeta = {
  currentRevision: FIRST_REVISION,
  compactRevision: NEVER_COMPACTED,
  finishedRevision: NEVER_COMPACTED,
  compaction: undefined,
  putTotal: 0,
};

export function readStoreMeta(engine: EngineReader): StoreMeta {
  const record = engine.get('meta', STORE_META_KEY);
  return record === undefined ? EMPTY_STORE_META : decodeStoreMeta(record);
}

export const ID_BYTES = 8;

/** A 64-bit id as a table key. Signed ids keep their bits. */
export function idKey(id: bigint): Uint8Array {
  writer.u64(id);
  return writer.take();
}

export function idOfKey(key: Uint8Array): bigint {
  return new ByteReader(key).u64();
}

/** The key in table `leases` of the lease that a key of table `leaseKeys` belongs to. */
export function leaseOfAttachment(key: Uint8Array): Uint8Array {
  return key.subarray(0, ID_BYTES);
}

/** Builds the key of an attachment in table `leaseKeys`. */
export function attachmentKey(id: bigint, key: Uint8Array): Uint8Array {
  return concatBytes(idKey(id), key);
}

type LeaseRecord = {
  readonly ttlSeconds: number;
  readonly remainingTtlSeconds: number;
  readonly incarnation?: number;
};

export function encodeLease(lease: LeaseRecord): Uint8Array {
  writer.u8(FORMAT);
  writer.varint(lease.ttlSeconds);
  writer.varint(lease.remainingTtlSeconds);
  if (lease.incarnation !== undefined) writer.varint(lease.incarnation);
  return writer.take();
}

export function decodeLease(bytes: Uint8Array): LeaseRecord {
  const reader = openRecord(bytes, 'a lease record');
  const ttlSeconds = reader.varint();
  return {
    ttlSeconds,
    remainingTtlSeconds: reader.varint(),
    ...(reader.hasMore && { incarnation: reader.varint() }),
  };
}

/** A member, or what is left of a removed one: its id must never come back. */
export type MemberRecord = MemberInfo & { readonly removed: boolean };

export function encodeMember(member: MemberRecord): Uint8Array {
  writer.u8(FORMAT);
  writer.u8((member.isLearner ? LEARNER : 0) | (member.removed ? REMOVED : 0));
  writer.text(member.name);
  for (const urls of [member.peerUrls, member.clientUrls]) writer.list(urls, (url) => writer.text(url));
  return writer.take();
}

export function decodeMember(id: bigint, bytes: Uint8Array): MemberRecord {
  const reader = openRecord(bytes, 'a member record');
  const flags = reader.u8();
  const name = reader.text();
  const peerUrls = reader.list(() => reader.text());
  const clientUrls = reader.list(() => reader.text());
  const isLearner = (flags & LEARNER) !== 0;
  return { id, name, peerUrls, clientUrls, isLearner, removed: (flags & REMOVED) !== 0 };
}

/** In the order of their numbers in etcd's `AlarmType`. */
export const ALARM_TYPES: readonly AlarmType[] = ['none', 'nospace', 'corrupt'];

export function alarmKey(alarm: Alarm): Uint8Array {
  writer.u64(alarm.memberId);
  writer.u8(ALARM_TYPES.indexOf(alarm.alarm));
  return writer.take();
}

export function alarmOfKey(key: Uint8Array): Alarm {
  const reader = new ByteReader(key);
  const memberId = reader.u64();
  return { memberId, alarm: ALARM_TYPES[reader.u8()] ?? 'none' };
}
