import {
  ConnectionError,
  Flag,
  FRAME_HEADER_BYTES,
  FrameType,
  Http2Code,
  type Http2Frame,
} from './protocol.ts';

/** A burst of fewer frames than this is always allowed. */
const FRAMES_MAX = 1000;
/** More frames are allowed if each burst takes at least this long. */
const WITHIN_MS = 1000;
/** A peer earns this many frames for each DATA frame, however short, because it may answer with two window updates and a ping. */
const FRAMES_PER_DATA = 3;
/** A peer also earns one frame for this many bytes that it receives, because it may widen its windows for each piece that it reads. */
const RECEIVED_BYTES = 8;
/** This many earned frames carry over, because a peer's frames may lag or cancel thousands of streams at once. */
const CREDIT_MAX = 16 * 1024;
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
  dataFramesSent(): number;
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
  #earnedBefore = 0;
  #credit = 0;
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
  count({ type, flags, streamId, payload }: Http2Frame, openStreams: number, openedMs?: number): void {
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
    const earned = this.#countEarnedFrames();
    const newlyEarned = earned - this.#earnedBefore - this.#answerBytes / RECEIVED_BYTES;
    const left = this.#credit + newlyEarned - this.#frames;
    if (nowMs - this.#sinceMs < WITHIN_MS && left < 0)
      throw new ConnectionError(Http2Code.ENHANCE_YOUR_CALM, 'too many control frames or malformed requests');

    this.#frames = 0;
    this.#answerBytes = 0;
    this.#sinceMs = nowMs;
    this.#earnedBefore = earned;
    this.#credit = Math.min(Math.max(left, 0), CREDIT_MAX);
  }

  /** Returns how many frames the peer has earned by all that this side has sent. */
  #countEarnedFrames(): number {
    const connection = this.#connection;
    return connection.dataFramesSent() * FRAMES_PER_DATA + connection.bytesSent() / RECEIVED_BYTES;
  }
}
