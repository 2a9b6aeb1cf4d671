import type { Socket } from 'node:net';
import type { BudgetShare, ClientId, MemoryBudget } from '@muster/admission';
import { assert } from '@muster/base';
import { Flag, FrameType, Http2Code, NO_BYTES, UINT31_MAX, uint32s } from './protocol.ts';
import { ReceiveBuffer } from './receive-buffer.ts';
import type { RequestHead, RequestHeaders } from './request-head.ts';
import type { Sender } from './sender.ts';

/** How much of a request's body a client may send ahead of its handler. It fits etcd's largest message. */
export const STREAM_WINDOW = 2.5 * 1024 * 1024;
/** This much buffered input is delivered at a time, in blocks of 16 KiB. */
const BLOCKS_PER_TASK = 4;
/** Short unsent pieces are joined up to this size, because each takes far more memory than its bytes. */
const JOINED_BYTES = 1024;

/** Receives the events of one stream. None comes after `onClose`. */
export type StreamListener = {
  /** A piece of the request's body has arrived. It may be a view of a much larger buffer. */
  onData(chunk: Buffer): void;
  /** The request is complete, and all of its body has been delivered. */
  onEnd(): void;
  /** Everything that had to wait has been sent, and the response has not been ended. */
  onDrain(): void;
  /** The response is complete, but the client has not ended its request. The stream stays open until then or a reset. */
  onEarlyResponse(): void;
  /** The stream has ended in both directions, or was reset, or has lost its connection. */
  onClose(): void;
};

/** What a stream needs of its connection. */
export type StreamHost = {
  readonly socket: Socket;
  readonly clientId: ClientId;
  readonly budget: MemoryBudget;
  readonly sender: Sender;
  /** Sends RST_STREAM and closes the stream. */
  resetStream(id: number, code: number): void;
  /** Does the same because of a client's mistake, of which it may make only so many. */
  failStream(id: number, code: number): void;
  forgetStream(id: number): void;
  /** Runs `work` in this connection's next time slice. Returns the function that withdraws it. */
  later(work: () => void): () => void;
};

/** One request and its response. Calls on a closed stream do nothing. */
export class Http2Stream<Connection extends StreamHost = StreamHost> {
  readonly connection: Connection;
  readonly headers: RequestHeaders;
  /** The headers as alternating names and values. */
  readonly rawHeaders: readonly string[];
  /** Set this before the handler returns. Without it the body is dropped, and the stream is reset after the response. */
  listener: StreamListener | undefined;
  /** @internal */
  readonly openedMs: number = performance.now();
  readonly #id: number;
  #closed = false;
  #charge: BudgetShare | undefined;

  /** The bytes that `content-length` still promises. */
  #expectedBytes: number | undefined;
  #receiveWindow = STREAM_WINDOW;
  /** The bytes that have been consumed since the last WINDOW_UPDATE. */
  #consumedBytes = 0;
  #request: 'open' | 'received' | 'delivered';
  #paused = false;
  #unread: ReceiveBuffer | undefined;
  /** Set while a delivery of unread input waits for its time slice. */
  #withdrawDelivery: (() => void) | undefined;

  /** The send window, relative to the client's initial window, which its settings may change at any time. */
  #sendCredit = 0;
  /** The body that waits for flow control or the socket, from the index `#unsentAt` on. */
  #unsent: Buffer[] | undefined;
  #unsentAt = 0;
  /** The bytes of that first piece that have been sent. */
  #firstSent = 0;
  #unsentBytes = 0;
  #response: 'open' | 'ended' | 'sent' = 'open';
  #trailers: Buffer | undefined;

  constructor(connection: Connection, id: number, head: RequestHead, isRequestComplete: boolean) {
    this.connection = connection;
    this.#id = id;
    this.headers = head.headers;
    this.rawHeaders = head.rawHeaders;
    this.#expectedBytes = head.contentLength;
    this.#request = isRequestComplete ? 'received' : 'open';
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Whether the client has ended its request. Some of the body may still be undelivered. */
  get isRequestComplete(): boolean {
    return this.#request !== 'open';
  }

  /** Whether the response's last frame has been sent. */
  get isResponseComplete(): boolean {
    return this.#response === 'sent';
  }

  /**
   * The bytes of the response's body that wait for the client. A piece counts in full until all of it has been sent,
   * because it stays in memory that long. The handler must bound these bytes and charge for them.
   */
  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  /** Charges the client `bytes` until the stream closes. If the budget evicts them, the stream is reset, possibly at once. */
  charge(bytes: number): void {
    if (this.#closed) return;
    this.#charge ??= this.#share();
    this.#charge.hold(bytes);
  }

  /** Sends a block from `encodeFields`: the response's headers, or an interim response before them. */
  respond(fields: Buffer): void {
    if (!this.#closed) this.connection.sender.writer.writeFields(this.#id, fields, false);
  }

  /** Sends or queues a piece of the body, which must not change afterwards. If it returns false, `onDrain` follows. */
  write(data: Buffer): boolean {
    if (this.#closed) return true;
    assert(this.#response === 'open', 'nothing is written after the end of a response');
    if (data.length === 0) return this.#unsent === undefined;
    if (this.#unsent === undefined) {
      let at = 0;
      for (let sent = -1; sent !== 0; ) {
        sent = this.#send(data, at);
        at += sent;
        if (at === data.length) return true;
      }
      this.#unsent = [];
      this.#firstSent = at;
    }
    // The first piece may be partly sent.
    const last = this.#unsent.length > this.#unsentAt + 1 ? this.#unsent.at(-1) : undefined;
    if (last === undefined || last.length + data.length > JOINED_BYTES) this.#unsent.push(data);
    else this.#unsent[this.#unsent.length - 1] = Buffer.concat([last, data]);
    this.#unsentBytes += data.length;
    this.#scheduleRead();
    return false;
  }

  /** Ends the response after its body. `fields` are its trailers, or all of it if `respond` was not called. */
  end(fields?: Buffer): void {
    if (this.#closed) return;
    assert(this.#response === 'open', 'a response ends once');
    this.#response = 'ended';
    this.#trailers = fields;
    if (this.#unsent === undefined) this.#finish();
  }

  /** Closes the stream at once and drops what is unsent. `code` is a `Http2Code`. */
  reset(code: number): void {
    if (!this.#closed) this.connection.resetStream(this.#id, code);
  }

  /** Stops `onData`. The stream then buffers up to its flow-control window. */
  pause(): void {
    this.#paused = true;
  }

  /** Buffered input follows in later event-loop iterations, never from inside this call. */
  resume(): void {
    this.#paused = false;
    if (this.#withdrawDelivery !== undefined || this.#unread?.isEmpty !== false) return;
    this.#withdrawDelivery = this.connection.later(() => {
      this.#withdrawDelivery = undefined;
      for (let blocks = 0; blocks < BLOCKS_PER_TASK && !this.#paused; blocks++) {
        const chunk = this.#unread?.shift();
        if (chunk !== undefined) this.#deliver(chunk);
      }
      this.maybeDeliverEnd();
      if (!this.#paused) this.resume();
    });
  }

  /** @internal Takes a frame's part of the body. `frameBytes` includes the padding, which counts for flow control. */
  receive(data: Buffer, frameBytes: number, isLast: boolean): void {
    const mistake = this.#account(data.length, frameBytes, isLast);
    if (mistake !== undefined) return this.connection.failStream(this.#id, mistake);
    if (isLast) this.#request = 'received';
    this.#consumed(frameBytes - data.length);
    if (data.length > 0) {
      if (!this.#paused && this.#unread?.isEmpty !== false) this.#deliver(data);
      else (this.#unread ??= new ReceiveBuffer(this.#share())).push(data);
    }
    this.maybeDeliverEnd();
    if (isLast && this.#response === 'sent') this.close();
  }

  /** @internal Adds to the send window. Returns false if that overflows it. */
  widen(bytes: number): boolean {
    this.#sendCredit += bytes;
    this.#scheduleRead();
    return this.#sendWindow <= UINT31_MAX;
  }

  /** @internal */
  sendNext(): void {
    const unsent = this.#unsent as Buffer[];
    const data = unsent[this.#unsentAt] as Buffer;
    this.#firstSent += this.#send(data, this.#firstSent);
    if (this.#firstSent === data.length) {
      unsent[this.#unsentAt++] = NO_BYTES;
      this.#unsentBytes -= data.length;
      this.#firstSent = 0;
    }
    if (this.#unsentBytes > 0) {
      // A stream whose client always lags a little would otherwise grow this array for ever.
      if (2 * this.#unsentAt > unsent.length) this.#dropSent();
      return this.#scheduleRead();
    }
    this.#unsent = undefined;
    this.#unsentAt = 0;
    if (this.#response === 'ended') this.#finish();
    else this.listener?.onDrain();
  }

  /** @internal Releases everything without sending anything. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#unsent !== undefined) this.connection.sender.forget(this);
    this.#unsent = undefined;
    this.#unsentBytes = 0;
    this.#unread?.clear();
    this.#withdrawDelivery?.();
    this.#charge?.hold(0);
    this.connection.forgetStream(this.#id);
    this.listener?.onClose();
  }

  #share(): BudgetShare {
    const { budget, clientId } = this.connection;
    return budget.share(clientId, () => this.reset(Http2Code.ENHANCE_YOUR_CALM));
  }

  /** Returns the error code if the frame is not permitted. */
  #account(dataBytes: number, frameBytes: number, isLast: boolean): number | undefined {
    if (this.#request !== 'open') return Http2Code.STREAM_CLOSED;
    this.#receiveWindow -= frameBytes;
    if (this.#receiveWindow < 0) return Http2Code.FLOW_CONTROL_ERROR;
    if (this.#expectedBytes === undefined) return undefined;
    this.#expectedBytes -= dataBytes;
    return this.#expectedBytes < 0 || (isLast && this.#expectedBytes > 0)
      ? Http2Code.PROTOCOL_ERROR
      : undefined;
  }

  #deliver(chunk: Buffer): void {
    this.#consumed(chunk.length);
    this.listener?.onData(chunk);
  }

  #consumed(bytes: number): void {
    this.#consumedBytes += bytes;
    if (this.#consumedBytes < STREAM_WINDOW / 4 || this.#request !== 'open') return;
    this.connection.sender.writer.write(FrameType.WINDOW_UPDATE, 0, this.#id, uint32s(this.#consumedBytes));
    this.#receiveWindow += this.#consumedBytes;
    this.#consumedBytes = 0;
  }

  /** @internal */
  maybeDeliverEnd(): void {
    if (this.#request !== 'received' || this.#closed || this.#unread?.isEmpty === false) return;
    this.#request = 'delivered';
    this.listener?.onEnd();
  }

  get #sendWindow(): number {
    return this.connection.sender.initialStreamWindow + this.#sendCredit;
  }

  #send(data: Buffer, from: number): number {
    const rest = from === 0 ? data : data.subarray(from);
    const sent = this.connection.sender.send(this.#id, rest, this.#sendWindow);
    this.#sendCredit -= sent;
    return sent;
  }

  /** A stream whose own window is closed does not queue, so that it costs the others nothing. */
  #scheduleRead(): void {
    if (this.#unsent !== undefined && this.#sendWindow > 0) this.connection.sender.wait(this);
  }

  #dropSent(): void {
    this.#unsent = this.#unsent?.slice(this.#unsentAt);
    this.#unsentAt = 0;
  }

  #finish(): void {
    const { writer } = this.connection.sender;
    if (this.#trailers === undefined) writer.write(FrameType.DATA, Flag.END_STREAM, this.#id, NO_BYTES);
    else writer.writeFields(this.#id, this.#trailers, true);
    this.#response = 'sent';
    if (this.#request !== 'open') this.close();
    else if (this.listener === undefined) this.reset(Http2Code.NO_ERROR);
    else this.listener.onEarlyResponse();
  }
}
