import { assert, utf8 } from '@muster/base';
import type { Engine, StateMachine } from '@muster/kv';
import type { NodeId, SnapshotMeta } from '@muster/raft';

/** The record under this key of the table `meta` holds the log position of the engine's state. */
export const RAFT_META_KEY = utf8('raft');

const VERSION = 1;
/** Records are encoded in this buffer, which has room for more members than a cluster may have. */
const scratch = new Uint8Array(1024);
const view = new DataView(scratch.buffer);
const LISTS = ['voters', 'learners'] as const;

/** Commits the open engine unit together with its position in the log, so that no crash can separate them. */
export function commitAt(engine: Engine, machine: StateMachine, meta: SnapshotMeta): void {
  engine.put('meta', RAFT_META_KEY, encodeRaftMeta(meta));
  machine.flushMeta();
  engine.commit(meta.index);
}

/**
 * The layout is version u8, reserved u8, index u64, term u64, then per list a count u16, ids u64 and reserved u16, all
 * big-endian. The reserved fields are zero: other values describe a joint configuration.
 */
export function encodeRaftMeta(meta: SnapshotMeta): Uint8Array {
  const { index, term, confState } = meta;
  let ids = 0;
  for (const list of LISTS) ids += confState[list].length;
  const length = 18 + LISTS.length * 4 + ids * 8;
  assert(length <= scratch.length, () => `${ids} members are too many`);
  view.setUint8(0, VERSION);
  view.setUint8(1, 0);
  // This runs for every applied batch, so it avoids bigint.
  view.setUint32(2, Math.floor(index / 2 ** 32));
  view.setUint32(6, index);
  view.setUint32(10, Math.floor(term / 2 ** 32));
  view.setUint32(14, term);
  let at = 18;
  for (const list of LISTS) {
    view.setUint16(at, confState[list].length);
    at += 2;
    for (const id of confState[list]) {
      view.setBigUint64(at, id);
      at += 8;
    }
    view.setUint16(at, 0);
    at += 2;
  }
  return scratch.slice(0, length);
}

export function decodeRaftMeta(bytes: Uint8Array): SnapshotMeta {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const version = view.getUint8(0);
  if (version !== VERSION) throw new Error(`raft meta record has version ${version}, expected ${VERSION}`);
  const confState: Record<(typeof LISTS)[number], NodeId[]> = { voters: [], learners: [] };
  let at = 18;
  for (const list of LISTS) {
    const count = view.getUint16(at);
    at += 2;
    for (let i = 0; i < count; i++, at += 8) confState[list].push(view.getBigUint64(at));
    if (view.getUint8(1) !== 0 || view.getUint16(at) !== 0) {
      throw new Error('raft meta record describes a joint configuration, which is not supported');
    }
    at += 2;
  }
  return { index: Number(view.getBigUint64(2)), term: Number(view.getBigUint64(10)), confState };
}
