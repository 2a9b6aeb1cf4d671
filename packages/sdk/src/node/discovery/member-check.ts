import type { Clock, Timer } from '@muster/base';
import type { Attachment, Connection } from '../../transport/connection.ts';

/** A member gets this long to answer, or twice as long as it has lately taken. */
const PATIENCE_MS = 250;
/** The time constant with which a slow answer is forgotten. */
const SLOWNESS_DECAY_MS = 30_000;
/** Calls wait at most this long for the member, and as long again for the next one. */
const WAIT_MS = 2_000;
/** On a new socket, or from a gateway that has changed its member, the views' missed changes may follow the answer this much later. */
const CATCH_UP_MS = 250;

type Check = { readonly listeners: Set<() => void>; readonly timers: Timer[]; attachment?: Attachment };

/**
 * Finds out whether the member at the other end of the socket is up to date, and moves the socket to another if it does not
 * say so soon. The question is a snapshot of one key, which needs a quorum but no further connection. A member that was slow
 * gets more time, so that a fleet does not add connections to an overloaded registry.
 */
export class MemberCheck {
  readonly #connection: Connection;
  readonly #clock: Clock;
  #slowest = { ms: 0, atMs: 0 };
  #running: Check | undefined;

  constructor(connection: Connection, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
    let dialledAtMs: number | undefined;
    connection.onStatus(({ state }) => {
      if (state === 'open' && dialledAtMs !== undefined) this.#noteDelay(clock.nowMs() - dialledAtMs);
      dialledAtMs = state === 'connecting' ? clock.nowMs() : undefined;
    });
  }

  /**
   * Starts a check that reads `key`, or joins the one that is running, and calls `done` later. Returns false instead if
   * the client is reconnecting anyway.
   */
  run(key: string, done: () => void): boolean {
    if (!this.#running && this.#connection.status.state === 'open') this.#running = this.#start(key);
    this.#running?.listeners.add(done);
    return this.#running !== undefined;
  }

  #start(key: string): Check {
    const clock = this.#clock;
    const connection = this.#connection;
    const check: Check = { listeners: new Set(), timers: [] };
    const link = connection.link();
    const sinceMs = clock.nowMs();
    const end = () => {
      if (this.#running !== check) return;
      this.#running = undefined;
      for (const timer of check.timers) clock.cancel(timer);
      check.attachment?.close();
      for (const done of check.listeners) done();
    };
    // If this process was busy, the answer may have arrived and is read first.
    const after = (delayMs: number, run: () => void) =>
      check.timers.push(clock.schedule(delayMs, () => clock.defer(() => this.#running === check && run())));
    const patienceMs = Math.max(PATIENCE_MS, 2 * this.#getDelayMs());
    after(patienceMs, () => {
      if (!link || link !== connection.link()) return;
      this.#noteDelay(patienceMs);
      connection.failOver(link);
    });
    after(Math.min(patienceMs, WAIT_MS) + WAIT_MS, end);
    check.attachment = connection.attach({
      subscribe: (id) => ({ t: 'sub', id, sel: { kv: { key, keysOnly: true } }, snapshot: true }),
      receive: (frame) => {
        // The connection leaves a member that has no leader.
        if (frame.t === 'end' && frame.problem?.status === 503) return 'again';
        if (frame.t !== 'snap' && frame.t !== 'end') return 'ok';
        check.attachment?.close();
        const hasMoved = link !== connection.link();
        const delayMs = clock.nowMs() - sinceMs;
        if (!hasMoved) this.#noteDelay(delayMs);
        if (hasMoved || delayMs > PATIENCE_MS) after(CATCH_UP_MS, end);
        else end();
        return 'ok';
      },
      bookmark() {},
      detached() {},
      closed: end,
    });
    return check;
  }

  #getDelayMs(): number {
    const { ms, atMs } = this.#slowest;
    return ms * Math.exp((atMs - this.#clock.nowMs()) / SLOWNESS_DECAY_MS);
  }

  #noteDelay(ms: number): void {
    this.#slowest = { ms: Math.max(ms, this.#getDelayMs()), atMs: this.#clock.nowMs() };
  }
}
