import type { Socket } from 'node:net';
import { HASHED_CHARS_MAX } from '@muster/base';
import { Http2Connection, type Http2ConnectionOptions } from './connection.ts';
import type { FieldBlock } from './field-block.ts';
import { encodeFields, type HeaderField } from './hpack.ts';
import { ConnectionError, Http2Code, Setting, UINT31_MAX } from './protocol.ts';
import { parseRequestHead } from './request-head.ts';
import { ServerStream } from './server-stream.ts';

/** Reading pauses while this much output is unsent. Only headers and acknowledgements can pile up that far. */
const UNSENT_BYTES_MAX = 1024 * 1024;
/** After an orderly shutdown the kernel gets this long to take the last frames, which may end a large response. */
const DRAIN_MS = 30_000;

const BAD_REQUEST = encodeFields([':status', '400']);
const HEADERS_TOO_LARGE = encodeFields([':status', '431']);

export type Http2ServerOptions = Http2ConnectionOptions & {
  /** Gets each request as soon as its headers have arrived. */
  readonly onStream: (stream: ServerStream) => void;
  /** Answers a request whose headers are too large, and of which only the method and `content-type` are known. The default is a bare 431. */
  readonly onOversized?: (stream: ServerStream) => void;
  /** Further streams are refused with REFUSED_STREAM. */
  readonly concurrentStreams: number;
};

/** The server's side of one connection. */
export class ServerConnection extends Http2Connection<ServerStream> {
  readonly #options: Http2ServerOptions;
  /** The highest id that this side has reset. Frames on closed streams up to it are ignored, because thousands can cross their resets. */
  #resetIdMax = 0;
  /** Streams with higher ids are ignored, because the client has been told so with a GOAWAY. */
  #acceptedIdMax = UINT31_MAX;
  #isReadingPaused = false;

  /** The client's preface must not have been consumed from the socket. */
  constructor(socket: Socket, options: Http2ServerOptions) {
    super(socket, 'server', options, [Setting.MAX_CONCURRENT_STREAMS, options.concurrentStreams]);
    this.#options = options;
  }

  get hasHadStreams(): boolean {
    return this.lastStreamId > 0;
  }

  /** The number of HEADERS and DATA frames that have been sent. */
  get responseFrames(): number {
    return this.writer.messageFrames;
  }

  /** Asks the client to open no more streams. Those that are on their way are still served. */
  announceShutdown(): void {
    this.goAway(this.#acceptedIdMax, Http2Code.NO_ERROR, '');
  }

  /** Ignores new streams from now on, and closes the connection once the open ones have ended. */
  drain(): void {
    this.#acceptedIdMax = this.lastAcceptedId;
    this.announceShutdown();
    if (this.streams.size === 0) this.close(DRAIN_MS);
  }

  /** @internal */
  override resetStream(id: number, code: number): void {
    this.#resetIdMax = Math.max(this.#resetIdMax, id);
    super.resetStream(id, code);
  }

  protected get lastAcceptedId(): number {
    return Math.min(this.#acceptedIdMax, this.lastStreamId);
  }

  protected noteIdle(): void {
    if (this.#acceptedIdMax < UINT31_MAX) this.close(DRAIN_MS);
  }

  /** Only the server stops reading. If both sides did, each could wait for the other. */
  protected override noteOutput(): void {
    const isPiledUp = this.socket.writableLength > UNSENT_BYTES_MAX;
    if (isPiledUp === this.#isReadingPaused) return;

    this.#isReadingPaused = isPiledUp;
    if (isPiledUp) this.socket.pause();
    else this.socket.resume();
  }

  protected isAbandoned(id: number): boolean {
    return id > this.#acceptedIdMax || id <= this.#resetIdMax;
  }

  /** A client's GOAWAY changes nothing, because the server opens no streams. */
  protected takeGoAway(): void {}

  protected takeFields(block: FieldBlock, fields: HeaderField[] | undefined): void {
    const { streamId } = block;
    if (streamId > this.lastStreamId) {
      this.lastStreamId = streamId;
      if (streamId <= this.#acceptedIdMax) this.#openStream(block, fields);
      return;
    }

    const stream = this.streams.get(streamId);
    if (stream !== undefined) stream.receiveTrailers(fields, block.endsStream);
    else if (!this.isAbandoned(streamId))
      throw new ConnectionError(Http2Code.STREAM_CLOSED, `stream ${streamId} is closed`);
  }

  #openStream(
    { streamId, endsStream, dependsOnItself }: FieldBlock,
    fields: HeaderField[] | undefined,
  ): void {
    if (this.streams.size >= this.#options.concurrentStreams)
      return this.resetStream(streamId, Http2Code.REFUSED_STREAM);
    // Names become properties, which V8 keeps in one table for the whole process.
    if (fields === undefined || fields.some(({ name }) => name.length > HASHED_CHARS_MAX))
      return this.#refuseOversized(streamId, endsStream);

    const head = parseRequestHead(fields);
    if (head === undefined || dependsOnItself || (endsStream && (head.contentLength ?? 0) > 0)) {
      // nginx counts a reset that no status precedes as a failure of the server.
      this.writer.writeFields(streamId, BAD_REQUEST, !endsStream);
      return this.failStream(streamId, Http2Code.PROTOCOL_ERROR);
    }
    const stream = new ServerStream(this, streamId, head, endsStream);
    this.addStream(stream);
    this.#options.onStream(stream);
    stream.maybeDeliverEnd();
  }

  #refuseOversized(streamId: number, endsStream: boolean): void {
    const { method, contentType } = this.hpack.essentials;
    const head = {
      headers: { ':method': method, 'content-type': contentType },
      rawHeaders: ['content-type', contentType],
      contentLength: undefined,
    };
    const stream = new ServerStream(this, streamId, head, endsStream);
    this.addStream(stream);

    if (this.#options.onOversized) this.#options.onOversized(stream);
    else stream.end(HEADERS_TOO_LARGE);
    stream.maybeDeliverEnd();
    this.control.countMistake();
  }
}
