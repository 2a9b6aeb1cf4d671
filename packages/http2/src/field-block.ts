import { ByteCollector } from '@muster/base';
import { PRIORITY_BYTES, protocolError, unpadded } from './frame-reader.ts';
import { keep } from './memory/loan.ts';
import {
  ConnectionError,
  Flag,
  FrameType,
  Http2Code,
  type Http2Frame,
  NO_BYTES,
  UINT31_MAX,
} from './protocol.ts';

/** The most that a message's headers may take when decoded, where each field counts 32 bytes more. */
const HEADER_LIST_BYTES_MAX = 64 * 1024;
/** Twice HPACK's table is more than a request can get from it, unless it repeats the same fields. */
const FROM_TABLE_BYTES = 8 * 1024;
const EXPANSION_MAX = 8;

/** The encoded headers or trailers of one message. */
export type FieldBlock = {
  readonly streamId: number;
  readonly bytes: Buffer;
  readonly endsStream: boolean;
  /** The frame's priority names its own stream, which is a mistake. Other priorities are ignored. */
  readonly dependsOnItself: boolean;
};

/** The most that a block may decode to. A few bytes must not cost the handlers as much as 64 KiB of headers. */
export function listBytesMax({ bytes }: FieldBlock): number {
  return Math.min(HEADER_LIST_BYTES_MAX, FROM_TABLE_BYTES + EXPANSION_MAX * bytes.length);
}

/** Joins a HEADERS frame with its CONTINUATION frames. */
export class FieldBlockReader {
  readonly #bytesMax: number;
  #open: { readonly first: FieldBlock; readonly collector: ByteCollector } | undefined;

  /** A block of more than `bytesMax` ends the connection, because HPACK cannot go on without decoding that block. */
  constructor(bytesMax = HEADER_LIST_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** The length of an incomplete block. */
  get heldBytes(): number {
    return this.#open?.collector.length ?? 0;
  }

  /** Throws `ConnectionError` if `frame` interrupts a block or continues none. */
  checkOrder({ type, streamId }: Http2Frame): void {
    const continued = type === FrameType.CONTINUATION ? streamId : undefined;
    if (continued !== this.#open?.first.streamId)
      throw protocolError('the frames of a field block are out of order');
  }

  /** Takes a HEADERS or CONTINUATION frame, and returns the block that it completes. Throws `ConnectionError`. */
  take(frame: Http2Frame): FieldBlock | undefined {
    const isLast = (frame.flags & Flag.END_HEADERS) !== 0;
    if (this.#open === undefined) {
      const first = beginFieldBlock(frame);
      if (isLast) return first;
      const collector = new ByteCollector(this.#bytesMax);
      // A view would keep the whole read buffer alive.
      collector.push(new Uint8Array(first.bytes));
      this.#open = { first: { ...first, bytes: NO_BYTES }, collector };
      return undefined;
    }
    const { first, collector } = this.#open;
    if (collector.length + frame.payload.length > this.#bytesMax) {
      throw new ConnectionError(Http2Code.ENHANCE_YOUR_CALM, `headers exceed ${this.#bytesMax} bytes`);
    }
    // After an empty HEADERS frame, the collector holds on to this piece.
    collector.push(keep(frame.payload));
    if (!isLast) return undefined;
    this.#open = undefined;
    return { ...first, bytes: Buffer.from(collector.bytes) };
  }
}

function beginFieldBlock(frame: Http2Frame): FieldBlock {
  const { streamId, flags } = frame;
  const endsStream = (flags & Flag.END_STREAM) !== 0;
  const payload = unpadded(frame);
  if ((flags & Flag.PRIORITY) === 0) return { streamId, bytes: payload, endsStream, dependsOnItself: false };
  if (payload.length < PRIORITY_BYTES) throw protocolError('a HEADERS frame is too short for its priority');
  const dependsOnItself = (payload.readInt32BE(0) & UINT31_MAX) === streamId;
  return { streamId, bytes: payload.subarray(PRIORITY_BYTES), endsStream, dependsOnItself };
}
