import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { Agent, createServer, get, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import os from 'node:os';
import { after, before, test } from 'node:test';
import { KvError } from '@muster/contract';
import { serveV1, type TestServer } from '../../../packages/gateway/test/v1-harness.ts';
import { type Client, connect, MusterError, textCodec } from '../../../packages/sdk/src/node/index.ts';
import { RestClient } from '../../../packages/sdk/src/transport/rest-client.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

let registry: TestServer;
let muster: Client;
before(async () => {
  registry = await serveV1({ deps: { queryPeers: async () => [] } });
  muster = connect({ endpoints: `127.0.0.1:${registry.port}` });
});
after(async () => {
  await muster?.close();
  await registry?.stop();
});

const portOf = (server: Server) => (server.address() as AddressInfo).port;
const hello = (_: IncomingMessage, response: ServerResponse) => response.end('hello');

test('a server says where it is reached, also when it listens later', async (t) => {
  const server = createServer(hello);
  const registered = muster.services.register({ name: 'late', server });
  server.listen(0);
  await registered;
  const late = await muster.services.discover('late');
  assert.equal(late.instances[0]?.url, `http://127.0.0.1:${portOf(server)}`);
  assert.equal(await (await late.fetch('/')).text(), 'hello');

  const local = createServer(hello).listen(0, '127.0.0.2');
  t.after(() => local.close());
  const named = { name: 'named', server: local, shutdown: false } as const;
  await using here = await muster.services.register(named);
  const view = await muster.services.discover('named');
  assert.equal(view.instances[0]?.url, `http://127.0.0.2:${portOf(local)}`);
  await here.close();
  await using there = await muster.services.register({ ...named, address: 'orders.internal' });
  await until(() => view.instances[0]?.id === there.id);
  assert.equal(view.instances[0]?.url, `http://orders.internal:${portOf(local)}`);

  await new Promise((resolve) => server.close(resolve));
  await until(() => late.all.length === 0);
});

test('who waits for a server to listen says so', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const lines: string[] = [];
  const logger = { info() {}, warn: (line: string) => lines.push(line) };
  await using client = connect({ endpoints: '127.0.0.1:1', logger });
  void client.services.register({ name: 'never', server: createServer() });
  t.mock.timers.tick(3_000);
  assert.deepEqual(lines, ['Muster: register("never") is waiting for its server to listen']);
});

test('what is no server, or listens on no port, is refused with what was expected', async (t) => {
  const register = (what: object) => muster.services.register({ name: 'odd', ...what });
  await assert.rejects(register({ server: () => {} }), /server: expected a server of node:http, such as/);
  const server = createServer().listen('\0muster-odd');
  t.after(() => server.close());
  await once(server, 'listening');
  await assert.rejects(
    register({ server }),
    /server: expected one that listens on a port, and this one is at/,
  );
  await assert.rejects(
    register({ url: 'http://a/', health: () => 'passing', check: { http: '/' } }),
    /not both/,
  );
});

test('a server that is closed answers what is in flight, and its callers see that it drains before', async () => {
  const server = createServer((request, response) => {
    if (request.url === '/slow') slow.push(response);
    else response.end('hello');
  }).listen(0, '127.0.0.1');
  const slow: ServerResponse[] = [];
  await muster.services.register({ name: 'busy', server });
  const view = await muster.services.discover('busy');
  const agent = new Agent({ keepAlive: true });
  const ask = async (path: string) => {
    const [answer] = (await once(get({ port: portOf(server), path, agent }), 'response')) as [
      IncomingMessage,
    ];
    return answer;
  };
  const kept = await ask('/');
  assert.equal(kept.headers.connection, 'keep-alive');
  kept.resume();
  const underWay = ask('/slow');
  await once(server, 'request');
  const statuses: string[] = [];
  view.on('change', ({ changed, removed }) => {
    for (const { after: now } of changed) statuses.push(now.status);
    for (const { reason } of removed) statuses.push(reason);
  });
  const closed = new Promise((resolve) => server.close(resolve));
  await until(() => statuses.length === 1);
  assert.deepEqual([server.listening, statuses], [true, ['draining']]);
  const last = await ask('/');
  assert.equal(last.headers.connection, 'close', 'who keeps a connection hears that it ends');
  last.resume();
  await until(() => !server.listening);
  assert.deepEqual(statuses, ['draining'], 'it is registered while it answers');
  slow[0]?.end('done');
  assert.equal((await underWay).statusCode, 200);
  (await underWay).resume();
  assert.equal(await closed, undefined);
  await until(() => statuses.length === 2);
  assert.deepEqual(statuses, ['draining', 'deregistered']);
  agent.destroy();
});

test('an instance is asked how it is, and nothing that it answers is a reason to fail', async () => {
  let answer: (response: ServerResponse) => void = (response) => response.writeHead(503).end();
  const server = createServer((request, response) => {
    assert.equal(request.url, '/healthz');
    answer(response);
  }).listen(0);
  const check = { http: '/healthz', interval: '10ms' } as const;
  await using _registration = await muster.services.register({ name: 'well', server, check });
  const view = await muster.services.discover('well');
  const is = (health: string) => until(() => view.all[0]?.health === health);
  assert.equal(view.all[0]?.health, 'critical', 'from the first moment on');
  answer = (response) => response.end();
  await is('passing');
  answer = (response) => response.writeHead(429).end();
  await is('warning');
  answer = (response) => response.destroy();
  await is('critical');
  answer = (response) => response.writeHead(204).end();
  await is('passing');
  answer = (response) => response.writeHead(500).end();
  await is('critical');
  await new Promise((resolve) => server.close(resolve));
});

test('what would be taken for something else is refused, and what was expected is said', async () => {
  const refused = async (options: object, message: RegExp) => {
    const given = { name: 'odd', url: 'http://127.0.0.1:1', ...options };
    await assert.rejects(muster.services.register(given), message);
  };
  const seconds = (option: string) =>
    new RegExp(`${option}: expected a time with its unit, such as '5ms' or '5s'; got 5`);
  await refused({ check: { http: '/h', interval: 5 } }, seconds('interval'));
  await refused({ check: { http: '/h', interval: 0 } }, /interval: expected a time such as '5s', got 0/);
  await refused({ health: () => 'passing', healthInterval: 5 }, seconds('healthInterval'));
  for (const option of ['drain', 'linger', 'finish'])
    await refused({ shutdown: { [option]: 5 } }, seconds(option));
  await refused({ check: '/h' }, /check: expected a check with members out of http, .*got "\/h"/);
  await refused({ tags: 'blue' }, /tags: expected a list such as \['blue'\].*, got "blue"/);
  await refused({ metadata: 'blue' }, /metadata: expected .* such as team=blue.*, got "blue"/);

  await using odd = await muster.services.register({ name: 'odd', url: 'http://127.0.0.1:1' });
  await assert.rejects(odd.update({ tags: 'blue' as unknown as string[] }), /tags: expected a list/);
  const from = 5 as unknown as string;
  assert.throws(() => muster.watch('app/', { from }), /expected a cursor from a watch, got 5/);
});

test('a key is not emptied by a value that is none', async () => {
  await muster.kv.put('kept', 'as it is');
  const nothing = undefined as unknown as string;
  await assert.rejects(muster.kv.put('kept', nothing), /value: expected text, bytes or JSON, got undefined/);
  const asText = { codec: textCodec };
  await assert.rejects(muster.kv.put('kept', null as unknown as string, asText), /got null/);
  await assert.rejects(muster.kv.txn({ then: [{ put: { key: 'kept', value: nothing } }] }), /then.0.put/);
  assert.equal((await muster.kv.get('kept'))?.value, 'as it is');
});

test('a server behind a port mapping registers the port that it is given', async (t) => {
  const server = createServer(hello).listen(0, '127.0.0.1');
  t.after(() => server.close());
  const mapped = { address: 'host.internal', port: 8080, shutdown: false } as const;
  await using _registration = await muster.services.register({ name: 'mapped', server, ...mapped });
  await using view = await muster.services.discover('mapped');
  assert.equal(view.instances[0]?.url, 'http://host.internal:8080');
});

test('a signal ends the wait for a server that never listens', async () => {
  const controller = new AbortController();
  const options = { name: 'never', server: createServer(), signal: controller.signal };
  const registered = muster.services.register(options);
  controller.abort();
  await assert.rejects(registered, { code: 'ABORTED' });
});

test('the health check uses IPv4 in a container that has no IPv6 loopback address', async (t) => {
  t.mock.method(os, 'networkInterfaces', () => ({ lo: [{ address: '127.0.0.1' }] }));
  const server = createServer(hello).listen(0);
  t.after(() => server.close());
  const checked = once(server, 'request');
  const options = { name: 'v4', server, check: { http: '/' }, shutdown: false } as const;
  await using _registration = await muster.services.register(options);
  const [request] = (await checked) as [IncomingMessage];
  assert.equal(request.headers.host, `127.0.0.1:${portOf(server)}`);
});

test('kv.update keeps the lease of the key', async () => {
  await using lease = await muster.leases.grant('60s');
  await muster.kv.put('session', 'one', { lease });
  const updated = await muster.kv.update('session', () => 'two');
  assert.equal(updated?.leaseId, lease.id);
  assert.deepEqual(await muster.kv.get('session'), updated);
});

test('a failed deregistration is reported without a logger too', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  await using client = connect({ endpoints: `127.0.0.1:${registry.port}` });
  const register = (id: string) => client.services.register({ name: 'stuck', id, url: 'http://a/' });
  await (await register('a')).close();
  const registration = await register('b');
  t.mock.method(RestClient.prototype, 'call', () => Promise.reject(new MusterError('BAD_REQUEST', 'no')));
  await registration.close();
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    ['Muster: stuck/b was not deregistered, its lease will end it after 15 s: no'],
  );
});

test('a drain does not give up on the callers of a member that is silent for a while', async (t) => {
  let asked = 0;
  const queryPeers = async () => (++asked < 5 ? [{ server: 'member cut off', answer: undefined }] : []);
  const own = await serveV1({ deps: { queryPeers } });
  t.after(() => own.stop());
  await using client = connect({ endpoints: `127.0.0.1:${own.port}` });
  const registration = await client.services.register({ name: 'patient', url: 'http://a/' });
  const { allSeen, unknown } = await registration.drain({ waitForObservers: true, timeout: '1m' });
  assert.deepEqual([allSeen, unknown], [true, []]);
});

test('a server that is registered again and again keeps no earlier registration', async () => {
  const server = createServer(hello).listen(0, '127.0.0.1').unref();
  let stops = 0;
  const other = await muster.services.register({
    name: 'other',
    server,
    shutdown: { stop: () => void stops++ },
  });
  await other.close();
  const registerBriefly = async () => {
    await using registration = await muster.services.register({ name: 'again', server });
    return new WeakRef(registration);
  };
  const earlier = [await registerBriefly(), await registerBriefly(), await registerBriefly()];
  const last = await muster.services.register({ name: 'again', server });
  earlier.push(await registerBriefly());
  // The timer that removes the signal listeners refers to the latest hook.
  await registerBriefly();
  await new Promise((resolve) => setImmediate(resolve));
  collectGarbage();
  assert.equal(earlier.filter((each) => each.deref()).length, 0);

  await new Promise((resolve) => server.close(resolve));
  assert.deepEqual([last.state, server.listening, stops], ['gone', false, 1]);
});

test('a signal that outlives a drain or a leadership keeps nothing of them', async (t) => {
  const { signal } = new AbortController();
  const derive = t.mock.method(AbortSignal, 'any');
  const registration = await muster.services.register({ name: 'brief', url: 'http://a/' });
  await registration.drain({ signal, stop() {} });
  await muster.leader('brief', { signal }, () => {});
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
  // Node keeps a derived signal for as long as it has a listener.
  assert.equal(derive.mock.calls.filter((call) => call.arguments[0].includes(signal)).length, 0);
});

stressTest('more instances than a socket may watch are all restored, and leave room for views', async () => {
  const url = 'http://127.0.0.1:1';
  const all = await Promise.all(
    Array.from({ length: 300 }, () => muster.services.register({ name: 'many', url })),
  );
  const restored = all.map(
    (one) =>
      new Promise<void>((resolve) => one.on('state', ({ state }) => state === 'registered' && resolve())),
  );
  await muster.kv.txn({ then: [{ delete: { prefix: '/muster/default/services/many/' } }] });
  await Promise.all(restored);
  await using view = await muster.services.discover('many');
  assert.equal(view.instances.length, 300);
  await Promise.all(all.map((one) => one.close()));
});

test('an instance that stays lost says so, even if its member still answers', async (t) => {
  const cutOff = await serveV1({ deps: { queryPeers: async () => [] } });
  t.after(() => cutOff.stop());
  const warned = Promise.withResolvers<string>();
  t.mock.method(console, 'warn', (text: string) => text.includes('alone/a') && warned.resolve(text));
  await using client = connect({ endpoints: `127.0.0.1:${cutOff.port}` });
  await client.services.register({ name: 'alone', id: 'a', url: 'http://a', ttl: '2s', shutdown: false });
  cutOff.api.failure = new KvError('NO_LEADER');
  assert.match(await warned.promise, /^Muster: alone\/a may be missing from the registry .*: /);
  cutOff.api.failure = undefined;
});
