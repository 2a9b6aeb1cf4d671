/** What the registry and `ctl` say of workers, jobs and crash loops. The entries are written as a supervisor writes them. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { InstancePut } from '@muster/contract';
import { connect } from '@muster/sdk';
import { deregisterInstance, listEvents, putInstance, send } from '@muster/sdk/admin';
import { runMusterctl } from '../../suites/musterctl-routing-suite.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

let cluster: MusterCluster;
let muster: ReturnType<typeof connect>;
let leaseId: string;
before(async () => {
  cluster = await startMuster(1);
  muster = connect({ endpoints: cluster.endpoints });
  leaseId = (await muster.leases.grant('10m')).id;
});
after(async () => {
  await muster?.close();
  await cluster?.close();
});

const ctl = (line: string) => runMusterctl(cluster.endpoints[0] as string, line);
const put = (service: string, id: string, fields: InstancePut) =>
  send(muster, putInstance({ service, id }, { ...fields, leaseId, ttl: 600 }));
const remove = (service: string, id: string) => send(muster, deregisterInstance({ service, id }));

async function readGauges(): Promise<string> {
  const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text();
  return metrics.match(/^muster_service_.*\n/gm)?.join('') ?? '';
}

const awaitGauge = (line: RegExp) => until(async () => assert.match(await readGauges(), line));

async function crashAndRestart(service: string): Promise<void> {
  await put(service, 'a', { status: 'starting' });
  await put(service, 'a', { status: 'down', healthReason: 'exited with 3' });
  await remove(service, 'a');
  await put(service, 'b', { status: 'starting' });
}

test('a start after a crash needs attention until the worker is running', async () => {
  await put('fresh', 'a', { status: 'starting' });
  await put('pair', 'steady', { status: 'up' });
  await crashAndRestart('pair');
  await crashAndRestart('worker');
  await put('leaving', 'a', { status: 'up' });
  await put('leaving', 'a', { status: 'down' });
  await put('leaving', 'a', { status: 'draining' });
  const states = await ctl('service status');
  assert.match(states, /^fresh, starting/m);
  assert.match(states, /^leaving, unavailable/m);
  assert.match(states, /^pair, degraded, .*exited with 3/m);
  assert.match(states, /^worker, unavailable, .*exited with 3/m);

  await put('worker', 'b', { status: 'up' });
  await put('worker', 'c', { status: 'starting' });
  assert.match(await ctl('service status'), /^worker, running, $/m);
  assert.match(await ctl('service status worker'), /^b, running/m);
  await awaitGauge(/^muster_service_healthy_instances.*"worker"} 1$/m);
});

test('a job that succeeds before it is up has left on purpose, and its earlier failure is forgotten', async () => {
  await crashAndRestart('job');
  await awaitGauge(/^muster_service_drained.*"job"} 0$/m);
  await remove('job', 'b');
  await awaitGauge(/^muster_service_drained.*"job"} 1$/m);

  await put('job', 'c', { status: 'starting' });
  assert.match(await ctl('service status'), /^job, starting/m);
});

test('a usual start makes two events', async () => {
  await put('api', 'a', { status: 'starting' });
  await put('api', 'a', { status: 'up', health: 'passing', url: 'http://10.0.0.1' });
  const { events } = (await send(muster, listEvents({ service: 'api' }))).body;
  assert.deepEqual(
    events.map(({ type, to }) => `${type} ${to}`),
    ['status up', 'registered starting'],
  );
});
