/** Removes a listener that was added with `on`. It is idempotent. */
export type Off = () => void;

/**
 * The listeners of one event. As with `EventTarget`, a listener that throws affects neither the other listeners nor the
 * emitter. Its error is rethrown as an uncaught exception.
 */
export class Listeners<T> {
  readonly #listeners = new Set<(value: T) => void>();

  get size(): number {
    return this.#listeners.size;
  }

  add(listener: (value: T) => void): Off {
    const own = (value: T) => listener(value);
    this.#listeners.add(own);
    return () => this.#listeners.delete(own);
  }

  emit(value: T): void {
    for (const listener of [...this.#listeners]) {
      try {
        listener(value);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }

  clear(): void {
    this.#listeners.clear();
  }
}
