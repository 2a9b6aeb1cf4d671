import { gunzipSync } from 'node:zlib';
import { type BudgetShare, concatBytes, EMPTY_BYTES } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { FRAME_BYTES, GrpcStatus, messageTooLarge, ProtoError, statusOf } from '@muster/etcd';

const COMPRESSED = 1;
/** The first allocation for a message, regardless of the length that it declares. */
const FIRST_BYTES = 16 * 1024;

/** Returns a copy of the first message of `chunk` if it is complete, uncompressed and within the limit. */
export function wholeMessage(chunk: Uint8Array, messageBytes: number): Uint8Array | undefined {
  if (chunk.length < FRAME_BYTES || chunk[0] !== 0) return undefined;
  const at = (i: number): number => chunk[i] as number;
  const length = at(1) * 0x100_0000 + ((at(2) << 16) | (at(3) << 8) | at(4));
  if (length > messageBytes || chunk.length < FRAME_BYTES + length) return undefined;
  return new Uint8Array(chunk.buffer, chunk.byteOffset + FRAME_BYTES, length).slice();
}

/**
 * Splits a byte stream into length-prefixed gRPC messages. Each message gets its own memory, so that a value kept from
 * it does not pin other data.
 */
export class MessageReader {
  readonly #messageBytes: number;
  readonly #prefix = new Uint8Array(FRAME_BYTES);
  #prefixFilled = 0;
  /** The length of the current message; `undefined` until its prefix is complete. */
  #length: number | undefined;
  #message: Uint8Array = EMPTY_BYTES;
  #filled = 0;
  /** The latest chunk, which has been read up to `#at`. */
  #chunk: Uint8Array = EMPTY_BYTES;
  #at = 0;
  /** True if `#chunk` has memory of its own. */
  #isKept = false;
  readonly #share: BudgetShare;
  readonly #gzip: boolean;

  /** An incomplete message is charged to `share`. `gzip` permits compressed messages. */
  constructor(messageBytes: number, share: BudgetShare, gzip: boolean) {
    this.#messageBytes = messageBytes;
    this.#gzip = gzip;
    this.#share = share;
  }

  /** Drops any incomplete message. Do not call `push` afterwards. */
  release(): void {
    this.#message = EMPTY_BYTES;
    this.#chunk = EMPTY_BYTES;
    this.#share.hold(0);
  }

  /** True if no message is partly received. */
  get whole(): boolean {
    return this.#prefixFilled === 0;
  }

  /** True while `next` may have more. */
  get unread(): boolean {
    return this.#chunk.length > 0;
  }

  push(chunk: Uint8Array): void {
    this.#chunk = this.unread ? concatBytes(this.#chunk.subarray(this.#at), chunk) : chunk;
    this.#at = 0;
    this.#isKept = false;
  }

  /** Call this if unread input has to wait. It is copied, so that it keeps no read buffer alive, and charged. */
  keep(): void {
    if (!this.#isKept) {
      this.#chunk = new Uint8Array(this.#chunk.subarray(this.#at));
      this.#at = 0;
      this.#isKept = true;
    }
    this.#share.hold(this.#message.length + this.#chunk.length);
  }

  /**
   * Returns the next complete message, or throws `GrpcStatus` if it is refused. Messages come one at a time because a
   * compressed one can expand a thousandfold.
   */
  next(): Uint8Array | undefined {
    const chunk = this.#chunk;
    let message: Uint8Array | undefined;
    while (message === undefined && this.#at < chunk.length) message = this.#advance(chunk);
    if (this.#at === chunk.length) {
      this.#chunk = EMPTY_BYTES;
      this.#share.hold(this.#message.length);
    }
    return message;
  }

  /** Reads on to the end of a message or of the chunk. */
  #advance(chunk: Uint8Array): Uint8Array | undefined {
    if (this.#length === undefined) {
      this.#at += this.#takePrefix(chunk, this.#at);
      if (this.#prefixFilled < FRAME_BYTES) return undefined;
      this.#length = this.#announced();
      this.#message = new Uint8Array(Math.min(this.#length, Math.max(FIRST_BYTES, chunk.length - this.#at)));
      this.#filled = 0;
    }
    this.#at += this.#takeContent(chunk, this.#at, this.#length);
    if (this.#filled < this.#length) return undefined;
    const message = this.#prefix[0] === COMPRESSED ? this.#unpacked() : this.#message;
    this.#message = EMPTY_BYTES;
    this.#length = undefined;
    this.#prefixFilled = 0;
    return message;
  }

  #takePrefix(chunk: Uint8Array, at: number): number {
    const taken = Math.min(FRAME_BYTES - this.#prefixFilled, chunk.length - at);
    for (let i = 0; i < taken; i++) this.#prefix[this.#prefixFilled++] = chunk[at + i] as number;
    return taken;
  }

  #takeContent(chunk: Uint8Array, at: number, length: number): number {
    const part = chunk.subarray(at, at + length - this.#filled);
    const filled = this.#filled + part.length;
    if (filled > this.#message.length) {
      const larger = new Uint8Array(Math.min(length, Math.max(2 * this.#message.length, filled)));
      larger.set(this.#message.subarray(0, this.#filled));
      this.#message = larger;
    }
    this.#message.set(part, this.#filled);
    this.#filled = filled;
    return part.length;
  }

  /** Decompresses the message, and stops at the size limit. */
  #unpacked(): Uint8Array {
    try {
      return new Uint8Array(gunzipSync(this.#message, { maxOutputLength: this.#messageBytes }));
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'ERR_BUFFER_TOO_LARGE') {
        const text = `grpc: failed to decompress the received message: ${message}`;
        throw new GrpcStatus(GrpcCode.INTERNAL, text);
      }
      const text = `grpc: received message after decompression larger than max ${this.#messageBytes}`;
      throw new GrpcStatus(GrpcCode.RESOURCE_EXHAUSTED, text);
    }
  }

  /** Validates the prefix and returns the length that it declares. */
  #announced(): number {
    const [flag = 0, a = 0, b = 0, c = 0, d = 0] = this.#prefix;
    if (flag === COMPRESSED && !this.#gzip) {
      throw new GrpcStatus(GrpcCode.INTERNAL, 'grpc: compressed flag set with identity or empty encoding');
    }
    if (flag > COMPRESSED) {
      throw new GrpcStatus(GrpcCode.INTERNAL, `grpc: received unexpected payload format ${flag}`);
    }
    const length = a * 0x100_0000 + ((b << 16) | (c << 8) | d);
    if (length > this.#messageBytes) throw messageTooLarge(length, this.#messageBytes);
    return length;
  }
}

/** The status for what a request decoder threw. gRPC words it differently for calls with a single request. */
export function decodeFailure(thrown: unknown, single: boolean): GrpcStatus {
  if (!(thrown instanceof ProtoError)) return statusOf(thrown);
  const what = single ? 'error unmarshalling request' : 'failed to unmarshal the received message';
  return new GrpcStatus(GrpcCode.INTERNAL, `grpc: ${what}: ${thrown.message}`);
}
