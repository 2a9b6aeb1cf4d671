/** A browser has six connections to a host, and the views need some. */
const PARALLEL_REQUESTS = 3;

/** Works like `map`, for a function that makes requests. After a rejection it begins no further item. */
export async function mapInParallel<T, R>(items: readonly T[], map: (item: T) => Promise<R>): Promise<R[]> {
  const queue = [...items.entries()];
  const results: R[] = [];
  const work = async (): Promise<void> => {
    for (let next = queue.shift(); next; next = queue.shift()) {
      const [at, item] = next;
      results[at] = await map(item);
    }
  };

  try {
    await Promise.all(Array.from({ length: PARALLEL_REQUESTS }, work));
    return results;
  } finally {
    queue.length = 0;
  }
}
