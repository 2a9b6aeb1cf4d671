/**
 * Holds back responses that are ready in the iteration of the event loop in which their request arrived, and sends them
 * together at its end. If each is written at once, each wakes its client, and that costs more than a serializable read.
 */
export class ResponseBatch {
  static #current: ResponseBatch | undefined;
  #waiting: (() => void)[] | undefined = [];

  /** Returns the batch of this iteration. */
  static get current(): ResponseBatch {
    if (ResponseBatch.#current !== undefined) return ResponseBatch.#current;
    const batch = new ResponseBatch();
    ResponseBatch.#current = batch;
    setImmediate(() => {
      const waiting = batch.#waiting ?? [];
      ResponseBatch.#current = undefined;
      batch.#waiting = undefined;
      for (const send of waiting) send();
    });
    return batch;
  }

  /** Calls `send` when the iteration ends, or at once if it has ended. */
  run(send: () => void): void {
    if (this.#waiting === undefined) send();
    else this.#waiting.push(send);
  }
}
