import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { BudgetShare, ClientId, MemoryBudget } from '@muster/admission';
import { identifyClient } from '@muster/admission';
import { addRecent, HASHED_CHARS_MAX, IntegerMap } from '@muster/base';
import { ControlFrameLimiter } from './control-frame-limiter.ts';
import { type FieldBlock, FieldBlockReader, listBytesMax } from './field-block.ts';
import { FrameReader, protocolError, unpadded } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';
import { encodeFields, type Field, HpackDecoder } from './hpack.ts';
import {
  ConnectionError,
  Flag,
  type Frame,
  FrameType,
  Http2Code,
  NO_BYTES,
  Setting,
  UINT31_MAX,
  uint32s,
  WINDOW_DEFAULT,
} from './protocol.ts';
import { isRegularField, parseRequestHead } from './request-head.ts';
import { Sender } from './sender.ts';
import { readSettings, windowOverflow, writeSettings } from './settings.ts';
import { Http2Stream, STREAM_WINDOW, type StreamHost } from './stream.ts';

/** It is refilled as data arrives, so that a paused stream never blocks the others. The budget bounds their buffers. */
const CONNECTION_WINDOW = 16 * 1024 * 1024;
/** Reading pauses while this much output is unsent. Only headers and acknowledgements can pile up that far. */
const UNSENT_BYTES_MAX = 1024 * 1024;
/** Frames that cross a reset are ignored for this many of the most recently reset streams. */
const RESETS_REMEMBERED = 256;
/** How long a closing connection waits for the client to read the last frames and close. */
const LINGER_MS = 500;
/** After an orderly shutdown the kernel gets this long to take those frames, which may end a large response. */
const DRAIN_MS = 30_000;
/** Ending a call can take 0.1 ms, and one connection can have over 100,000. */
const CLOSED_AT_ONCE = 32;

const BAD_REQUEST = encodeFields([':status', '400']);
const HEADERS_TOO_LARGE = encodeFields([':status', '431']);

export type ServerStream = Http2Stream<Http2Connection>;

export type ConnectionOptions = {
  /** Gets each request as soon as its headers have arrived. */
  readonly onStream: (stream: ServerStream) => void;
  /** Further streams are refused with REFUSED_STREAM. */
  readonly concurrentStreams: number;
  /** The time that the client has for its preface and its settings. */
  readonly prefaceTimeoutMs: number;
  /** Is charged for partial frames, unread request bodies and output that the kernel has not taken. */
  readonly budget: MemoryBudget;
  /** Schedules work for single streams, thousands of which can resume or end at one moment. */
  readonly later: StreamHost['later'];
};

type Events = {
  /** The first of the open streams has begun, or the last one has closed. */
  busy: [];
  idle: [];
  /** The client has sent a ping, which has been acknowledged. */
  ping: [];
  /** The connection serves nothing any more. If it had many streams, most are closed in later event-loop iterations. */
  close: [];
};

/** The server's side of one HTTP/2 connection (RFC 9113). It neither pushes nor prioritizes. */
export class Http2Connection extends EventEmitter<Events> implements StreamHost {
  /** The TCP or TLS socket. Only the connection may read and write it. */
  readonly socket: Socket;
  readonly clientId: ClientId;
  readonly budget: MemoryBudget;
  /** @internal */
  readonly sender: Sender;
  /** @internal */
  readonly later: StreamHost['later'];
  readonly #options: ConnectionOptions;
  readonly #writer: FrameWriter;
  readonly #reader = new FrameReader();
  readonly #blocks = new FieldBlockReader();
  readonly #hpack = new HpackDecoder();
  readonly #control: ControlFrameLimiter;
  readonly #share: BudgetShare;
  readonly #streams = new IntegerMap<number, ServerStream>();
  readonly #recentResets = new Set<number>();
  /** The callbacks of unacknowledged pings, by their payload. */
  readonly #pings = new Map<number, () => void>();
  #pingCount = 0;
  #state: 'preface' | 'open' | 'closed' = 'preface';
  /** The deadline of the preface, and in the end that of the socket's close. */
  #deadline: NodeJS.Timeout;
  #lastStreamId = 0;
  /** Streams with higher ids are ignored, because the client has been told so with a GOAWAY. */
  #acceptedIdMax = UINT31_MAX;
  /** The bytes of DATA since the connection's last WINDOW_UPDATE. */
  #receivedBytes = 0;
  #isReadingPaused = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    super();
    this.socket = socket;
    this.#options = options;
    this.budget = options.budget;
    this.later = options.later;
    this.clientId = identifyClient(socket, this);
    // The socket's buffers count apart from the streams, so that eviction tries single streams first.
    this.#share = this.budget.share(identifyClient(socket), () => this.destroy());
    this.#writer = new FrameWriter(socket, () => this.#outputChanged());
    this.sender = new Sender(this.#writer);
    this.#control = new ControlFrameLimiter({
      bytesSent: () => this.#writer.totalBytes,
      nowMs: () => performance.now(),
    });
    this.#deadline = setTimeout(() => this.destroy(), options.prefaceTimeoutMs);
    socket.setNoDelay();
    socket.on('data', (chunk: Buffer) => this.#read(chunk));
    socket.on('end', () => this.#close(LINGER_MS));
    socket.on('error', () => {});
    socket.on('close', () => this.destroy());
    const settings = writeSettings([
      [Setting.MAX_CONCURRENT_STREAMS, options.concurrentStreams],
      [Setting.INITIAL_WINDOW_SIZE, STREAM_WINDOW],
    ]);
    this.#writer.write(FrameType.SETTINGS, 0, 0, settings);
    this.#writer.write(FrameType.WINDOW_UPDATE, 0, 0, uint32s(CONNECTION_WINDOW - WINDOW_DEFAULT));
  }

  get hasHadStreams(): boolean {
    return this.#lastStreamId > 0;
  }

  /** The number of HEADERS and DATA frames that have been sent. */
  get responseFrames(): number {
    return this.#writer.responseFrames;
  }

  /** Calls `onAcknowledged` when the client has answered, which may be never. */
  ping(onAcknowledged: () => void): void {
    this.#pings.set(++this.#pingCount, onAcknowledged);
    this.#writer.write(FrameType.PING, 0, 0, uint32s(0, this.#pingCount));
  }

  /** Asks the client to open no more streams. Those that are on their way are still served. */
  announceShutdown(): void {
    this.#goAway(this.#acceptedIdMax, Http2Code.NO_ERROR, '');
  }

  /** Ignores new streams from now on, and closes the connection once the open ones have ended. */
  drain(): void {
    this.#acceptedIdMax = Math.min(this.#acceptedIdMax, this.#lastStreamId);
    this.announceShutdown();
    if (this.#streams.size === 0) this.#close(DRAIN_MS);
  }

  /** Aborts all streams and closes the connection. `code` is a `Http2Code`, and `reason` is sent as debug data. */
  abort(code: number, reason: string): void {
    this.#goAway(Math.min(this.#acceptedIdMax, this.#lastStreamId), code, reason);
    this.#close(LINGER_MS);
  }

  /** Closes the socket at once, without waiting for output. */
  destroy(): void {
    this.socket.destroy();
    this.#close(0);
    clearTimeout(this.#deadline);
    this.#share.hold(0);
  }

  /** @internal */
  resetStream(id: number, code: number): void {
    this.#writer.write(FrameType.RST_STREAM, 0, id, uint32s(code));
    addRecent(this.#recentResets, id, RESETS_REMEMBERED);
    this.#streams.get(id)?.close();
  }

  /** @internal A client could otherwise cancel streams without limit, by making the server reset them. */
  failStream(id: number, code: number): void {
    this.resetStream(id, code);
    this.#control.countMistake();
  }

  /** @internal */
  forgetStream(id: number): void {
    this.#streams.delete(id);
    if (this.#streams.size > 0) return;
    this.emit('idle');
    if (this.#acceptedIdMax < UINT31_MAX) this.#close(DRAIN_MS);
  }

  #goAway(lastStreamId: number, code: number, reason: string): void {
    this.#writer.write(
      FrameType.GOAWAY,
      0,
      0,
      Buffer.concat([uint32s(lastStreamId, code), Buffer.from(reason)]),
    );
  }

  /** Input is still read and dropped: closing a socket with unread input makes the client discard the last frames. */
  #close(flushMs: number): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#writer.flush();
    this.socket.end();
    this.socket.resume();
    this.#destroyAfter(flushMs);
    this.socket.once('finish', () => this.#destroyAfter(LINGER_MS));
    this.#closeStreams();
    this.emit('close');
  }

  /** A stream counts against its limits until it is closed, so that also bounds how many can wait here. */
  #closeStreams(): void {
    const streams = [...this.#streams.values()];
    for (let at = 0; at < streams.length; at += CLOSED_AT_ONCE) {
      const close = (): void => {
        for (const stream of streams.slice(at, at + CLOSED_AT_ONCE)) stream.close();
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
    const { socket } = this;
    if (socket.destroyed || !this.#charge() || this.#state === 'closed') return;
    const isPiledUp = socket.writableLength > UNSENT_BYTES_MAX;
    if (isPiledUp !== this.#isReadingPaused) {
      this.#isReadingPaused = isPiledUp;
      if (isPiledUp) socket.pause();
      else socket.resume();
    }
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

  #read(chunk: Buffer): void {
    if (this.#isGone) return;
    try {
      this.#reader.push(chunk);
      for (let frame = this.#reader.next(); frame !== undefined; frame = this.#reader.next()) {
        if (!this.#take(frame)) return;
      }
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      return this.abort(error.code, error.message);
    }
    this.#charge();
  }

  /** Returns false if the connection has closed meanwhile. */
  #take(frame: Frame): boolean {
    if (this.#state === 'preface') {
      if (frame.type !== FrameType.SETTINGS) throw protocolError('the first frame must be SETTINGS');
      this.#state = 'open';
      clearTimeout(this.#deadline);
    }
    this.#blocks.checkOrder(frame);
    const reset = frame.type === FrameType.RST_STREAM ? this.#streams.get(frame.streamId) : undefined;
    this.#control.count(frame, this.#streams.size, reset?.openedMs);
    this.#dispatch(frame);
    return !this.#isGone;
  }

  /** A client's GOAWAY changes nothing, because the server opens no streams. Unknown frames must be ignored. */
  #dispatch(frame: Frame): void {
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
        return this.#findStream(frame)?.close();
      case FrameType.SETTINGS:
        return this.#onSettings(frame);
      case FrameType.PING:
        return this.#onPing(frame);
      case FrameType.WINDOW_UPDATE:
        return this.#onWindowUpdate(frame);
    }
  }

  /** Returns `undefined` if the frame's stream has closed. Throws `ConnectionError` if it was never opened. */
  #findStream({ streamId }: Frame): ServerStream | undefined {
    if (streamId > this.#lastStreamId) throw protocolError(`stream ${streamId} has not been opened`);
    return this.#streams.get(streamId);
  }

  /** Whether the client may have sent frames on this closed stream before it learned of that. */
  #isAbandoned(id: number): boolean {
    return id > this.#acceptedIdMax || this.#recentResets.has(id);
  }

  #onData(frame: Frame): void {
    const { streamId, flags, payload } = frame;
    const stream = this.#findStream(frame);
    const data = unpadded(frame);
    this.#receivedBytes += payload.length;
    if (this.#receivedBytes >= CONNECTION_WINDOW / 4) {
      this.#writer.write(FrameType.WINDOW_UPDATE, 0, 0, uint32s(this.#receivedBytes));
      this.#receivedBytes = 0;
    }
    if (stream !== undefined) stream.receive(data, payload.length, (flags & Flag.END_STREAM) !== 0);
    else if (!this.#isAbandoned(streamId)) this.failStream(streamId, Http2Code.STREAM_CLOSED);
  }

  #onFields(block: FieldBlock | undefined): void {
    if (block === undefined) return;
    const { streamId } = block;
    // Even an unwanted block is decoded, because it may change the dynamic table.
    const fields = this.#hpack.decode(block.bytes, listBytesMax(block));
    if (streamId > this.#lastStreamId) {
      this.#lastStreamId = streamId;
      if (streamId <= this.#acceptedIdMax) this.#openStream(block, fields);
      return;
    }
    const stream = this.#streams.get(streamId);
    if (stream !== undefined) this.#onTrailers(stream, block, fields);
    else if (!this.#isAbandoned(streamId))
      throw new ConnectionError(Http2Code.STREAM_CLOSED, `stream ${streamId} is closed`);
  }

  #openStream({ streamId, endsStream, dependsOnItself }: FieldBlock, fields: Field[] | undefined): void {
    if (this.#streams.size >= this.#options.concurrentStreams)
      return this.resetStream(streamId, Http2Code.REFUSED_STREAM);
    // Names become properties, which V8 keeps in one table for the whole process.
    if (fields === undefined || fields.some(({ name }) => name.length > HASHED_CHARS_MAX)) {
      this.#writer.writeFields(streamId, HEADERS_TOO_LARGE, true);
      return endsStream ? this.#control.countMistake() : this.failStream(streamId, Http2Code.NO_ERROR);
    }
    const head = parseRequestHead(fields);
    if (head === undefined || dependsOnItself || (endsStream && (head.contentLength ?? 0) > 0)) {
      // nginx counts a reset that no status precedes as a failure of the server.
      this.#writer.writeFields(streamId, BAD_REQUEST, !endsStream);
      return this.failStream(streamId, Http2Code.PROTOCOL_ERROR);
    }
    const stream = new Http2Stream(this, streamId, head, endsStream);
    if (this.#streams.set(streamId, stream).size === 1) this.emit('busy');
    this.#options.onStream(stream);
    stream.maybeDeliverEnd();
  }

  /** No handler reads a request's trailers, so they are checked and dropped. */
  #onTrailers(stream: ServerStream, block: FieldBlock, fields: Field[] | undefined): void {
    if (stream.isRequestComplete) this.failStream(block.streamId, Http2Code.STREAM_CLOSED);
    else if (block.endsStream && fields?.every(isRegularField) === true) stream.receive(NO_BYTES, 0, true);
    else this.failStream(block.streamId, Http2Code.PROTOCOL_ERROR);
  }

  #onSettings({ flags, payload }: Frame): void {
    if ((flags & Flag.ACK) !== 0) return;
    const { initialWindowSize, headerTableSize } = readSettings(payload);
    if (headerTableSize !== undefined) this.#writer.owesTableSize = true;
    this.#writer.write(FrameType.SETTINGS, Flag.ACK, 0, NO_BYTES);
    if (initialWindowSize === undefined) return;
    this.sender.initialStreamWindow = initialWindowSize;
    for (const stream of this.#streams.values()) if (!stream.widen(0)) throw windowOverflow();
  }

  #onPing({ flags, payload }: Frame): void {
    if ((flags & Flag.ACK) === 0) {
      this.#writer.write(FrameType.PING, Flag.ACK, 0, payload);
      return void this.emit('ping');
    }
    const count = payload.readUInt32BE(4);
    const onAcknowledged = this.#pings.get(count);
    this.#pings.delete(count);
    onAcknowledged?.();
  }

  #onWindowUpdate(frame: Frame): void {
    const bytes = frame.payload.readInt32BE(0) & UINT31_MAX;
    if (frame.streamId === 0) {
      if (bytes === 0) throw protocolError('a window cannot grow by 0');
      this.sender.window += bytes;
      if (this.sender.window > UINT31_MAX) throw windowOverflow();
      return this.sender.wake();
    }
    const stream = this.#findStream(frame);
    if (stream === undefined) return;
    if (bytes === 0) this.failStream(frame.streamId, Http2Code.PROTOCOL_ERROR);
    else if (!stream.widen(bytes)) this.failStream(frame.streamId, Http2Code.FLOW_CONTROL_ERROR);
  }
}
