/**
 * Knows where one peer can be found. The table of members is not enough for that. It is out of date on a member that
 * was down while the peer moved, and it may hold a mistake. Either is mended through the log, which needs the peer.
 */
export class PeerRoutes {
  /** The peer's URLs in the table of members. */
  listed: readonly string[];
  readonly #mayDial: (url: string) => boolean;
  /** The URLs that the peer named in the hello of its open connection. */
  #claimed: readonly string[] = [];
  /** The URL at which the peer answered last. */
  #answered: string | undefined;
  /** The URLs that have been dialled in this round. */
  readonly #tried = new Set<string>();

  /** `mayDial` is asked about every URL that is not listed. */
  constructor(listed: readonly string[], mayDial: (url: string) => boolean) {
    this.listed = listed;
    this.#mayDial = mayDial;
  }

  /** The URLs that may be used, the most promising first. */
  get usable(): readonly string[] {
    const urls = [
      ...(this.#answered === undefined ? [] : [this.#answered]),
      ...this.listed,
      ...this.#claimed,
    ];
    return urls.filter((url) => this.listed.includes(url) || this.#mayDial(url));
  }

  /** Returns each of `urls`, round-robin. */
  next(urls = this.usable): string | undefined {
    if (urls.every((url) => this.#tried.has(url))) this.#tried.clear();
    const next = urls.find((url) => !this.#tried.has(url));
    if (next !== undefined) this.#tried.add(next);
    return next;
  }

  claim(urls: readonly string[]): void {
    this.#claimed = urls;
    // The peer is running, so a listed URL that failed a moment ago deserves another try before the others.
    const keep = this.usable.filter((url) => this.#tried.has(url) && !urls.includes(url));
    this.#tried.clear();
    for (const url of keep) this.#tried.add(url);
  }

  answeredAt(url: string): void {
    this.#answered = url;
    this.#tried.clear();
  }
}
