import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { EMPTY_BYTES, utf8Text } from '@muster/base';
import { nearestSafe } from '../messages/field-layout.ts';

/** A request is decoded in one step, and none needs many fields. Each operation of a transaction counts separately. */
const REQUEST_FIELDS_MAX = 256;
/** No message has this many fields. Unlike `Infinity`, V8 keeps the number as a small integer. */
const UNLIMITED = 0x3fff_ffff;

/** The bytes are not a valid message of the expected type. */
export class ProtoError extends Error {
  override readonly name = 'ProtoError';
}

/** Counts every tag, also those of the groups that the library skips. */
class CountingReader extends BinaryReader {
  fieldsLeft = UNLIMITED;

  countField(): void {
    if (--this.fieldsLeft < 0)
      throw new RangeError(`a request has more than ${REQUEST_FIELDS_MAX} fields and list items`);
  }

  override tag(): [number, WireType] {
    this.countField();
    return super.tag();
  }
}

/** Reads fields with the library's `BinaryReader`. Every method throws `ProtoError` for truncated or malformed input. */
export class ProtoReader {
  readonly #bytes: Uint8Array;
  readonly #wire: CountingReader;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#wire = new CountingReader(bytes);
  }

  get end(): number {
    return this.#bytes.length;
  }

  /** The number of bytes read so far. */
  get offset(): number {
    return this.#wire.pos;
  }

  more(end: number): boolean {
    return this.offset < end;
  }

  /** From here on, permits as many fields and list items as one request may have. */
  limitFields(): void {
    this.#wire.fieldsLeft = REQUEST_FIELDS_MAX;
  }

  /** Reads a tag, which is the field number * 8 + the wire type. */
  tag(): number {
    const [field, type] = this.#read((wire) => wire.tag());
    return field * 8 + type;
  }

  /** Reads an int64 as a number, clamped to the safe integers. */
  integer(): number {
    return nearestSafe(this.signed());
  }

  /** Reads an int64. */
  signed(): bigint {
    return this.#read((wire) => wire.int64()) as bigint;
  }

  /** Reads a uint64. */
  unsigned(): bigint {
    return this.#read((wire) => wire.uint64()) as bigint;
  }

  enum(): number {
    return this.#read((wire) => wire.int32());
  }

  flag(): boolean {
    return this.#read((wire) => wire.bool());
  }

  /** The result may be a view of the input. */
  bytes(): Uint8Array {
    const end = this.message();
    const { offset } = this;
    this.#wire.pos = end;
    return end === offset ? EMPTY_BYTES : this.#bytes.subarray(offset, end);
  }

  text(): string {
    return utf8Text(this.bytes());
  }

  /** Enters an embedded message and returns the offset of its end. */
  message(): number {
    // `uint32` would drop the upper bits of an absurd length.
    const length = Number(this.unsigned());
    const end = this.offset + length;
    if (end > this.end) throw new ProtoError('unexpected EOF');
    return end;
  }

  /** Reads a repeated enum field, packed or not, whose tag was just read. */
  enums(tag: number, into: number[]): void {
    if ((tag & 7) === WireType.Varint) {
      into.push(this.enum());
      return;
    }
    const end = this.message();
    while (this.more(end)) {
      this.#read((wire) => wire.countField());
      into.push(this.enum());
    }
    this.leave(end);
  }

  /** Checks that an embedded message ended at its declared length. */
  leave(end: number): void {
    if (this.offset !== end) throw new ProtoError('unexpected EOF');
  }

  /**
   * Skips an unknown field. A field number up to `lastKnown` is known, so its wire type must be wrong and this throws.
   */
  unknown(tag: number, lastKnown: number): void {
    if (tag >>> 3 <= lastKnown) throw new ProtoError(`wrong wireType = ${tag & 7} for field ${tag >>> 3}`);
    this.#read((wire) => wire.skip(tag & 7));
  }

  #read<T>(read: (wire: CountingReader) => T): T {
    try {
      return read(this.#wire);
    } catch (error) {
      throw new ProtoError((error as Error).message);
    }
  }
}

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
