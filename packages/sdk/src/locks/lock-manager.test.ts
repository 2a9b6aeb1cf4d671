import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Prng, sleep } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type Answer, FakeTransport, settle } from '../../test/fake-transport.ts';
import { Endpoints } from '../transport/endpoints.ts';
import { RestClient } from '../transport/rest-client.ts';
import type { Lock } from './lock-attempt.ts';
import { LockManager, type LockManagerOptions } from './lock-manager.ts';
import { LockStore } from './lock-store.ts';
import { createLocks } from './locks.ts';

function setup() {
  const clock = new ManualClock();
  const prng = new Prng(1);
  const transport = new FakeTransport();
  const endpoints = new Endpoints(['a:1', 'b:1', 'c:1'], clock, prng);
  const restClient = new RestClient({ endpoints, transport, clock, prng, headers: {} });
  const warnings: string[] = [];
  const manager = new LockManager({
    kv: {} as LockManagerOptions['kv'],
    watch: () => assert.fail('no socket is needed'),
    restClient,
    clock,
    prng,
    randomId: () => 1n,
    logger: { info() {}, warn: (line) => warnings.push(line) },
    self: 'test',
    whileBusy: () => () => {},
  });
  transport.respond = () => ({ status: 201, body: { grantedTtl: 15 } });
  return { clock, transport, manager, warnings };
}

/** Holds a lock through member `a`, and then freezes the given members. */
async function holding(t: TestContext, frozen: string, work: (clock: ManualClock) => Promise<void>) {
  t.mock.method(LockStore.prototype, 'enter', async () => ({ createRevision: 2, isAlone: true }));
  const { clock, transport, manager, warnings } = setup();
  void manager.hold({ name: 'job' }, () => work(clock));
  await settle();
  let isRevoked = false;
  transport.respond = ({ url, method }) => {
    if (frozen.includes(new URL(url).hostname)) return Promise.withResolvers<Answer>().promise;
    isRevoked ||= method === 'DELETE';
    return { status: 204 };
  };
  /** Returns what is known at the moment at which the process would exit. */
  const close = async () => {
    let known: { isRevoked: boolean; warnings: string[] } | undefined;
    void manager.close().then(() => (known = { isRevoked, warnings: [...warnings] }));
    for (await settle(); !known; await settle()) clock.advance(100);
    return known;
  };
  return { manager, close };
}

test('closing releases a lock past frozen members, also if its function takes most of its time', async (t) => {
  for (const frozen of ['a', 'ab', 'ac']) {
    for (const workMs of [100, 2_900]) {
      const { close } = await holding(t, frozen, (clock) => sleep(clock, workMs));
      assert.deepEqual(await close(), { isRevoked: true, warnings: [] }, `${frozen}, ${workMs} ms`);
    }
  }
});

test('a signal during the closing waits for the release too', async (t) => {
  const { manager, close } = await holding(t, 'a', (clock) => sleep(clock, 100));
  void manager.close();
  assert.equal((await close()).isRevoked, true);
});

test('a lock that could not be released is reported', async (t) => {
  const unreachable = await holding(t, 'abc', (clock) => sleep(clock, 100));
  assert.deepEqual((await unreachable.close()).warnings, [
    'Muster: the lock job was not released, so others may have to wait for its ttl of 15 s: no member answered within 3 s',
  ]);
  const stubborn = await holding(t, '', () => Promise.withResolvers<void>().promise);
  const { isRevoked, warnings } = await stubborn.close();
  assert.equal(isRevoked, false);
  assert.match(warnings.join(), /^Muster: the lock job was not released.*: its function .* `signal`/);
});

test('closing just as the lease for a lock arrives does not wait for the holder of that lock', async (t) => {
  t.mock.method(LockStore.prototype, 'enter', () => Promise.withResolvers<never>().promise);
  for (let steps = 0; steps < 60; steps++) {
    const { manager } = setup();
    const ended: string[] = [];
    manager.hold({ name: 'job' }).catch((error) => ended.push(error.code));
    for (let i = 0; i < steps; i++) await Promise.resolve();
    void manager.close().then(() => ended.push('done'));
    await settle();
    assert.deepEqual(ended.sort(), ['CLOSED', 'done'], `after ${steps} steps`);
  }
});

test('a lock that is deleted just after its acquisition is not reported a second late', async (t) => {
  t.mock.method(LockStore.prototype, 'enter', async () => ({ createRevision: 2, isAlone: true }));
  const watched = t.mock.method(LockStore.prototype, 'untilDeleted', async () => {});
  const { clock, manager } = setup();
  await manager.hold({ name: 'brief' }, () => {});
  const { signal } = await manager.acquire({ name: 'job' });
  clock.advance(20);
  await settle();
  assert.equal(signal.reason?.code, 'LOCK_LOST');
  assert.equal(watched.mock.callCount(), 1, 'a lock that is released at once needs no watch');
});

test('a holder whose watch was refused still learns that its key is deleted', async (t) => {
  t.mock.method(LockStore.prototype, 'enter', async () => ({ createRevision: 2, isAlone: true }));
  const watched = t.mock.method(LockStore.prototype, 'untilDeleted', async () => {});
  watched.mock.mockImplementationOnce(() => Promise.reject(new Error('refused')));
  const { clock, manager } = setup();
  const { signal } = await manager.acquire({ name: 'job' });
  for (let ticks = 0; ticks < 2; ticks++, await settle()) clock.advance(1_000);
  assert.equal(signal.reason?.code, 'LOCK_LOST');
});

type Work = (world: ReturnType<typeof setup>, lock: Lock) => unknown;

/** Does `work` under a lock whose renewals get no answer, and returns how the call has ended. */
async function endOfLock(t: TestContext, work: Work): Promise<string> {
  t.mock.method(LockStore.prototype, 'enter', async () => ({ createRevision: 2, isAlone: true }));
  const world = setup();
  const call = createLocks(world.manager).lock('job', async (lock) => {
    world.transport.respond = ({ method }) =>
      method === 'DELETE' ? { status: 204 } : Promise.withResolvers<Answer>().promise;
    await work(world, lock);
    return 'done';
  });
  return call.catch((error) => error.code ?? error.message);
}

test('a call fails if its lock was lost before its function returned', async (t) => {
  const deleted = t.mock.method(
    LockStore.prototype,
    'untilDeleted',
    () => Promise.withResolvers<void>().promise,
  );
  const outlastTtl: Work = ({ clock }) => clock.advance(16_000);
  assert.equal(await endOfLock(t, outlastTtl), 'LOCK_LOST');

  const outlastClosing: Work = ({ clock, manager }) => {
    void manager.close();
    clock.advance(16_000);
  };
  assert.equal(await endOfLock(t, outlastClosing), 'LOCK_LOST');

  deleted.mock.mockImplementation(async () => {});
  const awaitDeletion: Work = ({ clock }) => {
    clock.advance(20);
    return settle();
  };
  assert.equal(await endOfLock(t, awaitDeletion), 'LOCK_LOST');
});

test('a call keeps its result if the lock was given up in time, and always its own error', async (t) => {
  t.mock.method(LockStore.prototype, 'untilDeleted', () => Promise.withResolvers<void>().promise);
  const releaseEarly: Work = async ({ clock }, lock) => {
    await lock.release();
    clock.advance(16_000);
  };
  assert.equal(await endOfLock(t, releaseEarly), 'done');
  assert.equal(await endOfLock(t, ({ manager }) => void manager.close()), 'done');

  const failLate: Work = ({ clock }) => {
    clock.advance(16_000);
    throw new Error('its own');
  };
  assert.equal(await endOfLock(t, failLate), 'its own');
});

test('a candidate for leader outlasts a full store', async (t) => {
  t.mock.method(LockStore.prototype, 'enter', async () => ({ createRevision: 2, isAlone: true }));
  const { clock, transport, manager, warnings } = setup();
  const withRoom = transport.respond;
  transport.respond = () => ({ status: 507, body: { code: 'NO_SPACE', detail: 'full', retryable: false } });
  const led = createLocks(manager)
    .leader('job', () => 'led')
    .catch((error) => error.code);
  await settle();
  transport.respond = withRoom;
  clock.advance(1000);
  assert.equal(await led, 'led');
  assert.match(warnings.join(), /cannot join the election yet.*full/);
});

test('a call that is aborted at once leaves the lock to the next', async (t) => {
  t.mock.method(LockStore.prototype, 'enter', async () => ({ createRevision: 2, isAlone: true }));
  const { manager } = setup();
  const stop = new AbortController();
  const aborted = manager.acquire({ name: 'job', signal: stop.signal });
  stop.abort();
  await assert.rejects(aborted, { code: 'ABORTED' });
  let isHeld = false;
  void manager.acquire({ name: 'job' }).then(() => (isHeld = true));
  await settle();
  assert.equal(isHeld, true);
});

test('a lock and a leader refuse a number as a time, and send nothing', async () => {
  const { transport, manager } = setup();
  const locks = createLocks(manager);
  const bare = 6000 as 0;
  await assert.rejects(locks.lock('job', { ttl: bare }), /ttl: expected a time with its unit/);
  await assert.rejects(locks.lock('job', { wait: bare }), /wait: expected a time with its unit/);
  await assert.rejects(
    locks.leader('job', { ttl: bare }, () => {}),
    /ttl: expected a time with its unit/,
  );
  assert.deepEqual(transport.requests, []);
});
