/**
 * A long-lived map of short-lived values, such as requests by their sequence number. A `Map` replaces its table after a
 * few deletions, and a former table in V8's old generation keeps its values until the next full collection. Every
 * request would be promoted, which makes minor collections four times as long. Here a table keeps only an emptied box.
 */
export class InFlightMap<V> {
  readonly #boxes = new Map<number, { value: V | undefined }>();

  get size(): number {
    return this.#boxes.size;
  }

  has(key: number): boolean {
    return this.#boxes.has(key);
  }

  get(key: number): V | undefined {
    return this.#boxes.get(key)?.value;
  }

  set(key: number, value: V): void {
    this.#boxes.set(key, { value });
  }

  delete(key: number): void {
    const box = this.#boxes.get(key);
    if (box === undefined) return;
    box.value = undefined;
    this.#boxes.delete(key);
  }

  *[Symbol.iterator](): Generator<[number, V], void> {
    for (const [key, { value }] of this.#boxes) yield [key, value as V];
  }

  /** Yields the values in the order in which they were added. As with a `Map`, entries may be deleted meanwhile. */
  *values(): Generator<V, void> {
    for (const { value } of this.#boxes.values()) yield value as V;
  }
}
