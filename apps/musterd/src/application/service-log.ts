/** This much of each service's latest output is kept. */
const KEPT_BYTES_MAX = 256 * 1024;

/** Gets whole lines, as Latin-1. */
type Reader = (lines: string) => void;

/** The latest output of one service, across its instances, for `musterd logs`. */
export class ServiceLog {
  readonly #followers = new Set<Reader>();
  #text = '';

  /** Takes whole lines, each with its line feed. */
  append(lines: string): void {
    this.#text += lines;
    // Trimming copies the text, so it is done rarely.
    if (this.#text.length > 2 * KEPT_BYTES_MAX) this.#text = this.read();
    for (const follower of this.#followers) follower(lines);
  }

  read(): string {
    const excess = this.#text.length - KEPT_BYTES_MAX;
    return excess > 0 ? this.#text.slice(this.#text.indexOf('\n', excess) + 1) : this.#text;
  }

  /** Passes on all later lines until `ended` resolves. */
  async follow(reader: Reader, ended: Promise<unknown>): Promise<void> {
    this.#followers.add(reader);
    await ended;
    this.#followers.delete(reader);
  }
}
