/** A drain is finished only when nobody calls the instance any more. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import type { ObserverList } from '@muster/contract';
import { putRules, send } from '@muster/sdk/admin';
import { runMusterctl } from '../../suites/musterctl-routing-suite.ts';
import { callRest } from '../../support/reports.ts';
import { count, keysOf, kill, rig } from '../../system/calls/outages/rig.ts';

async function startOrders(t: TestContext) {
  const world = await rig(t);
  const caller = world.client();
  return {
    ...world,
    caller,
    call: (init?: RequestInit) => caller.fetch('http://orders.muster/', init),
    drain: (timeout: string) =>
      runMusterctl(world.member.clientUrl, `service drain orders a --timeout ${timeout}`),
    readObservers: () =>
      callRest<ObserverList>(`${world.member.clientUrl}/v1/services/orders/observers?wait=5s`),
  };
}

describe('a drain', { concurrency: 2 }, () => {
  test('is not finished while the other instances are unreachable, and is once one works', async (t) => {
    const { instance, call, drain, readObservers } = await startOrders(t);
    await instance('a', { ttl: '5m' });
    kill((await instance('b', { ttl: '5m' })).server);
    assert.deepEqual(await count(40, call), { a: 40 });

    await assert.rejects(drain('2s'), {
      code: 1,
      stderr: /is not finished: 1 caller still calls a, because no other instance works/,
    });
    const { allSeen, waiting, stillCalled } = await readObservers();
    assert.deepEqual([allSeen, waiting], [false, 0]);
    assert.deepEqual(stillCalled, [{ instance: 'a', reason: 'last resort', callers: 1 }]);

    await instance('c', { ttl: '5m' });
    await drain('1m');
    assert.deepEqual(keysOf(await count(40, call)), ['c']);
  });

  test('is not finished while a caller picks the only instance', async (t) => {
    const { instance, caller, drain } = await startOrders(t);
    await instance('a', { ttl: '5m' });
    assert.equal((await caller.services.discover('orders')).pick().id, 'a');
    await assert.rejects(drain('2s'), {
      code: 1,
      stderr: /1 caller still calls a, because no other instance works/,
    });
  });

  test('is not finished while sessions stay with the instance', async (t) => {
    const { instance, caller, call, drain } = await startOrders(t);
    await send(caller, putRules({ service: 'orders' }, { routes: [], affinity: { header: 'x-session' } }));
    await instance('a', {
      ttl: '5m',
      answer: (_, response) => response.setHeader('x-session', '7').end('a'),
    });
    const session = (await call()).headers.get('x-session') as string;
    await instance('b', { ttl: '5m' });

    let isDraining = true;
    const refused = assert
      .rejects(drain('2s'), { code: 1, stderr: /1 caller still calls a, because sessions stay with it/ })
      .finally(() => (isDraining = false));
    while (isDraining) assert.equal(await (await call({ headers: { 'x-session': session } })).text(), 'a');
    await refused;
  });
});
