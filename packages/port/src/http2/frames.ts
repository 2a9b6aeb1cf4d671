import { constants } from 'node:http2';
import { AuthorityMender } from './authority-mender.ts';
import { ControlFrames } from './control-frames.ts';

const PREFACE_BYTES = 24;
const HEAD_BYTES = 9;
/** The default maximum frame size, which Node's server keeps (RFC 9113, section 4.2). */
const PAYLOAD_BYTES_MAX = 16_384;
const PRIORITY_BYTES = 5;
const WINDOW_MAX = 2 ** 31 - 1;
/** A stream's flow-control window until the client's settings change it. */
const WINDOW_DEFAULT = 65_535;
const SETTING_BYTES = 6;
/** Bounds the tracked streams, since a client may never end its side of them. */
const OPEN_STREAMS_MAX = 10_000;
/** DATA frames shorter than the head of a gRPC message count as control frames, unless they end their stream. */
const DATA_BYTES_MIN = 5;

const TYPE = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  ping: 6,
  windowUpdate: 8,
  continuation: 9,
} as const;
const FLAG = { ack: 0x1, endStream: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;
const {
  NGHTTP2_ENHANCE_YOUR_CALM,
  NGHTTP2_FLOW_CONTROL_ERROR,
  NGHTTP2_PROTOCOL_ERROR,
  NGHTTP2_STREAM_CLOSED,
} = constants;
const INITIAL_WINDOW_SIZE = 4;

const EMPTY = Buffer.alloc(0);

/** The filter's view of its connection. */
type Outlet = {
  /** Forwards bytes to Node's HTTP/2. */
  pass(bytes: Buffer): void;
  /** Sends a frame to the client, between Node's frames. */
  reply(frame: Buffer): void;
  /** Ends the connection with this error code. Nothing is forwarded afterwards. */
  refuse(code: number): void;
  /** Bytes that were sent to the client since the beginning. */
  bytesSent(): number;
  /** Reads a monotonic clock. */
  nowMs(): number;
};

type Head = {
  readonly length: number;
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
};

/**
 * Filters one client's frames on their way to Node's HTTP/2. It mends authorities and enforces the few rules of RFC
 * 9113 that Go's servers follow and Node does not. Other data passes without a copy, and at most one frame is buffered.
 */
export class Http2Frames {
  /** The server's pings that the client has not acknowledged yet. */
  pingsSent = 0;
  readonly #outlet: Outlet;
  readonly #mender = new AuthorityMender();
  readonly #control: ControlFrames;
  /** The number of bytes to forward without inspection: first the preface, later payloads. */
  #unseen = PREFACE_BYTES;
  /** The start of a frame that can be inspected only when it is complete. */
  #held: Buffer = EMPTY;
  #heldBytes = 0;
  #begun = false;
  #refused = false;
  #lastStream = 0;
  /** The streams on which the client may still send. Streams up to `#forgotten` are no longer tracked. */
  readonly #open = new Set<number>();
  #forgotten = 0;
  /** The initial stream window from the client's settings. */
  #window = WINDOW_DEFAULT;
  #widened = { stream: 0, bytes: 0 };

  constructor(outlet: Outlet) {
    this.#outlet = outlet;
    this.#control = new ControlFrames(outlet);
  }

  /** The client has sent the preface and the beginning of a frame. */
  get begun(): boolean {
    return this.#begun;
  }

  push(chunk: Buffer): void {
    let at = 0;
    if (this.#heldBytes > 0) at = this.#collect(chunk);
    let passed = at;
    while (at < chunk.length && !this.#refused) {
      if (this.#unseen > 0) {
        const bytes = Math.min(this.#unseen, chunk.length - at);
        this.#unseen -= bytes;
        at += bytes;
        continue;
      }
      const whole = wholeBytes(chunk, at);
      if (whole > chunk.length - at) break;
      const frame = chunk.subarray(at, at + whole);
      const instead = this.#judge(frame);
      if (instead !== frame) {
        this.#pass(chunk.subarray(passed, at));
        this.#pass(instead);
        passed = at + whole;
      }
      at += whole;
    }
    this.#pass(chunk.subarray(passed, at));
    if (at < chunk.length && !this.#refused) this.#hold(chunk.subarray(at));
  }

  #pass(bytes: Buffer): void {
    if (bytes.length > 0 && !this.#refused) this.#outlet.pass(bytes);
  }

  /** Copies the bytes, because a small view would keep a large read buffer alive. */
  #hold(bytes: Buffer): void {
    this.#held = Buffer.allocUnsafeSlow(Math.max(wholeBytes(bytes, 0), HEAD_BYTES));
    this.#heldBytes = bytes.copy(this.#held);
  }

  /** Appends to the buffered frame until it is complete. Returns the number of bytes consumed. */
  #collect(chunk: Buffer): number {
    let at = 0;
    for (;;) {
      const bytes = chunk.copy(this.#held, this.#heldBytes, at);
      this.#heldBytes += bytes;
      at += bytes;
      if (this.#heldBytes < this.#held.length) return at;
      // Once the frame header is complete, it gives the full length.
      if (wholeBytes(this.#held, 0) === this.#held.length) break;
      this.#hold(this.#held);
    }
    const frame = this.#held;
    this.#held = EMPTY;
    this.#heldBytes = 0;
    this.#pass(this.#judge(frame));
    return at;
  }

  /** Returns what to forward in place of `frame`. If the payload needs no inspection, `frame` is only the header. */
  #judge(frame: Buffer): Buffer {
    const head = readHead(frame, 0);
    this.#begun = true;
    this.#unseen = HEAD_BYTES + head.length - frame.length;
    if (isControl(head) && !this.#control.admit(costOf(head), answerBytes(head))) {
      return this.#refuse(NGHTTP2_ENHANCE_YOUR_CALM);
    }
    switch (head.type) {
      case TYPE.data:
        this.#judgeData(head);
        return frame;
      case TYPE.headers:
        return this.#judgeHeaders(head) ? this.#mend(frame, head) : EMPTY;
      case TYPE.continuation:
        return this.#mend(frame, head);
      case TYPE.priority: {
        const parent = frame.length < HEAD_BYTES + 4 ? -1 : frame.readUInt32BE(HEAD_BYTES) & WINDOW_MAX;
        return head.stream === 0 || parent === head.stream ? this.#refuse(NGHTTP2_PROTOCOL_ERROR) : frame;
      }
      case TYPE.reset:
        this.#open.delete(head.stream);
        return frame;
      case TYPE.settings:
        this.#readSettings(frame);
        return frame;
      case TYPE.ping:
        return this.#isPingWanted(head) ? frame : EMPTY;
      case TYPE.windowUpdate:
        return this.#judgeWindow(frame, head);
      default:
        return frame;
    }
  }

  #refuse(code: number): Buffer {
    this.#refused = true;
    this.#outlet.refuse(code);
    return EMPTY;
  }

  /** Whether the client has ended this stream itself. */
  #isEnded(stream: number): boolean {
    return stream <= this.#lastStream && stream > this.#forgotten && !this.#open.has(stream);
  }

  /** Resets a closed stream that gets data. Node would drop the data silently, but must count it for flow control. */
  #judgeData({ stream, flags }: Head): void {
    if (stream !== 0 && this.#isEnded(stream)) this.#outlet.reply(resetFrame(stream, NGHTTP2_STREAM_CLOSED));
    if ((flags & FLAG.endStream) !== 0) this.#open.delete(stream);
  }

  #judgeHeaders({ stream, flags }: Head): boolean {
    if (stream % 2 === 0) return true;
    if (this.#isEnded(stream)) {
      this.#refuse(NGHTTP2_STREAM_CLOSED);
      return false;
    }
    this.#lastStream = Math.max(this.#lastStream, stream);
    if ((flags & FLAG.endStream) !== 0) this.#open.delete(stream);
    else this.#open.add(stream);
    if (this.#open.size > OPEN_STREAMS_MAX) {
      const [oldest = 0] = this.#open;
      this.#open.delete(oldest);
      this.#forgotten = Math.max(this.#forgotten, oldest);
    }
    return true;
  }

  /** Node refuses values that are out of range. */
  #readSettings(frame: Buffer): void {
    for (let at = HEAD_BYTES; at + SETTING_BYTES <= frame.length; at += SETTING_BYTES) {
      if (frame.readUInt16BE(at) === INITIAL_WINDOW_SIZE) this.#window = frame.readUInt32BE(at + 2);
    }
  }

  /** Node ends connections for acknowledgements of pings that it did not send. */
  #isPingWanted({ flags }: Head): boolean {
    if ((flags & FLAG.ack) === 0) return true;
    if (this.pingsSent === 0) return false;
    this.pingsSent--;
    return true;
  }

  /** Resets a stream whose window certainly overflows. Node would end the whole connection. */
  #judgeWindow(frame: Buffer, { stream, length }: Head): Buffer {
    if (stream === 0 || length !== 4) return frame;
    const bytes = frame.readUInt32BE(HEAD_BYTES) & WINDOW_MAX;
    if (bytes < WINDOW_MAX / 2) return frame;
    const before = this.#widened.stream === stream ? this.#widened.bytes : 0;
    this.#widened = { stream, bytes: before + bytes };
    if (this.#window + before + bytes - this.#outlet.bytesSent() <= WINDOW_MAX) return frame;
    const reset = resetFrame(stream, NGHTTP2_FLOW_CONTROL_ERROR);
    this.#open.delete(stream);
    // Reset only once. Node ignores further frames of the closed stream.
    this.#widened.bytes = Number.NEGATIVE_INFINITY;
    this.#outlet.reply(reset);
    return reset;
  }

  #mend(frame: Buffer, { type, flags, length }: Head): Buffer {
    // Node refuses an oversized frame by its header.
    if (frame.length < HEAD_BYTES + length) return frame;
    const isPadded = type === TYPE.headers && (flags & FLAG.padded) !== 0;
    const start = HEAD_BYTES + (isPadded ? 1 : 0);
    const fields = start + (type === TYPE.headers && (flags & FLAG.priority) !== 0 ? PRIORITY_BYTES : 0);
    const end = frame.length - (isPadded ? (frame[HEAD_BYTES] ?? 0) : 0);
    if (end < fields) return frame;
    const fragment = frame.subarray(fields, end);
    const mended = this.#mender.mend(fragment, (flags & FLAG.endHeaders) !== 0);
    if (mended === fragment) return frame;
    return withPayload(frame, Buffer.concat([frame.subarray(start, fields), mended]));
  }
}

/** Returns how many bytes of the frame at `at` are needed to inspect it. */
function wholeBytes(bytes: Buffer, at: number): number {
  if (bytes.length - at < HEAD_BYTES) return HEAD_BYTES;
  const length = bytes.readUIntBE(at, 3);
  const type = bytes[at + 3];
  const isRead =
    type === TYPE.headers ||
    type === TYPE.continuation ||
    type === TYPE.priority ||
    type === TYPE.settings ||
    type === TYPE.ping ||
    type === TYPE.windowUpdate;
  return isRead && length <= PAYLOAD_BYTES_MAX ? HEAD_BYTES + length : HEAD_BYTES;
}

const readHead = (bytes: Buffer, at: number): Head => ({
  length: bytes.readUIntBE(at, 3),
  type: bytes[at + 3] as number,
  flags: bytes[at + 4] as number,
  stream: bytes.readUInt32BE(at + 5) & WINDOW_MAX,
});

/** A control frame neither starts a request nor carries its data. */
function isControl({ type, flags, length }: Head): boolean {
  if (type === TYPE.data) return length < DATA_BYTES_MIN && (flags & FLAG.endStream) === 0;
  return type !== TYPE.headers;
}

/** Settings weigh more, because Node allocates objects for them and a normal client sends only one or two. */
const costOf = ({ type }: Head): number => (type === TYPE.settings ? 20 : 1);

/** Returns the size of the acknowledgement that a frame requires. */
function answerBytes({ type, flags, length }: Head): number {
  if ((flags & FLAG.ack) !== 0) return 0;
  if (type === TYPE.ping) return HEAD_BYTES + length;
  return type === TYPE.settings ? HEAD_BYTES : 0;
}

function resetFrame(stream: number, code: number): Buffer {
  const frame = Buffer.alloc(HEAD_BYTES + 4);
  frame[2] = 4;
  frame[3] = TYPE.reset;
  frame.writeUInt32BE(stream, 5);
  frame.writeUInt32BE(code, HEAD_BYTES);
  return frame;
}

/** Replaces the payload of a HEADERS or CONTINUATION frame. It drops padding, and splits the frame if necessary. */
function withPayload(frame: Buffer, payload: Buffer): Buffer {
  const head = Buffer.from(frame.subarray(0, HEAD_BYTES));
  const flags = head[4] as number;
  if (head[3] === TYPE.headers) head[4] = flags & ~FLAG.padded;
  const length = Math.min(payload.length, PAYLOAD_BYTES_MAX);
  head.writeUIntBE(length, 0, 3);
  if (length === payload.length) return Buffer.concat([head, payload]);
  head[4] = (head[4] as number) & ~FLAG.endHeaders;
  const next = Buffer.from(head);
  next.writeUIntBE(payload.length - length, 0, 3);
  next[3] = TYPE.continuation;
  next[4] = flags & FLAG.endHeaders;
  return Buffer.concat([head, payload.subarray(0, length), next, payload.subarray(length)]);
}
