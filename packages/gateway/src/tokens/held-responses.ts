import type { WatchResponse, WatchSink } from '@muster/kv';

/** With this many responses held, the watch at the store is paused. */
const HELD_MAX = 64;

/**
 * etcd checks a watch only when it begins. So each response is held until a look at the users that began after its
 * arrival, and no event passes that was written after a permission had been revoked.
 */
export class HeldResponses {
  readonly #sink: WatchSink;
  readonly #checkIssuer: () => Promise<void>;
  readonly #resumeSource: () => void;
  #held: WatchResponse[] = [];
  /** This many of the held responses have passed their look. */
  #cleared = 0;
  #isLooking = false;
  #isSinkFull = false;
  #isSourcePaused = false;

  /** `look` never rejects, and calls `clear` if the watch has to end. */
  constructor(sink: WatchSink, look: () => Promise<void>, resumeSource: () => void) {
    this.#sink = sink;
    this.#checkIssuer = look;
    this.#resumeSource = resumeSource;
  }

  /** The revision of the first event that is held, if there is one. */
  get firstRevision(): number | undefined {
    for (const response of this.#held)
      if (response.type === 'events') return response.batch.events[0]?.kv.modRevision;
    return undefined;
  }

  /** Only events need a look. Other responses wait only to keep their order. */
  take(response: WatchResponse): boolean {
    if (response.type !== 'events' && this.#cleared === this.#held.length) this.#cleared++;
    this.#held.push(response);
    this.#release();
    this.#isSourcePaused ||= this.#isSinkFull || this.#held.length >= HELD_MAX;
    return !this.#isSourcePaused;
  }

  resume(): void {
    this.#isSinkFull = false;
    this.#release();
  }

  clear(): void {
    this.#held = [];
    this.#cleared = 0;
  }

  /** Delivers what has been cleared, and starts a look for the rest. */
  #release(): void {
    // A watch ends even if its sink is full.
    while (this.#cleared > 0 && (!this.#isSinkFull || this.#held[0]?.type === 'canceled')) {
      const held = this.#held;
      const response = held.shift() as WatchResponse;
      this.#cleared--;
      const answer = this.#sink(response);
      if (held !== this.#held) return;
      this.#isSinkFull = answer !== true;
      if (answer !== 'later') continue;
      held.unshift(response);
      this.#cleared++;
    }
    if (this.#cleared < this.#held.length) void this.#clearHeld();
    if (this.#held.length > 0 || this.#isSinkFull || !this.#isSourcePaused) return;
    this.#isSourcePaused = false;
    this.#resumeSource();
  }

  async #clearHeld(): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    const last = this.#held.at(-1) as WatchResponse;
    await this.#checkIssuer();
    this.#isLooking = false;
    this.#cleared = this.#held.indexOf(last) + 1;
    this.#release();
  }
}
