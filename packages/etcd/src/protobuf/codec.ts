import type { Steps } from '@muster/base';
import { ProtoReader } from './reader.ts';
import { ProtoWriter } from './writer.ts';

/** Converts between a protobuf message and the value that `EtcdApi` uses for it. */
export type ProtoCodec<T> = {
  write(writer: ProtoWriter, value: T): void;
  /** Throws `ProtoError` for malformed bytes, and `KvError` for a well-formed message with invalid content. */
  read(bytes: Uint8Array): T;
  /**
   * Does the work of `read` in steps, and throws TOO_MANY_OPS as soon as it has seen more than `itemsMax` parts. Only a
   * message that can have very many parts needs it.
   */
  readInSteps?(bytes: Uint8Array, itemsMax?: number): Steps<T>;
  /** Produces the bytes of `write` in several buffers if the value is too large to encode at once, else `undefined`. */
  inSteps?(value: T): Steps<Buffer[]> | undefined;
};

/** The length of gRPC's message prefix: one flag byte and a four-byte length. */
export const FRAME_BYTES = 5;
const EMPTY_PREFIX = new Uint8Array(FRAME_BYTES);

const scratch = new ProtoWriter();

/** Returns the bytes that `write` produces. It must not encode another message meanwhile, because the writer is shared. */
export function encodeWith(write: (writer: ProtoWriter) => void): Buffer {
  try {
    write(scratch);
  } catch (error) {
    // Otherwise the partial output would leak into the next message.
    scratch.take();
    throw error;
  }
  return scratch.take();
}

/** Works like `encodeWith`, and adds gRPC's prefix. */
export function frameWith(write: (writer: ProtoWriter) => void): Buffer {
  const frame = encodeWith((writer) => {
    writer.raw(EMPTY_PREFIX);
    write(writer);
  });
  frame.writeUInt32BE(frame.length - FRAME_BYTES, 1);
  return frame;
}

/** Encodes a message without the gRPC prefix. */
export function encode<T>(codec: ProtoCodec<T>, value: T): Buffer {
  return encodeWith((writer) => codec.write(writer, value));
}

/** Encodes a message with gRPC's prefix. */
export function encodeFramed<T>(codec: ProtoCodec<T>, value: T): Buffer {
  return frameWith((writer) => codec.write(writer, value));
}

/** Adds the gRPC prefix to a message that consists of several buffers. */
export function* framed(parts: Steps<Buffer[]>): Steps<Buffer[]> {
  const message = yield* parts;
  const prefix = Buffer.alloc(FRAME_BYTES);
  prefix.writeUInt32BE(
    message.reduce((sum, part) => sum + part.length, 0),
    1,
  );
  return yield* joined([prefix, ...message]);
}

/** Neighbouring buffers are joined up to this length, which is that of a full HTTP/2 frame. */
const JOINED_BYTES = 16 * 1024;

/** Each buffer leaves in a frame of its own, and a client pays for each frame, however short it is. */
function* joined(parts: readonly Buffer[]): Steps<Buffer[]> {
  const all: Buffer[] = [];
  for (let from = 0, to = 0; from < parts.length; from = to) {
    let bytes = (parts[to++] as Buffer).length;
    while (to < parts.length && bytes + (parts[to] as Buffer).length <= JOINED_BYTES) {
      bytes += (parts[to++] as Buffer).length;
    }
    all.push(to - from === 1 ? (parts[from] as Buffer) : Buffer.concat(parts.slice(from, to), bytes));
    yield;
  }
  return all;
}

/** Builds a codec from hand-written functions. The frequent messages use it for speed. */
export function handCodec<T>(
  write: (writer: ProtoWriter, value: T) => void,
  read: (reader: ProtoReader, end: number) => T,
): ProtoCodec<T> {
  return {
    write,
    read(bytes) {
      const reader = new ProtoReader(bytes);
      const value = read(reader, reader.end);
      reader.leave(reader.end);
      return value;
    },
  };
}

/** Like `handCodec`, for a message that comes from a client: its number of fields is limited. */
export function handRequestCodec<T>(
  write: (writer: ProtoWriter, value: T) => void,
  read: (reader: ProtoReader, end: number) => T,
): ProtoCodec<T> {
  return handCodec(write, (reader, end) => {
    reader.limitFields();
    return read(reader, end);
  });
}
