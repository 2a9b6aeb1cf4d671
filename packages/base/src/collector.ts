import { EMPTY_BYTES } from './bytes.ts';

/** Is told the buffer's size, and returns false if that is too much. A share of the memory budget is one. */
type Account = { hold(bytes: number): boolean };

/** The initial buffer is small, so a client that merely announces a large message costs little memory. */
const FIRST_BYTES = 4096;

/**
 * Joins chunks in one buffer that doubles when it is full, so the cost is linear in the bytes however finely a client
 * splits them. A message that arrives in a single chunk is not copied.
 */
export class ByteCollector {
  readonly #share: Account | undefined;
  readonly #maxBytes: number;
  #bytes: Uint8Array = EMPTY_BYTES;
  #length = 0;
  /** True while `#bytes` is the caller's first chunk, which must not be written to. */
  #borrowed = false;
  /** Bytes copied so far. */
  copied = 0;

  /** No buffer is made larger than `maxBytes` unless more than that is pushed. */
  constructor(maxBytes = Number.POSITIVE_INFINITY, share?: Account) {
    this.#maxBytes = maxBytes;
    this.#share = share;
  }

  get length(): number {
    return this.#length;
  }

  /** The bytes collected so far. They are valid until another method is called. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  push(piece: Uint8Array): void {
    if (piece.length === 0) return;
    if (this.#length === 0 && this.#bytes.length === 0) {
      this.#bytes = piece;
      this.#length = piece.length;
      this.#borrowed = true;
      // Most requests are a single small chunk, which is not worth charging to the budget.
      if (piece.length > FIRST_BYTES) this.#share?.hold(piece.length);
      return;
    }
    const length = this.#length + piece.length;
    if ((this.#borrowed || length > this.#bytes.length) && !this.#grow(length)) return;
    this.#bytes.set(piece, this.#length);
    this.copied += piece.length;
    this.#length = length;
  }

  /** Forgets the first `count` bytes. */
  drop(count: number): void {
    if (count >= this.#length) return this.clear();
    this.#bytes = this.#bytes.subarray(count);
    this.#length -= count;
    if (this.#length > count) return;
    // Copy a short remainder: as a view it would keep the whole buffer alive, perhaps for as long as a watch runs.
    this.#bytes = new Uint8Array(this.bytes);
    this.copied += this.#length;
    this.#borrowed = false;
    this.#share?.hold(this.#length > FIRST_BYTES ? this.#length : 0);
  }

  clear(): void {
    this.#bytes = EMPTY_BYTES;
    this.#length = 0;
    this.#borrowed = false;
    this.#share?.hold(0);
  }

  /** Returns false, and drops everything collected, if the budget has no room. */
  #grow(length: number): boolean {
    const doubled = Math.min(Math.max(FIRST_BYTES, 2 * this.#length), this.#maxBytes);
    const size = Math.max(doubled, length);
    if (this.#share?.hold(size) === false) {
      this.clear();
      return false;
    }
    const larger = new Uint8Array(size);
    larger.set(this.bytes);
    this.copied += this.#length;
    this.#bytes = larger;
    this.#borrowed = false;
    return true;
  }
}

/** Reads a body to its end. Rejects with the error of `refuse` as soon as the body exceeds `bytesMax`. */
export async function readAtMost(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  bytesMax: number,
  refuse = () => new Error(`the answer is longer than ${bytesMax} bytes`),
): Promise<Uint8Array> {
  const collector = new ByteCollector(bytesMax);
  for await (const chunk of chunks) {
    if (collector.length + chunk.length > bytesMax) throw refuse();
    collector.push(chunk);
  }
  return collector.bytes;
}
