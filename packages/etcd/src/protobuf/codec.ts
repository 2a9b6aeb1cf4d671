import type { Steps } from '@muster/base';
import { ProtoReader } from './reader.ts';
import { FRAME_BYTES, ProtoWriter } from './writer.ts';

/** One message of the protocol and the value of the seam that it stands for. */
export type Codec<T> = {
  write(writer: ProtoWriter, value: T): void;
  /** Throws `ProtoError` for bytes that are no such message, `KvError` for one that says what cannot be. */
  read(bytes: Uint8Array): T;
  /** The same bytes as `write`, in buffers, for a value that takes more than an instant; `undefined` for others. */
  inSteps?(value: T): Steps<Buffer[]> | undefined;
};

const scratch = new ProtoWriter();

/** The message alone. */
export function encode<T>(codec: Codec<T>, value: T): Buffer {
  write(codec, value);
  return scratch.take();
}

/** What `write` writes. */
export function encodeWith(write: (writer: ProtoWriter) => void): Buffer {
  return encode({ write, read: () => undefined }, undefined);
}

/** The message behind the five bytes that gRPC puts before each. */
export function encodeFramed<T>(codec: Codec<T>, value: T): Buffer {
  write(codec, value);
  return scratch.takeFramed();
}

/** The same of a message in several buffers. */
export function* framed(parts: Steps<Buffer[]>): Steps<Buffer[]> {
  const message = yield* parts;
  const prefix = Buffer.alloc(FRAME_BYTES);
  prefix.writeUInt32BE(
    message.reduce((sum, part) => sum + part.length, 0),
    1,
  );
  return [prefix, ...message];
}

/** What a codec had written before it threw must not stand before the next message. */
function write<T>(codec: Codec<T>, value: T): void {
  try {
    codec.write(scratch, value);
  } catch (error) {
    scratch.discard();
    throw error;
  }
}

/** A codec written by hand: for what is sent often. */
export function handCodec<T>(
  write: (writer: ProtoWriter, value: T) => void,
  read: (reader: ProtoReader, end: number) => T,
): Codec<T> {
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
