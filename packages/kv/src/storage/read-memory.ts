/** Roughly the memory that a pair of a result takes besides its payload. It exceeds the payload of most pairs. */
export const PAIR_BYTES = 200;
/** A transaction reports no less than this between its operations, so that a small one never touches the budget. */
const SMALL_BYTES = 16 * 1024;

/**
 * The memory that a read has taken or released since it last reported to its client's budget. All ranges of a
 * transaction share one, because each may end before its first report.
 */
export class ReadMemory {
  #bytes = 0;

  add(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Returns the value for a step to yield. */
  report(): number | undefined {
    const bytes = this.#bytes;
    this.#bytes = 0;
    return bytes === 0 ? undefined : bytes;
  }

  /** Counts the response to one operation of a transaction, and reports unless the sum is still small. */
  reportResponse(): number | undefined {
    this.#bytes += PAIR_BYTES;
    return Math.abs(this.#bytes) < SMALL_BYTES ? undefined : this.report();
  }
}
