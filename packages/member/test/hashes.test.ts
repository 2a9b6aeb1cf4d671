import assert from 'node:assert/strict';
import { test } from 'node:test';
import { put, SimCluster } from './sim-cluster.ts';

test('a burst of hashes opens few views at a time, and another address does not wait for all of it', async (t) => {
  const cluster = new SimCluster(1, 91);
  const leader = await cluster.elect();
  await cluster.wait(put(leader, 'a', '1'));
  const { engine } = leader.disk;
  const view = engine.view.bind(engine);
  let [open, most] = [0, 0];
  t.mock.method(engine, 'view', (done: Parameters<typeof view>[0]) => {
    most = Math.max(most, ++open);
    cluster.clock.schedule(1, () => {
      open--;
      view(done);
    });
  });
  const finished: string[] = [];
  const from = (address: string) => ({ caller: { address, connection: {}, over: false } });
  const flood = Array.from({ length: 50 }, () => [
    leader.api.hashKv({ revision: 0 }, from('flood')).then(() => finished.push('flood')),
    leader.api.hash(from('flood')).then(() => finished.push('flood')),
  ]);
  const other = leader.api.hashKv({ revision: 0 }, from('other')).then(() => finished.push('other'));
  await cluster.wait(Promise.all([...flood.flat(), other]));
  assert.equal(most, 2);
  assert.ok(finished.indexOf('other') < 6, `it came after ${finished.indexOf('other')} others`);
});
