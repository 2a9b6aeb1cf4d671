import type { TestContext } from 'node:test';

/** Returns a function that counts the calls of `JSON.parse` from now on whose text contains `mark`. */
export function countParses(t: TestContext, mark: string): () => number {
  const { mock } = t.mock.method(JSON, 'parse');
  return () => mock.calls.filter((call) => String(call.arguments[0]).includes(mark)).length;
}

export const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
