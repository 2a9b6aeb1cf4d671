import type { BudgetShare, ClientId } from '@muster/admission';
import { concatBytes, EMPTY_BYTES } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { GrpcStatus, messageTooLarge, toGrpcStatus } from '../messages/status.ts';
import { FRAME_BYTES } from '../protobuf/codec.ts';
import { ProtoError } from '../protobuf/reader.ts';
import type { Gunzipper } from './gunzipper.ts';

const COMPRESSED = 1;
/** The first allocation for a message, regardless of the length that it declares. */
const FIRST_BYTES = 16 * 1024;

/** Decompresses the messages of one call. */
type Decompression = {
  readonly gunzipper: Gunzipper;
  readonly call: ClientId & { readonly aborted: boolean };
  /** Is called when `next` can return, or throw for, a message that was being decompressed. */
  readonly onReady: () => void;
};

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
  readonly #share: Pick<BudgetShare, 'hold'>;
  readonly #gzip: Decompression | undefined;
  /** Set while `#message` is complete and `next` has not returned it, because it was compressed. */
  #unzipping: 'running' | 'done' | GrpcStatus | undefined;

  /** An incomplete message is charged to `share`. Without `gzip`, compressed messages are refused. */
  constructor(messageBytes: number, share: Pick<BudgetShare, 'hold'>, gzip: Decompression | undefined) {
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

  /** True while `next` may have more, now or after `onReady`. */
  get unread(): boolean {
    return this.#chunk.length > 0 || this.#unzipping !== undefined;
  }

  push(chunk: Uint8Array): void {
    this.#chunk = this.#chunk.length > 0 ? concatBytes(this.#chunk.subarray(this.#at), chunk) : chunk;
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
    if (this.#unzipping instanceof GrpcStatus) throw this.#unzipping;
    const chunk = this.#chunk;
    let message = this.#unzipping === 'done' ? this.#take() : undefined;
    while (message === undefined && this.#unzipping === undefined && this.#at < chunk.length)
      message = this.#advance(chunk);
    if (this.#at === chunk.length) {
      this.#chunk = EMPTY_BYTES;
      this.#at = 0;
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
    if (this.#gzip !== undefined && this.#prefix[0] === COMPRESSED) {
      const short = this.#gzip.gunzipper.atOnce(this.#message);
      if (short === undefined) return void this.#unzip(this.#gzip);
      this.#message = short;
    }
    return this.#take();
  }

  #take(): Uint8Array {
    const message = this.#message;
    this.#unzipping = undefined;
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

  async #unzip({ gunzipper, call, onReady }: Decompression): Promise<void> {
    this.#unzipping = 'running';
    try {
      const message = await gunzipper.queued(call, () => (call.aborted ? undefined : this.#message));
      if (message === undefined || call.aborted) return;
      this.#message = message;
      this.#unzipping = 'done';
    } catch (thrown) {
      this.#unzipping = toGrpcStatus(thrown);
    }
    onReady();
  }

  /** Validates the prefix and returns the length that it declares. */
  #announced(): number {
    const [flag = 0, a = 0, b = 0, c = 0, d = 0] = this.#prefix;
    if (flag === COMPRESSED && this.#gzip === undefined) {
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
  if (!(thrown instanceof ProtoError)) return toGrpcStatus(thrown);
  const what = single ? 'error unmarshalling request' : 'failed to unmarshal the received message';
  return new GrpcStatus(GrpcCode.INTERNAL, `grpc: ${what}: ${thrown.message}`);
}
