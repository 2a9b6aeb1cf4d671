import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serveV1 } from '../../../gateway/test/v1-harness.ts';
import { type Client, connect, type LockOptions } from './index.ts';

test('a call that waits for a lock of its own client says so', async (t) => {
  const registry = await serveV1();
  t.after(() => registry.stop());
  const nested: Record<string, (muster: Client) => Promise<unknown>> = {
    'the lock a': (muster) => muster.lock('a', () => muster.lock('a', () => 1)),
    'the lock b': (muster) => muster.leader('b', () => muster.leader('b', () => 1)),
    'a place of c': (muster) =>
      muster.semaphore('c', { places: 1 }, () => muster.semaphore('c', { places: 1 }, () => 1)),
  };
  const heard = Object.entries(nested).map(async ([what, call]) => {
    const warned = Promise.withResolvers<string>();
    const muster = connect({
      endpoints: `127.0.0.1:${registry.port}`,
      logger: { info() {}, warn: warned.resolve },
    });
    const ended = call(muster).catch(() => {});
    const expected = new RegExp(`waiting for ${what} for [34] s, and this same client holds it.*\`wait\``);
    assert.match(await warned.promise, expected);
    await muster.close();
    await ended;
  });
  await Promise.all(heard);
});

test('what stands in another place than it should is refused, not left out', async () => {
  await using muster = connect({ endpoints: '127.0.0.1:1' });
  const { lock, leader, semaphore } = muster as unknown as Record<
    'lock' | 'leader' | 'semaphore',
    (...given: unknown[]) => Promise<unknown>
  >;
  const wait: LockOptions = { wait: 0 };
  await assert.rejects(
    lock('a', () => 1, wait),
    /expected lock\(name, \{ … \}, function\)/,
  );
  await assert.rejects(
    lock('a', '5s', () => 1),
    /expected lock\(name/,
  );
  await assert.rejects(
    semaphore('a', 3, () => 1),
    /expected semaphore\(name/,
  );
  await assert.rejects(
    leader('a', () => 1, {}),
    /expected leader\(name/,
  );
  await assert.rejects(leader('a'), /leader a: expected a function to run while it leads/);
});
