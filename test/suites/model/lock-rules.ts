/** A time in which a client may rightly have believed that it held a lock. */
export type Hold = {
  readonly client: number;
  readonly from: number;
  readonly to: number;
  /** Create revision of the lock's key: it fences off who held before. */
  readonly token: number;
};

/** A write that the token let through, by the revision that it made. */
export type FencedWrite = { readonly revision: number; readonly token: number };

/** What is wrong, in words: two holders at one time, tokens that do not grow, or one that wrote after a later one. */
export function checkLock(holds: readonly Hold[], writes: readonly FencedWrite[]): string[] {
  const wrong: string[] = [];
  for (const [one, next] of pairs(holds.toSorted((a, b) => a.from - b.from))) {
    const words = `${JSON.stringify(one)} and ${JSON.stringify(next)}`;
    if (next.from < one.to) wrong.push(`two held it at one time: ${words}`);
    if (next.token <= one.token) wrong.push(`fencing tokens do not grow: ${words}`);
  }
  for (const [one, next] of pairs(writes.toSorted((a, b) => a.revision - b.revision))) {
    if (next.token >= one.token) continue;
    wrong.push(`an older token wrote after a newer one: ${JSON.stringify([one, next])}`);
  }
  return wrong;
}

function pairs<T>(items: readonly T[]): [T, T][] {
  return items.slice(1).map((item, i) => [items[i] as T, item]);
}
