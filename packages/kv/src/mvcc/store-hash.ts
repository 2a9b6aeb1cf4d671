import { ByteWriter, crc32c, mark, type Steps, utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { HashKvResult } from '../api/etcd-api.ts';
import type { EngineReader } from '../storage/engine.ts';
import { etcdKeyValue, writeRevisionKey } from '../storage/etcd-key-value.ts';
import { decodeChange, decodeHead, hashChange, isDeletion } from '../storage/key-records.ts';
import { revisionKey, revisionMain, revisionSub } from '../storage/revision.ts';
import {
  EPOCH_KEY,
  encodeStoreMeta,
  readStoreMeta,
  STORE_META_KEY,
  type StoreMeta,
} from '../storage/state-records.ts';
import { WorkMeter } from '../storage/work-meter.ts';
import { MvccReader } from './mvcc-store.ts';

/** Small records looked at between two yields: well below a millisecond of work. Large ones weigh more. */
const STEP_WEIGHT = 64;
const PREFIX = utf8('key');

const writer = new ByteWriter();
const revisionBytes = new Uint8Array(32);

/**
 * etcd's HashKV: CRC-32C over "key" and, of each kept change up to `revision` (0 is the current one), etcd's revision
 * key and its protobuf KeyValue. It depends on the history and the compact revision alone, not on how much of a
 * compaction is done; members that agree have equal hashes, and so has a real etcd with the same history.
 *
 * At or below the compact revision it hashes only changes that compacting at `revision` would keep; when nothing
 * at all is alive at `revision`, those that the compaction kept (measured on etcd 3.4.23).
 *
 * Other work may run between the steps when `reader` is a view. Throws `FUTURE_REVISION` or `COMPACTED`.
 */
export function* hashKvSteps(
  reader: EngineReader,
  revision: number,
  meta: Pick<StoreMeta, 'currentRevision' | 'compactRevision'> = readStoreMeta(reader),
): Steps<HashKvResult> {
  const { currentRevision, compactRevision } = meta;
  const at = revision <= 0 ? currentRevision : revision;
  if (at > currentRevision) throw new KvError('FUTURE_REVISION', { extra: { compactRevision } });
  if (at < compactRevision) throw new KvError('COMPACTED', { extra: { compactRevision } });
  const hash = yield* hashChanges(reader, { compactRevision, at }, etcdHash);
  return { hash, compactRevision, hashRevision: at };
}

/** Takes a kept record of `revisions` into a hash. */
type TakeRecord = (hash: number, key: Uint8Array, record: Uint8Array) => number;

function* hashChanges(
  reader: EngineReader,
  { compactRevision, at }: { readonly compactRevision: number; readonly at: number },
  take: TakeRecord,
): Steps<number> {
  const store = new MvccReader(reader, STEP_WEIGHT);
  const isAlive = yield* anyAlive(store, at);
  if (!isAlive) mark('kv: hash-of-a-store-with-nothing-alive');
  const keptAt = isAlive ? at : compactRevision;
  let hash = crc32c(PREFIX);
  for (const [key, record] of reader.iterate('revisions', { to: revisionKey(at + 1, 0) })) {
    if (endsStep(store.meter, key, record)) yield;
    if (revisionMain(key) <= compactRevision && !isKept(store, key, record, keptAt)) continue;
    hash = take(hash, key, record);
  }
  return hash;
}

function etcdHash(hash: number, key: Uint8Array, record: Uint8Array): number {
  const main = revisionMain(key);
  const { kv, deleted } = decodeChange(main, record);
  const length = writeRevisionKey(revisionBytes, main, revisionSub(key), deleted);
  return crc32c(etcdKeyValue(kv, deleted), crc32c(revisionBytes, hash, 0, length));
}

/** Hashes the bytes as they are stored, which takes a third of the work of `etcdHash`. */
function recordHash(hash: number, key: Uint8Array, record: Uint8Array): number {
  return hashChange(record, crc32c(key, hash));
}

/** Hashes everything that is replicated. Members at the same applied index get the same hash. */
export function* storeHashSteps(
  reader: EngineReader,
  meta: StoreMeta = readStoreMeta(reader),
): Steps<number> {
  const { compactRevision, currentRevision } = meta;
  const hash = yield* hashChanges(reader, { compactRevision, at: currentRevision }, recordHash);
  // Compaction progress differs between members, so it is left out.
  let all = withRecord(
    hash,
    STORE_META_KEY,
    encodeStoreMeta({ ...meta, finishedRevision: 0, compaction: undefined }),
  );
  const epoch = reader.get('meta', EPOCH_KEY);
  if (epoch !== undefined) all = withRecord(all, EPOCH_KEY, epoch);
  const meter = new WorkMeter(STEP_WEIGHT);
  for (const table of ['leases', 'members', 'alarms', 'auth'] as const) {
    for (const [key, value] of reader.iterate(table)) {
      if (endsStep(meter, key, value)) yield;
      all = withRecord(all, key, value);
    }
  }
  return all;
}

function endsStep(meter: WorkMeter, key: Uint8Array, record: Uint8Array): boolean {
  meter.bytes += key.length + record.length;
  return meter.spend();
}

function withRecord(hash: number, key: Uint8Array, value: Uint8Array): number {
  writer.bytes(key);
  writer.bytes(value);
  return crc32c(writer.take(), hash);
}

function* anyAlive(store: MvccReader, revision: number): Steps<boolean> {
  for (const [key, record] of store.engine.iterate('keys')) {
    if (endsStep(store.meter, key, record)) yield;
    if (store.stateAt(decodeHead(record), revision) !== undefined) return true;
  }
  return false;
}

/** Whether a change is the newest of its key at `revision`, and not a deletion. */
function isKept(store: MvccReader, key: Uint8Array, record: Uint8Array, revision: number): boolean {
  if (isDeletion(record)) return false;
  const main = revisionMain(key);
  const head = store.head(decodeChange(main, record).kv.key);
  const newest = head === undefined ? undefined : store.newestAt(head, revision);
  return newest !== undefined && newest.main === main && newest.sub === revisionSub(key);
}
