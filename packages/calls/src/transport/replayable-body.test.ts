import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REPLAY_BYTES_MAX, ReplayableBody } from './replayable-body.ts';

const LARGE = REPLAY_BYTES_MAX + 1;

/** A body whose chunks have these sizes. */
function createBody(...sizes: (number | Promise<number>)[]): ReplayableBody {
  async function* chunks() {
    for (const size of sizes) yield new Uint8Array(await size);
  }
  return new ReplayableBody(chunks() as never);
}

const getReader = (body: unknown) => (body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();

async function readSizes(body: unknown): Promise<number[]> {
  const sizes = [];
  for await (const { length } of body as AsyncIterable<Uint8Array>) sizes.push(length);
  return sizes;
}

test('a retry sends the whole body, even if the body outgrows the recording while the retry connects', async () => {
  const late = Promise.withResolvers<number>();
  const body = createBody(1, late.promise, 3);
  const first = getReader(body.forAttempt());
  await first.next();
  const pending = first.next();
  assert.equal(body.isWhole, true);
  const second = body.forAttempt();
  late.resolve(LARGE);
  await pending;
  await first.return?.();
  assert.deepEqual(await readSizes(second), [1, LARGE, 3]);
});

test('a retry sends the whole body, even if the response begins during the replay', async () => {
  const body = createBody(1, 2, 3);
  const first = getReader(body.forAttempt());
  await first.next();
  await first.next();
  const second = body.forAttempt();
  body.release();
  await first.return?.();
  assert.deepEqual(await readSizes(second), [1, 2, 3]);
});

test('a body beyond the limit is sent whole, but only once', async () => {
  const body = createBody(1, LARGE, 3);
  assert.deepEqual(await readSizes(body.forAttempt()), [1, LARGE, 3]);
  assert.equal(body.isWhole, false);
});

test('a body that can be read twice is whole without a recording', () => {
  for (const body of [new ArrayBuffer(1), new Blob(['a']), new FormData()])
    assert.equal(new ReplayableBody(body as never).isWhole, true);
});
