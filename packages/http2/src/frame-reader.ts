import {
  ConnectionError,
  type ConnectionSide,
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  Http2Code,
  type Http2Frame,
  NO_BYTES,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  UINT31_MAX,
} from './protocol.ts';

export const SETTING_BYTES = 6;
export const PRIORITY_BYTES = 5;

/**
 * Splits the peer's bytes into frames, and checks what the protocol demands of each frame by itself. Payloads are views
 * of the input unless a frame arrives in pieces. At most one frame is buffered.
 */
export class Http2FrameReader {
  #prefaceRead: number;
  #chunk: Buffer = NO_BYTES;
  #at = 0;
  /** Collects a frame that arrives in pieces: first only its header, then all of it. */
  #partial: Buffer = NO_BYTES;
  #filled = 0;

  /** Only a server gets a preface before the frames. */
  constructor(side: ConnectionSide) {
    this.#prefaceRead = side === 'server' ? 0 : PREFACE.length;
  }

  /** The memory that an incomplete frame occupies. */
  get heldBytes(): number {
    return this.#partial.length;
  }

  /** Call `next` until it returns `undefined` before pushing again. Throws `ConnectionError` for a wrong preface. */
  push(chunk: Buffer): void {
    this.#chunk = chunk;
    for (this.#at = 0; this.#prefaceRead < PREFACE.length && this.#at < chunk.length; this.#at++) {
      if (chunk[this.#at] !== PREFACE[this.#prefaceRead++]) throw protocolError('the preface is wrong');
    }
  }

  /** Returns the next complete frame. Throws `ConnectionError`. */
  next(): Http2Frame | undefined {
    const chunk = this.#chunk;
    const start = this.#at;
    if (this.#filled === 0 && chunk.length - start >= FRAME_HEADER_BYTES) {
      const end = start + frameBytes(chunk, start);
      if (end <= chunk.length) {
        this.#at = end;
        return parseFrame(chunk, start, end);
      }
    }
    return this.#collect();
  }

  #collect(): Http2Frame | undefined {
    while (this.#at < this.#chunk.length) {
      if (this.#filled === 0) this.#partial = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
      const partial = this.#partial;
      const copied = this.#chunk.copy(partial, this.#filled, this.#at);
      this.#at += copied;
      this.#filled += copied;
      if (this.#filled < partial.length) break;
      const length = frameBytes(partial, 0);
      if (length === partial.length) {
        this.#partial = NO_BYTES;
        this.#filled = 0;
        return parseFrame(partial, 0, length);
      }
      this.#partial = Buffer.allocUnsafe(length);
      partial.copy(this.#partial);
    }
    this.#chunk = NO_BYTES;
    this.#at = 0;
    return undefined;
  }
}

function frameBytes(bytes: Buffer, at: number): number {
  const length = ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number);
  if (length <= PAYLOAD_BYTES_MAX) return FRAME_HEADER_BYTES + length;
  const text = `a frame of ${length} bytes exceeds ${PAYLOAD_BYTES_MAX}`;
  throw new ConnectionError(Http2Code.FRAME_SIZE_ERROR, text);
}

function parseFrame(bytes: Buffer, start: number, end: number): Http2Frame {
  const frame = {
    type: bytes[start + 3] as number,
    flags: bytes[start + 4] as number,
    streamId: bytes.readInt32BE(start + 5) & UINT31_MAX,
    payload: bytes.subarray(start + FRAME_HEADER_BYTES, end),
  };
  if (!hasValidLength(frame)) {
    const text = `a frame of type ${frame.type} cannot have ${frame.payload.length} bytes`;
    throw new ConnectionError(Http2Code.FRAME_SIZE_ERROR, text);
  }
  if (!hasValidStream(frame))
    throw protocolError(`a frame of type ${frame.type} cannot be sent on stream ${frame.streamId}`);
  return frame;
}

function hasValidLength({ type, flags, payload: { length } }: Http2Frame): boolean {
  switch (type) {
    case FrameType.PRIORITY:
      return length === PRIORITY_BYTES;
    case FrameType.RST_STREAM:
    case FrameType.WINDOW_UPDATE:
      return length === 4;
    case FrameType.SETTINGS:
      return (flags & Flag.ACK) === 0 ? length % SETTING_BYTES === 0 : length === 0;
    case FrameType.PING:
      return length === 8;
    case FrameType.GOAWAY:
      return length >= 8;
    default:
      return true;
  }
}

/** A client's streams have odd ids, and the server opens none. */
function hasValidStream({ type, streamId }: Http2Frame): boolean {
  switch (type) {
    case FrameType.DATA:
    case FrameType.HEADERS:
    case FrameType.RST_STREAM:
    case FrameType.CONTINUATION:
      return streamId % 2 === 1;
    case FrameType.PRIORITY:
      return streamId !== 0;
    case FrameType.SETTINGS:
    case FrameType.PING:
    case FrameType.GOAWAY:
      return streamId === 0;
    case FrameType.WINDOW_UPDATE:
      return streamId === 0 || streamId % 2 === 1;
    default:
      return type !== FrameType.PUSH_PROMISE;
  }
}

/** Returns the payload of a DATA or HEADERS frame without its padding. Throws `ConnectionError`. */
export function unpadded({ flags, payload }: Http2Frame): Buffer {
  if ((flags & Flag.PADDED) === 0) return payload;
  const end = payload.length - (payload[0] ?? 0);
  if (end < 1) throw protocolError('the padding is longer than its frame');
  return payload.subarray(1, end);
}

export const protocolError = (message: string) => new ConnectionError(Http2Code.PROTOCOL_ERROR, message);
