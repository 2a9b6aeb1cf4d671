import type { Socket } from 'node:net';
import { assert } from '@muster/base';
import { ClientStream, type OutgoingRequest, type ResponseListener } from './client-stream.ts';
import { Http2Connection, type Http2ConnectionOptions } from './connection.ts';
import type { FieldBlock } from './field-block.ts';
import type { HeaderField } from './hpack.ts';
import { Http2Code, Setting, UINT31_MAX } from './protocol.ts';

/** A connection whose window has been closed for this long gets no further requests, whose bodies would wait behind a slow reader. */
const BLOCKED_MS = 100;
/**
 * By default no connection carries more resets than this, even if all its open streams are cancelled. Netty answers more within 30 s by closing
 * the connection, with the calls of all who share it.
 */
const RESETS_MAX = 200;
const CLOSED_BY_PEER: readonly unknown[] = ['EPIPE', 'ECONNRESET'];

type WriteCallback = (error?: NodeJS.ErrnoException | null) => void;

/** The client's side of one connection. It takes requests once it has emitted `ready`. */
export class ClientConnection extends Http2Connection<ClientStream> {
  readonly #resetsMax: number;
  #isDraining = false;
  #resets = 0;

  /** The socket may still be connecting. */
  constructor(socket: Socket, options: Http2ConnectionOptions, resetsMax: number = RESETS_MAX) {
    super(socket, 'client', options, [Setting.ENABLE_PUSH, 0]);
    this.#resetsMax = resetsMax;
    this.#readOnAfterFailedWrites();
  }

  /** Whether `request` may be called. */
  get mayRequest(): boolean {
    const streamsMax = Math.min(this.peerStreamsMax, this.#resetsMax - this.#resets);
    return this.isOpen && !this.#isDraining && this.streams.size < streamsMax;
  }

  /** Whether a request may be sent, and would be no better off on another connection. */
  get hasRoom(): boolean {
    return this.mayRequest && this.sender.blockedMs < BLOCKED_MS;
  }

  get isIdle(): boolean {
    return this.streams.size === 0;
  }

  /** Opens a stream. The listener is not called before this method has returned. */
  request(request: OutgoingRequest, listener: ResponseListener): ClientStream {
    assert(this.isOpen && !this.#isDraining, 'a request needs an open connection');
    const id = this.lastStreamId === 0 ? 1 : this.lastStreamId + 2;
    this.lastStreamId = id;

    const stream = new ClientStream(this, id, request, listener);
    this.writer.writeFields(id, request.fields, !request.hasBody);
    // gRPC demands that a request ends with a DATA frame, even if it has no message.
    this.writer.seal();
    this.addStream(stream);
    if (id === UINT31_MAX) this.drain();
    return stream;
  }

  /** Takes no further requests, and closes the connection once the open streams have ended. */
  drain(): void {
    this.#isDraining = true;
    this.emit('draining');
    if (this.isIdle) this.noteIdle();
  }

  /** @internal */
  override resetStream(id: number, code: number): void {
    this.#resets++;
    // A connection with little room left is replaced.
    if (this.#resets >= this.#resetsMax / 2) this.#isDraining = true;
    super.resetStream(id, code);
  }

  /**
   * A server may close right after its last response, and a write such as a window update then fails. Node would destroy the socket
   * with the end of that response unread. So the write is dropped, and the end of the input closes the connection.
   */
  #readOnAfterFailedWrites(): void {
    const { socket } = this;
    const excuse =
      (done: WriteCallback): WriteCallback =>
      (error) => {
        const hasServerClosed = CLOSED_BY_PEER.includes(error?.code);
        this.#isDraining ||= hasServerClosed;
        done(hasServerClosed ? null : error);
      };

    const { _write: write, _writev: writeMany } = socket;
    socket._write = (chunk, encoding, done) => write.call(socket, chunk, encoding, excuse(done));
    if (writeMany) socket._writev = (chunks, done) => writeMany.call(socket, chunks, excuse(done));
  }

  protected get lastAcceptedId(): number {
    return 0;
  }

  protected noteIdle(): void {
    if (this.#isDraining) this.abort(Http2Code.NO_ERROR, '');
  }

  protected takeFields(block: FieldBlock, fields: HeaderField[] | undefined): void {
    this.findStream(block.streamId)?.receiveFields(fields, block.endsStream);
  }

  /** Thousands of cancellations can cross their responses at once, so a client does not tell such frames from mistakes. */
  protected isAbandoned(): boolean {
    return true;
  }

  protected takeGoAway(lastStreamId: number): void {
    this.drain();

    const refused = [...this.streams.values()].filter(({ id }) => id > lastStreamId);
    for (const stream of refused) stream.receiveReset(Http2Code.REFUSED_STREAM);
  }
}
