/** Queues of locks and elections where the store fails, is compacted, or one lease stands for two callers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { expectMarks, ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import { StoreApi } from '../../test/store-api.ts';
import type { EtcdCallOptions } from '../api/call.ts';
import type { EtcdApi } from '../api/etcd-api.ts';
import type { TxnRequest } from '../api/types.ts';
import { workOf } from '../state-machine/command-work.ts';
import { createConcurrency } from './concurrency.ts';

const name = utf8('my');

function made() {
  const clock = new ManualClock();
  const api = new StoreApi(clock);
  const iterations = async (count = 6): Promise<void> => {
    for (let i = 0; i < count; i++) {
      clock.advance(1);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const keys = async (): Promise<string[]> => {
    const { kvs } = await api.range({ key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]) });
    return kvs.map((kv) => utf8Text(kv.key));
  };
  return { api, iterations, keys };
}

/** The store with one call in the place of its own. */
function withCall<K extends keyof EtcdApi>(api: StoreApi, call: K, instead: EtcdApi[K]): EtcdApi {
  return new Proxy(api as EtcdApi, {
    get(target, property) {
      if (property === call) return instead;
      const value = Reflect.get(target, property) as unknown;
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

test('who gives up while the cluster is between leaders leaves nothing behind', async (t) => {
  expectMarks(t, 'kv: leaving-a-queue-tried-again');
  const { api, iterations, keys } = made();
  for (const id of [1n, 2n]) await api.leaseGrant({ id, ttlSeconds: 60 });
  let failures = 0;
  const { lock } = bound(
    withCall(api, 'txn', (request) => {
      if (failures === 0) return api.txn(request);
      failures--;
      return Promise.reject(new KvError('LEADER_CHANGED'));
    }),
  );
  await lock({ name, lease: 1n });
  const gone = new AbortController();
  const waiting = lock({ name, lease: 2n }, { signal: gone.signal });
  const outcome = assert.rejects(waiting, { code: 'CANCELED' });
  await iterations();
  failures = 2;
  gone.abort();
  await iterations();
  await outcome;
  assert.deepEqual([failures, await keys()], [0, ['my/1']]);
});

test('a caller that gives up does not take the lock that another call of its lease was given', async (t) => {
  expectMarks(t, 'kv: entry-of-a-shared-lease-left');
  const { api, iterations, keys } = made();
  for (const id of [1n, 2n]) await api.leaseGrant({ id, ttlSeconds: 60 });
  const { lock, unlock } = bound(api);
  const { key } = await lock({ name, lease: 1n });
  const first = lock({ name, lease: 2n });
  await iterations();
  const gone = new AbortController();
  const other = bound(api);
  const second = assert.rejects(other.lock({ name, lease: 2n }, { signal: gone.signal }), {
    code: 'CANCELED',
  });
  await iterations();
  // Before the abort has removed its entry, the entry has come first.
  gone.abort();
  await unlock({ key });
  await iterations();
  await second;
  assert.equal(utf8Text((await first).key), 'my/2');
  assert.deepEqual(await keys(), ['my/2']);
});

test('a second try with the same lease keeps what the first gives up', async (t) => {
  expectMarks(t, 'kv: queue-entered-while-the-entry-is-removed');
  const { api, iterations, keys } = made();
  await api.leaseGrant({ id: 1n, ttlSeconds: 60 });
  // Later and later: before the first has written, while it takes its key back, and after.
  for (let wait = 0; wait < 8; wait++) {
    let steps = 0;
    const slow = withCall(api, 'txn', async (request) => {
      await iterations(1);
      const result = await api.txn(request);
      await iterations(1);
      steps++;
      return result;
    });
    const { lock, unlock } = bound(slow);
    const gone = new AbortController();
    const first = assert.rejects(lock({ name, lease: 1n }, { signal: gone.signal }), { code: 'CANCELED' });
    gone.abort();
    await iterations(wait);
    const { key } = await lock({ name, lease: 1n });
    await first;
    await iterations();
    assert.deepEqual(await keys(), ['my/1'], `after ${wait} iterations, ${steps} steps`);
    await unlock({ key });
  }
});

test('who had left when his key was written, and is heard of only then, does not hold', async () => {
  const { api, iterations, keys } = made();
  await api.leaseGrant({ id: 1n, ttlSeconds: 60 });
  const clock = new ManualClock();
  const gone = new AbortController();
  const call = createConcurrency(api, clock).lock({ name, lease: 1n }, { signal: gone.signal });
  const over = assert.rejects(call, { code: 'CANCELED' });
  await iterations();
  assert.deepEqual(await keys(), ['my/1']);
  gone.abort();
  clock.runDeferred();
  await iterations();
  await over;
  assert.deepEqual(await keys(), []);
});

test('an entry stays for those who wait for it, and goes with the last of them', async () => {
  const { api, iterations, keys } = made();
  for (const id of [1n, 2n]) await api.leaseGrant({ id, ttlSeconds: 60 });
  const { lock } = bound(api);
  await lock({ name, lease: 1n });
  const calls = [new AbortController(), new AbortController(), new AbortController()].map((gone) => ({
    gone,
    over: assert.rejects(lock({ name, lease: 2n }, { signal: gone.signal }), { code: 'CANCELED' }),
  }));
  await iterations();
  for (const [i, { gone, over }] of calls.entries()) {
    assert.deepEqual(await keys(), ['my/1', 'my/2'], `${i} have given up`);
    gone.abort();
    await iterations();
    await over;
  }
  assert.deepEqual(await keys(), ['my/1']);
});

test('a key that is written after its call has failed goes again, unless a later call holds it', async (t) => {
  expectMarks(t, 'kv: entry-in-a-queue-taken-unnoticed');
  const { api, iterations, keys } = made();
  await api.leaseGrant({ id: 1n, ttlSeconds: 60 });
  let write: (() => Promise<void>) | undefined;
  const { lock } = bound(
    withCall(api, 'txn', async (request, options) => {
      if (write !== undefined) return api.txn(request);
      write = async () => options?.onLateApply?.(await api.txn(request));
      throw new KvError('TIMEOUT');
    }),
  );
  await assert.rejects(lock({ name, lease: 1n }), { code: 'TIMEOUT' });
  await write?.();
  await iterations();
  assert.deepEqual(await keys(), []);
  const again = write;
  await lock({ name, lease: 1n });
  await again?.();
  await iterations();
  assert.deepEqual(await keys(), ['my/1']);
});

test('who observes an election sees its first leader although a compaction came in between', async (t) => {
  expectMarks(t, 'kv: first-leader-lost-to-compaction');
  const { api, iterations } = made();
  let compacted = false;
  const recipes = createConcurrency(
    withCall(api, 'range', async (request) => {
      const result = await api.range(request);
      if (!compacted) {
        compacted = true;
        for (const key of ['x', 'y', 'z']) await api.put({ key: utf8(key), value: utf8('') });
        await api.compact({ revision: 4 });
      }
      return result;
    }),
  );
  const seen = recipes.observe({ name })[Symbol.asyncIterator]();
  const next = seen.next();
  await iterations();
  await api.leaseGrant({ id: 1n, ttlSeconds: 60 });
  await recipes.campaign({ name, lease: 1n, value: utf8('me') });
  await iterations();
  const { value } = await next;
  assert.equal(utf8Text(value.kv.value), 'me');
  await seen.return?.();
});

/** Contenders wait behind a holder. Their store passes each transaction through `gate`, which may throw or wait. */
async function crowd(count: number) {
  const { api, iterations, keys } = made();
  const clock = new ManualClock();
  const store = { gate: async (_request: TxnRequest, _options?: EtcdCallOptions): Promise<void> => {} };
  const recipes = createConcurrency(
    withCall(api, 'txn', (request, options) => store.gate(request, options).then(() => api.txn(request))),
    clock,
  );
  const gone = Array.from({ length: count + 1 }, () => new AbortController());
  for (const [i, { signal }] of gone.entries()) {
    const { id } = await api.leaseGrant({ id: BigInt(i + 1), ttlSeconds: 600 });
    recipes.lock({ name, lease: id }, { signal }).catch(() => {});
  }
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 100) {
      clock.advance(100);
      await iterations(1);
    }
  };
  await pass(500);
  const leave = (from = 1, to = gone.length): void => {
    for (const each of gone.slice(from, to)) each.abort();
  };
  return { store, leave, pass, keys };
}

test('waiters that leave together do not overload the store with their removals', async () => {
  const { store, leave, pass, keys } = await crowd(400);
  let running = 0;
  let most = 0;
  store.gate = async () => {
    most = Math.max(most, ++running);
    await new Promise((resolve) => setImmediate(resolve));
    running--;
  };
  leave();
  await pass(1000);
  assert.deepEqual([most, await keys()], [256, ['my/1']]);
});

test("a waiter's removal compares no range, which a member would scan and then apply alone", async () => {
  const { store, leave, pass, keys } = await crowd(2);
  const reads: unknown[] = [];
  store.gate = async (txn) => void reads.push(...workOf({ type: 'txn', txn }).reads);
  leave();
  await pass(500);
  assert.deepEqual([reads.length, await keys()], [0, ['my/1']]);
});

for (const [seconds, left] of [
  [20, ['my/1']],
  [31, ['my/1', 'my/2']],
] as const) {
  test(`a removal is repeated for half a minute, here while the store refuses for ${seconds} s`, async () => {
    const { store, leave, pass, keys } = await crowd(1);
    const { gate } = store;
    store.gate = () => Promise.reject(new KvError('TOO_MANY_REQUESTS'));
    leave();
    await pass(seconds * 1000);
    store.gate = gate;
    await pass(5000);
    assert.deepEqual(await keys(), left);
  });
}

test('a waiter that leaves stops its scan of the queue', async () => {
  const { store, leave, pass } = await crowd(2);
  const scans: (EtcdCallOptions | undefined)[] = [];
  store.gate = async ({ compare }, options) => {
    if (compare.length === 0) await new Promise(() => scans.push(options));
  };
  leave(1, 2);
  await pass(500);
  leave(2);
  assert.deepEqual(
    scans.map((options) => options?.signal?.aborted),
    [true],
  );
});

function bound(api: EtcdApi) {
  const recipes = createConcurrency(api);
  return { lock: recipes.lock.bind(recipes), unlock: recipes.unlock.bind(recipes) };
}

for (const recipe of ['lock', 'campaign'] as const) {
  /** A waiter gives up at a member whose removal is held back, and the holder may release the lock meanwhile. */
  async function withLateRemoval(isReleased = true) {
    const { api, iterations, keys } = made();
    for (const id of [1n, 2n]) await api.leaseGrant({ id, ttlSeconds: 60 });
    const request = { name, lease: 2n, value: utf8('v') };
    const { key } = await createConcurrency(api).lock({ name, lease: 1n });
    const gone = new AbortController();
    const delay = Promise.withResolvers<void>();
    const slow = withCall(api, 'txn', async (txn) => {
      if (gone.signal.aborted) await delay.promise;
      return api.txn(txn);
    });
    const waiting = createConcurrency(slow)[recipe](request, { signal: gone.signal });
    const canceled = assert.rejects(waiting, { code: 'CANCELED' });
    await iterations();
    gone.abort();
    if (isReleased) await api.deleteRange({ key });
    const remove = (): Promise<void> => {
      delay.resolve();
      return canceled;
    };
    return { api, iterations, keys, request, remove };
  }

  test(`a late removal does not take what a retry through another member holds: ${recipe}`, async () => {
    const { api, keys, request, remove } = await withLateRemoval();
    await createConcurrency(api)[recipe](request);
    await remove();
    assert.deepEqual(await keys(), ['my/2']);
  });

  test(`a late removal takes a key that was written again but still waits: ${recipe}`, async () => {
    const { api, keys, request, remove } = await withLateRemoval(false);
    await api.put({ key: utf8('my/2'), value: request.value, lease: 2n });
    await remove();
    assert.deepEqual(await keys(), ['my/1']);
  });

  test(`a retry queues again if the removal comes just before it reports the key as held: ${recipe}`, async () => {
    const { api, keys, request, remove } = await withLateRemoval();
    const overtaken = withCall(api, 'txn', (txn) => api.txn(txn).finally(remove));
    await createConcurrency(overtaken)[recipe]({ ...request, value: utf8('another') });
    assert.deepEqual(await keys(), ['my/2']);
  });

  test(`a waiting retry queues again after the removal: ${recipe}`, async () => {
    const { api, iterations, keys, request, remove } = await withLateRemoval(false);
    const retry = createConcurrency(api)[recipe](request);
    await iterations();
    await remove();
    await iterations();
    assert.deepEqual(await keys(), ['my/1', 'my/2']);
    await api.leaseRevoke({ id: 1n });
    await iterations();
    await retry;
  });

  test(`a waiting retry is told when its lease ends: ${recipe}`, async () => {
    const { api, iterations, request } = await withLateRemoval(false);
    const retry = assert.rejects(createConcurrency(api)[recipe](request), { code: 'SESSION_EXPIRED' });
    await iterations();
    await api.leaseRevoke({ id: 2n });
    await iterations();
    await retry;
  });
}

test('refused calls that overlap do not keep the key of a caller that gave up', async () => {
  const { api, iterations, keys } = made();
  for (const id of [1n, 2n]) await api.leaseGrant({ id, ttlSeconds: 60 });
  const refusals: (() => void)[] = [];
  const { lock } = bound(
    withCall(api, 'txn', (request, options) => {
      if (options?.token === undefined) return api.txn(request);
      return new Promise((_, reject) => refusals.push(() => reject(new KvError('INVALID_AUTH_TOKEN'))));
    }),
  );
  const intruder = () => void lock({ name, lease: 2n }, { token: 'forged' }).catch(() => {});
  await lock({ name, lease: 1n });
  const gone = new AbortController();
  const outcome = assert.rejects(lock({ name, lease: 2n }, { signal: gone.signal }), { code: 'CANCELED' });
  await iterations();
  intruder();
  gone.abort();
  for (let i = 0; i < 3; i++) {
    await iterations();
    intruder();
    await iterations();
    refusals.shift()?.();
  }
  await outcome;
  assert.deepEqual(await keys(), ['my/1']);
});
