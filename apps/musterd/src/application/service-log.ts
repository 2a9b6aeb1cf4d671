/** This much of each service's latest output is kept. */
const KEPT_BYTES_MAX = 256 * 1024;

/** Gets whole lines, as Latin-1. */
type Reader = (lines: string) => void;

/** The latest output of one service, across its instances, for `musterd logs`. */
export class ServiceLog {
  readonly #followers = new Set<Reader>();
  /** A ring buffer. Strings would survive minor collections, and a flood of output would then make V8 grow its heap. */
  readonly #ring = Buffer.allocUnsafeSlow(KEPT_BYTES_MAX);
  #writtenBytes = 0;

  /** Takes whole lines, each with its line feed. */
  append(lines: string): void {
    for (let rest = lines; rest !== '';) {
      const written = this.#ring.write(rest, this.#writtenBytes % KEPT_BYTES_MAX, 'latin1');
      this.#writtenBytes += written;
      rest = rest.slice(written);
    }
    for (const follower of this.#followers) follower(lines);
  }

  read(): string {
    if (this.#writtenBytes <= KEPT_BYTES_MAX) return this.#ring.toString('latin1', 0, this.#writtenBytes);

    const oldest = this.#writtenBytes % KEPT_BYTES_MAX;
    const text = this.#ring.toString('latin1', oldest) + this.#ring.toString('latin1', 0, oldest);
    // The first line may have lost its beginning.
    return text.slice(text.indexOf('\n') + 1);
  }

  /** Passes on all later lines until `ended` resolves. */
  async follow(reader: Reader, ended: Promise<unknown>): Promise<void> {
    this.#followers.add(reader);
    await ended;
    this.#followers.delete(reader);
  }
}
