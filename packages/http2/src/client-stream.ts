import type { HeaderField } from './hpack.ts';
import { Http2Code, NO_BYTES } from './protocol.ts';
import { parseResponseHead } from './response-head.ts';
import { Http2Stream, type StreamHost, type StreamListener } from './stream.ts';

/** Flow control does not cover interim responses, so their number is limited. */
const INTERIM_RESPONSES_MAX = 100;

/** Receives a response. If `onClose` comes without `onEnd` before it, the response is incomplete. */
export type ResponseListener = StreamListener & {
  /** A status has arrived, with alternating names and values. Interim responses (1xx) may precede the final one. */
  onHead(status: number, headers: string[]): void;
};

export type OutgoingRequest = {
  /** A block from `encodeHeaders`, with the pseudo-headers. */
  readonly fields: Buffer;
  /** Whether `write` and `end` will follow. */
  readonly hasBody: boolean;
  /** Whether the method is HEAD, whose response declares a length without having a body. */
  readonly isHead: boolean;
};

/** A request that has been sent, and its response. */
export class ClientStream extends Http2Stream<StreamHost, ResponseListener> {
  readonly #isHead: boolean;
  #hasFinalHead = false;
  #interimResponses = 0;

  constructor(connection: StreamHost, id: number, request: OutgoingRequest, listener: ResponseListener) {
    super(connection, id, { isInputComplete: false, isOutputComplete: !request.hasBody });
    this.#isHead = request.isHead;
    this.listener = listener;
  }

  /** Whether the server has said that it did not process the request, which can therefore be sent again (RFC 9113, section 8.7). */
  get isRefused(): boolean {
    return this.peerResetCode === Http2Code.REFUSED_STREAM && !this.#hasFinalHead;
  }

  /** @internal `fields` is `undefined` if the block was too large. */
  receiveFields(fields: HeaderField[] | undefined, endsStream: boolean): void {
    if (this.#hasFinalHead) return this.receiveTrailers(fields, endsStream);

    const head = fields && parseResponseHead(fields);
    if (head === undefined) return this.#rejectResponse();

    const { status, headers, contentLength } = head;
    if (status < 200) {
      this.#interimResponses++;
      if (endsStream || this.#interimResponses > INTERIM_RESPONSES_MAX) return this.#rejectResponse();
    } else {
      this.#hasFinalHead = true;
      this.expectedBytes = this.#isHead || status === 204 || status === 304 ? 0 : contentLength;
    }

    this.listener?.onHead(status, headers);
    if (endsStream && !this.closed) this.receive(NO_BYTES, 0, true);
  }

  /** @internal */
  override receive(data: Buffer, frameBytes: number, isLast: boolean): void {
    if (this.#hasFinalHead) super.receive(data, frameBytes, isLast);
    else this.#rejectResponse();
  }

  #rejectResponse(): void {
    this.connection.failStream(this.id, Http2Code.PROTOCOL_ERROR);
  }
}
