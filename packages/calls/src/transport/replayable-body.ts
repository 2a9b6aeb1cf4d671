import type { Readable } from 'node:stream';
import { assert } from '@muster/base';
import type { Dispatcher } from '../undici/dispatchers.ts';
import { FormData } from '../undici/web.ts';

/** A streamed request body can be retried only if no more than this has been read from it. */
export const REPLAY_BYTES_MAX = 64 * 1024;

type Body = Dispatcher.DispatchOptions['body'];
type Source = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** The body of a request that may have to be sent to another instance. */
export class ReplayableBody {
  readonly #body: Body;
  readonly #recording: Recording | undefined;
  readonly #isInMemory: boolean;
  #hasStreamFailed = false;

  /** `fetch` passes every body as an iterable, whose beginning is recorded. A Node stream is not. */
  constructor(body: Body) {
    this.#body = adoptForm(body);
    this.#isInMemory = isInMemory(body);
    if (this.#isInMemory) return;
    if (isNodeStream(body)) this.#observe(body);
    else if (isIterable(body)) this.#recording = new Recording(body);
  }

  /** Whether the source has failed. undici reports that like a failure of the connection. */
  get hasFailed(): boolean {
    return this.#hasStreamFailed || this.#recording?.hasFailed === true;
  }

  /** If the connection fails, undici destroys the stream too, but these events then follow its report. */
  #observe(stream: Readable): void {
    const onClose = () => (this.#hasStreamFailed ||= stream.readableAborted);
    onClose();
    stream.on('close', onClose).on('error', () => (this.#hasStreamFailed = true));
  }

  /** Whether the body can be sent from its start although an attempt has read some of it. */
  get isWhole(): boolean {
    return this.#isInMemory || this.#recording?.isWhole === true;
  }

  /** Whether no further attempt can have the body. */
  get isLost(): boolean {
    return this.#recording?.isWhole === false;
  }

  /** Returns what one attempt passes to undici. */
  forAttempt(): Body {
    return (this.#recording?.replay() as Body | undefined) ?? this.#body;
  }

  /** Frees the recording once no further attempt can follow. */
  release(): void {
    this.#recording?.release();
  }
}

/** undici encodes only its own `FormData`, and neither Node's nor that of a program's other copy of undici. */
function adoptForm(body: Body): Body {
  if (body instanceof FormData || Object(body)[Symbol.toStringTag] !== 'FormData') return body;

  const form = new FormData();
  for (const [name, value] of body as unknown as FormData) form.append(name, value);
  return form;
}

function isInMemory(body: unknown): boolean {
  if (body == null || typeof body === 'string' || ArrayBuffer.isView(body)) return true;
  // undici has a `FormData` of its own, which `instanceof` would miss.
  return /^(?:ArrayBuffer|Blob|File|FormData)$/.test((body as Blob)[Symbol.toStringTag as never]);
}

const isNodeStream = (body: unknown): body is Readable => typeof (body as Readable).pipe === 'function';

const isIterable = (body: unknown): body is Source =>
  Symbol.asyncIterator in Object(body) || Symbol.iterator in Object(body);

/** A link holds a promise, so that a retry also gets the chunk that the failed attempt was waiting for. */
type Link = { chunk?: Promise<IteratorResult<Uint8Array>>; next?: Link };

/**
 * Records a short stream as a linked list. Each reader holds its own position, so dropping the head frees memory without taking
 * chunks from a reader that has yet to send them.
 */
class Recording {
  readonly #source: Source;
  /** This is taken at the first read, because it locks a web stream. */
  #chunks: AsyncIterator<Uint8Array> | Iterator<Uint8Array> | undefined;
  #head: Link | undefined = {};
  #bytesLeft = REPLAY_BYTES_MAX;
  #lastReader: object | undefined;
  #isReleased = false;
  #hasLastReaderQuit = false;
  hasFailed = false;

  constructor(source: Source) {
    this.#source = source;
  }

  get isWhole(): boolean {
    return this.#head !== undefined;
  }

  replay(): AsyncIterable<Uint8Array> {
    assert(this.#head !== undefined, 'only a whole recording is replayed');
    let link = this.#head;
    const chunks: AsyncIterator<Uint8Array> = {
      next: () => {
        // A dead link in V8's old generation would keep all later chunks until a full collection.
        if (!this.#head && !link.chunk && chunks === this.#lastReader) return this.#read();
        link.chunk ??= this.#read();
        link.next ??= {};
        const { chunk, next } = link;
        link = next;
        return chunk;
      },
      return: async () => {
        if (chunks === this.#lastReader) this.#hasLastReaderQuit = true;
        this.#closeIfUnused();
        return { done: true, value: undefined };
      },
    };
    // An earlier attempt may connect first, and is then the one that reads.
    const begin = () => {
      this.#lastReader = chunks;
      this.#hasLastReaderQuit = false;
      return chunks;
    };
    begin();
    return { [Symbol.asyncIterator]: begin };
  }

  release(): void {
    this.#isReleased = true;
    this.#head = undefined;
    this.#closeIfUnused();
  }

  #closeIfUnused(): void {
    // The request is over, so nobody is left to hear of a failure to close.
    if (this.#isReleased && this.#hasLastReaderQuit) (async () => this.#chunks?.return?.())().catch(() => {});
  }

  async #read(): Promise<IteratorResult<Uint8Array>> {
    try {
      const source = this.#source;
      this.#chunks ??=
        Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source[Symbol.iterator]();
      const chunk = await this.#chunks.next();
      if (chunk.done) return chunk;
      // undici also accepts strings as chunks.
      this.#bytesLeft -= Buffer.byteLength(chunk.value);
      if (this.#bytesLeft < 0) this.#head = undefined;
      // The source may fill the same buffer again.
      return this.#bytesLeft >= 0 && chunk.value instanceof Uint8Array
        ? { value: Buffer.from(chunk.value) }
        : chunk;
    } catch (error) {
      this.hasFailed = true;
      throw error;
    }
  }
}
