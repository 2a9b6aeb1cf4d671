import type { FrameWriter } from './frame-writer.ts';
import { FrameType, PAYLOAD_BYTES_MAX, WINDOW_DEFAULT } from './protocol.ts';

/** A stream whose body waits for the connection. */
type Waiter = {
  /** Sends at most one DATA frame, and calls `wait` again if more remains. */
  sendNext(): void;
};

/** Shares a connection's flow-control window and its socket among the streams, one frame at a time. */
export class Sender {
  /** The bytes of DATA that the peer still accepts on this connection. */
  window = WINDOW_DEFAULT;
  /** The peer's SETTINGS_INITIAL_WINDOW_SIZE. */
  initialStreamWindow = WINDOW_DEFAULT;
  /** The number of frames so far that have carried a piece of a body. */
  dataFrames = 0;
  readonly writer: FrameWriter;
  readonly #waiting = new Set<Waiter>();
  #scheduled = false;
  #blockedAtMs = 0;

  constructor(writer: FrameWriter) {
    this.writer = writer;
  }

  /** For how long the connection's window has been closed. */
  get blockedMs(): number {
    return this.window > 0 ? 0 : performance.now() - this.#blockedAtMs;
  }

  get #hasRoom(): boolean {
    return this.window > 0 && this.writer.hasRoom;
  }

  /** Sends the beginning of `data` as one frame of at most `streamWindow` bytes. Returns its length, which may be 0. */
  send(streamId: number, data: Buffer, streamWindow: number): number {
    if (streamWindow <= 0 || !this.#hasRoom) return 0;
    const length = Math.min(data.length, streamWindow, this.window, PAYLOAD_BYTES_MAX);
    this.window -= length;
    if (this.window === 0) this.#blockedAtMs = performance.now();
    this.dataFrames++;
    this.writer.write(FrameType.DATA, 0, streamId, length === data.length ? data : data.subarray(0, length));
    return length;
  }

  wait(stream: Waiter): void {
    this.#waiting.add(stream);
    this.wake();
  }

  forget(stream: Waiter): void {
    this.#waiting.delete(stream);
  }

  /**
   * Call this when room may have appeared. Sending goes on in a later event-loop iteration, so a fast reader cannot
   * keep the thread.
   */
  wake(): void {
    if (this.#scheduled || this.#waiting.size === 0 || !this.#hasRoom) return;
    this.#scheduled = true;
    setImmediate(() => {
      // A stream that waits again goes to the back, where this loop finds it.
      for (const stream of this.#waiting) {
        if (!this.#hasRoom) break;
        this.#waiting.delete(stream);
        stream.sendNext();
      }
      this.#scheduled = false;
    });
  }
}
