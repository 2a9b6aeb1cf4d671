import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import type { ServiceEvent } from '@muster/contract';
import type { RequestOp } from '@muster/kv';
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

test('callers can tell a deletion from an expiry, and learn of an instance that is back outside their filter', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  const at = (id: string) => `/v1/services/orders/instances/${id}`;
  for (const id of ['a', 'b', 'c']) await server.ask(at(id), putJson({ zone: 'a' }));
  const watcher = await Watcher.open(server.port);
  t.after(() => watcher.ws.close());
  watcher.send({ t: 'sub', id: 'x', sel: { service: { name: 'orders', zone: 'a', calls: true } } });
  await watcher.find('subd');
  const headers = { 'if-match': (await server.ask(at('a'))).headers.get('etag') as string };
  assert.equal((await server.ask(at('a'), { method: 'DELETE', headers })).status, 204);
  await server.ask(at('b'), { method: 'DELETE' });
  await server.ask(at('a'), putJson({ zone: 'b' }));
  const seen = [];
  while (seen.length < 5) {
    const [event] = (await watcher.find('ev')).events as readonly ServiceEvent[];
    seen.push(
      event?.type === 'put' ? event.instance.status : `${event?.id} ${event?.filtered ? 'filtered' : 'gone'}`,
    );
  }
  assert.deepEqual(seen, ['draining', 'a gone', 'draining', 'b gone', 'a filtered']);
});

test('a filtered view loses an instance that one revision moves into the filter and deletes', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  await server.ask('/v1/services/orders/instances/a', putJson({ zone: 'b' }));
  const key = utf8('/muster/default/services/orders/a');
  const [stored] = (await server.api.range({ key })).kvs;
  const value = utf8(utf8Text(stored?.value as Uint8Array).replace('"b"', '"a"'));
  const watcher = await Watcher.open(server.port);
  t.after(() => watcher.ws.close());
  const sel = { service: { name: 'orders', zone: 'a' } };
  for (const coalesce of [{}, { coalesce: 'key' }]) {
    watcher.send({ t: 'sub', id: coalesce.coalesce ?? 'each', sel, ...coalesce });
    await watcher.find('subd');
  }
  const txn = (...success: RequestOp[]) => ({ compare: [], success, failure: [] });
  await server.api.txn(
    txn(
      { type: 'txn', txn: txn({ type: 'put', put: { key, value } }) },
      { type: 'txn', txn: txn({ type: 'deleteRange', deleteRange: { key } }) },
    ),
  );
  const seen = [await watcher.find('ev'), await watcher.find('ev')].map(({ id, events }) => {
    const told = (events as readonly ServiceEvent[]).map(({ type, prev }) => `${type} after ${prev?.zone}`);
    return `${id}: ${told.join(', ')}`;
  });
  assert.deepEqual(seen.sort(), ['each: put after undefined, delete after a', 'key: delete after a']);
});
