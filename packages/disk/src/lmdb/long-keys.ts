/**
 * Stores keys of any length, although LMDB limits their size.
 *
 * A long key is cut into chunks. Its own table holds only a marker: the first chunk followed by a zero byte, which
 * sorts exactly where the long keys that start with this chunk belong. The rest of the key goes into the table
 * `overflow`, prefixed with a hash of the preceding chunks (called a "room"). A rest that is still too long is split
 * the same way. Order is kept on every level.
 */
import { createHash } from 'node:crypto';
import { concatBytes, EMPTY_BYTES, mark } from '@muster/base';
import type { Bounds, Entry } from '@muster/kv';
import { tableNumber } from './schema.ts';
import type { Store } from './store.ts';

/** A chunk with its room prefix and marker byte must fit LMDB's key limit of 1978 bytes. */
export const CHUNK_BYTES = 1900;
const ROOM_BYTES = 32;
const OVERFLOW = tableNumber('overflow');
const MARKER_VALUE = EMPTY_BYTES;

/** Where keys are looked up: the store, or a view of it. */
export type StoreReader = Pick<Store, 'get' | 'iterate'>;

export function isLong(key: Uint8Array): boolean {
  return key.length > CHUNK_BYTES;
}

/** The stored form of a long key, and the markers that lead to it. */
type Path = {
  readonly key: Uint8Array;
  readonly markers: readonly {
    readonly table: number;
    readonly key: Uint8Array;
    readonly room: Uint8Array;
  }[];
};

function roomOf(outer: Uint8Array, chunk: Uint8Array): Uint8Array {
  return new Uint8Array(createHash('sha256').update(outer).update(chunk).digest());
}

/** Each table has its own rooms, so that equal keys in two tables do not collide. */
function tableRoom(table: number): Uint8Array {
  return new Uint8Array(ROOM_BYTES).fill(table);
}

function markerOf(chunk: Uint8Array): Uint8Array {
  const marker = new Uint8Array(chunk.length + 1);
  marker.set(chunk);
  return marker;
}

function pathOf(table: number, key: Uint8Array): Path {
  const markers: Path['markers'][number][] = [];
  let room = tableRoom(table);
  let prefix: Uint8Array = EMPTY_BYTES;
  let at = 0;
  for (; key.length - at > CHUNK_BYTES; at += CHUNK_BYTES) {
    const chunk = key.subarray(at, at + CHUNK_BYTES);
    const marker = { table: at === 0 ? table : OVERFLOW, key: concatBytes(prefix, markerOf(chunk)) };
    room = roomOf(room, chunk);
    prefix = room;
    markers.push({ ...marker, room });
  }
  return { key: concatBytes(room, key.subarray(at)), markers };
}

export function getLong(store: StoreReader, table: number, key: Uint8Array): Uint8Array | undefined {
  return store.get(OVERFLOW, pathOf(table, key).key);
}

export function putLong(store: Store, table: number, key: Uint8Array, value: Uint8Array): void {
  const path = pathOf(table, key);
  store.put(OVERFLOW, path.key, value);
  for (const marker of path.markers) {
    if (store.get(marker.table, marker.key) === undefined) store.put(marker.table, marker.key, MARKER_VALUE);
  }
}

/** Deletes the key, and every marker whose room that empties. */
export function deleteLong(store: Store, table: number, key: Uint8Array): void {
  const path = pathOf(table, key);
  store.delete(OVERFLOW, path.key);
  let removed = path.key;
  for (const marker of [...path.markers].reverse()) {
    // Keys are mostly deleted in ascending order, and a scan from the room's start would pass all earlier deletions.
    const room = roomBounds(marker.room, {});
    for (const _ of store.iterate(OVERFLOW, { ...room, from: removed })) return;
    for (const _ of store.iterate(OVERFLOW, { ...room, to: removed, reverse: true })) return;
    removed = marker.key;
    mark('disk: room-of-long-keys-emptied');
    store.delete(marker.table, marker.key);
  }
}

/** The entries of a table in order, long keys among the others. */
export function iterateWithLong(store: StoreReader, table: number, bounds: Bounds): Iterable<Entry> {
  return expand(store, table, bounds);
}

/** The iteration over one room. Its `bounds` are those of the remainders of keys. */
type Level = { readonly entries: Iterator<Entry>; readonly room: Uint8Array; readonly bounds: Bounds };

/** Replaces markers by their long keys. It keeps its own stack, because a key can have thousands of chunks. */
function* expand(store: StoreReader, table: number, bounds: Bounds): Generator<Entry> {
  const top = store.iterate(table, outerBounds(bounds))[Symbol.iterator]();
  const levels: Level[] = [{ entries: top, room: tableRoom(table), bounds }];
  /** The common prefix, which the innermost room stands for in stored keys. */
  const chunks: Uint8Array[] = [];
  try {
    while (levels.length > 0) {
      const level = levels[chunks.length] as Level;
      const next = level.entries.next();
      if (next.done) {
        levels.pop();
        chunks.pop();
        continue;
      }
      const [stored, value] = next.value;
      const skip = chunks.length === 0 ? 0 : ROOM_BYTES;
      if (stored.length - skip <= CHUNK_BYTES) {
        yield skip === 0 ? next.value : [keyOf(chunks, stored.subarray(skip)), value];
        continue;
      }
      const chunk = stored.subarray(skip, skip + CHUNK_BYTES);
      if (bounds.keyBytes !== undefined && (chunks.length + 1) * CHUNK_BYTES >= bounds.keyBytes) {
        yield [keyOf(chunks, chunk), EMPTY_BYTES];
        continue;
      }
      const room = roomOf(level.room, chunk);
      const rest = boundsBehind(chunk, level.bounds);
      const entries = store.iterate(OVERFLOW, roomBounds(room, outerBounds(rest)))[Symbol.iterator]();
      levels.push({ entries, room, bounds: rest });
      chunks.push(chunk);
    }
  } finally {
    for (const { entries } of levels.reverse()) entries.return?.();
  }
}

function keyOf(chunks: readonly Uint8Array[], rest: Uint8Array): Uint8Array {
  const key = new Uint8Array(chunks.length * CHUNK_BYTES + rest.length);
  for (const [i, chunk] of chunks.entries()) key.set(chunk, i * CHUNK_BYTES);
  key.set(rest, chunks.length * CHUNK_BYTES);
  return key;
}

/** Bounds cut to the first chunk, wide enough to include the markers that long bounds lead to. */
function outerBounds(bounds: Bounds): Bounds {
  const { from, to } = bounds;
  if ((from?.length ?? 0) <= CHUNK_BYTES && (to?.length ?? 0) <= CHUNK_BYTES) return bounds;
  const outer: { -readonly [K in keyof Bounds]: Bounds[K] } = { ...bounds };
  if (from && isLong(from)) outer.from = markerOf(from.subarray(0, CHUNK_BYTES));
  // One past the marker.
  if (to && isLong(to)) outer.to = concatBytes(markerOf(to.subarray(0, CHUNK_BYTES)), new Uint8Array(1));
  return outer;
}

/** Translates the bounds for the remainders of keys that start with `chunk`, which must lie within them. */
function boundsBehind(chunk: Uint8Array, bounds: Bounds): Bounds {
  const behind: { -readonly [K in keyof Bounds]: Bounds[K] } = {};
  if (bounds.reverse) behind.reverse = true;
  if (bounds.from && beginsWith(bounds.from, chunk)) behind.from = bounds.from.subarray(chunk.length);
  if (bounds.to && beginsWith(bounds.to, chunk)) behind.to = bounds.to.subarray(chunk.length);
  return behind;
}

function beginsWith(key: Uint8Array, chunk: Uint8Array): boolean {
  if (key.length <= chunk.length) return false;
  return Buffer.compare(key.subarray(0, chunk.length), chunk) === 0;
}

function roomBounds(room: Uint8Array, bounds: Bounds): Bounds {
  return {
    ...bounds,
    from: concatBytes(room, bounds.from ?? EMPTY_BYTES),
    to: bounds.to ? concatBytes(room, bounds.to) : after(room),
  };
}

/** The least key above all that begin with `room`. */
function after(room: Uint8Array): Uint8Array {
  const end = room.slice();
  for (let i = end.length - 1; i >= 0; i--) {
    end[i] = ((end[i] as number) + 1) & 0xff;
    if (end[i] !== 0) return end;
  }
  return concatBytes(room, new Uint8Array(CHUNK_BYTES + 1).fill(0xff));
}
