const FIRST_BYTES = 4096;
/** The buffer is released after use if a large response has grown it beyond this size. */
const KEPT_BYTES = 1024 * 1024;
const TWO_32 = 0x1_0000_0000;
/** The length of gRPC's message prefix: one flag byte and a four-byte length. */
export const FRAME_BYTES = 5;

export const Wire = { VARINT: 0, FIXED64: 1, BYTES: 2, FIXED32: 5 } as const;

/**
 * Writes the protobuf wire format backwards, last field first. A message's length is then known when it is needed, and
 * nothing has to be measured in advance. Zero values are left out, except by the `set…` methods. Measurements are in
 * docs/internals/decisions/0027-own-protobuf-reader-and-writer.md.
 */
export class ProtoWriter {
  #bytes: Buffer = Buffer.allocUnsafeSlow(FIRST_BYTES);
  /** The offset at which the output currently starts. */
  #at = FIRST_BYTES;

  /** The number of bytes written so far. Pass it to `message` later as the `mark`. */
  get size(): number {
    return this.#bytes.length - this.#at;
  }

  /** Writes a safe integer as an int64 or uint64. */
  integer(field: number, value: number): void {
    if (value !== 0) this.setInteger(field, value);
  }

  /** Also writes 0, which the members of a oneof need. */
  setInteger(field: number, value: number): void {
    if (value < 0) this.#varint64(Math.floor(value / TWO_32) >>> 0, value >>> 0);
    else this.#varint(value);
    this.tag(field, Wire.VARINT);
  }

  /** Writes a bigint as an int64 or uint64. */
  id(field: number, value: bigint): void {
    if (value !== 0n) this.setId(field, value);
  }

  setId(field: number, value: bigint): void {
    const unsigned = BigInt.asUintN(64, value);
    this.#varint64(Number(unsigned >> 32n), Number(unsigned & 0xffff_ffffn));
    this.tag(field, Wire.VARINT);
  }

  flag(field: number, value: boolean | undefined): void {
    if (!value) return;
    this.#varint(1);
    this.tag(field, Wire.VARINT);
  }

  bytes(field: number, value: Uint8Array | undefined): void {
    if (value !== undefined && value.length > 0) this.setBytes(field, value);
  }

  setBytes(field: number, value: Uint8Array): void {
    this.raw(value);
    this.#varint(value.length);
    this.tag(field, Wire.BYTES);
  }

  text(field: number, value: string): void {
    if (value !== '') this.setBytes(field, Buffer.from(value, 'utf8'));
  }

  /** Wraps everything written since `mark` as an embedded message, even if that is nothing. */
  message(field: number, mark: number): void {
    this.openMessage(field, this.size - mark);
  }

  /** Writes the tag and length of an embedded message whose content is in another buffer. */
  openMessage(field: number, length: number): void {
    this.#varint(length);
    this.tag(field, Wire.BYTES);
  }

  /** Copies fields that are already encoded. */
  raw(value: Uint8Array): void {
    const at = this.#reserve(value.length);
    if (value.length > 32) this.#bytes.set(value, at);
    else for (let i = 0; i < value.length; i++) this.#bytes[at + i] = value[i] as number;
  }

  tag(field: number, wire: number): void {
    this.#varint(field * 8 + wire);
  }

  /** Returns a copy of the output and empties the writer. */
  take(): Buffer {
    const taken = Buffer.allocUnsafe(this.size);
    this.#bytes.copy(taken, 0, this.#at);
    this.discard();
    return taken;
  }

  /** Works like `take`, and adds the gRPC prefix. */
  takeFramed(): Buffer {
    const { size } = this;
    const taken = Buffer.allocUnsafe(FRAME_BYTES + size);
    taken[0] = 0;
    taken.writeUInt32BE(size, 1);
    this.#bytes.copy(taken, FRAME_BYTES, this.#at);
    this.discard();
    return taken;
  }

  /** Forgets what was written. */
  discard(): void {
    if (this.#bytes.length > KEPT_BYTES) this.#bytes = Buffer.allocUnsafeSlow(FIRST_BYTES);
    this.#at = this.#bytes.length;
  }

  #varint(value: number): void {
    if (value < 128) {
      // Reserve first, because that can replace `#bytes`.
      const only = this.#reserve(1);
      this.#bytes[only] = value;
      return;
    }
    let length = 1;
    for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) length++;
    let at = this.#reserve(length);
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.#bytes[at++] = (rest % 128) | 128;
    this.#bytes[at] = rest;
  }

  #varint64(high: number, low: number): void {
    if (high < 0x20_0000) return this.#varint(high * TWO_32 + low);
    let length = 8;
    for (let rest = high >>> 24; rest > 0; rest >>>= 7) length++;
    let at = this.#reserve(length);
    const end = at + length - 1;
    let lo = low;
    let hi = high;
    for (; at < end; at++) {
      this.#bytes[at] = (lo & 127) | 128;
      lo = ((lo >>> 7) | (hi << 25)) >>> 0;
      hi >>>= 7;
    }
    this.#bytes[at] = lo & 127;
  }

  #reserve(length: number): number {
    if (this.#at < length) this.#grow(length);
    this.#at -= length;
    return this.#at;
  }

  #grow(length: number): void {
    const { size } = this;
    const grown = Buffer.allocUnsafeSlow(Math.max(2 * this.#bytes.length, size + length));
    this.#bytes.copy(grown, grown.length - size, this.#at);
    this.#at = grown.length - size;
    this.#bytes = grown;
  }
}
