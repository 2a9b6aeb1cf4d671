import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance, InstancePut } from '@muster/contract';
import { SimCluster } from '../../../member/test/sim-cluster.ts';
import { startRecording } from '../../test/recording-server.ts';
import { measureCapacity } from './capacity.ts';

test('an instance without an address is no capacity, and the time of its start is no uptime', async () => {
  const cluster = new SimCluster(1, 1);
  const { registry } = startRecording(await cluster.elect(), cluster.prng, {});
  const name = { ns: 'default', service: 'api' };
  const call = { internal: true };
  const register = (id: string, fields: InstancePut) =>
    cluster.wait(registry.register({ ...name, id }, { version: '2', ttl: 3600, ...fields }, call));

  await register('old', { version: '1', url: 'http://10.0.0.1' });
  await register('crashed', { status: 'down' });
  await register('slow', { status: 'starting' });
  await cluster.run(60_000);
  await register('slow', { url: 'http://10.0.0.2' });
  await cluster.run(5000);
  await register('slow', { url: 'http://10.0.0.2', health: 'passing' });

  const { listing } = await cluster.wait(registry.listInstances(name, call));
  const instances = listing.entries.map(({ value }) => value);
  const { warm, percent, uptimeSeconds } = measureCapacity('2', instances, registry.context.clock.wallMs());
  assert.deepEqual([warm, percent, Math.round(uptimeSeconds)], [1, 50, 5]);
});

test('the oldest and the newest instance each have their uptime', () => {
  const startAt = (seconds: number) =>
    ({
      version: '2',
      url: 'http://10.0.0.1',
      status: 'up',
      health: 'passing',
      weight: 1,
      servingSince: new Date(seconds * 1000).toISOString(),
    }) as Instance;

  const { uptimeSeconds, newestUptimeSeconds } = measureCapacity('2', [40, 97, 70].map(startAt), 100_000);
  assert.deepEqual([uptimeSeconds, newestUptimeSeconds], [60, 3]);
});
