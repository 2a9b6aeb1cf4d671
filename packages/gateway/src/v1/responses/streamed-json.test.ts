import assert from 'node:assert/strict';
import { test } from 'node:test';
import { json, putJson, testV1 } from '../../../test/v1-harness.ts';
import { jsonParts, lazy } from './streamed-json.ts';

test('a body in parts is the text that JSON.stringify gives', () => {
  const bodies = [
    { a: 1, b: [], c: {}, d: [{ e: null }, 'é"\n', [true]], f: undefined, g: [1, 2, 3] },
    [],
    { items: Array.from({ length: 5000 }, (_, i) => ({ i, text: 'x'.repeat(i % 50) })) },
  ];
  for (const body of bodies) assert.equal([...jsonParts(body)].join(''), JSON.stringify(body));
  const made = { items: [1, 2].map((i) => lazy(() => ({ i }))) };
  assert.equal([...jsonParts(made)].join(''), '{"items":[{"i":1},{"i":2}]}');
});

test('long answers come whole: pages, batches, deletes and instances', async () => {
  const { ask } = testV1();
  const value = 'x'.repeat(100_000);
  for (const key of ['a', 'b', 'c']) await ask(`/v1/kv/long%2F${key}`, { method: 'PUT', body: value });
  for (const path of ['/v1/kv?prefix=long/', '/v1/kv?prefix=long/&sort=value']) {
    const { items } = await json<{ items: { value: string }[] }>(ask(path));
    assert.deepEqual(
      items.map((item) => item.value === value),
      [true, true, true],
    );
  }
  const ops = [{ get: { prefix: 'long/' } }];
  const { results } = await json<{ results: { get: { items: unknown[] } }[] }>(
    ask('/v1/batch', putJson({ ops }, 'POST')),
  );
  assert.equal(results[0]?.get.items.length, 3);
  const metadata = { text: 'y'.repeat(4000) };
  for (let i = 0; i < 30; i++) {
    const instance = { address: '10.0.0.1', port: 80, ttl: '60s', metadata };
    await ask(`/v1/services/long/instances/i${i}`, putJson(instance));
  }
  const { instances } = await json<{ instances: { metadata: object }[] }>(ask('/v1/services/long/instances'));
  assert.equal(instances.length, 30);
  assert.deepEqual(instances[0]?.metadata, metadata);
  const deleted = await json<{ deleted: number; prev: unknown[] }>(
    ask('/v1/kv?prefix=long/&prev=true', { method: 'DELETE' }),
  );
  assert.deepEqual([deleted.deleted, deleted.prev.length], [3, 3]);
});

test('others are served while a long answer is written', async () => {
  const { ask, v1 } = testV1();
  for (let i = 0; i < 40; i++) await ask(`/v1/kv/many%2F${i}`, { method: 'PUT', body: 'x'.repeat(100_000) });
  const { body } = await v1.app.request('http://test/v1/kv?prefix=many/&sort=value');
  let ticks = 0;
  const ticker = setInterval(() => ticks++, 0);
  let bytes = 0;
  let most = 0;
  for await (const part of body as unknown as AsyncIterable<Uint8Array>) {
    bytes += part.length;
    most = Math.max(most, part.length);
  }
  clearInterval(ticker);
  assert.ok(bytes > 4_000_000 && most < 300_000, `${bytes} bytes, ${most} at a time`);
  assert.ok(ticks >= 3, `${ticks} ticks`);
});

test('a part of very many short values is short', () => {
  const [first] = jsonParts(Array(50_000).fill([]));
  assert.ok((first as string).length < 5000);
});
