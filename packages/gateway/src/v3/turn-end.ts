/**
 * Holds back responses that are ready in the turn of the event loop in which their request arrived, and sends them
 * together at its end. If each is written at once, each wakes its client, and that costs more than a serializable read.
 */
export class TurnEnd {
  static #current: TurnEnd | undefined;
  #waiting: (() => void)[] | undefined = [];

  /** Returns the end of the turn that is running. */
  static get current(): TurnEnd {
    if (TurnEnd.#current !== undefined) return TurnEnd.#current;
    const end = new TurnEnd();
    TurnEnd.#current = end;
    setImmediate(() => {
      const waiting = end.#waiting ?? [];
      TurnEnd.#current = undefined;
      end.#waiting = undefined;
      for (const send of waiting) send();
    });
    return end;
  }

  /** Calls `send` when the turn ends, or at once if it has ended. */
  run(send: () => void): void {
    if (this.#waiting === undefined) send();
    else this.#waiting.push(send);
  }
}
