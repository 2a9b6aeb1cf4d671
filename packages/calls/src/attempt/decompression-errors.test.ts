import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isCorrupt } from './decompression-errors.ts';

test("the body of a replaced `fetch` that is no stream of Node's causes no unhandled rejection", async () => {
  assert.equal(await isCorrupt(Promise.resolve({ body: {} } as Response)), false);
});
