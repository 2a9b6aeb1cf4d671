/**
 * Bounds what counting costs a very busy server. Following a request takes some microseconds, which is a tenth of the simplest answer.
 * So beyond a rate, most requests are only skimmed: a failure still counts by itself, and a success counts as a copy of a sample.
 */

/** This many requests in a second are followed, which takes less than 1 % of that second. */
const FOLLOWED_PER_SECOND = 300;
/** On average one in this many further requests is followed. The gaps vary, because a client may call several paths in turn. */
const SAMPLE_GAP = 64;

export class RequestSampler {
  #secondBeganMs = 0;
  /** How many more requests are followed in this second. */
  #roomLeft = FOLLOWED_PER_SECOND;
  /** How many more requests are skimmed before the next sample. */
  #gapLeft = 0;
  #isExact = false;

  /** Call this now and then. Copies would make a trial's comparison too sure, so then the counts must be exact. */
  update(nowMs: number, isExact: boolean): void {
    this.#isExact = isExact;
    if (nowMs - this.#secondBeganMs < 1000) return;

    this.#secondBeganMs = nowMs;
    this.#roomLeft = FOLLOWED_PER_SECOND;
  }

  /** Whether the next request is followed. Otherwise it is skimmed. */
  follows(): boolean {
    if (this.#isExact || this.#roomLeft-- > 0) return true;
    if (this.#gapLeft-- > 0) return false;

    this.#gapLeft = Math.floor(2 * SAMPLE_GAP * Math.random());
    return true;
  }
}
