/** Copies values into and out of LMDB at the least cost. A value is stored with its checksum behind it, big-endian. */

/** A value and the checksum of its record (see records.ts). */
export type StoredValue = { readonly bytes: Uint8Array; readonly checksum: number };

const CHECKSUM_BYTES = 4;
/** No computed checksum is negative, so bytes that are too few to hold one never pass. */
const TOO_SHORT: StoredValue = { bytes: new Uint8Array(0), checksum: -1 };
const SLAB_OUT_BYTES = 64 * 1024;
const SLAB_IN_BYTES = 16 * 1024;
/** Slabs are used between these sizes. Smaller values are cheaper to copy alone; larger ones waste slab space. */
const SLAB_FROM_BYTES = 64;
const SLAB_TO_BYTES = 4096;

/** Copies a part of `source` to memory of its own. For a few bytes a loop is faster than the runtime's calls. */
export function copyBytes(source: Uint8Array, start: number, end: number): Uint8Array {
  if (end - start >= SLAB_FROM_BYTES) return new Uint8Array(source.subarray(start, end));
  const copy = new Uint8Array(end - start);
  for (let i = 0; i < copy.length; i++) copy[i] = source[start + i] as number;
  return copy;
}

/** lmdb's way to hand over part of a buffer: it reads `start` and `end`, and keeps the buffer until it is written. */
type OutSlab = Buffer & { start: number; end: number };

function newOutSlab(): OutSlab {
  return Object.assign(Buffer.allocUnsafeSlow(SLAB_OUT_BYTES), { start: 0, end: 0 });
}

function writeValue({ bytes, checksum }: StoredValue, target: Buffer, at: number): Buffer {
  target.set(bytes, at);
  target.writeUInt32BE(checksum, at + bytes.length);
  return target;
}

/**
 * lmdb takes the native address of each value's buffer, which is costly for many small ones; values are gathered in
 * slabs instead. Values read are copies that stay valid.
 */
export class ValueCodec {
  #out: OutSlab = newOutSlab();
  #outAt = 0;
  #in = new ArrayBuffer(SLAB_IN_BYTES);
  #inAt = 0;
  #source: ArrayBufferLike = this.#in;
  #sourceBytes: Uint8Array = new Uint8Array(this.#in);

  encode(value: StoredValue): Uint8Array {
    const length = value.bytes.length + CHECKSUM_BYTES;
    if (length > SLAB_TO_BYTES) return writeValue(value, Buffer.allocUnsafeSlow(length), 0);
    if (this.#outAt + length > SLAB_OUT_BYTES) {
      this.#out = newOutSlab();
      this.#outAt = 0;
    }
    const slab = this.#out;
    slab.start = this.#outAt;
    this.#outAt += length;
    slab.end = this.#outAt;
    return writeValue(value, slab, slab.start);
  }

  decode(stored: Uint8Array): StoredValue {
    const length = stored.length - CHECKSUM_BYTES;
    if (length < 0) return TOO_SHORT;
    let checksum = 0;
    for (let at = length; at < length + CHECKSUM_BYTES; at++)
      checksum = (checksum << 8) | (stored[at] as number);
    return { bytes: this.#copyOut(stored, length), checksum: checksum >>> 0 };
  }

  /** lmdb reuses one large buffer and overrides its `length`, so the value has to be copied out. */
  #copyOut(bytes: Uint8Array, length: number): Uint8Array {
    if (length < SLAB_FROM_BYTES) return copyBytes(bytes, 0, length);
    if (bytes.buffer !== this.#source) {
      this.#source = bytes.buffer;
      this.#sourceBytes = new Uint8Array(bytes.buffer);
    }
    const at = bytes.byteOffset;
    const source = this.#sourceBytes;
    if (length > SLAB_TO_BYTES) return source.slice(at, at + length);
    if (this.#inAt + length > SLAB_IN_BYTES) {
      this.#in = new ArrayBuffer(SLAB_IN_BYTES);
      this.#inAt = 0;
    }
    const copy = new Uint8Array(this.#in, this.#inAt, length);
    copy.set(source.subarray(at, at + length));
    this.#inAt += length;
    return copy;
  }
}
