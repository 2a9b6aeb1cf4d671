import type { Socket } from 'node:net';
import { recycleBuffer, takeBuffer } from './memory/buffer-pool.ts';
import { beforeLoanEnds, isLent } from './memory/loan.ts';
import {
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  type Http2Frame,
  NO_BYTES,
  PAYLOAD_BYTES_MAX,
} from './protocol.ts';

/**
 * Bodies wait in their streams while this much output is unsent. It also bounds the copying in one event-loop
 * iteration.
 */
export const ROOM_BYTES = 128 * 1024;
/** An HPACK instruction: the dynamic table has the size 0. */
const NO_TABLE = Buffer.from([0x20]);

/**
 * Collects a connection's frames and writes them together once the current callback and its promises have run. All
 * responses to one read round or one commit then cost a single system call.
 */
export class FrameWriter {
  /** The bytes of all frames so far. */
  totalBytes = 0;
  /** The number of HEADERS and DATA frames so far. */
  messageFrames = 0;
  /** Set this when the peer limits its HPACK table. It then expects the next field block to state a size. */
  owesTableSize = false;
  readonly #socket: Socket;
  readonly #onChange: () => void;
  #frames: Http2Frame[] = [];
  #bytes = 0;
  /** Whether a payload in `#frames` is lent, so that they are flushed when the loan ends. */
  #hasLentPayload = false;
  /** The latest HEADERS or DATA frame, until it is flushed. */
  #latest: { flags: number; readonly streamId: number } | undefined;

  /** `onChange` is called after each write to the socket, and again when the kernel has taken it. */
  constructor(socket: Socket, onChange: () => void) {
    this.#socket = socket;
    this.#onChange = onChange;
  }

  /** The bytes that the kernel has not taken yet. */
  get unsentBytes(): number {
    return this.#bytes + this.#socket.writableLength;
  }

  get hasRoom(): boolean {
    return this.unsentBytes < ROOM_BYTES;
  }

  /** The payload is copied later, so it must not change, unless it is lent. */
  write(type: number, flags: number, streamId: number, payload: Buffer): void {
    const frame = { type, flags, streamId, payload };
    if (this.#frames.push(frame) === 1) process.nextTick(this.flush);
    if (!this.#hasLentPayload && isLent(payload)) {
      this.#hasLentPayload = true;
      beforeLoanEnds(this.flush);
    }
    this.#bytes += FRAME_HEADER_BYTES + payload.length;
    this.totalBytes += FRAME_HEADER_BYTES + payload.length;
    if (type > FrameType.HEADERS) return;

    this.messageFrames++;
    this.#latest = frame;
  }

  /** Ends a stream with its latest frame if that is still here, and otherwise with an empty one. */
  endStream(streamId: number): void {
    if (this.#latest?.streamId === streamId) this.#latest.flags |= Flag.END_STREAM;
    else this.write(FrameType.DATA, Flag.END_STREAM, streamId, NO_BYTES);
  }

  /** Keeps `endStream` from changing the frames that have been written so far. */
  seal(): void {
    this.#latest = undefined;
  }

  /** Writes a field block, in several frames if it is long. */
  writeFields(streamId: number, fields: Buffer, endsStream: boolean): void {
    let rest = this.owesTableSize ? Buffer.concat([NO_TABLE, fields]) : fields;
    this.owesTableSize = false;
    let type: number = FrameType.HEADERS;
    let flags = endsStream ? Flag.END_STREAM : 0;
    while (rest.length > PAYLOAD_BYTES_MAX) {
      this.write(type, flags, streamId, rest.subarray(0, PAYLOAD_BYTES_MAX));
      rest = rest.subarray(PAYLOAD_BYTES_MAX);
      type = FrameType.CONTINUATION;
      flags = 0;
    }
    this.write(type, flags | Flag.END_HEADERS, streamId, rest);
  }

  readonly flush = (): void => {
    const frames = this.#frames;
    const length = this.#bytes;
    this.#frames = [];
    this.#bytes = 0;
    this.#hasLentPayload = false;
    this.#latest = undefined;
    if (length === 0 || !this.#socket.writable) return;
    const bytes = takeBuffer(length);
    let at = 0;
    for (const { type, flags, streamId, payload } of frames) {
      bytes.writeInt32BE((payload.length << 8) | type, at);
      bytes[at + 4] = flags;
      bytes.writeInt32BE(streamId, at + 5);
      bytes.set(payload, at + FRAME_HEADER_BYTES);
      at += FRAME_HEADER_BYTES + payload.length;
    }
    this.#socket.write(bytes, (error) => {
      // A socket that is being destroyed may still refer to the bytes.
      if (!error && !this.#socket.destroyed) recycleBuffer(bytes);
      this.#onChange();
    });
    this.#onChange();
  };
}
