/**
 * Stores keys of any length, although LMDB limits their size.
 *
 * Long keys form a radix tree over chunks. A key's own table holds only a marker: the first chunk followed by a zero
 * byte, which sorts exactly where the long keys that start with this chunk belong. The marker's value is a `Link`: the
 * further chunks that all those keys share, and the name of a "room". The rest of each key is stored in the table
 * `overflow` behind that name, and a rest that is still too long is split the same way. Order is kept on every level.
 */
import { createHash } from 'node:crypto';
import { concatBytes, EMPTY_BYTES, mark, prefixEnd } from '@muster/base';
import type { Bounds, TableRow } from '@muster/kv';
import { tableNumber } from './schema.ts';
import type { Store } from './store.ts';

/** A chunk with its room prefix and marker byte must fit LMDB's key limit of 1978 bytes. */
export const CHUNK_BYTES = 1900;
const ROOM_BYTES = 32;
const OVERFLOW = tableNumber('overflow');
/** Each level costs a cursor, so links are long. But a much shorter key with the same first chunk reads them too. */
const SHARED_CHUNKS_MAX = 32;
const ZERO = new Uint8Array(1);

/** Where keys are looked up: the store, or a view of it. */
export type StoreReader = Pick<Store, 'get' | 'iterate'>;

export function isLong(key: Uint8Array): boolean {
  return key.length > CHUNK_BYTES;
}

/** Where a marker leads. `shared` is a whole number of chunks, and every key in the room goes on behind them. */
type Link = { readonly room: Uint8Array; readonly shared: Uint8Array };

/** A key of LMDB. */
type StoredKey = { readonly table: number; readonly key: Uint8Array };

/** How far the tree leads towards a key: the markers passed, and the rest of the key in the last one's room. */
type Path = {
  readonly markers: readonly (StoredKey & Link)[];
  readonly room: Uint8Array;
  readonly rest: Uint8Array;
  /** If `rest` is long, the link of its marker, which only other keys share. */
  readonly diverging?: Link | undefined;
};

/** A room is named after the bytes that lead to it, so it keeps its name when a link above it is split. */
function roomOf(outer: Uint8Array, bytes: Uint8Array): Uint8Array {
  return new Uint8Array(createHash('sha256').update(outer).update(bytes).digest());
}

/** Each table has its own rooms, so that equal keys in two tables do not collide. */
function tableRoom(table: number): Uint8Array {
  return new Uint8Array(ROOM_BYTES).fill(table);
}

/** The marker of a long key, or of a long rest. */
function toMarker(key: Uint8Array): Uint8Array {
  return concatBytes(key.subarray(0, CHUNK_BYTES), ZERO);
}

/** Decodes the value of the marker for `chunk` in the room `outer`. In format version 1 it was always empty. */
function decodeLink(value: Uint8Array, outer: Uint8Array, chunk: Uint8Array): Link {
  if (value.length === 0) return { room: roomOf(outer, chunk), shared: EMPTY_BYTES };
  return { room: value.subarray(0, ROOM_BYTES), shared: value.subarray(ROOM_BYTES) };
}

function putLink(store: Store, { table, key }: StoredKey, { room, shared }: Link): void {
  store.put(table, key, concatBytes(room, shared));
}

/** Where the marker of a long rest is: in the key's own table for a whole key, or else in `room`. */
function markerKey(table: number, key: Uint8Array, room: Uint8Array, rest: Uint8Array): StoredKey {
  if (rest.length === key.length) return { table, key: toMarker(rest) };
  return { table: OVERFLOW, key: concatBytes(room, toMarker(rest)) };
}

function findPath(store: StoreReader, table: number, key: Uint8Array): Path {
  const markers: Path['markers'][number][] = [];
  let room = tableRoom(table);
  let rest = key;
  while (isLong(rest)) {
    const stored = markerKey(table, key, room, rest);
    const value = store.get(stored.table, stored.key);
    const link = value && decodeLink(value, room, rest.subarray(0, CHUNK_BYTES));
    const behind = rest.subarray(CHUNK_BYTES);
    if (link === undefined || compareToPrefix(behind, link.shared) !== 0)
      return { markers, room, rest, diverging: link };
    markers.push({ ...stored, ...link });
    room = link.room;
    rest = behind.subarray(link.shared.length);
  }
  return { markers, room, rest };
}

/** Whether `key` sorts before (-1), among (0) or after (1) the keys that start with `prefix` and go on behind it. */
function compareToPrefix(key: Uint8Array, prefix: Uint8Array): number {
  const order = Buffer.compare(key.subarray(0, prefix.length), prefix);
  return order === 0 && key.length === prefix.length ? -1 : order;
}

export function getLong(store: StoreReader, table: number, key: Uint8Array): Uint8Array | undefined {
  const { room, rest } = findPath(store, table, key);
  return isLong(rest) ? undefined : store.get(OVERFLOW, concatBytes(room, rest));
}

export function putLong(store: Store, table: number, key: Uint8Array, value: Uint8Array): void {
  let { room, rest, diverging } = findPath(store, table, key);
  while (isLong(rest)) {
    const end = CHUNK_BYTES + shareable(rest.subarray(CHUNK_BYTES), diverging?.shared);
    const link = { room: roomOf(room, rest.subarray(0, end)), shared: rest.subarray(CHUNK_BYTES, end) };
    putLink(store, markerKey(table, key, room, rest), link);
    if (diverging) {
      mark('disk: link-of-long-keys-split');
      const left = diverging.shared.subarray(link.shared.length);
      const stored = { table: OVERFLOW, key: concatBytes(link.room, toMarker(left)) };
      putLink(store, stored, { room: diverging.room, shared: left.subarray(CHUNK_BYTES) });
    }
    room = link.room;
    rest = rest.subarray(end);
    diverging = undefined;
  }
  store.put(OVERFLOW, concatBytes(room, rest), value);
}

/** How many of the first bytes of `rest` a link can hold, in whole chunks, if it must also lead to `other`. */
function shareable(rest: Uint8Array, other?: Uint8Array): number {
  const chunks = Math.min(SHARED_CHUNKS_MAX, Math.ceil(rest.length / CHUNK_BYTES) - 1);
  if (other === undefined) return chunks * CHUNK_BYTES;
  const agree = (at: number): boolean =>
    Buffer.compare(rest.subarray(at, at + CHUNK_BYTES), other.subarray(at, at + CHUNK_BYTES)) === 0;
  let bytes = 0;
  while (bytes < chunks * CHUNK_BYTES && agree(bytes)) bytes += CHUNK_BYTES;
  return bytes;
}

/** Deletes the key, and every marker whose room that empties. */
export function deleteLong(store: Store, table: number, key: Uint8Array): void {
  const path = findPath(store, table, key);
  if (isLong(path.rest)) return;
  let removed = concatBytes(path.room, path.rest);
  store.delete(OVERFLOW, removed);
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

/** The iteration over one room. Its `bounds` are those of the rests of keys. */
type Level = {
  readonly entries: Iterator<TableRow>;
  readonly room: Uint8Array;
  readonly bounds: Bounds;
  /** The bytes that lead here from the level above, and the length of all that lead here from the top. */
  readonly lead: readonly Uint8Array[];
  readonly prefixBytes: number;
};

/**
 * Yields the entries of a table in order, with markers replaced by their long keys. It keeps its own stack, because a
 * key can have thousands of levels.
 */
export function* iterateWithLong(store: StoreReader, table: number, bounds: Bounds): Generator<TableRow> {
  const top = store.iterate(table, outerBounds(bounds))[Symbol.iterator]();
  const levels: Level[] = [{ entries: top, room: tableRoom(table), bounds, lead: [], prefixBytes: 0 }];
  try {
    while (levels.length > 0) {
      const level = levels[levels.length - 1] as Level;
      const next = level.entries.next();
      if (next.done) {
        levels.pop();
        continue;
      }
      const [stored, value] = next.value;
      const skip = levels.length === 1 ? 0 : ROOM_BYTES;
      if (stored.length - skip <= CHUNK_BYTES) {
        yield skip === 0 ? next.value : [joinKey(levels, stored.subarray(skip)), value];
        continue;
      }
      const chunk = stored.subarray(skip, skip + CHUNK_BYTES);
      const { room, shared } = decodeLink(value, level.room, chunk);
      const behindChunk = boundsBehind(chunk, level.bounds);
      const rest = behindChunk && boundsBehind(shared, behindChunk);
      if (rest === undefined) continue;
      const prefixBytes = level.prefixBytes + CHUNK_BYTES + shared.length;
      if (bounds.keyBytes !== undefined && prefixBytes >= bounds.keyBytes) {
        yield [joinKey(levels, concatBytes(chunk, shared)), EMPTY_BYTES];
        continue;
      }
      levels.push({
        entries: entriesIn(store, room, rest),
        room,
        bounds: rest,
        lead: [chunk, shared],
        prefixBytes,
      });
    }
  } finally {
    for (const { entries } of levels.reverse()) entries.return?.();
  }
}

/** A scan that resumes behind a long key descends through all its levels, so it opens a cursor only on the way back. */
function* entriesIn(store: StoreReader, room: Uint8Array, bounds: Bounds): Generator<TableRow> {
  const stored = roomBounds(room, outerBounds(bounds));
  const startsAtMarker = !bounds.reverse && bounds.from !== undefined && isLong(bounds.from);
  const link = startsAtMarker ? store.get(OVERFLOW, stored.from) : undefined;
  if (link !== undefined) yield [stored.from, link];
  yield* store.iterate(OVERFLOW, link ? { ...stored, from: concatBytes(stored.from, ZERO) } : stored);
}

function joinKey(levels: readonly Level[], rest: Uint8Array): Uint8Array {
  return concatBytes(...levels.flatMap(({ lead }) => lead), rest);
}

/** Bounds cut to the first chunk, wide enough to include the markers that long bounds lead to. */
function outerBounds(bounds: Bounds): Bounds {
  const { from, to } = bounds;
  if ((from?.length ?? 0) <= CHUNK_BYTES && (to?.length ?? 0) <= CHUNK_BYTES) return bounds;
  const outer: { -readonly [K in keyof Bounds]: Bounds[K] } = { ...bounds };
  if (from && isLong(from)) outer.from = toMarker(from);
  // One past the marker.
  if (to && isLong(to)) outer.to = concatBytes(toMarker(to), ZERO);
  return outer;
}

/** Translates the bounds for the rests of keys behind `prefix`. Returns `undefined` if they exclude all those keys. */
function boundsBehind(prefix: Uint8Array, { from, to, reverse }: Bounds): Bounds | undefined {
  const fromSide = from ? compareToPrefix(from, prefix) : -1;
  const toSide = to ? compareToPrefix(to, prefix) : 1;
  if (fromSide > 0 || toSide < 0) return undefined;
  return {
    ...(reverse && { reverse }),
    ...(from && fromSide === 0 && { from: from.subarray(prefix.length) }),
    ...(to && toSide === 0 && { to: to.subarray(prefix.length) }),
  };
}

function roomBounds(room: Uint8Array, bounds: Bounds): Bounds & { readonly from: Uint8Array } {
  return {
    ...bounds,
    from: concatBytes(room, bounds.from ?? EMPTY_BYTES),
    to: bounds.to ? concatBytes(room, bounds.to) : prefixEnd(room),
  };
}
