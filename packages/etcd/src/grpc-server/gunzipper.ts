import { promisify } from 'node:util';
import { gunzip, gunzipSync } from 'node:zlib';
import { type ClientId, Limiter, Shares } from '@muster/admission';
import type { Clock } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { GrpcStatus, tooManyRequests } from '../messages/status.ts';

/** A message is decompressed at once if it is at most this long, and grows by at most this factor. */
const SHORT_BYTES = 4096;
const SHORT_EXPANSION = 8;
/** Each chunk of output takes a turn of the event loop, so large chunks keep a busy server from delaying a message. */
const CHUNK_BYTES = 256 * 1024;
/** This many messages may wait. They can arrive much faster than they are decompressed. */
const WAITING_MAX = 10_000;

const gunzipOnThread = promisify(gunzip);

/**
 * Decompresses the requests of all clients. A message can expand a thousandfold, so the limits on reading do not pace the
 * work that it causes. Any but a short one is therefore decompressed on another thread, one at a time, and clients take
 * turns.
 */
export class Gunzipper {
  readonly #messageBytes: number;
  readonly #turns = new Limiter(1);
  readonly #places = new Shares(WAITING_MAX);
  readonly #patience: { readonly clock: Clock; giveUp(): undefined };

  /** `messageBytes` is the most that a message may expand to. */
  constructor(messageBytes: number, clock: Clock) {
    this.#messageBytes = messageBytes;
    this.#patience = { clock, giveUp: () => undefined };
  }

  /** Returns the message if it is short and valid. Otherwise it needs `inTurn`. */
  atOnce(compressed: Uint8Array): Uint8Array | undefined {
    if (compressed.length === 0 || compressed.length > SHORT_BYTES) return undefined;
    const maxOutputLength = Math.min(this.#messageBytes, SHORT_EXPANSION * compressed.length);
    try {
      return new Uint8Array(gunzipSync(compressed, { maxOutputLength }));
    } catch {
      return undefined;
    }
  }

  /**
   * Decompresses what `input` returns when it is the owner's turn, so a call that has ended keeps no message in the queue.
   * Resolves with `undefined` if the owner is `aborted` before then. Rejects with a `GrpcStatus` if the message is malformed
   * or too large, or if too many wait.
   */
  async inTurn(
    owner: ClientId & { readonly aborted?: boolean },
    input: () => Uint8Array | undefined,
  ): Promise<Uint8Array | undefined> {
    const { address } = owner;
    if (!this.#places.hasRoom(address)) throw tooManyRequests();
    this.#places.take(address);
    try {
      return await this.#turns.run(owner, () => this.#onThread(input()), this.#patience);
    } finally {
      this.#places.leave(address);
    }
  }

  async #onThread(compressed: Uint8Array | undefined): Promise<Uint8Array | undefined> {
    const options = { maxOutputLength: this.#messageBytes, chunkSize: CHUNK_BYTES };
    try {
      return compressed && new Uint8Array(await gunzipOnThread(compressed, options));
    } catch (error) {
      throw this.#failure(error as NodeJS.ErrnoException);
    }
  }

  #failure({ code, message }: NodeJS.ErrnoException): GrpcStatus {
    if (code !== 'ERR_BUFFER_TOO_LARGE')
      return new GrpcStatus(GrpcCode.INTERNAL, `grpc: failed to decompress the received message: ${message}`);
    const text = `grpc: received message after decompression larger than max ${this.#messageBytes}`;
    return new GrpcStatus(GrpcCode.RESOURCE_EXHAUSTED, text);
  }
}
