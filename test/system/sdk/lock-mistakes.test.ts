import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { serveV1 } from '../../../packages/gateway/test/v1-harness.ts';
import { LockManager } from '../../../packages/sdk/src/locks/lock-manager.ts';
import { LockStore } from '../../../packages/sdk/src/locks/lock-store.ts';
import { type Client, connect, type Lock, type LockOptions } from '../../../packages/sdk/src/node/index.ts';
import { until } from '../../support/until.ts';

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

/** Runs `interrupt` once, after the next lock has been acquired and before its function is called. */
function beforeNextRun(t: TestContext, interrupt: (lock: Lock) => unknown): void {
  const { acquire } = LockManager.prototype;
  async function interrupted(this: LockManager, ...given: Parameters<typeof acquire>) {
    const lock = await acquire.apply(this, given);
    await interrupt(lock);
    return lock;
  }
  t.mock.method(LockManager.prototype, 'acquire', interrupted, { times: 1 });
}

test('a function is not called with a lock that is already lost', async (t) => {
  const registry = await serveV1();
  t.after(() => registry.stop());
  await using muster = connect({ endpoints: `127.0.0.1:${registry.port}` });
  const { now } = Date;
  let sleptMs = 0;
  t.mock.method(Date, 'now', () => now() + sleptMs);
  const suspend = () => (sleptMs += 60_000);
  const aborted: boolean[] = [];
  const run = ({ signal }: Lock) => aborted.push(signal.aborted);
  for (const call of [
    () => muster.lock('a', run),
    () => muster.semaphore('b', { places: 1 }, run),
    () => muster.leader('c', run),
  ]) {
    beforeNextRun(t, suspend);
    await call();
  }
  assert.deepEqual(aborted, [false, false, false], 'each call acquires its lock again');

  beforeNextRun(t, async (lock) => {
    suspend();
    await lock.release();
    await muster.lock('d');
  });
  const unreached = () => assert.fail('the function was called');
  // The suspension has used up `wait`, so the call rejects long before the signal fires.
  const limits = { wait: '50s', signal: AbortSignal.timeout(20_000) } as const;
  await assert.rejects(muster.lock('d', limits, unreached), { code: 'LOCKED' });

  beforeNextRun(t, () => muster.close());
  await assert.rejects(muster.lock('e', unreached), { code: 'CLOSED' });
});

test('a call whose lease ends before it joins the queue tries again with a new lease', async (t) => {
  const registry = await serveV1();
  t.after(() => registry.stop());
  const endpoints = `http://127.0.0.1:${registry.port}`;
  await using muster = connect({ endpoints });
  const { enter } = LockStore.prototype;
  async function tooLate(this: LockStore, ...given: Parameters<typeof enter>) {
    const revoked = await fetch(`${endpoints}/v1/leases/${given[0].leaseId}`, { method: 'DELETE' });
    assert.ok(revoked.ok, await revoked.text());
    return enter.apply(this, given);
  }
  t.mock.method(LockStore.prototype, 'enter', tooLate, { times: 1 });
  assert.equal(await muster.lock('a', ({ signal }) => signal.aborted), false);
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

test('a lock that an etcd client holds with a negative lease id is taken', async (t) => {
  const registry = await serveV1();
  t.after(() => registry.stop());
  await using muster = connect({ endpoints: `127.0.0.1:${registry.port}` });
  await registry.api.leaseGrant({ id: -26n, ttlSeconds: 60 });
  await muster.kv.put('job/-1a', 'other', { lease: 'ffffffffffffffe6' });
  assert.equal((await muster.getHolder('job'))?.value, 'other');
  await assert.rejects(muster.lock('job', { wait: '200ms' }), { code: 'LOCKED' });
});

test("a late copy of a holder's request to queue does not close the semaphore", async (t) => {
  const registry = await serveV1();
  t.after(() => registry.stop());
  await using muster = connect({ endpoints: `127.0.0.1:${registry.port}` });
  const enter = t.mock.method(LockStore.prototype, 'enter');
  await using _first = await muster.semaphore('s', { places: 2 });
  const [call] = enter.mock.calls;
  assert.ok(call);
  await (call.this as LockStore).enter(call.arguments[0], {});
  await using other = connect({ endpoints: `127.0.0.1:${registry.port}` });
  await using second = await other.semaphore('s', { places: 2, wait: 0 });
  assert.equal(second.place, 1);
});

test('plain keys do not block a lock whose name ends like the places of a semaphore', async (t) => {
  const registry = await serveV1();
  t.after(() => registry.stop());
  await using muster = connect({ endpoints: `127.0.0.1:${registry.port}` });
  await muster.kv.put('maps/places/paris', '');
  assert.equal(await muster.lock('maps/places', { wait: 0 }, () => 'held'), 'held');
});

test('locks and semaphores whose names look like the keys of each other stay apart', async (t) => {
  const registry = await serveV1();
  t.after(() => registry.stop());
  await using muster = connect({ endpoints: `127.0.0.1:${registry.port}` });
  const names = ['s', 's/', 's/places', 's/places/0', 's/queue', 's/place=', 's/place=0', 's/queue='];
  const lock = (name: string) => muster.lock(name, { wait: 0 });
  const semaphore = (name: string) => muster.semaphore(name, { places: 1, wait: 0 });
  for (const kinds of [
    [semaphore, lock],
    [lock, semaphore],
  ]) {
    const held: Lock[] = [];
    for (const take of kinds) for (const name of names) held.push(await take(name));
    for (const take of kinds) for (const name of names) await assert.rejects(take(name), { code: 'LOCKED' });
    await Promise.all(held.map((one) => one.release()));
    await until(async () => (await muster.kv.list('s/')).items.length === 0);
  }
  await semaphore('s');
  for (const name of names) assert.equal(await muster.getHolder(name), null);
});
