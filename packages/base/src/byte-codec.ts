import { AssertionFailed, assert } from './assert.ts';
import { EMPTY_BYTES, utf8, utf8Text } from './bytes.ts';

const INITIAL_BYTES = 512;
/** A buffer that one big record made large is not kept for the small ones that follow. */
const MAX_KEPT_BYTES = 64 * 1024;
/** Records of a pooling writer share buffers of this size; a larger one gets its own. */
const POOL_BYTES = 32 * 1024;

/**
 * Writes one record at a time: fixed-width and LEB128 numbers, and bytes with their length before them. `take` ends
 * the record and starts the next one, so that one writer serves all records of a kind.
 *
 * A `pooling` writer hands out views of buffers shared by neighbouring records: no copy and few allocations, right for
 * records of some hundred bytes that live and die about together.
 */
export class ByteWriter {
  readonly #pooling: boolean;
  #bytes: Uint8Array;
  #view: DataView;
  #start = 0;
  #at = 0;

  constructor(options: { readonly pooling?: boolean; readonly capacity?: number } = {}) {
    this.#pooling = options.pooling ?? false;
    this.#bytes = new Uint8Array(options.capacity ?? (this.#pooling ? POOL_BYTES : INITIAL_BYTES));
    this.#view = new DataView(this.#bytes.buffer);
  }

  /** The size of the current record in bytes. */
  get length(): number {
    return this.#at - this.#start;
  }

  bool(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  u8(value: number): void {
    assert((value & 0xff) === value, () => `${value} is not a byte`);
    this.reserve(1);
    this.#bytes[this.#at++] = value;
  }

  /** Writes an integer in [0, 2^53). It asserts the range, because an unreadable record must never reach the log. */
  varint(value: number): void {
    assert(value >= 0 && Number.isSafeInteger(value), () => `${value} is not a non-negative safe integer`);
    this.reserve(8);
    const bytes = this.#bytes;
    let rest = value;
    while (rest >= 0x8000_0000) {
      bytes[this.#at++] = (rest % 128) | 0x80;
      rest = Math.floor(rest / 128);
    }
    while (rest >= 0x80) {
      bytes[this.#at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    bytes[this.#at++] = rest;
  }

  /** A safe integer of either sign, small magnitudes in few bytes. */
  signedVarint(value: number): void {
    this.bool(value < 0);
    this.varint(Math.abs(value));
  }

  /** Writes the low 64 bits, big-endian, so that keys sort by number. */
  u64(value: bigint): void {
    this.reserve(8);
    this.#view.setBigUint64(this.#at, BigInt.asUintN(64, value));
    this.#at += 8;
  }

  u64le(value: bigint): void {
    this.reserve(8);
    this.#view.setBigUint64(this.#at, value, true);
    this.#at += 8;
  }

  u32le(value: number): void {
    this.reserve(4);
    this.#view.setUint32(this.#at, value, true);
    this.#at += 4;
  }

  /** Overwrites four bytes of the current record. */
  setU32le(offset: number, value: number): void {
    assert(offset + 4 <= this.length, 'only written bytes are overwritten');
    this.#view.setUint32(this.#start + offset, value, true);
  }

  list<T>(items: readonly T[], write: (item: T) => void): void {
    this.varint(items.length);
    for (const item of items) write(item);
  }

  bytes(value: Uint8Array): void {
    this.varint(value.length);
    this.raw(value);
  }

  text(value: string): void {
    this.bytes(utf8(value));
  }

  /** Bytes without a length: the last field of a record. */
  raw(value: Uint8Array): void {
    this.reserve(value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  /** Returns the current record from `offset` on, without a copy. The view is valid until the next write. */
  peek(offset = 0): Uint8Array {
    return this.#bytes.subarray(this.#start + offset, this.#at);
  }

  take(): Uint8Array {
    if (this.#pooling) return this.#takeView();
    const out = this.#bytes.slice(0, this.#at);
    this.#at = 0;
    if (this.#bytes.length > MAX_KEPT_BYTES) this.#resize(INITIAL_BYTES);
    return out;
  }

  /** Forgets what was written since the last `take`. */
  drop(): void {
    this.#at = this.#start;
  }

  #takeView(): Uint8Array {
    if (this.#bytes.length > POOL_BYTES) {
      // A record may be kept for long, so it does not keep a buffer with much unused room.
      const record = this.#bytes.subarray(this.#start, this.#at);
      const own = this.#bytes.length - record.length <= INITIAL_BYTES ? record : record.slice();
      this.#start = this.#at;
      this.#resize(POOL_BYTES);
      return own;
    }
    const out = this.#bytes.subarray(this.#start, this.#at);
    this.#start = this.#at;
    return out;
  }

  /** Makes room for `more` bytes. Do so ahead of a long record of many fields, which would be copied at each doubling. */
  reserve(more: number): void {
    if (this.#at + more <= this.#bytes.length) return;
    const needed = this.#at - this.#start + more;
    // One large value is usually most of its record, and little follows it.
    const grown = Math.max(needed + INITIAL_BYTES, 2 * (needed - more));
    this.#resize(this.#pooling && needed <= POOL_BYTES ? POOL_BYTES : grown);
  }

  /** Continues the record under way in a fresh buffer. */
  #resize(length: number): void {
    const bytes = new Uint8Array(length);
    bytes.set(this.#bytes.subarray(this.#start, this.#at));
    this.#at -= this.#start;
    this.#start = 0;
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

type ErrorClass = new (message: string) => Error;

const SCRATCH_64 = new DataView(new ArrayBuffer(8));

/**
 * Reads what `ByteWriter` wrote. Malformed input throws `Failure`. The default suits stored records, which lower layers guard
 * against damage; readers of the network pass an error class of their own.
 */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #Failure: ErrorClass;
  #lazyView: DataView | undefined;
  #at = 0;

  constructor(bytes: Uint8Array, Failure: ErrorClass = AssertionFailed) {
    this.#bytes = bytes;
    this.#Failure = Failure;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  bool(): boolean {
    const value = this.u8();
    if (value > 1) throw this.malformed(`${value} in place of a boolean`);
    return value === 1;
  }

  u8(): number {
    const value = this.#bytes[this.#at++];
    if (value === undefined) throw this.malformed('too short');
    return value;
  }

  varint(): number {
    const bytes = this.#bytes;
    let byte = bytes[this.#at++] as number;
    if (byte < 0x80) return byte;
    let value = byte & 0x7f;
    let scale = 128;
    do {
      byte = bytes[this.#at++] as number;
      value += (byte & 0x7f) * scale;
      scale *= 128;
    } while (byte >= 0x80 && scale < 2 ** 56);
    if (this.#at > bytes.length) throw this.malformed('too short');
    if (byte === 0 || byte >= 0x80 || !Number.isSafeInteger(value))
      throw this.malformed('an overlong number');
    return value;
  }

  signedVarint(): number {
    const negative = this.u8() === 1;
    const magnitude = this.varint();
    return negative && magnitude !== 0 ? -magnitude : magnitude;
  }

  u64(): bigint {
    // A view of a short record would make V8 move it off its heap, which costs more than decoding all of it.
    const at = this.#skip(8);
    for (let i = 0; i < 8; i++) SCRATCH_64.setUint8(i, this.#bytes[at + i] as number);
    return SCRATCH_64.getBigUint64(0);
  }

  u64le(): bigint {
    return this.#view.getBigUint64(this.#skip(8), true);
  }

  u32le(): number {
    return this.#view.getUint32(this.#skip(4), true);
  }

  i64(): bigint {
    return BigInt.asIntN(64, this.u64());
  }

  /** A view into the record, not a copy. */
  bytes(): Uint8Array {
    const start = this.#skip(this.varint());
    return this.#bytes.subarray(start, this.#at);
  }

  /** Returns a view of the next `length` bytes. */
  raw(length: number): Uint8Array {
    const start = this.#skip(length);
    return length === 0 ? EMPTY_BYTES : this.#bytes.subarray(start, this.#at);
  }

  text(): string {
    return utf8Text(this.bytes());
  }

  /** A count, then that many of what `read` reads. */
  list<T>(read: () => T, max = Number.MAX_SAFE_INTEGER): T[] {
    const count = this.varint();
    if (count > max || count > this.remaining) throw this.malformed(`a list of ${count}`);
    const out: T[] = [];
    for (let i = 0; i < count; i++) out.push(read());
    return out;
  }

  /** Everything that is left: the last field of a record. */
  rest(): Uint8Array {
    const out = this.#bytes.subarray(this.#at);
    this.#at = this.#bytes.length;
    return out;
  }

  /** Whether bytes remain, such as a field that a later version added. */
  get hasMore(): boolean {
    return this.#at < this.#bytes.length;
  }

  /** Throws if any bytes are left over. */
  finish(): void {
    if (this.#at !== this.#bytes.length) throw this.malformed('more than was expected');
  }

  malformed(what: string): Error {
    return new this.#Failure(`malformed record: ${what} at byte ${this.#at} of ${this.#bytes.length}`);
  }

  /** Moves past `length` bytes and returns their offset. */
  #skip(length: number): number {
    if (length > this.remaining) throw this.malformed('too short');
    this.#at += length;
    return this.#at - length;
  }

  get #view(): DataView {
    this.#lazyView ??= new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.length);
    return this.#lazyView;
  }
}
