import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { BudgetShare, ClientId, MemoryBudget } from '@muster/admission';
import { identifyClient } from '@muster/admission';
import { ControlFrameLimiter } from './control-frame-limiter.ts';
import { type FieldBlock, FieldBlockReader, listBytesMax } from './field-block.ts';
import { Http2FrameReader, protocolError, unpadded } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';
import { type HeaderField, HpackDecoder } from './hpack.ts';
import {
  ConnectionError,
  type ConnectionSide,
  Flag,
  FrameType,
  Http2Code,
  type Http2Frame,
  NO_BYTES,
  PREFACE,
  Setting,
  UINT31_MAX,
  uint32s,
  WINDOW_DEFAULT,
} from './protocol.ts';
import { WINDOW_RESERVE_BYTES, type WindowReserve, type WindowSizes } from './receive-window.ts';
import { Sender } from './sender.ts';
import { readSettings, windowOverflow, writeSettings } from './settings.ts';
import type { Http2Stream, StreamHost } from './stream.ts';
import { StreamTable } from './stream-table.ts';

/** It is refilled as data arrives, so that a paused stream never blocks the others. The budget bounds their buffers. */
const CONNECTION_WINDOW = 16 * 1024 * 1024;
/** How long a closing connection waits for the peer to read the last frames and close. */
const LINGER_MS = 500;
/** Ending a call can take 0.1 ms, and one connection can have over 100,000. */
const CLOSED_AT_ONCE = 32;

export type Http2ConnectionOptions = {
  /** The time that the peer has for its preface and its settings. */
  readonly prefaceTimeoutMs: number;
  /** How much of a body the peer may send ahead of its reader. The initial size must be at least the protocol's default. */
  readonly streamWindow: WindowSizes;
  /** Shorter DATA frames count as control frames, whose rate is limited, unless they end their stream. */
  readonly dataBytesMin: number;
  /** This many control frames on streams, such as resets, may come every 10 seconds beyond that rate. The default is 0. */
  readonly streamFrameBurst?: number;
  /** Headers of more than 64 KiB fail their stream. Above this size on the wire, which is 64 KiB by default, they end the connection. */
  readonly fieldBlockBytesMax?: number;
  /** Is charged for partial frames, unread bodies and output that the kernel has not taken. */
  readonly budget: MemoryBudget;
  /** Schedules work for single streams, thousands of which can resume or end at one moment. */
  readonly later: StreamHost['later'];
};

type Events = {
  /** The peer's settings have arrived, which proves that it speaks HTTP/2. */
  ready: [];
  /** The first of the open streams has begun, or the last one has closed. */
  busy: [];
  idle: [];
  /** The peer has sent a ping, which has been acknowledged. */
  ping: [];
  /** `drain` has been called on a client's connection, as it is when the server sends GOAWAY. */
  draining: [];
  /** The connection serves nothing any more. If it had many streams, most are closed in later event-loop iterations. */
  close: [];
};

/** What both sides of a connection do (RFC 9113): frames, settings, pings and flow control. There is no push and no prioritization. */
export abstract class Http2Connection<Stream extends Http2Stream>
  extends EventEmitter<Events>
  implements StreamHost
{
  /** The TCP or TLS socket. Only the connection may read and write it. */
  readonly socket: Socket;
  readonly clientId: ClientId;
  readonly budget: MemoryBudget;
  /** @internal */
  readonly sender: Sender;
  /** @internal */
  readonly later: StreamHost['later'];
  /** @internal */
  readonly windowReserve: WindowReserve;
  /** Whether the connection was closed because the peer's settings did not arrive in time. */
  hasTimedOut = false;
  /** The peer's mistake for which the connection was closed, if any. */
  violation: string | undefined;
  /** The debug data of the peer's GOAWAY, if one has arrived. */
  goAwayReason: string | undefined;
  /** The first error of the socket, if any. */
  socketError: NodeJS.ErrnoException | undefined;
  /** The peer's SETTINGS_MAX_HEADER_LIST_SIZE, in bytes. */
  peerHeaderBytesMax = Number.POSITIVE_INFINITY;
  protected readonly writer: FrameWriter;
  protected readonly control: ControlFrameLimiter;
  protected readonly hpack = new HpackDecoder();
  protected readonly streams = new StreamTable<Stream>();
  /** The highest id that the client has used. */
  protected lastStreamId = 0;
  /** The peer's SETTINGS_MAX_CONCURRENT_STREAMS. */
  protected peerStreamsMax = Number.POSITIVE_INFINITY;
  readonly #reader: Http2FrameReader;
  readonly #blocks: FieldBlockReader;
  readonly #share: BudgetShare;
  /** The callbacks of unacknowledged pings, by their payload. */
  readonly #pings = new Map<number, () => void>();
  #pingCount = 0;
  #state: 'preface' | 'open' | 'closed' = 'preface';
  /** The deadline of the preface, and in the end that of the socket's close. */
  #deadline: NodeJS.Timeout;
  /** The bytes of DATA since the connection's last WINDOW_UPDATE. */
  #receivedBytes = 0;

  /** `ownSetting` is announced to the peer, beside the size of the streams' windows. */
  constructor(
    socket: Socket,
    side: ConnectionSide,
    options: Http2ConnectionOptions,
    ownSetting: [id: number, value: number],
  ) {
    super();
    this.socket = socket;
    this.windowReserve = { ...options.streamWindow, spareBytes: WINDOW_RESERVE_BYTES };
    this.budget = options.budget;
    this.later = options.later;
    this.clientId = identifyClient(socket, this);
    // The socket's buffers count apart from the streams, so that eviction tries single streams first.
    this.#share = this.budget.share(identifyClient(socket), () => this.destroy());
    this.#reader = new Http2FrameReader(side);
    this.#blocks = new FieldBlockReader(options.fieldBlockBytesMax);
    this.writer = new FrameWriter(socket, () => this.#outputChanged());
    this.sender = new Sender(this.writer);
    this.control = new ControlFrameLimiter({
      bytesSent: () => this.writer.totalBytes,
      dataFramesSent: () => this.sender.dataFrames,
      nowMs: () => performance.now(),
      dataBytesMin: options.dataBytesMin,
      streamFrameBurst: options.streamFrameBurst,
    });
    this.#deadline = setTimeout(() => this.#timeOut(), options.prefaceTimeoutMs);

    socket.setNoDelay();
    socket.on('data', (chunk: Buffer) => this.read(chunk));
    socket.on('end', () => this.close(LINGER_MS));
    socket.on('error', (error) => this.#noteError(error));
    socket.on('close', () => this.destroy());

    if (side === 'client') socket.write(PREFACE);
    const settings = writeSettings([ownSetting, [Setting.INITIAL_WINDOW_SIZE, options.streamWindow.initial]]);
    this.writer.write(FrameType.SETTINGS, 0, 0, settings);
    this.writer.write(FrameType.WINDOW_UPDATE, 0, 0, uint32s(CONNECTION_WINDOW - WINDOW_DEFAULT));
  }

  /** The id of the peer's last stream that this side processes, which a GOAWAY names. */
  protected abstract get lastAcceptedId(): number;
  /** Takes decoded headers or trailers. `fields` is `undefined` if they are too large. Throws `ConnectionError`. */
  protected abstract takeFields(block: FieldBlock, fields: HeaderField[] | undefined): void;
  protected abstract takeGoAway(lastStreamId: number): void;
  /** Whether the peer may have sent frames on this closed stream before it learned of that. */
  protected abstract isAbandoned(id: number): boolean;
  /** Called when the last open stream has ended. */
  protected abstract noteIdle(): void;
  /** Called when the amount of unsent output may have changed. */
  protected noteOutput(): void {}

  /** Whether the peer's settings have arrived, and the connection has not closed since. */
  protected get isOpen(): boolean {
    return this.#state === 'open' && !this.socket.destroyed;
  }

  /** Calls `onAcknowledged` when the peer has answered, which may be never. */
  ping(onAcknowledged: () => void): void {
    this.#pings.set(++this.#pingCount, onAcknowledged);
    this.writer.write(FrameType.PING, 0, 0, uint32s(0, this.#pingCount));
  }

  /** Aborts all streams and closes the connection. `code` is a `Http2Code`, and `reason` is sent as debug data. */
  abort(code: number, reason: string): void {
    this.goAway(this.lastAcceptedId, code, reason);
    this.close(LINGER_MS);
  }

  /** Closes the socket at once, without waiting for output. */
  destroy(): void {
    this.socket.destroy();
    this.close(0);
    clearTimeout(this.#deadline);
    this.#share.hold(0);
  }

  /** @internal */
  resetStream(id: number, code: number): void {
    this.writer.write(FrameType.RST_STREAM, 0, id, uint32s(code));
    const stream = this.streams.get(id);
    if (stream === undefined) return;

    stream.ownResetCode = code;
    stream.close();
  }

  /** @internal A peer could otherwise cancel streams without limit, by making this side reset them. */
  failStream(id: number, code: number): void {
    this.resetStream(id, code);
    this.control.countMistake();
  }

  /** @internal */
  forgetStream(id: number): void {
    this.streams.delete(id);
    if (this.streams.size > 0) return;
    this.emit('idle');
    this.noteIdle();
  }

  protected addStream(stream: Stream): void {
    this.streams.set(stream.id, stream);
    if (this.streams.size === 1) this.emit('busy');
  }

  /** An alert of TLS after the handshake does not close the socket by itself. */
  #noteError(error: Error): void {
    this.socketError ??= error;
    this.socket.destroy();
  }

  #timeOut(): void {
    this.hasTimedOut = true;
    this.destroy();
  }

  protected goAway(lastStreamId: number, code: number, reason: string): void {
    this.writer.write(
      FrameType.GOAWAY,
      0,
      0,
      Buffer.concat([uint32s(lastStreamId, code), Buffer.from(reason)]),
    );
  }

  /** Input is still read and dropped: closing a socket with unread input makes the peer discard the last frames. */
  protected close(flushMs: number): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.writer.flush();
    this.socket.end();
    this.socket.resume();
    this.#destroyAfter(flushMs);
    this.socket.once('finish', () => this.#destroyAfter(LINGER_MS));
    this.#closeStreams();
    this.emit('close');
  }

  /** A stream counts against its limits until it is closed, so that also bounds how many can wait here. */
  #closeStreams(): void {
    const streams = [...this.streams.values()];
    for (let at = 0; at < streams.length; at += CLOSED_AT_ONCE) {
      const close = (): void => {
        for (const stream of streams.slice(at, at + CLOSED_AT_ONCE)) stream.detach();
      };
      if (at === 0) close();
      else this.later(close);
    }
  }

  #destroyAfter(delayMs: number): void {
    clearTimeout(this.#deadline);
    if (!this.socket.destroyed) this.#deadline = setTimeout(() => this.destroy(), delayMs);
  }

  #outputChanged(): void {
    if (this.socket.destroyed || !this.#charge() || this.#state === 'closed') return;
    this.noteOutput();
    this.sender.wake();
  }

  /** Returns false if the budget has evicted the connection. */
  #charge(): boolean {
    return this.#share.hold(this.socket.writableLength + this.#reader.heldBytes + this.#blocks.heldBytes);
  }

  /** A destroyed socket has lost its certificate, although its `close` event is still to come. */
  get #isGone(): boolean {
    return this.#state === 'closed' || this.socket.destroyed;
  }

  /** @internal Takes the socket's next bytes, which may be lent. */
  read(chunk: Buffer): void {
    if (this.#isGone) return;
    try {
      this.#reader.push(chunk);
      for (let frame = this.#reader.next(); frame !== undefined; frame = this.#reader.next()) {
        if (!this.#take(frame)) return;
      }
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.violation = error.message;
      return this.abort(error.code, error.message);
    }
    this.#charge();
  }

  /** Returns false if the connection has closed meanwhile. */
  #take(frame: Http2Frame): boolean {
    const isFirst = this.#state === 'preface';
    if (isFirst) {
      if (frame.type !== FrameType.SETTINGS) throw protocolError('the first frame must be SETTINGS');
      this.#state = 'open';
      clearTimeout(this.#deadline);
    }
    this.#blocks.checkOrder(frame);
    const reset = frame.type === FrameType.RST_STREAM ? this.streams.get(frame.streamId) : undefined;
    this.control.count(frame, this.streams.size, reset?.openedMs);
    this.#dispatch(frame);
    if (isFirst) this.emit('ready');
    return !this.#isGone;
  }

  /** Unknown frames must be ignored. */
  #dispatch(frame: Http2Frame): void {
    switch (frame.type) {
      case FrameType.DATA:
        return this.#onData(frame);
      case FrameType.HEADERS:
      case FrameType.CONTINUATION:
        return this.#onFields(this.#blocks.take(frame));
      case FrameType.PRIORITY:
        if ((frame.payload.readInt32BE(0) & UINT31_MAX) !== frame.streamId) return;
        throw protocolError('a stream cannot depend on itself');
      case FrameType.RST_STREAM:
        return this.findStream(frame.streamId)?.receiveReset(frame.payload.readUInt32BE(0));
      case FrameType.SETTINGS:
        return this.#onSettings(frame);
      case FrameType.PING:
        return this.#onPing(frame);
      case FrameType.GOAWAY:
        this.goAwayReason = frame.payload.toString('latin1', 8);
        return this.takeGoAway(frame.payload.readInt32BE(0) & UINT31_MAX);
      case FrameType.WINDOW_UPDATE:
        return this.#onWindowUpdate(frame);
    }
  }

  /** Returns `undefined` if the stream has closed. Throws `ConnectionError` if it was never opened. */
  protected findStream(streamId: number): Stream | undefined {
    if (streamId > this.lastStreamId) throw protocolError(`stream ${streamId} has not been opened`);
    return this.streams.get(streamId);
  }

  #onData(frame: Http2Frame): void {
    const { streamId, flags, payload } = frame;
    const stream = this.findStream(frame.streamId);
    const data = unpadded(frame);
    this.#receivedBytes += payload.length;
    if (this.#receivedBytes >= CONNECTION_WINDOW / 4) {
      this.writer.write(FrameType.WINDOW_UPDATE, 0, 0, uint32s(this.#receivedBytes));
      this.#receivedBytes = 0;
    }
    if (stream !== undefined) stream.receive(data, payload.length, (flags & Flag.END_STREAM) !== 0);
    else if (!this.isAbandoned(streamId)) this.failStream(streamId, Http2Code.STREAM_CLOSED);
  }

  #onFields(block: FieldBlock | undefined): void {
    if (block === undefined) return;
    // Even an unwanted block is decoded, because it may change the dynamic table.
    this.takeFields(block, this.hpack.decode(block.bytes, listBytesMax(block)));
  }

  #onSettings({ flags, payload }: Http2Frame): void {
    if ((flags & Flag.ACK) !== 0) return;
    const { initialWindowSize, headerTableSize, maxConcurrentStreams, maxHeaderListSize } =
      readSettings(payload);
    this.peerHeaderBytesMax = maxHeaderListSize ?? this.peerHeaderBytesMax;
    this.peerStreamsMax = maxConcurrentStreams ?? this.peerStreamsMax;
    if (headerTableSize !== undefined) this.writer.owesTableSize = true;
    this.writer.write(FrameType.SETTINGS, Flag.ACK, 0, NO_BYTES);
    if (initialWindowSize === undefined) return;
    this.sender.initialStreamWindow = initialWindowSize;
    for (const stream of this.streams.values()) if (!stream.widen(0)) throw windowOverflow();
  }

  #onPing({ flags, payload }: Http2Frame): void {
    if ((flags & Flag.ACK) === 0) {
      this.writer.write(FrameType.PING, Flag.ACK, 0, payload);
      return void this.emit('ping');
    }
    const count = payload.readUInt32BE(4);
    const onAcknowledged = this.#pings.get(count);
    this.#pings.delete(count);
    onAcknowledged?.();
  }

  #onWindowUpdate(frame: Http2Frame): void {
    const bytes = frame.payload.readInt32BE(0) & UINT31_MAX;
    if (frame.streamId === 0) {
      if (bytes === 0) throw protocolError('a window cannot grow by 0');
      this.sender.window += bytes;
      if (this.sender.window > UINT31_MAX) throw windowOverflow();
      return this.sender.wake();
    }
    const stream = this.findStream(frame.streamId);
    if (stream === undefined) return;
    if (bytes === 0) this.failStream(frame.streamId, Http2Code.PROTOCOL_ERROR);
    else if (!stream.widen(bytes)) this.failStream(frame.streamId, Http2Code.FLOW_CONTROL_ERROR);
  }
}
