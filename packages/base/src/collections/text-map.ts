/** V8 hashes a longer string by its length alone, so a `Map` of many such keys takes linear time for each access. */
export const HASHED_CHARS_MAX = 16_383;

/** One piece of a long key. `keys` counts the keys that begin with the pieces up to this one, and `key` ends here. */
type Piece = { readonly next: Map<string, Piece>; keys: number; key?: string };

/** A map for keys whose length a client decides. Its values are in the order in which their keys were added. */
export class TextMap<V> {
  /** A long key is represented by its last piece. */
  readonly #values = new Map<string | Piece, V>();
  readonly #root: Piece = { next: new Map(), keys: 0 };

  get size(): number {
    return this.#values.size;
  }

  values(): Iterable<V> {
    return this.#values.values();
  }

  *[Symbol.iterator](): Generator<[string, V]> {
    for (const [id, value] of this.#values) yield [typeof id === 'string' ? id : (id.key as string), value];
  }

  has(key: string): boolean {
    const id = this.#find(key);
    return id !== undefined && this.#values.has(id);
  }

  clear(): void {
    this.#values.clear();
    this.#root.next.clear();
  }

  get(key: string): V | undefined {
    const id = this.#find(key);
    return id === undefined ? undefined : this.#values.get(id);
  }

  set(key: string, value: V): void {
    const id = this.#find(key);
    const isKnown = typeof id === 'string' || (id !== undefined && this.#values.has(id));
    this.#values.set(isKnown ? id : this.#add(key), value);
  }

  delete(key: string): void {
    const id = this.#find(key);
    if (id === undefined || !this.#values.delete(id) || typeof id === 'string') return;
    let piece = this.#root;
    for (const text of splitKey(key)) {
      const next = piece.next.get(text) as Piece;
      if (--next.keys === 0) return void piece.next.delete(text);
      piece = next;
    }
  }

  #find(key: string): string | Piece | undefined {
    if (key.length <= HASHED_CHARS_MAX) return key;
    let piece: Piece | undefined = this.#root;
    for (const text of splitKey(key)) {
      piece = piece.next.get(text);
      if (piece === undefined) break;
    }
    return piece;
  }

  #add(key: string): Piece {
    let piece = this.#root;
    for (const text of splitKey(key)) {
      const next = piece.next.get(text) ?? { next: new Map(), keys: 0 };
      piece.next.set(text, next);
      next.keys++;
      piece = next;
    }
    piece.key = key;
    return piece;
  }
}

function* splitKey(key: string): Generator<string> {
  for (let at = 0; at < key.length; at += HASHED_CHARS_MAX) yield key.slice(at, at + HASHED_CHARS_MAX);
}
