import { Readable } from 'node:stream';
import type { BodySink } from './relayed-body.ts';

/** Tomcat closes a connection for a few DATA frames that are shorter than this and do not end their stream (`overheadDataThreshold`). */
const SMALL_BYTES = 1024;

/**
 * Passes a stream or an iterable to a request of HTTP/2. Small chunks wait for the end of the event-loop iteration, so that they share
 * a frame with each other and with the body's end, which an iterable tells only after its last chunk.
 */
export class StreamedBody {
  readonly #given: unknown;
  readonly #source: Readable;
  readonly #sink: BodySink;
  #held: Buffer | undefined;
  #immediate: NodeJS.Immediate | undefined;

  constructor(given: unknown, sink: BodySink, onError: (error: Error) => void) {
    this.#given = given;
    this.#sink = sink;
    // This also checks the chunks' type, and reports a stream that closes before its end.
    this.#source = Readable.from(given as AsyncIterable<unknown>, { objectMode: false });
    this.#source.on('data', (chunk: Buffer) => this.#take(chunk));
    this.#source.on('error', onError);
    this.#source.on('end', () => {
      this.#flush();
      sink.end();
    });
  }

  resume(): void {
    this.#source.resume();
  }

  /** Stops reading, and closes the source. */
  detach(): void {
    clearImmediate(this.#immediate);
    this.#source.destroy();
    if (this.#given instanceof Readable) this.#given.destroy();
  }

  #take(chunk: Buffer): void {
    this.#held = this.#held ? Buffer.concat([this.#held, chunk]) : chunk;
    if (this.#held.length >= SMALL_BYTES) return this.#flush();

    // The source may fill the same buffer again.
    this.#held = Buffer.from(this.#held);
    this.#immediate ??= setImmediate(() => this.#flush());
  }

  #flush(): void {
    const held = this.#held;
    this.#held = undefined;
    clearImmediate(this.#immediate);
    this.#immediate = undefined;
    if (held && !this.#sink.write(held)) this.#source.pause();
  }
}
