import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { tokenApi } from '../../../gateway/test/token-api.ts';
import { serveV1, type TestServer } from '../../../gateway/test/v1-harness.ts';
import { createWatchClient } from '../modular/watch-client.ts';
import { connect } from '../node/connect.ts';
import { configs, deregisterInstance, listEvents, overrideInstance, send } from './index.ts';

let server: TestServer;
before(async () => {
  server = await serveV1();
});
after(() => server.stop());

const toUrl = ({ port }: { readonly port: number }) => `http://127.0.0.1:${port}`;

test("an operator overrides and removes another's instance", async () => {
  await using operator = connect({ endpoints: toUrl(server), namespace: 'shop' });
  const path = '/v1/services/orders/instances/a';
  await send(operator, { method: 'PUT', path, body: { url: 'http://10.0.0.1/', ttl: '5m' } });
  const instance = { service: 'orders', id: 'a' };
  const { body: drained } = await send(operator, overrideInstance(instance, { status: 'draining' }));
  assert.equal(drained.override?.status, 'draining');
  await assert.rejects(send(operator, deregisterInstance({ ...instance, ns: 'other' })), { status: 404 });
  const { status, body } = await send(operator, deregisterInstance(instance));
  assert.deepEqual([status, body], [204, undefined]);
});

test('a 304 is an answer, text stays text, and a client without HTTP is refused', async () => {
  await using client = connect({ endpoints: toUrl(server) });
  const etag = (await send(client, { path: '/v1/services' })).header('etag') ?? '';
  assert.equal(
    (await send(client, { path: '/v1/services', headers: { 'if-none-match': etag } })).status,
    304,
  );
  await client.kv.put('greeting', 'hello');
  assert.equal((await send(client, { path: '/v1/kv/greeting' })).body, 'hello');
  await using watcher = createWatchClient({ endpoints: toUrl(server) });
  await assert.rejects(send(watcher as never, listEvents()), /expected a client from connect\(\)/);
});

test("a request carries the client's token, and another after a refusal", async (t) => {
  const guarded = await serveV1({ wrap: (api) => tokenApi(api, new Map()) });
  t.after(() => guarded.stop());
  const tokens = ['stale.1', 'good.1'];
  await using client = connect({
    endpoints: toUrl(guarded),
    auth: { token: () => tokens.shift() ?? 'none' },
  });
  assert.equal((await send(client, { path: '/v1/kv' }, { retry: false })).status, 200);
  assert.deepEqual(tokens, []);
});

test('a read is repeated after a broken connection, but neither a write nor a call with retry: false', async (t) => {
  let requests = 0;
  const flaky = createServer((request, response) =>
    ++requests % 2 === 1 ? request.socket.destroy() : response.writeHead(204).end(),
  );
  await once(flaky.listen(0, '127.0.0.1'), 'listening');
  t.after(() => flaky.close());
  await using client = connect({ endpoints: toUrl(flaky.address() as AddressInfo) });
  await send(client, listEvents());
  assert.equal(requests, 2);
  requests = 0;
  await assert.rejects(send(client, listEvents(), { retry: false }), {
    code: 'CONNECTION_LOST',
    ambiguous: false,
  });
  assert.equal(requests, 1);
  requests = 0;
  await assert.rejects(send(client, deregisterInstance({ service: 's', id: 'a' })), { ambiguous: true });
  assert.equal(requests, 1);
});

for (const [type, body] of [
  ['text/html', '<html>hi</html>'],
  ['text/plain', 'OK'],
  ['text/plain', ''],
] as const)
  test(`another server's ${type} "${body}" is neither a value nor a success`, async (t) => {
    const other = createServer((_request, response) => response.setHeader('content-type', type).end(body));
    await once(other.listen(0, '127.0.0.1'), 'listening');
    t.after(() => other.close());
    await using client = connect({ endpoints: toUrl(other.address() as AddressInfo) });
    const refusal = { code: 'BAD_RESPONSE', message: /not as a member/ };
    await assert.rejects(send(client, configs.get({ name: 'orders' })), refusal);
    await assert.rejects(send(client, listEvents()), refusal);
    await assert.rejects(send(client, deregisterInstance({ service: 's', id: 'a' })), refusal);
  });
