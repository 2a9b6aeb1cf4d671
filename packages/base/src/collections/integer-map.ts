const asBigint = new BigInt64Array(1);
const asNumber = new Float64Array(asBigint.buffer);
const units = new Uint16Array(asBigint.buffer);

/** One renewal looks its lease up several times, and only a new string has to be hashed. */
let lastKey: number | bigint | undefined;
let lastText = '';

function encodeKey(key: number | bigint): string {
  if (!Object.is(key, lastKey)) lastText = formatKey(key);
  lastKey = key;
  return lastText;
}

/** The text of a number has one more unit than that of a bigint, so that `decodeKey` can tell them apart. */
function formatKey(key: number | bigint): string {
  if (typeof key === 'bigint') asBigint[0] = key;
  else asNumber[0] = key;
  const a = units[0] as number;
  const b = units[1] as number;
  const c = units[2] as number;
  const d = units[3] as number;
  return typeof key === 'bigint' ? String.fromCharCode(a, b, c, d) : String.fromCharCode(a, b, c, d, 0);
}

function decodeKey(text: string): number | bigint {
  for (let i = 0; i < units.length; i++) units[i] = text.charCodeAt(i);
  return (text.length === units.length ? asBigint[0] : asNumber[0]) as number | bigint;
}

/**
 * A `Map` for integers that a client chooses, such as the ids of leases. A bigint must fit in 64 bits with its sign.
 * The keys are kept as strings, because only their hashes depend on a secret of the process. With other keys a client
 * could make each access take linear time.
 */
export class IntegerMap<K extends number | bigint, V> {
  readonly #values = new Map<string, V>();

  get size(): number {
    return this.#values.size;
  }

  get(key: K): V | undefined {
    return this.#values.get(encodeKey(key));
  }

  has(key: K): boolean {
    return this.#values.has(encodeKey(key));
  }

  set(key: K, value: V): this {
    this.#values.set(encodeKey(key), value);
    return this;
  }

  delete(key: K): boolean {
    return this.#values.delete(encodeKey(key));
  }

  clear(): void {
    this.#values.clear();
  }

  values(): IterableIterator<V> {
    return this.#values.values();
  }

  *[Symbol.iterator](): IterableIterator<[K, V]> {
    for (const [text, value] of this.#values) yield [decodeKey(text) as K, value];
  }
}
