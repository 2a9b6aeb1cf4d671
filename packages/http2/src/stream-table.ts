import { IntegerMap } from '@muster/base';

/**
 * The open streams of a connection, by their ids. When entries come and go, V8 replaces a map's storage, and the old storage keeps its
 * entries until a full collection. So the map holds slots that are emptied, or else a sixth of all calls would reach the old generation.
 */
export class StreamTable<Stream> {
  readonly #slots = new IntegerMap<number, { stream: Stream | undefined }>();

  get size(): number {
    return this.#slots.size;
  }

  get(id: number): Stream | undefined {
    return this.#slots.get(id)?.stream;
  }

  set(id: number, stream: Stream): void {
    this.#slots.set(id, { stream });
  }

  delete(id: number): void {
    const slot = this.#slots.get(id);
    if (slot) slot.stream = undefined;
    this.#slots.delete(id);
  }

  *values(): IterableIterator<Stream> {
    for (const { stream } of this.#slots.values()) yield stream as Stream;
  }
}
