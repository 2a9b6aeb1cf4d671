import { ConnectionError, Flag, FRAME_HEADER_BYTES, type Frame, FrameType, Http2Code } from './protocol.ts';

/** A burst of fewer frames than this is always allowed. */
const FRAMES_MAX = 1000;
/** More frames are allowed if each burst takes at least this long. */
const WITHIN_MS = 1000;
/**
 * A peer also earns one frame for this many bytes that it receives. Some clients answer each DATA frame with two
 * window updates and a ping, and the shortest watch event has about 40 bytes.
 */
const RECEIVED_BYTES = 8;
/** This much credit carries over, because a peer's frames may lag or cancel thousands of streams at once. */
const CREDIT_BYTES_MAX = 128 * 1024;
/** Settings weigh more, because a normal peer sends only a few, and each may concern every open stream. */
const SETTINGS_WEIGHT = 20;
const STREAMS_PER_WEIGHT = 250;
/** The most that a mistake makes the server send: a status and a reset. */
const MISTAKE_ANSWER_BYTES = 36;
/** A peer may send another burst of frames on its streams after this time. */
const BURST_PERIOD_MS = 10_000;

type LimitedConnection = {
  /** Shorter DATA frames count too, unless they end their stream. */
  readonly dataBytesMin: number;
  /** This many frames on streams are not counted in each period. The default is 0. */
  readonly streamFrameBurst?: number | undefined;
  bytesSent(): number;
  nowMs(): number;
};

/**
 * Limits the rate of a peer's settings, pings, priorities, window updates and resets. They cost as much as small
 * requests, but the request limits do not cover them.
 */
export class ControlFrameLimiter {
  readonly #connection: LimitedConnection;
  #frames = 0;
  #answerBytes = 0;
  #sinceMs: number;
  #sentBefore = 0;
  #creditBytes = 0;
  #burstFramesLeft = 0;
  #burstSinceMs = Number.NEGATIVE_INFINITY;

  constructor(connection: LimitedConnection) {
    this.#connection = connection;
    this.#sinceMs = connection.nowMs();
  }

  /**
   * Counts any frame that neither starts a request nor carries its data. Throws `ConnectionError` beyond the limit.
   * `openedMs` is when the frame's stream was opened, if it is open. It is needed only for a reset.
   */
  count({ type, flags, streamId, payload }: Frame, openStreams: number, openedMs?: number): void {
    if (type === FrameType.HEADERS) return;
    // Calls that wait have earned nothing and may end together. The limit on open calls bounds the rate of these resets.
    const isOpenReset = type === FrameType.RST_STREAM && openedMs !== undefined;
    if (isOpenReset && this.#connection.nowMs() - openedMs >= WITHIN_MS) return;
    if (
      type === FrameType.DATA &&
      (payload.length >= this.#connection.dataBytesMin || (flags & Flag.END_STREAM) !== 0)
    )
      return;
    if (streamId !== 0 && this.#admitToBurst()) return;

    const isAnswered = (flags & Flag.ACK) === 0;
    if (type === FrameType.SETTINGS)
      this.#add(SETTINGS_WEIGHT + openStreams / STREAMS_PER_WEIGHT, isAnswered ? FRAME_HEADER_BYTES : 0);
    // A client looks through its open streams at each GOAWAY.
    else if (type === FrameType.GOAWAY) this.#add(1 + openStreams / STREAMS_PER_WEIGHT, 0);
    else this.#add(1, type === FrameType.PING && isAnswered ? FRAME_HEADER_BYTES + payload.length : 0);
  }

  /** Counts a stream that this side has ended for a violation of the protocol. Throws `ConnectionError` beyond the limit. */
  countMistake(): void {
    this.#add(1, MISTAKE_ANSWER_BYTES);
  }

  #admitToBurst(): boolean {
    const { streamFrameBurst } = this.#connection;
    if (!streamFrameBurst) return false;

    if (this.#burstFramesLeft === 0) {
      const nowMs = this.#connection.nowMs();
      if (nowMs - this.#burstSinceMs < BURST_PERIOD_MS) return false;
      this.#burstSinceMs = nowMs;
      this.#burstFramesLeft = streamFrameBurst;
    }
    this.#burstFramesLeft--;
    return true;
  }

  /** `answerBytes` are what this side sends in return, which earn the peer nothing. */
  #add(frames: number, answerBytes: number): void {
    this.#frames += frames;
    this.#answerBytes += answerBytes;
    if (this.#frames < FRAMES_MAX) return;
    const nowMs = this.#connection.nowMs();
    const sent = this.#connection.bytesSent();
    const received = this.#creditBytes + sent - this.#sentBefore - this.#answerBytes;
    const left = received - this.#frames * RECEIVED_BYTES;
    if (nowMs - this.#sinceMs < WITHIN_MS && left < 0)
      throw new ConnectionError(Http2Code.ENHANCE_YOUR_CALM, 'too many control frames or malformed requests');
    this.#frames = 0;
    this.#answerBytes = 0;
    this.#sinceMs = nowMs;
    this.#sentBefore = sent;
    this.#creditBytes = Math.min(Math.max(left, 0), CREDIT_BYTES_MAX);
  }
}
