import { constants } from 'node:http2';
import { AuthorityMender } from './authority-mender.ts';
import { ControlFrames } from './control-frames.ts';

const PREFACE_BYTES = 24;
const HEAD_BYTES = 9;
/** Of a frame's payload, unless the server allows more, which Node's does not (RFC 9113, section 4.2). */
const PAYLOAD_BYTES_MAX = 16_384;
const PRIORITY_BYTES = 5;
const WINDOW_MAX = 2 ** 31 - 1;
/** What a client may have waiting on each stream until its settings say otherwise. */
const WINDOW_DEFAULT = 65_535;
const SETTING_BYTES = 6;
/** Streams that a client leaves open although they are answered would be kept for ever. */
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

/** Where what the client sent goes. */
type Outlet = {
  /** On to Node's HTTP/2. */
  pass(bytes: Buffer): void;
  /** Back to the client, between the frames of Node's HTTP/2. */
  reply(frame: Buffer): void;
  /** The connection has to end with this error. Nothing is passed on after it. */
  refuse(code: number): void;
  /** Bytes that were sent to the client since the beginning. */
  bytesSent(): number;
  /** Of a clock that never goes back. */
  nowMs(): number;
};

type Head = {
  readonly length: number;
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
};

/**
 * Reads the frames of one client on their way to Node's HTTP/2. It mends authorities, and minds the few rules of
 * RFC 9113 by which Node does not go and Go's servers do. What needs neither passes as the chunk that it came in; no
 * more than one frame is held.
 */
export class Http2Frames {
  /** Of the server that the client has not acknowledged. */
  pingsSent = 0;
  readonly #outlet: Outlet;
  readonly #mender = new AuthorityMender();
  readonly #control: ControlFrames;
  /** What is to pass unseen: the preface, then payloads. */
  #unseen = PREFACE_BYTES;
  /** The beginning of a frame that has to be whole. */
  #held: Buffer = EMPTY;
  #heldBytes = 0;
  #begun = false;
  #refused = false;
  #lastStream = 0;
  /** Those on which the client may still send. Of streams up to `#forgotten` nobody knows. */
  readonly #open = new Set<number>();
  #forgotten = 0;
  /** Of each stream, as the client's settings have it. */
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

  /** Copies, because a small piece may keep the large buffer that it was read into. */
  #hold(bytes: Buffer): void {
    this.#held = Buffer.allocUnsafeSlow(Math.max(wholeBytes(bytes, 0), HEAD_BYTES));
    this.#heldBytes = bytes.copy(this.#held);
  }

  /** Adds to the frame that is held until it is whole; how much of the chunk that took. */
  #collect(chunk: Buffer): number {
    let at = 0;
    for (;;) {
      const bytes = chunk.copy(this.#held, this.#heldBytes, at);
      this.#heldBytes += bytes;
      at += bytes;
      if (this.#heldBytes < this.#held.length) return at;
      // The head says how much belongs to it.
      if (wholeBytes(this.#held, 0) === this.#held.length) break;
      this.#hold(this.#held);
    }
    const frame = this.#held;
    this.#held = EMPTY;
    this.#heldBytes = 0;
    this.#pass(this.#judge(frame));
    return at;
  }

  /** A frame as Node is to see it, perhaps not at all. Of those that nobody looks into there is only the head. */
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

  /** Node drops data of closed streams without a word, and counts them for the connection's window. */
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

  /** A window that is certain to be too large costs its stream; Node would end the connection, and the calls beside it. */
  #judgeWindow(frame: Buffer, { stream, length }: Head): Buffer {
    if (stream === 0 || length !== 4) return frame;
    const bytes = frame.readUInt32BE(HEAD_BYTES) & WINDOW_MAX;
    if (bytes < WINDOW_MAX / 2) return frame;
    const before = this.#widened.stream === stream ? this.#widened.bytes : 0;
    this.#widened = { stream, bytes: before + bytes };
    if (this.#window + before + bytes - this.#outlet.bytesSent() <= WINDOW_MAX) return frame;
    const reset = resetFrame(stream, NGHTTP2_FLOW_CONTROL_ERROR);
    this.#open.delete(stream);
    // Once is enough. What follows is of a closed stream, which Node passes over.
    this.#widened.bytes = Number.NEGATIVE_INFINITY;
    this.#outlet.reply(reset);
    return reset;
  }

  #mend(frame: Buffer, { type, flags, length }: Head): Buffer {
    // Too long: Node refuses it by its head.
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

/** How much of the frame at `at` has to be there before it is judged: the head, and what is looked into. */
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

/** Whether a frame neither begins a request nor carries something of one. */
function isControl({ type, flags, length }: Head): boolean {
  if (type === TYPE.data) return length < DATA_BYTES_MIN && (flags & FLAG.endStream) === 0;
  return type !== TYPE.headers;
}

/** In control frames. Node makes objects of settings, of which a client sends one or two in all. */
const costOf = ({ type }: Head): number => (type === TYPE.settings ? 20 : 1);

/** What the server has to send for a frame of this kind alone: its acknowledgement. */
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

/** A HEADERS or CONTINUATION frame with another payload and no padding; two of them if it is too long for one. */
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
