/** Work is measured in weight: one operation weighs 1, and so does reading or writing this many bytes. */
const WEIGHT_BYTES = 4096;

/** An estimate reads at most this much of a key, and counts a longer one as slow, since reading it may be slow too. */
export const WEIGHED_KEY_BYTES = 4096;

/** Returns the weight of visiting one record of this size. */
export function weightOf(bytes: number): number {
  return 1 + Math.floor(bytes / WEIGHT_BYTES);
}

/**
 * Decides when long work yields. The store counts bytes where it reads and writes them, and loops count their
 * operations. Interleaved tasks share one meter and members differ in what they read, so it must never affect a result.
 */
export class WorkMeter {
  /** All bytes counted so far. A difference within one step tells what the work in between has read and written. */
  bytes = 0;
  readonly #stepWeight: number;
  #stepOperations = 0;
  #bytesBeforeStep = 0;

  constructor(stepWeight: number) {
    this.#stepWeight = stepWeight;
  }

  beginStep(): void {
    this.#stepOperations = 0;
    this.#bytesBeforeStep = this.bytes;
  }

  /** Counts operations. Returns true if they complete a step, in which case the caller must yield. */
  spend(operations = 1): boolean {
    this.#stepOperations += operations;
    if (this.#stepOperations + (this.bytes - this.#bytesBeforeStep) / WEIGHT_BYTES < this.#stepWeight)
      return false;
    this.beginStep();
    return true;
  }
}
