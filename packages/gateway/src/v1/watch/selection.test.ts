import assert from 'node:assert/strict';
import { test } from 'node:test';
import { putJson, serveV1, Watcher } from '../../../test/v1-harness.ts';

test('a filtered view that resumes at a compaction learns that an instance has left the filter', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  const register = (zone: string) => server.ask('/v1/services/orders/instances/a', putJson({ zone }));
  const from = (await register('a')).headers.get('x-store-cursor');
  const revision = Number((await register('b')).headers.get('x-store-revision'));
  await server.api.compact({ revision });
  await server.ask('/v1/services/orders/instances/b', putJson({ zone: 'a' }));
  const watcher = await Watcher.open(server.port);
  t.after(() => watcher.ws.close());
  watcher.send({ t: 'sub', id: 'x', sel: { service: { name: 'orders', zone: 'a' } }, from });
  const { events } = await watcher.find('ev');
  assert.deepEqual(events, [
    { type: 'delete', service: 'orders', id: 'a', modRevision: revision, filtered: true },
  ]);
});
