import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import type { EtcdApi } from '@muster/kv';
import { countParses, nested } from '../../../test/parses.ts';
import { GOOD, tokenApi } from '../../../test/token-api.ts';
import { serveV1, Watcher } from '../../../test/v1-harness.ts';

test('a frame of very many levels is refused without being parsed', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  const watcher = await Watcher.open(server.port);
  const parses = countParses(t, '[[');
  watcher.send(`{"t":"sub","id":"a","sel":${nested(30_000)}}`);
  assert.match(String((await watcher.next('err')).problem.detail), /levels/);
  assert.equal(parses(), 0);
});

test('an auth frame before the welcome applies only to the frames after it', async (t) => {
  const welcome = Promise.withResolvers<void>();
  const wrap = (store: EtcdApi): EtcdApi => {
    const api = tokenApi(store);
    const status: EtcdApi['status'] = (options) => welcome.promise.then(() => api.status(options));
    return new Proxy(api, { get: (of, name) => (name === 'status' ? status : Reflect.get(of, name)) });
  };
  const server = await serveV1({ wrap });
  t.after(() => server.stop());
  const watcher = new Watcher(server.port, [`bearer.${GOOD}`]);
  await once(watcher.ws, 'open');
  watcher.send({ t: 'hello', v: 1 });
  watcher.send({ t: 'sub', id: 'before', sel: { kv: { prefix: 'x' } } });
  watcher.send({ t: 'auth', token: 'wrong.9' });
  watcher.send({ t: 'sub', id: 'after', sel: { kv: { prefix: 'x' } } });
  // The pong shows that the server has read the frames before it.
  watcher.ws.ping();
  await once(watcher.ws, 'pong');
  welcome.resolve();
  await watcher.next('welcome');
  while (watcher.frames.length < 3) await once(watcher.ws, 'message');
  const told = watcher.frames.slice(1).map((frame) => `${frame.t} ${'id' in frame ? frame.id : ''}`);
  assert.deepEqual(told.sort(), ['end after', 'subd before']);
});
