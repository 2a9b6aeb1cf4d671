import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';

/** The library's writer never shrinks, so it is replaced after a message of more than this size. */
const KEPT_BYTES = 1024 * 1024;
const UINT32_MAX = 0xffff_ffff;

/** Writes whole fields with the library's `BinaryWriter`. Zero values are left out, except by the `set…` methods. */
export class ProtoWriter {
  #wire = new BinaryWriter();

  /** Writes a safe integer as an int64 or uint64. */
  integer(field: number, value: number): void {
    if (value !== 0) this.setInteger(field, value);
  }

  /** Also writes 0, which the members of a oneof need. */
  setInteger(field: number, value: number): void {
    this.#wire.tag(field, WireType.Varint);
    // Both give the same bytes, but `int64` makes a bigint first.
    if (value >= 0 && value <= UINT32_MAX) this.#wire.uint32(value);
    else this.#wire.int64(value);
  }

  /** Writes a bigint as an int64 or uint64. */
  id(field: number, value: bigint): void {
    if (value !== 0n) this.setId(field, value);
  }

  setId(field: number, value: bigint): void {
    this.#wire.tag(field, WireType.Varint).uint64(BigInt.asUintN(64, value));
  }

  flag(field: number, value: boolean | undefined): void {
    if (value) this.setInteger(field, 1);
  }

  bytes(field: number, value: Uint8Array | undefined): void {
    if (value !== undefined && value.length > 0) this.setBytes(field, value);
  }

  setBytes(field: number, value: Uint8Array): void {
    this.#wire.tag(field, WireType.LengthDelimited).bytes(value);
  }

  text(field: number, value: string): void {
    if (value !== '') this.#wire.tag(field, WireType.LengthDelimited).string(value);
  }

  /** Embeds the fields that `write` writes, even if there are none. */
  message(field: number, write: () => void): void {
    this.#wire.tag(field, WireType.LengthDelimited).fork();
    write();
    this.#wire.join();
  }

  /** Writes the tag and length of an embedded message whose content is in another buffer. */
  openMessage(field: number, length: number): void {
    this.#wire.tag(field, WireType.LengthDelimited).uint32(length);
  }

  /** Copies fields that are already encoded. */
  raw(value: Uint8Array): void {
    this.#wire.raw(value);
  }

  /** Returns the output and empties the writer. */
  take(): Buffer {
    const { buffer, length } = this.#wire.finish();
    if (length > KEPT_BYTES) this.#wire = new BinaryWriter();
    return Buffer.from(buffer);
  }
}
