/**
 * A peer frame consists of the body's length and CRC-32, both u32 little-endian, and the body: a type byte and the
 * payload. It uses CRC-32 rather than the disk's CRC-32C because Node computes that natively.
 */

import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter, utf8TextOrUndefined } from '@muster/base';
import { PEER_LIMITS } from './limits.ts';

/** These codes go over the wire. Never reuse one. */
export const FRAME = {
  hello: 1,
  welcome: 2,
  refuse: 3,
  batch: 4,
  ping: 5,
  pong: 6,
  goodbye: 7,
  snapshotHead: 8,
  snapshotChunk: 9,
  snapshotEnd: 10,
  snapshotResult: 11,
  query: 12,
  clusterInfo: 13,
} as const;

export const FRAME_HEADER_BYTES = 8;

export type PeerFrame = { readonly type: number; readonly payload: Uint8Array };

/** The peer broke the protocol. This error closes the one connection and nothing else. */
export class MalformedFrame extends Error {
  override readonly name = 'MalformedFrame';
}

export const createReader = (frame: PeerFrame): ByteReader => new ByteReader(frame.payload, MalformedFrame);

export function readText(reader: ByteReader): string {
  const bytes = reader.bytes();
  const text = bytes.length > PEER_LIMITS.textBytes ? undefined : utf8TextOrUndefined(bytes);
  if (text === undefined) throw reader.malformed('a text that is too long or not UTF-8');
  return text;
}

/** Starts a frame, leaving room for its header. A `writer` must be between two records. */
export function beginFrame(type: number, writer: ByteWriter = new ByteWriter()): ByteWriter {
  writer.u32le(0);
  writer.u32le(0);
  writer.u8(type);
  return writer;
}

/** Fills in length and checksum. The writer is then ready for another frame. */
export function endFrame(writer: ByteWriter): Uint8Array {
  const body = writer.peek(FRAME_HEADER_BYTES);
  writer.setU32le(0, body.length);
  writer.setU32le(4, crc32(body));
  return writer.take();
}

export function buildFrame(type: number, fill?: (writer: ByteWriter) => void): Uint8Array {
  const writer = beginFrame(type);
  fill?.(writer);
  return endFrame(writer);
}

/**
 * Cuts a byte stream into frames. A frame that lies whole in one chunk is handed out as a view of it; one that spans
 * chunks is gathered in a buffer of exactly its size.
 */
export class PeerFrameReader {
  /** The limit is raised after the handshake. */
  maxBytes: number;
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES);
  #headerLength = 0;
  #body: Uint8Array | undefined;
  #bodyLength = 0;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  /** Calls `take` for every frame completed by `chunk`, until it returns false. Throws `MalformedFrame`. */
  push(chunk: Uint8Array, take: (frame: PeerFrame) => boolean): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.#headerLength < FRAME_HEADER_BYTES) {
        const count = Math.min(FRAME_HEADER_BYTES - this.#headerLength, chunk.length - at);
        this.#header.set(chunk.subarray(at, at + count), this.#headerLength);
        this.#headerLength += count;
        at += count;
        if (this.#headerLength < FRAME_HEADER_BYTES) return;
      }
      const length = this.#checkedLength();
      if (this.#body === undefined && chunk.length - at >= length) {
        const body = chunk.subarray(at, at + length);
        at += length;
        if (!take(this.#finish(body))) return;
        continue;
      }
      this.#body ??= new Uint8Array(length);
      const count = Math.min(length - this.#bodyLength, chunk.length - at);
      this.#body.set(chunk.subarray(at, at + count), this.#bodyLength);
      this.#bodyLength += count;
      at += count;
      if (this.#bodyLength < length) return;
      if (!take(this.#finish(this.#body))) return;
    }
  }

  #checkedLength(): number {
    const length = new DataView(this.#header.buffer).getUint32(0, true);
    if (length < 1 || length > this.maxBytes) {
      throw new MalformedFrame(`a frame of ${length} bytes; expected 1 to ${this.maxBytes}`);
    }
    return length;
  }

  #finish(body: Uint8Array): PeerFrame {
    const expected = new DataView(this.#header.buffer).getUint32(4, true);
    this.#headerLength = 0;
    this.#body = undefined;
    this.#bodyLength = 0;
    const actual = crc32(body);
    if (actual !== expected) {
      throw new MalformedFrame(`checksum ${actual.toString(16)}, expected ${expected.toString(16)}`);
    }
    return { type: body[0] as number, payload: body.subarray(1) };
  }
}

/** The messages of a batch, each a u32 length and its bytes. Throws `MalformedFrame` when one overruns it. */
export function* batchMessages(frame: PeerFrame): Generator<Uint8Array> {
  const reader = createReader(frame);
  while (reader.remaining > 0) yield reader.raw(reader.u32le());
}

/** Encodes only the header and type, so that the caller can write the payload without copying it. */
export function frameHead(type: number, payload: Uint8Array): Uint8Array {
  const writer = beginFrame(type);
  writer.setU32le(0, payload.length + 1);
  writer.setU32le(4, crc32(payload, crc32(writer.peek(FRAME_HEADER_BYTES))));
  return writer.peek();
}
