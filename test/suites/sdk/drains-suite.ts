/** Instances that leave wait for those who call them. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, connect } from '@muster/sdk';
import { stressTimeLimit } from '../../support/stress.ts';
import { names, startCaller, stopCallers } from './callers.ts';
import { assertAllSeen, getDrainLimitMs, type StartCluster, type TestCluster } from './cluster.ts';

export function drainsSuite(startCluster: StartCluster): void {
  let cluster: TestCluster;
  let muster: Client;

  before(async () => {
    cluster = await startCluster(3);
    muster = connect({ endpoints: cluster.losesServer ? cluster.endpoints : cluster.endpoints.slice(0, 1) });
  });
  after(async () => {
    await stopCallers();
    await muster?.close();
    await cluster?.close();
  });

  const register = (name: string) => muster.services.register({ name, url: 'http://a/', shutdown: false });

  /** Connected to another server than the instance that it calls, unless that server may be dead. */
  const caller = (service: string, name: string, member = 1) =>
    startCaller(service, name, cluster.endpoints[cluster.losesServer ? 0 : member] as string);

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
    stressTimeLimit(tookMs, getDrainLimitMs(cluster));
  });
}
