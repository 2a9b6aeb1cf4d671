/** Trials of configurations with workers, canaries, logins and etcd. `test/system/configs/harm.test.ts` has the usual cases. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Instance } from '@muster/contract';
import { asRoot } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../support/access.ts';
import type { Child } from '../../support/child.ts';
import { listPageSizes } from '../../support/config-commands.ts';
import { createTrials, PAGE_SIZES } from '../../support/config-trials.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';
import { enableAuth } from '../../support/users.ts';

const ETCD = goProgram('etcd-3.7.5');
const FAILS = /calls to orders\S* fail more often/;

async function startMember(t: TestContext) {
  const muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
  t.after(() => muster.close());
  return muster.endpoints[0] as string;
}

test("a value is rolled back with which a worker's own calls fail", async (t) => {
  const trials = createTrials(t, [await startMember(t)]);
  await trials.start({ service: 'orders', count: 1, perSecond: 0 });
  await trials.start({ service: 'worker', count: 2, perSecond: 0 });

  await trials.set('worker', 20, '--every=3s');
  assert.match(
    await trials.expectRollback('worker', PAGE_SIZES.misdials),
    /calls from worker-\d fail more often: .* to nobody/,
  );
});

test('a value is rolled back from an instance that expires', async (t) => {
  const url = await startMember(t);
  const trials = createTrials(t, [url]);
  const { children } = await trials.start({ service: 'orders', count: 1, perSecond: 0 });

  const reason = trials.expectRollback('orders', 20);
  await until(() => listPageSizes(children[0] as Child).includes(20));
  // The instance registers again at once, and the judge may not have seen it with the value before.
  await until(async () => {
    const { leaseId } = (await (
      await fetch(`${url}/v1/services/orders/instances/orders-1`)
    ).json()) as Instance;
    await fetch(`${url}/v1/leases/${leaseId}`, { method: 'DELETE' });
    return listPageSizes(children[0] as Child).at(-1) === 10;
  });
  assert.match(await reason, /orders-1 has (expired|registered anew)/);
});

test("a canary of code is not blamed for a value's errors", async (t) => {
  const url = await startMember(t);
  const trials = createTrials(t, [url]);
  await trials.start({ service: 'orders', count: 2, version: '1', config: 'unchanged' });
  await trials.start({ service: 'orders', count: 2, version: '2', perSecond: 0 });
  const started = await trials.run(['rollout', 'start', 'orders', '2', '--steps=50', '--every=10m']);
  assert.equal(started.status, 0, started.stderr);

  assert.match(await trials.expectRollback('orders', PAGE_SIZES.fails), FAILS);
  const canary = (await (await fetch(`${url}/v1/services/orders/rollout`)).json()) as {
    state: string;
    canary: { errors: number };
  };
  assert.deepEqual([canary.state, canary.canary.errors], ['running', 0]);
});

test("with logins on, a declared caller's reports roll a value back", async (t) => {
  const url = await startMember(t);
  await enableAuth(url, 'pw');
  for (const name of ['orders', 'web']) await asRoot(url, 'auth/user/add', { name, password: 'pw' });
  await applyAccess(
    url,
    { services: { orders: { config: ['orders'] }, web: { calls: ['orders'] } } },
    '--user=root:pw',
  );

  const trials = createTrials(t, [url], '--user=root:pw');
  // An instance's own count might prove the harm first.
  const env = { REPORT_TRAFFIC: 'false' };
  await trials.start({ service: 'orders', count: 3, env, users: { instance: 'orders', caller: 'web' } });
  await until(async () => assert.match((await trials.run(['service', 'traffic', 'orders'])).stdout, /200×/));
  assert.match(
    await trials.expectRollback('orders', PAGE_SIZES.fails),
    /fail more often: POST \/items from web/,
  );
});

test('in front of etcd, the callers of either gateway roll a value back', { skip: !ETCD }, async (t) => {
  const etcd = await startEtcd(ETCD as string);
  t.after(() => etcd.stop());
  const gateways = (await freePorts(2)).map((port) => makeGateway(port, [etcd.url]));
  t.after(() => Promise.all(gateways.map((gateway) => gateway.stop('SIGKILL'))));
  await Promise.all(gateways.map((gateway) => gateway.start()));

  for (const [at, { url }] of gateways.entries()) {
    const trials = createTrials(t, [url]);
    await trials.start({ service: `orders${at}`, count: 3 });
    assert.match(await trials.expectRollback(`orders${at}`, PAGE_SIZES.fails), FAILS);
  }
});
