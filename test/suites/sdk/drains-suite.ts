/** Instances that leave wait for those who call them. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, connect } from '@muster/sdk';
import { stressTimeLimit } from '../../support/stress.ts';
import { names, startCaller, stopCallers } from './callers.ts';
import { assertAllSeen, type StartCluster, type TestCluster } from './cluster.ts';

export function drainsSuite(startCluster: StartCluster): void {
  let cluster: TestCluster;
  let muster: Client;

  before(async () => {
    cluster = await startCluster(3);
    muster = connect({ endpoints: cluster.isGateways ? cluster.endpoints : cluster.endpoints.slice(0, 1) });
  });
  after(async () => {
    await stopCallers();
    await muster?.close();
    await cluster?.close();
  });

  const register = (name: string) => muster.services.register({ name, url: 'http://a/', shutdown: false });

  /** Connected to another member than the instance that it calls, but to the same gateway. */
  const caller = (service: string, name: string, member = 1) =>
    startCaller(service, name, cluster.endpoints[cluster.isGateways ? 0 : member] as string);

  test("the key for Go's resolver returns when an operator undoes a drain", { timeout: 60_000 }, async () => {
    const instance = {
      name: 'quotes',
      id: 'q1',
      url: 'http://a/',
      etcdNaming: true,
      shutdown: false,
    } as const;
    await muster.services.register(instance);
    const base = `${cluster.endpoints[0]}/v1`;
    const decide = (status: string | null) =>
      fetch(`${base}/services/quotes/instances/q1`, {
        method: 'PATCH',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ status }),
      });
    await decide('draining');
    const drained = await fetch(`${base}/kv/quotes/q1`);
    assert.equal(drained.status, 404);
    await decide(null);
    const since = drained.headers.get('x-store-cursor');
    assert.equal((await fetch(`${base}/kv/quotes/q1?since=${since}&wait=50s`)).status, 200);
  });

  test("the key for Go's resolver returns when somebody deletes it", { timeout: 20_000 }, async () => {
    const instance = {
      name: 'rates',
      id: 'r1',
      url: 'http://a/',
      etcdNaming: true,
      shutdown: false,
    } as const;
    await using registration = await muster.services.register(instance);
    const returns = async (key: string) => {
      const url = `${cluster.endpoints[0]}/v1/kv/${key}`;
      const deleted = await fetch(url, { method: 'DELETE' });
      assert.ok(deleted.ok);
      const since = deleted.headers.get('x-store-cursor');
      assert.equal((await fetch(`${url}?since=${since}&wait=10s`)).status, 200);
    };
    await returns('rates/r1');
    await returns('rates/r1');
    await registration.update({ etcdNaming: 'shop/rates' });
    await returns('shop/rates/r1');
  });

  test('a drain returns when a caller that stood still for three seconds has seen it', async () => {
    const registration = await register('orders');
    const [slow] = await Promise.all([caller('orders', 'slow'), caller('orders', 'fast', 2)]);
    slow.process.kill('SIGSTOP');
    const startedAt = performance.now();
    const drained = registration.drain({ waitForObservers: true, timeout: '20s' });
    await delay(3_000);
    assert.equal(registration.state, 'draining');
    slow.process.kill('SIGCONT');
    const report = await drained;
    const tookMs = performance.now() - startedAt;
    stressTimeLimit(tookMs, 6_000);
    assert.match(slow.output, /^draining$/m);
    assertAllSeen(cluster, report);
    assert.deepEqual(names(report), ['fast has seen it', 'slow has seen it']);
    assert.equal(registration.state, 'gone');
  });

  test('a drain tells at its deadline who has not seen it', async () => {
    const registration = await register('customers');
    const [frozen] = await Promise.all([caller('customers', 'frozen', 2), caller('customers', 'fast')]);
    frozen.process.kill('SIGSTOP');
    const report = await registration.drain({ waitForObservers: true, timeout: '1s' });
    assert.deepEqual([report.allSeen, report.seen, report.waiting], [false, 1, 1]);
    assert.deepEqual(names(report), ['fast has seen it', 'frozen has not seen it']);
  });

  test('a drain takes an instant where all callers are awake', async (t) => {
    const registration = await register('invoices');
    await Promise.all([caller('invoices', 'a', 0), caller('invoices', 'b'), caller('invoices', 'c', 2)]);
    const startedAt = performance.now();
    const report = await registration.drain({ waitForObservers: true });
    const tookMs = performance.now() - startedAt;
    t.diagnostic(`${Math.round(tookMs)} ms`);
    assertAllSeen(cluster, report);
    assert.equal(report.seen, 3);
    stressTimeLimit(tookMs, 1_000);
  });
}
