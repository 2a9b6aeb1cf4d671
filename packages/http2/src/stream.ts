import type { Socket } from 'node:net';
import type { BudgetShare, ClientId, MemoryBudget } from '@muster/admission';
import { assert } from '@muster/base';
import type { HeaderField } from './hpack.ts';
import { recycleBuffer } from './memory/buffer-pool.ts';
import { keep, lend } from './memory/loan.ts';
import { ReceiveBuffer } from './memory/receive-buffer.ts';
import { FrameType, Http2Code, NO_BYTES, UINT31_MAX, uint32s } from './protocol.ts';
import { ReceiveWindow, type WindowReserve } from './receive-window.ts';
import { isRegularField } from './request-head.ts';
import type { Sender } from './sender.ts';

/** This much buffered input is delivered at a time, in blocks of 16 KiB. */
const BLOCKS_PER_TASK = 4;
/** Short unsent pieces are joined up to this size, because each takes far more memory than its bytes. */
const JOINED_BYTES = 1024;

/** Receives the events of one stream. None comes after `onClose`. */
export type StreamListener = {
  /**
   * A listener sets this if it is done with each chunk when `onData` returns, which saves a copy. It may pass the chunk to `write` of
   * another stream. Afterwards the chunk may have the bytes of other streams.
   */
  readonly borrowsData?: boolean;
  /** A piece of the peer's body has arrived. It may be a view of a much larger buffer. */
  onData(chunk: Buffer): void;
  /** The peer's trailers have arrived, as alternating names and values. A paused stream may still have some of the body. */
  onTrailers?(trailers: string[]): void;
  /** The input is complete, and all of it has been delivered. */
  onEnd(): void;
  /** Everything that had to wait has been sent, and the output has not been ended. */
  onDrain(): void;
  /** The stream has ended in both directions, or was reset, or has lost its connection. */
  onClose(): void;
};

/** What a stream needs of its connection. */
export type StreamHost = {
  readonly socket: Socket;
  readonly clientId: ClientId;
  readonly budget: MemoryBudget;
  readonly sender: Sender;
  readonly windowReserve: WindowReserve;
  /** Sends RST_STREAM and closes the stream. */
  resetStream(id: number, code: number): void;
  /** Does the same because of the peer's mistake, of which it may make only so many. */
  failStream(id: number, code: number): void;
  forgetStream(id: number): void;
  /** Runs `work` in this connection's next time slice. Returns the function that withdraws it. */
  later(work: () => void): () => void;
};

/** Which directions have ended with the headers that opened a stream. */
type Opening = { readonly isInputComplete: boolean; readonly isOutputComplete: boolean };

/**
 * The two bodies of a stream, with their flow control. The input is the request for a server, and the response for a client. Calls on a
 * closed stream do nothing.
 */
export abstract class Http2Stream<
  Connection extends StreamHost = StreamHost,
  Listener extends StreamListener = StreamListener,
> {
  readonly connection: Connection;
  readonly id: number;
  listener: Listener | undefined;
  /** The error code with which the peer has reset the stream, if it has. */
  peerResetCode: number | undefined;
  /** The same for this side, which also resets a stream for a mistake of the peer or for lack of memory. */
  ownResetCode: number | undefined;
  /** @internal */
  readonly openedMs: number = performance.now();
  /** A detached stream has left its connection, and only delivers the rest of its complete input. */
  #state: 'open' | 'detached' | 'closed' = 'open';
  #charge: BudgetShare | undefined;

  /** The bytes that `content-length` still promises. */
  protected expectedBytes: number | undefined;
  readonly #receiveWindow: ReceiveWindow;
  #input: 'open' | 'received' | 'delivered';
  #paused = false;
  #unread: ReceiveBuffer | undefined;
  /** Set while a delivery of unread input waits for its time slice. */
  #withdrawDelivery: (() => void) | undefined;

  /** The send window, relative to the peer's initial window, which its settings may change at any time. */
  #sendCredit = 0;
  /** The body that waits for flow control or the socket, from the index `#unsentAt` on. */
  #unsent: Buffer[] | undefined;
  #unsentAt = 0;
  /** The bytes of that first piece that have been sent. */
  #firstSent = 0;
  #unsentBytes = 0;
  #output: 'open' | 'ended' | 'sent';
  #trailers: Buffer | undefined;

  constructor(connection: Connection, id: number, { isInputComplete, isOutputComplete }: Opening) {
    this.connection = connection;
    this.id = id;
    this.#receiveWindow = new ReceiveWindow(connection.windowReserve, this.openedMs);
    this.#input = isInputComplete ? 'received' : 'open';
    this.#output = isOutputComplete ? 'sent' : 'open';
  }

  /** Called when the output is complete before the input is. */
  protected noteEarlyEnd(): void {}

  get closed(): boolean {
    return this.#state === 'closed';
  }

  /** Whether the peer has ended its message. Some of the body may still be undelivered. */
  get isInputComplete(): boolean {
    return this.#input !== 'open';
  }

  /** Whether `end` has been called, or the message had no body. Some of the body may still be unsent. */
  get isOutputEnded(): boolean {
    return this.#output !== 'open';
  }

  /** Whether this side's last frame has been sent. */
  get isOutputComplete(): boolean {
    return this.#output === 'sent';
  }

  /**
   * The bytes of the output that wait for the peer. A piece counts in full until all of it has been sent,
   * because it stays in memory that long. The handler must bound these bytes and charge for them.
   */
  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  /** Charges the peer `bytes` until the stream closes. If the budget evicts them, the stream is reset, possibly at once. */
  charge(bytes: number): void {
    if (this.closed) return;
    this.#charge ??= this.#share();
    this.#charge.hold(bytes);
  }

  /** Sends or queues a piece of the body, which must be borrowed or not change afterwards. If it returns false, `onDrain` follows. */
  write(data: Buffer): boolean {
    if (this.#state !== 'open') return true;
    assert(this.#output === 'open', 'nothing is written after the end of a message');
    if (data.length === 0) return this.#unsent === undefined;
    if (this.#unsent === undefined) {
      let at = 0;
      for (let sent = -1; sent !== 0;) {
        sent = this.#send(data, at);
        at += sent;
        if (at === data.length) return true;
      }
      this.#unsent = [];
      this.#firstSent = at;
    }
    // The first piece may be partly sent.
    const last = this.#unsent.length > this.#unsentAt + 1 ? this.#unsent.at(-1) : undefined;
    if (last === undefined || last.length + data.length > JOINED_BYTES) this.#unsent.push(keep(data));
    else this.#unsent[this.#unsent.length - 1] = Buffer.concat([last, data]);
    this.#unsentBytes += data.length;
    this.#scheduleSending();
    return false;
  }

  /**
   * Ends the output after its body. `fields` are its trailers, or the head of a response that has had none. Without them, data or a
   * response's headers that were written in the same callback carry the end, as gRPC demands of a response that has only trailers.
   */
  end(fields?: Buffer): void {
    if (this.#state !== 'open') return;
    assert(this.#output === 'open', 'a message ends once');
    this.#output = 'ended';
    this.#trailers = fields;
    if (this.#unsent === undefined) this.#finish();
  }

  /** Closes the stream at once and drops what is unsent. `code` is a `Http2Code`. */
  reset(code: number): void {
    if (this.#state === 'open') this.connection.resetStream(this.id, code);
    else this.close();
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
      if (this.listener?.borrowsData) this.#lendUnread();
      else this.#deliverUnread();
      if (!this.#paused) this.resume();
    });
  }

  #lendUnread(): void {
    for (const block of lend(() => this.#deliverUnread())) recycleBuffer(block);
  }

  /** Returns the blocks that it has delivered. */
  #deliverUnread(): Buffer[] {
    const blocks: Buffer[] = [];
    while (blocks.length < BLOCKS_PER_TASK && !this.#paused) {
      const block = this.#unread?.shift();
      if (block === undefined) break;
      blocks.push(block);
      this.#deliver(block);
    }
    this.maybeDeliverEnd();
    return blocks;
  }

  /** @internal Takes a frame's part of the body. `frameBytes` includes the padding, which counts for flow control. */
  receive(data: Buffer, frameBytes: number, isLast: boolean): void {
    const mistake = this.#account(data.length, frameBytes, isLast);
    if (mistake !== undefined) return this.connection.failStream(this.id, mistake);
    if (isLast) this.#input = 'received';
    this.#consumed(frameBytes - data.length);
    if (data.length > 0) {
      if (!this.#paused && this.#unread?.isEmpty !== false) this.#deliver(data);
      else (this.#unread ??= new ReceiveBuffer(this.#share())).push(data);
    }
    this.maybeDeliverEnd();
    if (isLast && this.#output === 'sent') this.detach();
  }

  /** @internal `fields` is `undefined` if the block was too large. */
  receiveTrailers(fields: readonly HeaderField[] | undefined, endsStream: boolean): void {
    if (this.isInputComplete) return this.connection.failStream(this.id, Http2Code.STREAM_CLOSED);
    if (!endsStream || !fields?.every(isRegularField))
      return this.connection.failStream(this.id, Http2Code.PROTOCOL_ERROR);

    const trailers: string[] = [];
    for (const { name, value } of fields) trailers.push(name, value);
    this.listener?.onTrailers?.(trailers);
    if (!this.closed) this.receive(NO_BYTES, 0, true);
  }

  /** @internal */
  receiveReset(code: number): void {
    this.peerResetCode = code;
    this.detach();
  }

  /** @internal Adds to the send window. Returns false if that overflows it. */
  widen(bytes: number): boolean {
    this.#sendCredit += bytes;
    this.#scheduleSending();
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
      // A stream whose peer always lags a little would otherwise grow this array for ever.
      if (2 * this.#unsentAt > unsent.length) this.#dropSent();
      return this.#scheduleSending();
    }
    this.#unsent = undefined;
    this.#unsentAt = 0;
    if (this.#output === 'ended') this.#finish();
    else this.listener?.onDrain();
  }

  /** @internal Called when no further frame can pass. A slow reader still gets the rest of an input that is complete. */
  detach(): void {
    if (this.#state !== 'open') return;
    if (this.#input !== 'received') return this.close();

    this.#state = 'detached';
    this.#leaveConnection();
  }

  /** @internal Releases everything without sending anything. */
  close(): void {
    if (this.closed) return;
    const wasOpen = this.#state === 'open';
    this.#state = 'closed';
    this.#unread?.clear();
    this.#withdrawDelivery?.();
    this.#charge?.hold(0);
    this.#receiveWindow.release();
    if (wasOpen) this.#leaveConnection();
    this.listener?.onClose();
  }

  #leaveConnection(): void {
    if (this.#unsent !== undefined) this.connection.sender.forget(this);
    this.#unsent = undefined;
    this.#unsentBytes = 0;
    this.connection.forgetStream(this.id);
  }

  #share(): BudgetShare {
    const { budget, clientId } = this.connection;
    return budget.share(clientId, () => this.reset(Http2Code.ENHANCE_YOUR_CALM));
  }

  /** Returns the error code if the frame is not permitted. */
  #account(dataBytes: number, frameBytes: number, isLast: boolean): number | undefined {
    if (this.#input !== 'open') return Http2Code.STREAM_CLOSED;
    if (!this.#receiveWindow.admit(frameBytes)) return Http2Code.FLOW_CONTROL_ERROR;
    if (this.expectedBytes === undefined) return undefined;
    this.expectedBytes -= dataBytes;
    return this.expectedBytes < 0 || (isLast && this.expectedBytes > 0)
      ? Http2Code.PROTOCOL_ERROR
      : undefined;
  }

  #deliver(chunk: Buffer): void {
    this.#consumed(chunk.length);
    this.listener?.onData(this.listener.borrowsData ? chunk : keep(chunk));
  }

  #consumed(bytes: number): void {
    if (!this.#receiveWindow.consume(bytes) || this.#input !== 'open') return;

    const { sender, budget } = this.connection;
    const increment = this.#receiveWindow.update(performance.now(), budget.crowded);
    if (increment > 0) sender.writer.write(FrameType.WINDOW_UPDATE, 0, this.id, uint32s(increment));
  }

  /** @internal */
  maybeDeliverEnd(): void {
    if (this.#input !== 'received' || this.closed || this.#unread?.isEmpty === false) return;
    this.#input = 'delivered';
    this.listener?.onEnd();
    if (this.#state === 'detached') this.close();
  }

  get #sendWindow(): number {
    return this.connection.sender.initialStreamWindow + this.#sendCredit;
  }

  #send(data: Buffer, from: number): number {
    const rest = from === 0 ? data : data.subarray(from);
    const sent = this.connection.sender.send(this.id, rest, this.#sendWindow);
    this.#sendCredit -= sent;
    return sent;
  }

  /** A stream whose own window is closed does not queue, so that it costs the others nothing. */
  #scheduleSending(): void {
    if (this.#unsent !== undefined && this.#sendWindow > 0) this.connection.sender.wait(this);
  }

  #dropSent(): void {
    this.#unsent = this.#unsent?.slice(this.#unsentAt);
    this.#unsentAt = 0;
  }

  #finish(): void {
    const { writer } = this.connection.sender;
    if (this.#trailers === undefined) writer.endStream(this.id);
    else writer.writeFields(this.id, this.#trailers, true);
    this.#output = 'sent';
    if (this.#input === 'open') this.noteEarlyEnd();
    else this.detach();
  }
}
