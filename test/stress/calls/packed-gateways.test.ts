import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { describeOnPackedGateways, skip, startPackedGateways } from '../../interop/sdk/packed-gateways.ts';
import { callsFailingSuite } from '../../suites/sdk/calls-failing-suite.ts';
import { callsSuite } from '../../suites/sdk/calls-suite.ts';
import { assertAllSeen } from '../../suites/sdk/cluster.ts';
import { grpcNamesSuite } from '../../suites/sdk/grpc-names-suite.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

test('no call fails while instances come and drain, and one gateway and the leader are killed', {
  skip,
}, async (t) => {
  const cluster = await startPackedGateways();
  t.after(() => cluster.close());
  await using muster = connect({ endpoints: cluster.endpoints });
  const register = (id: number) => {
    const server = createServer((_, response) => response.end(String(id))).listen(0, '127.0.0.1');
    t.after(() => server.close());
    return muster.services.register({ name: 'orders', id: String(id), server, ttl: '60s', shutdown: false });
  };
  const call = async () =>
    Number(await (await muster.fetch('http://orders.muster/', { method: 'POST' })).text());
  let id = 0;
  let serving = await register(id);
  const replace = async () => {
    const former = serving;
    serving = await register(++id);
    await until(async () => (await call()) === id);
    return former.drain({ waitForObservers: true, timeout: '30s' });
  };
  assertAllSeen(cluster, await replace());

  let isOver = false;
  const repeat = async (work: () => Promise<unknown>) => {
    while (!isOver) await work();
  };
  await Promise.all([repeat(call), repeat(replace), cluster.killOneOfEach().finally(() => (isOver = true))]);
  assertAllSeen(cluster, await replace());
  for (let i = 0; i < 10; i++) assert.equal(await call(), id);
});

describeOnPackedGateways('calls by name', callsSuite);
if (IS_STRESS) {
  describeOnPackedGateways('failing calls', callsFailingSuite);
  describeOnPackedGateways('gRPC calls', grpcNamesSuite);
}
