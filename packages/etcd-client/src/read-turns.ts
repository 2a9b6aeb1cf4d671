import type { Clock } from '@muster/base';

/** For how long the streams of one client are read in one turn of the event loop. */
const TURN_MS = 10;

export type Pausable = { pause(): unknown; resume(): unknown };

/**
 * Pauses streams that have used up a turn of the event loop. grpc-js would deliver all that has arrived, which for
 * thousands of watches can take seconds. Flow control passes the pause on to the server.
 */
export class ReadTurns {
  readonly #clock: Clock;
  readonly #paused = new Set<Pausable>();
  #endMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call this after each message of `stream`. */
  took(stream: Pausable): void {
    const nowMs = this.#clock.nowMs();
    if (this.#endMs === undefined) {
      this.#endMs = nowMs + TURN_MS;
      this.#clock.defer(() => this.#resume());
    } else if (nowMs >= this.#endMs) {
      stream.pause();
      this.#paused.add(stream);
    }
  }

  #resume(): void {
    this.#endMs = undefined;
    // The stream that was paused first is the one that used the turn, so it goes last.
    const [first, ...others] = this.#paused;
    this.#paused.clear();
    for (const stream of others) stream.resume();
    first?.resume();
  }
}
