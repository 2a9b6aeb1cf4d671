/** The streams of one connection may together grow their windows by this much. */
export const WINDOW_RESERVE_BYTES = 16 * 2 ** 20;
/** A window grows by this many bytes for each byte that is read, so it quadruples in a round trip. */
const GROWTH = 3;
/** A reader that needs longer than this for a quarter of its window is not held back by the window. */
const FAST_MS = 500;

/** The sizes of a stream's window in bytes. If the two are equal, the window is fixed. */
export type WindowSizes = { readonly initial: number; readonly max: number };

/** What the windows of one connection share. */
export type WindowReserve = WindowSizes & {
  /** The bytes by which the windows may still grow. */
  spareBytes: number;
};

/**
 * Says how much a peer may send on one stream ahead of the reader. The size is tuned automatically, as in TCP: it grows for a fast reader, so
 * that a distant peer is not held back, and shrinks for a slow one. Growth comes from a reserve, so readers that stop together hold little.
 */
export class ReceiveWindow {
  readonly #reserve: WindowReserve;
  #size: number;
  /** The bytes that the peer may still send. */
  #openBytes: number;
  /** The bytes that have been read since the last update. */
  #consumedBytes = 0;
  #updatedMs: number;

  constructor(reserve: WindowReserve, nowMs: number) {
    this.#reserve = reserve;
    this.#size = reserve.initial;
    this.#openBytes = reserve.initial;
    this.#updatedMs = nowMs;
  }

  /** Counts bytes that have arrived. Returns false if they exceed the window. */
  admit(bytes: number): boolean {
    this.#openBytes -= bytes;
    return this.#openBytes >= 0;
  }

  /** Counts bytes that have been read. Returns whether an update is due. */
  consume(bytes: number): boolean {
    this.#consumedBytes += bytes;
    return this.#consumedBytes >= this.#size / 4;
  }

  /** Returns the increment for a WINDOW_UPDATE, which may be 0. A window shrinks by not giving back what has been read. */
  update(nowMs: number, isMemoryShort: boolean): number {
    const { initial, max, spareBytes } = this.#reserve;
    const grows = nowMs - this.#updatedMs < FAST_MS && !isMemoryShort;
    const change = grows
      ? Math.min(GROWTH * this.#consumedBytes, max - this.#size, spareBytes)
      : Math.max(-this.#consumedBytes, initial - this.#size);
    this.#size += change;
    this.#reserve.spareBytes -= change;

    const increment = this.#consumedBytes + change;
    this.#openBytes += increment;
    this.#consumedBytes = 0;
    this.#updatedMs = nowMs;
    return increment;
  }

  /** Gives the window's growth back to the reserve. */
  release(): void {
    this.#reserve.spareBytes += this.#size - this.#reserve.initial;
    this.#size = this.#reserve.initial;
  }
}
