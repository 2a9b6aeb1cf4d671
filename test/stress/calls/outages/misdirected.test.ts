/** Another service has the port of an instance that has died. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type RequestListener, request as requestWithNode } from 'node:http';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { request } from 'undici';
import { WebSocketServer } from 'ws';
import { until } from '../../../support/until.ts';
import { count, kill, portOf, rig, vanish } from '../../../system/calls/outages/rig.ts';

const ORDERS = 'http://orders.muster/';

/** `orders/dead` stays registered at the port of `billing`. */
async function inherited(t: TestContext, name = 'billing', namespace = 'default') {
  const world = await rig(t);
  const seen: string[] = [];
  const answer: RequestListener = (asked, response) => response.end(`${seen.push(`${asked.url}`)}`);
  const heir = await world.instance('heir', { name, answer, by: world.client({ namespace }) });
  await world.rest('PUT', 'dead', { url: `http://127.0.0.1:${heir.port}`, weight: 1000 });
  return { ...world, heir, seen };
}

const measure: RequestListener = async (asked, response) =>
  response.end(`${(await text(asked)).length} bytes`);

for (const [what, name, namespace] of [
  ['another service', 'billing', 'default'],
  ['the same service of another namespace', 'orders', 'staging'],
]) {
  test(`${what} gets no call, and the call goes to an instance that lives`, async (t) => {
    const { instance, client, seen } = await inherited(t, name, namespace);
    await instance('alive', { answer: measure });
    for (const size of [10, 1_000_000]) {
      const view = await client().services.discover('orders');
      const post = () => view.fetch('/', { method: 'POST', body: 'x'.repeat(size) });
      assert.deepEqual(await count(20, post, 5), { [`${size} bytes`]: 20 });
      await until(() => view.explain().instances.every(({ inFlight }) => inFlight === 0));
      assert.match(view.explain().instances[1]?.why ?? '', /^left out after it was not at its address/);
    }
    const { body } = await request(ORDERS, { dispatcher: client().dispatcher, method: 'POST', body: 'abc' });
    assert.equal(await body.text(), '3 bytes');
    assert.deepEqual(seen, []);
  });
}

test('a WebSocket does not reach another service', async (t) => {
  const { instance, client, heir } = await inherited(t);
  for (const [id, { server }] of Object.entries({ heir, alive: await instance('alive') }))
    new WebSocketServer({ server }).on('connection', (peer) => peer.send(id, () => peer.close()));
  const socket = new WebSocket('ws://orders.muster/', { dispatcher: client().dispatcher } as never);
  assert.equal((await once(socket, 'message'))[0].data, 'alive');
});

test('without another instance, the error names the server that refused', async (t) => {
  const { client } = await inherited(t);
  const message = /the server at http:\/\/127.0.0.1:\d+, where dead was, is not registered as orders/;
  await assert.rejects(client().fetch(ORDERS), { code: 'NO_INSTANCE', message });
});

test('an expired instance is dropped when another service takes its port', async (t) => {
  const { instance, client, relayed, cut } = await rig(t);
  const { server, port } = await instance('a', { by: relayed, ttl: '2s' });
  const view = await client().services.discover('orders');
  cut();
  await until(() => /kept as a suspect/.test(view.explain().instances[0]?.why ?? ''));
  kill(server);
  await instance('heir', { name: 'billing', at: port });
  assert.deepEqual(await count(3, () => view.fetch('/')), { NO_INSTANCE: 3 });
  assert.deepEqual(view.explain().instances, []);
});

test("a program that takes a killed instance's port gets no call, although the instance is still listed", async (t) => {
  const { instance, client, listen } = await rig(t);
  const { server, port } = await instance('a', { ttl: '10m' });
  const muster = client();
  const [init, seen] = [{ method: 'POST', headers: { authorization: 'Bearer secret' } }, [] as unknown[]];
  const pay = () => muster.fetch(ORDERS, { ...init, body: 'card' });
  const payWithAgent = () =>
    new Promise<string>((resolve, reject) =>
      requestWithNode(ORDERS, { ...init, agent: muster.agent }, (response) => resolve(text(response)))
        .on('error', reject)
        .end('card'),
    );
  // The server's connections are that of the calls, and that on which it has confirmed.
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  assert.deepEqual(await count(1, pay), { a: 1 });
  await until(() => sockets.filter(({ bytesWritten }) => bytesWritten > 0).length === 2);
  assert.deepEqual(await count(1, pay), { a: 1 });

  await vanish(server);
  const stranger = await listen(({ headers }, response) => response.end(`${seen.push(headers)}`), port);
  let questions = 0;
  stranger.on('connection', () => questions++);
  await instance('unrelated', { name: 'billing' });
  const waiting = [count(1, pay), payWithAgent()];
  await until(() => questions > 0);
  await instance('b');
  assert.deepEqual(await Promise.all(waiting), [{ b: 1 }, 'b']);
  assert.deepEqual(seen, []);
});

test('the next server of the same service at that port gets calls while the registry is away', async (t) => {
  const { instance, client, listen, relayed, relayUrl, cut } = await rig(t);
  const { server, port } = await instance('a', { ttl: '10m' });
  const muster = client({ endpoints: relayUrl });
  assert.deepEqual(await count(3, () => muster.fetch(ORDERS)), { a: 3 });
  cut();
  await vanish(server);
  const next = await listen((_, response) => response.end('next'), port);
  relayed.services.register({ name: 'orders', server: next, shutdown: false }).catch(() => {});
  assert.deepEqual(await count(3, () => muster.fetch(ORDERS)), { next: 3 });
});

test('one server answers to all its names', async (t) => {
  const { instance, client } = await rig(t);
  const { server, port } = await instance('a');
  const muster = client();
  await muster.services.register({ name: 'carts', server, shutdown: false });
  await muster.services.register({ name: 'stock', url: `http://localhost:${port}`, shutdown: false });
  for (const name of ['orders', 'carts', 'stock'])
    assert.deepEqual(await count(1, () => muster.fetch(`http://${name}.muster/`)), { a: 1 });
});

test('a proxy may pass all headers of a call on to another service', async (t) => {
  const { instance, client, listen, rest } = await rig(t);
  const muster = client();
  const { port } = await instance('b', { name: 'billing' });
  const proxy = await listen(async ({ url, headers }, response) => {
    const { body } = await (url === '/by-name'
      ? request('http://billing.muster/', { headers, dispatcher: muster.dispatcher })
      : request(`http://127.0.0.1:${port}/`, {
          headers: url === '/same-host' ? headers : { ...headers, host: 'b' },
        }));
    body.pipe(response);
  });
  await rest('PUT', 'proxy', { url: `http://127.0.0.1:${portOf(proxy)}` });
  for (const path of ['by-name', 'same-host', 'other-host'])
    assert.deepEqual(await count(1, () => muster.fetch(ORDERS + path)), { b: 1 }, path);
});

test("an application's own 421 is a response like any other", async (t) => {
  const { instance, client } = await rig(t);
  let requests = 0;
  for (const id of ['a', 'b'])
    await instance(id, { answer: (_, response) => response.writeHead(421).end(`${++requests}`) });
  const { statusCode, body } = await request(ORDERS, { dispatcher: client().dispatcher, method: 'POST' });
  assert.deepEqual([statusCode, await body.text()], [421, '1']);
});
