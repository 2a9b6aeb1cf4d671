import { InFlightMap } from './in-flight-map.ts';

/** A long-lived collection of short-lived values that have no key. Unlike a `Set`, it lets them die young, as `InFlightMap` explains. */
export class InFlightSet<V> {
  readonly #values = new InFlightMap<V>();
  #nextKey = 0;

  get size(): number {
    return this.#values.size;
  }

  /** Returns the function that removes the value. Calling it again has no effect. */
  add(value: V): () => void {
    const key = this.#nextKey++;
    this.#values.set(key, value);
    return () => this.#values.delete(key);
  }

  clear(): void {
    for (const [key] of this.#values) this.#values.delete(key);
  }

  forEach(visit: (value: V) => void): void {
    for (const value of this) visit(value);
  }

  /** Yields the values in the order in which they were added. They may be removed meanwhile. */
  [Symbol.iterator](): Iterator<V> {
    return this.#values.values();
  }
}
