/** So many at once need no reason. */
const FRAMES_MAX = 1000;
/** Time is one reason: what comes more slowly costs little. */
const WITHIN_MS = 1000;
/**
 * What the client received is the other. Some widen two windows for each DATA frame and send a ping beside it, and the
 * shortest event of a watch takes some 40 bytes.
 */
const RECEIVED_BYTES = 8;
/** Of what it received before, so much still counts: its frames may lag, and it may leave thousands of streams at once. */
const CREDIT_BYTES_MAX = 128 * 1024;

/**
 * Counts the frames by which a client only manages its connection: settings, pings, priorities, windows, resets. They cost
 * the server as much as short requests, and no limit on requests holds them.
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

  /** Whether the connection may go on after a frame that costs as much as `frames`, and is answered by `answerBytes`. */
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
