import { assert } from '@muster/base';

/** The send window of one peer: the last index and size of each append in flight, limited in count and in bytes. */
export class Inflights {
  readonly #maxMessages: number;
  readonly #maxBytes: number;
  #appends: { readonly last: number; readonly bytes: number }[] = [];
  #bytes = 0;

  constructor(maxMessages: number, maxBytes: number) {
    this.#maxMessages = maxMessages;
    this.#maxBytes = maxBytes;
  }

  get count(): number {
    return this.#appends.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The last message may overshoot the byte limit. */
  get full(): boolean {
    return this.#appends.length >= this.#maxMessages || this.#bytes >= this.#maxBytes;
  }

  add(last: number, bytes: number): void {
    assert(!this.full, () => `window of ${this.#maxMessages} messages, ${this.#maxBytes} bytes is full`);
    this.#appends.push({ last, bytes });
    this.#bytes += bytes;
  }

  /** The peer has everything up to `index`. */
  freeTo(index: number): void {
    while (this.#appends[0] !== undefined && this.#appends[0].last <= index) {
      this.#bytes -= this.#appends[0].bytes;
      this.#appends.shift();
    }
  }

  clear(): void {
    this.#appends = [];
    this.#bytes = 0;
  }
}
