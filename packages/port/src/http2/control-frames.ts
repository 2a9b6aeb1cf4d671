/** A burst of fewer frames than this is always allowed. */
const FRAMES_MAX = 1000;
/** More frames are allowed if each burst takes at least this long. */
const WITHIN_MS = 1000;
/**
 * A client also earns one frame for this many bytes that it receives. Some clients answer each DATA frame with two
 * window updates and a ping, and the shortest watch event has about 40 bytes.
 */
const RECEIVED_BYTES = 8;
/** This much credit carries over, because a client's frames may lag or cancel thousands of streams at once. */
const CREDIT_BYTES_MAX = 128 * 1024;

/**
 * Limits the rate of a client's settings, pings, priorities, window updates and resets. They cost as much as small
 * requests, but the request limits do not cover them.
 */
export class ControlFrames {
  readonly #connection: { bytesSent(): number; nowMs(): number };
  #frames = 0;
  #answerBytes = 0;
  #sinceMs: number;
  #sentBefore = 0;
  #creditBytes = 0;

  constructor(connection: { bytesSent(): number; nowMs(): number }) {
    this.#connection = connection;
    this.#sinceMs = connection.nowMs();
  }

  /** Counts a frame with the weight `frames` and an acknowledgement of `answerBytes`. False means: disconnect. */
  admit(frames: number, answerBytes: number): boolean {
    this.#frames += frames;
    this.#answerBytes += answerBytes;
    if (this.#frames < FRAMES_MAX) return true;
    const nowMs = this.#connection.nowMs();
    const sent = this.#connection.bytesSent();
    const received = this.#creditBytes + sent - this.#sentBefore - this.#answerBytes;
    const left = received - this.#frames * RECEIVED_BYTES;
    if (nowMs - this.#sinceMs < WITHIN_MS && left < 0) return false;
    this.#frames = 0;
    this.#answerBytes = 0;
    this.#sinceMs = nowMs;
    this.#sentBefore = sent;
    this.#creditBytes = Math.min(Math.max(left, 0), CREDIT_BYTES_MAX);
    return true;
  }
}
