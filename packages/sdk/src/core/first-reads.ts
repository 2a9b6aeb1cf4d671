/**
 * React's StrictMode runs an effect, its cleanup and the effect again without a pause. A client that the effect creates
 * is therefore closed before any answer can come, and the effect's reads would all reject with nobody to handle that.
 * In a page, the reads of a client that is closed this early are dropped instead: they never settle.
 */
export class FirstReads {
  #isNew = typeof document !== 'undefined';
  #areDropped = false;

  constructor() {
    queueMicrotask(() => {
      this.#isNew = false;
    });
  }

  /** Settles like `read`, unless it is dropped. A read that begins after `close` is a mistake, and rejects. */
  guard<T>(read: Promise<T>): Promise<T> {
    if (!this.#isNew) return read;
    return read.catch((error) =>
      this.#areDropped && error.code === 'CLOSED' ? new Promise(() => {}) : Promise.reject(error),
    );
  }

  close(): void {
    this.#areDropped ||= this.#isNew;
    this.#isNew = false;
  }
}
