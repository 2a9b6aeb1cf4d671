import { EMPTY_BYTES, utf8Text } from '@muster/base';
import { Wire } from './writer.ts';

const TWO_32 = 0x1_0000_0000;
/** The largest value that the upper 32 bits of a safe integer can have. */
const SAFE_HIGH = 0x1f_ffff;
const FIELD_MAX = 0x1fff_ffff;
const GROUP_START = 3;
const GROUP_END = 4;
/** A request is decoded in one step, and none needs many fields. Each operation of a transaction counts separately. */
const REQUEST_FIELDS_MAX = 256;
/** No message has this many fields. Unlike `Infinity`, V8 keeps the number as a small integer. */
const UNLIMITED = 0x3fff_ffff;

/** The bytes are not a valid message of the expected type. */
export class ProtoError extends Error {
  override readonly name = 'ProtoError';
}

/** Reads the protobuf wire format. Every method throws `ProtoError` for truncated or malformed input. */
export class ProtoReader {
  readonly #bytes: Uint8Array;
  #at = 0;
  #fieldsLeft = UNLIMITED;
  /** The two halves of the last varint, each as an unsigned 32-bit integer. */
  #low = 0;
  #high = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get end(): number {
    return this.#bytes.length;
  }

  /** The number of bytes read so far. */
  get offset(): number {
    return this.#at;
  }

  more(end: number): boolean {
    return this.#at < end;
  }

  /** From here on, permits as many fields and list items as one request may have. */
  limitFields(): void {
    this.#fieldsLeft = REQUEST_FIELDS_MAX;
  }

  #countField(): void {
    if (--this.#fieldsLeft < 0)
      throw new ProtoError(`a request has more than ${REQUEST_FIELDS_MAX} fields and list items`);
  }

  /** Reads a tag, which is the field number * 8 + the wire type. */
  tag(): number {
    this.#countField();
    const tag = this.#uint32();
    const field = tag >>> 3;
    if (field === 0 || field > FIELD_MAX) throw new ProtoError(`illegal tag ${field} (wire type ${tag & 7})`);
    return tag;
  }

  /** Reads an int64 as a number, clamped to the safe integers. */
  integer(): number {
    this.#varint();
    const low = this.#low;
    const high = this.#high | 0;
    if (high >= 0) return high > SAFE_HIGH ? Number.MAX_SAFE_INTEGER : high * TWO_32 + low;
    return high < -SAFE_HIGH - 1
      ? Number.MIN_SAFE_INTEGER
      : Math.max(Number.MIN_SAFE_INTEGER, high * TWO_32 + low);
  }

  /** Reads an int64. */
  signed(): bigint {
    return BigInt.asIntN(64, this.unsigned());
  }

  /** Reads a uint64. */
  unsigned(): bigint {
    this.#varint();
    if (this.#high === 0) return BigInt(this.#low);
    return (BigInt(this.#high) << 32n) | BigInt(this.#low);
  }

  enum(): number {
    this.#varint();
    return this.#low | 0;
  }

  flag(): boolean {
    this.#varint();
    return this.#low !== 0 || this.#high !== 0;
  }

  /** The result may be a view of the input. */
  bytes(): Uint8Array {
    const end = this.message();
    if (end === this.#at) return EMPTY_BYTES;
    // V8 keeps a tiny array on its heap, and a view of it would allocate a buffer.
    const isTiny = this.#bytes.length <= 64;
    const part = isTiny ? this.#bytes.slice(this.#at, end) : this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return part;
  }

  text(): string {
    return utf8Text(this.bytes());
  }

  /** Enters an embedded message and returns the offset of its end. */
  message(): number {
    const length = this.#uint32();
    const end = this.#at + length;
    if (end > this.#bytes.length) throw new ProtoError('unexpected EOF');
    return end;
  }

  /** Reads a repeated enum field, packed or not, whose tag was just read. */
  enums(tag: number, into: number[]): void {
    if ((tag & 7) === Wire.VARINT) {
      into.push(this.enum());
      return;
    }
    const end = this.message();
    while (this.#at < end) {
      this.#countField();
      into.push(this.enum());
    }
    this.leave(end);
  }

  /** Checks that an embedded message ended at its declared length. */
  leave(end: number): void {
    if (this.#at !== end) throw new ProtoError('unexpected EOF');
  }

  /**
   * Skips an unknown field. A field number up to `lastKnown` is known, so its wire type must be wrong and this throws.
   */
  unknown(tag: number, lastKnown: number): void {
    if (tag >>> 3 <= lastKnown) throw new ProtoError(`wrong wireType = ${tag & 7} for field ${tag >>> 3}`);
    this.#skip(tag, 0);
  }

  #skip(tag: number, depth: number): void {
    switch (tag & 7) {
      case Wire.VARINT:
        return this.#varint();
      case Wire.FIXED64:
        return this.#advance(8);
      case Wire.BYTES:
        return this.#advance(this.#uint32());
      case Wire.FIXED32:
        return this.#advance(4);
      case GROUP_START:
        return this.#skipGroup(depth + 1);
      default:
        throw new ProtoError(`illegal wireType ${tag & 7}`);
    }
  }

  #skipGroup(depth: number): void {
    if (depth > GROUP_DEPTH) throw new ProtoError('groups nested too deep');
    for (;;) {
      const tag = this.tag();
      if ((tag & 7) === GROUP_END) return;
      this.#skip(tag, depth);
    }
  }

  #advance(length: number): void {
    if (this.#at + length > this.#bytes.length) throw new ProtoError('unexpected EOF');
    this.#at += length;
  }

  #uint32(): number {
    const first = this.#bytes[this.#at] as number;
    if (first < 128) {
      this.#at++;
      return first;
    }
    this.#varint();
    if (this.#high !== 0) throw new ProtoError('integer overflow');
    return this.#low;
  }

  #varint(): void {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#bytes[this.#at];
      if (byte === undefined) throw new ProtoError('unexpected EOF');
      this.#at++;
      const bits = byte & 127;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high |= bits >>> 4;
      } else if (shift < 64) high |= bits << (shift - 32);
      if (byte < 128) {
        this.#low = low >>> 0;
        this.#high = high >>> 0;
        return;
      }
    }
    throw new ProtoError('integer overflow');
  }
}

const GROUP_DEPTH = 32;

/** Reads a message whose only field is the id of a lease or a watch. */
export function readId(reader: ProtoReader, end: number): bigint {
  let id = 0n;
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x08) id = reader.signed();
    else reader.unknown(tag, 1);
  }
  return id;
}
