/** Keeps values up to a total size, and drops those that were used longest ago. */
export class SizedCache<V> {
  readonly #entries = new Map<string, { readonly value: V; readonly size: number; isUsed: boolean }>();
  readonly #sizeMax: number;
  #size = 0;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  get(key: string): V | undefined {
    const entry = this.#entries.get(key);
    if (entry) entry.isUsed = true;
    return entry?.value;
  }

  set(key: string, value: V, size: number): void {
    this.delete(key);
    this.#size += size;
    // An entry that was used gets a second chance at the end of the order, which this loop also reaches.
    for (const [oldest, entry] of this.#entries) {
      if (this.#size <= this.#sizeMax) break;
      this.#entries.delete(oldest);
      if (entry.isUsed) this.#entries.set(oldest, { ...entry, isUsed: false });
      else this.#size -= entry.size;
    }
    this.#entries.set(key, { value, size, isUsed: false });
  }

  delete(key: string): void {
    this.#size -= this.#entries.get(key)?.size ?? 0;
    this.#entries.delete(key);
  }
}
