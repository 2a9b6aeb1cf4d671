import { promisify } from 'node:util';
import { gunzip, gunzipSync } from 'node:zlib';
import { type ClientId, LIMITS, Limiter } from '@muster/admission';
import { type Clock, orElse } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { GrpcStatus } from '../messages/status.ts';

/** A message is decompressed at once if it is at most this long, and grows by at most this factor. */
const SHORT_BYTES = 4096;
const SHORT_EXPANSION = 8;
/** Each chunk of output takes an iteration of the event loop, so large chunks keep a busy server from delaying a message. */
const CHUNK_BYTES = 256 * 1024;

const gunzipOnThread = promisify(gunzip);

/**
 * Decompresses the requests of all clients. A message can expand a thousandfold, so the limits on reading do not pace the
 * work that it causes. Any but a short one is therefore decompressed on another thread, one at a time, from a fair queue.
 */
export class Gunzipper {
  readonly #messageBytes: number;
  readonly #limiter: Limiter;

  /** `messageBytes` is the most that a message may expand to. */
  constructor(messageBytes: number, clock: Clock) {
    this.#messageBytes = messageBytes;
    this.#limiter = new Limiter(LIMITS.decompressions, clock);
  }

  /** Returns the message if it is short and valid. Otherwise it needs `queued`. */
  atOnce(compressed: Uint8Array): Uint8Array | undefined {
    if (compressed.length === 0 || compressed.length > SHORT_BYTES) return undefined;
    const maxOutputLength = Math.min(this.#messageBytes, SHORT_EXPANSION * compressed.length);
    return orElse(() => new Uint8Array(gunzipSync(compressed, { maxOutputLength })), undefined);
  }

  /**
   * Decompresses what `input` returns once the client has a permit, so a call that has ended keeps no message in the
   * queue. Rejects if the client is aborted before then, if the message is malformed or too large, or if too many wait.
   */
  queued(client: ClientId, input: () => Uint8Array | undefined): Promise<Uint8Array | undefined> {
    return this.#limiter.run(client, () => this.#onThread(input()), {});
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
