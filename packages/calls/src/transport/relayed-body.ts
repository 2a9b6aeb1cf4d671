import { Readable } from 'node:stream';
import { assert, ByteCollector } from '@muster/base';
import type { Dispatcher } from 'undici';
import { REPLAY_BYTES_MAX } from './replayable-body.ts';

/** The stream of a proxy's client. While it is paused it pushes no chunk, but it may end. */
type BodySource = { pause(): void; resume(): void };

/** An attempt that is sending the body. */
export type BodySink = {
  /** Returns false if no further chunk should come before the sink calls `resume`. */
  write(chunk: Buffer): boolean;
  end(): void;
};

/**
 * The body of a request that arrives at a proxy over HTTP/2. Each frame goes straight on to the current attempt, and the client's stream
 * is paused while no attempt takes more. Like a `ReplayableBody`, it records its beginning for a retry.
 */
export class RelayedBody implements AsyncIterable<Buffer> {
  /** A client that resets its stream aborts the whole call instead. */
  readonly hasFailed = false;
  readonly #source: BodySource;
  #sink: BodySink | undefined;
  #recording: ByteCollector | undefined = new ByteCollector(REPLAY_BYTES_MAX);
  #hasEnded = false;

  constructor(source: BodySource) {
    this.#source = source;
    source.pause();
  }

  /** Whether the body can still be sent from its start. */
  get isWhole(): boolean {
    return this.#recording !== undefined;
  }

  get isLost(): boolean {
    return !this.isWhole;
  }

  /** The bytes that are kept for a retry. */
  get recordedBytes(): number {
    return this.#recording?.length ?? 0;
  }

  /** Takes a chunk from the source. */
  push(chunk: Buffer): void {
    if (this.#recording && this.#recording.length + chunk.length > REPLAY_BYTES_MAX) this.release();
    this.#recording?.push(chunk);
    if (!this.#sink?.write(chunk)) this.#source.pause();
  }

  /** Takes the source's end. */
  end(): void {
    this.#hasEnded = true;
    this.#sink?.end();
  }

  /** Sends the body from its start to `sink`, which replaces any earlier one. */
  attach(sink: BodySink): void {
    assert(this.#recording !== undefined, 'only a whole recording is replayed');
    this.#sink = sink;

    const hasRoom = this.#recording.length === 0 || sink.write(Buffer.from(this.#recording.bytes));
    if (this.#hasEnded) sink.end();
    else if (hasRoom) this.resume();
  }

  detach(sink: BodySink): void {
    if (sink !== this.#sink) return;
    this.#sink = undefined;
    this.#source.pause();
  }

  resume(): void {
    this.#source.resume();
  }

  /** Lets the client finish its upload after the response. Its further chunks must be dropped instead of pushed. */
  discard(): void {
    this.#sink = undefined;
    this.#source.resume();
  }

  forAttempt(): Dispatcher.DispatchOptions['body'] {
    return this as never;
  }

  /** Frees the recording once no further attempt can follow. */
  release(): void {
    this.#recording = undefined;
  }

  /** An attempt over HTTP/1.1 pulls the body. */
  [Symbol.asyncIterator](): AsyncIterator<Buffer> {
    const sink: BodySink = {
      write: (chunk) => chunks.push(chunk),
      end: () => chunks.push(null),
    };
    const chunks: Readable = new Readable({ read: () => sink === this.#sink && this.resume() });
    chunks.once('close', () => this.detach(sink));

    this.attach(sink);
    return chunks[Symbol.asyncIterator]();
  }
}
