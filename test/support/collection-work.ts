/** What some code did with `Map` and `Set`. Unlike its CPU time, this is the same on every machine and in every run. */
type CollectionWork = {
  /** The length of the longest text that was added as a key. */
  longestKey: number;
  /** The length of all such texts together. */
  keyChars: number;
  /** The steps of all iterators. */
  visits: number;
};

/** V8 hashes a longer string by its length alone, so a collection of such keys compares them with one another. */
export const HASHED_CHARS_MAX = 16_383;

/** Runs `work`, which must be synchronous, and counts what it does. */
export function collectionWorkOf(work: () => void): CollectionWork {
  const counted = { longestKey: 0, keyChars: 0, visits: 0 };
  const add = (key: unknown): void => {
    if (typeof key !== 'string') return;
    counted.longestKey = Math.max(counted.longestKey, key.length);
    counted.keyChars += key.length;
  };
  const visit = (): void => void counted.visits++;
  const restorers = [
    observe(Map.prototype, 'set', add),
    observe(Set.prototype, 'add', add),
    observe(Object.getPrototypeOf(new Map().values()), 'next', visit),
    observe(Object.getPrototypeOf(new Set().values()), 'next', visit),
  ];
  try {
    work();
  } finally {
    for (const restore of restorers) restore();
  }
  return counted;
}

/** A mock of `node:test` would record a stack for each call, which is too slow for millions of them. */
function observe(prototype: object, method: string, see: (first: unknown) => void): () => void {
  const original = Reflect.get(prototype, method);
  Reflect.set(prototype, method, function (this: unknown, ...args: unknown[]) {
    see(args[0]);
    return Reflect.apply(original, this, args);
  });
  return () => void Reflect.set(prototype, method, original);
}
