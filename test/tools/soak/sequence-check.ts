/**
 * What one watcher may see of one chain. A chain is a key whose values count up by one with every write (each write is
 * guarded by the revision of the one before, so none happens twice): whatever else a watcher sees was lost, told twice
 * or told out of order on the way.
 */
export class SequenceCheck {
  #last: number | undefined;
  #mayJump = false;

  /** The newest that was seen. */
  get last(): number | undefined {
    return this.#last;
  }

  /** An event. Says what is wrong with it, if anything. */
  see(sequence: number): string | undefined {
    const last = this.#last;
    const mayJump = this.#mayJump;
    this.#last = sequence;
    this.#mayJump = false;
    if (last === undefined || sequence === last + 1) return undefined;
    if (sequence <= last) return `${sequence} came after ${last}: told twice, or out of order`;
    return mayJump ? undefined : `${sequence} came after ${last}: ${sequence - last - 1} lost`;
  }

  /** The server said that what came after `last` is compacted: the next event may be any later one. */
  skip(): void {
    this.#mayJump = true;
  }

  /** A snapshot: events go on after it. Says what is wrong with it, if anything. */
  snapshot(sequence: number): string | undefined {
    const last = this.#last;
    this.#last = sequence;
    this.#mayJump = false;
    return last === undefined || sequence >= last
      ? undefined
      : `a snapshot at ${sequence} came after ${last}`;
  }
}
