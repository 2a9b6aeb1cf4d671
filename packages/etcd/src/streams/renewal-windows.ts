/** One stream has at most this many renewals under way. They share a round trip to the leader and a sync of the log. */
const WINDOW_MAX = 128;
/** All streams of one transport have this many under way besides the first of each. A member sends no more to the leader at once. */
const SHARED = 512;

/** The renewals that one stream has under way. */
export type RenewalWindow = {
  /** Always true while the stream has none, so only its own responses need to wake it. */
  hasRoom(): boolean;
  take(): void;
  leave(): void;
};

/**
 * Limits the renewals that a server's keepalive streams have under way. The addresses that have any get equal parts,
 * which their streams divide equally.
 */
export class RenewalWindows {
  /** The number of streams with renewals under way, by address. */
  readonly #streams = new Map<string, number>();
  #shared = 0;

  open(address: string): RenewalWindow {
    const network = address;
    let taken = 0;
    return {
      hasRoom: () => taken === 0 || (this.#shared < SHARED && taken < this.#sizeFor(network)),
      take: () => {
        if (taken++ > 0) this.#shared++;
        else this.#count(network, 1);
      },
      leave: () => {
        if (--taken > 0) this.#shared--;
        else this.#count(network, -1);
      },
    };
  }

  #sizeFor(network: string): number {
    return Math.min(WINDOW_MAX, SHARED / this.#streams.size / (this.#streams.get(network) ?? 1));
  }

  #count(network: string, change: number): void {
    const count = (this.#streams.get(network) ?? 0) + change;
    if (count > 0) this.#streams.set(network, count);
    else this.#streams.delete(network);
  }
}
