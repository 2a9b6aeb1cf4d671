/**
 * Recycles the buffers of large bodies. V8 counts every new buffer towards its next full collection, so a relay that allocates what it
 * passes on spends most of its time collecting.
 */

/** Buffers are recycled in multiples of this size, and shorter ones not at all. */
export const BLOCK_BYTES = 16 * 1024;
const BUFFER_BYTES_MAX = 16 * BLOCK_BYTES;
const SPARE_BYTES_MAX = 16 * 2 ** 20;

type Spares = {
  /** The unused memory, by its number of blocks. */
  readonly byBlocks: ArrayBufferLike[][];
  /** The size of all of it. */
  bytes: number;
};

const pooled = new WeakSet<ArrayBufferLike>();
/** The reference is weak, so that a process that has become idle does not keep them. */
let spares: WeakRef<Spares> | undefined;

/** Returns a buffer that may still have the bytes of an earlier use. The caller may recycle it, or leave it to the garbage collector. */
export function takeBuffer(length: number): Buffer {
  if (length < BLOCK_BYTES || length > BUFFER_BYTES_MAX) return Buffer.allocUnsafe(length);

  const blocks = Math.ceil(length / BLOCK_BYTES);
  return Buffer.from(takeSpare(blocks) ?? allocate(blocks), 0, length);
}

/** Gives back a result of `takeBuffer`, or a view of it. Call this at most once for each, when nothing reads any view of it. */
export function recycleBuffer(buffer: Buffer): void {
  if (!isPooled(buffer)) return;

  const { buffer: memory } = buffer;
  const held = getSpares();
  if (held.bytes + memory.byteLength > SPARE_BYTES_MAX) return;

  held.bytes += memory.byteLength;
  (held.byBlocks[memory.byteLength / BLOCK_BYTES] ??= []).push(memory);
}

/** Whether `bytes` are a view of memory that may be used again. */
export const isPooled = (bytes: Buffer): boolean => pooled.has(bytes.buffer);

function takeSpare(blocks: number): ArrayBufferLike | undefined {
  const held = getSpares();
  const memory = held.byBlocks[blocks]?.pop();
  held.bytes -= memory?.byteLength ?? 0;
  return memory;
}

function allocate(blocks: number): ArrayBufferLike {
  const { buffer: memory } = Buffer.allocUnsafeSlow(blocks * BLOCK_BYTES);
  pooled.add(memory);
  return memory;
}

function getSpares(): Spares {
  const alive = spares?.deref();
  if (alive) return alive;

  const empty: Spares = { byBlocks: [], bytes: 0 };
  spares = new WeakRef(empty);
  return empty;
}
