import type { Say } from './host.ts';

/** A state machine meets the same facts many times. This tells the user of each only once. */
export class Notices {
  readonly #say: Say;
  readonly #topics = new Set<string>();

  constructor(say: Say) {
    this.#say = say;
  }

  /** Give a `topic` if the text has parts that change. */
  sayOnce(text: string, topic = text): void {
    if (this.#topics.has(topic)) return;
    this.#topics.add(topic);
    this.#say(text);
  }
}
