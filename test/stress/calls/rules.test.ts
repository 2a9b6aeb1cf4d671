/** Rules and lanes on their way from a real member to its callers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import type { ObserverList, RouteRule } from '@muster/contract';
import type { Client } from '@muster/sdk';
import {
  getRollout,
  getRules,
  listEvents,
  listLanes,
  patchRollout,
  putLanes,
  putRules,
  send,
  startRollout,
} from '@muster/sdk/admin';
import { NAMES_ALONE_MAX } from '../../../packages/sdk/src/core/limits.ts';
import { startCaller } from '../../suites/sdk/callers.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { makeGateway } from '../../support/gateway.ts';
import { freePorts } from '../../support/ports.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth } from '../../support/users.ts';
import { count, keysOf, portOf, rig } from '../../system/calls/outages/rig.ts';

const ORDERS = { service: 'orders' };
const IN_LANE = { headers: { baggage: 'muster-lane=alice' } };
const to = (version: string): RouteRule[] => [{ to: [{ version }] }];

/** Returns the instances that a client's calls reach. */
const reach = async (client: Client, init?: RequestInit) =>
  keysOf(await count(40, () => client.fetch('http://orders.muster/', init), 8)).join();
const reaches = (client: Client, ids: string, init?: RequestInit) =>
  until(async () => assert.equal(await reach(client, init), ids));

/** The instances `a` and `b` have the versions 1 and 2. */
async function startOrders(t: TestContext, routes: RouteRule[] = []) {
  const world = await rig(t);
  await world.instance('a', { version: '1', ttl: '5m' });
  await world.instance('b', { version: '2', ttl: '5m' });
  const admin = world.client();
  const apply = (routes: RouteRule[]) => send(admin, putRules(ORDERS, { routes }));
  await apply(routes);
  // On a busy machine, a member that has just started may not have read its rules yet.
  if (routes[0]) await reaches(admin, routes[0].to[0]?.version === '1' ? 'a' : 'b');
  const addLane = async () => {
    await send(admin, putLanes({ allowed: true }));
    return world.instance('copy', { by: world.client(), lane: 'alice', ttl: '5m' });
  };
  return { ...world, admin, apply, addLane };
}

describe('rules and lanes', { concurrency: 2 }, () => {
  test('a first call follows the rules, a bad document changes nothing, and changes are events', async (t) => {
    const { admin, apply, client } = await startOrders(t, to('2'));
    assert.equal(await reach(client()), 'b');
    for (const [target, place] of [
      [{ weight: -1 }, /routes\/1\/to\/0\/weight/],
      [{ weight: 0 }, /routes\/1\/to/],
    ] as const)
      await assert.rejects(apply([...to('1'), { to: [target] }]), { code: 'BAD_REQUEST', message: place });
    assert.deepEqual((await send(admin, getRules(ORDERS))).body, { routes: to('2') });
    await apply(to('2'));
    await apply([]);
    const { events } = (await send(admin, listEvents({ ...ORDERS, type: ['rules'] }))).body;
    assert.deepEqual(
      events.map((event) => `${event.from} -> ${event.to}`),
      ['version=2 -> undefined', 'undefined -> version=2'],
    );
  });

  test('the list to call leaves out a version that was rolled back, and a change says so', async (t) => {
    const { admin, client } = await startOrders(t);
    await send(admin, startRollout(ORDERS, { version: '2', steps: [20] }));
    const lists = await Promise.all(
      ['orders', '*'].map(async (name) => {
        const view = await client().services.discover(name);
        const list = { view, upstreams: view.instances.map(({ id }) => id).join() };
        view.on('change', () => (list.upstreams = view.instances.map(({ id }) => id).join()));
        return list;
      }),
    );
    const show = () => lists.map(({ view, upstreams }) => `${upstreams} of ${view.all.length}`);
    assert.deepEqual(show(), ['a,b of 2', 'a,b of 2']);

    await send(admin, patchRollout(ORDERS, { state: 'rolled-back' }));
    await until(() => assert.deepEqual(show(), ['a of 2', 'a of 2']));
    const late = await client().services.discover('orders');
    assert.deepEqual(
      late.instances.map(({ id }) => id),
      ['a'],
    );
    const named = await client().services.discover('orders', { version: '2' });
    assert.deepEqual(
      named.instances.map(({ id }) => id),
      ['b'],
    );
  });

  test('the list to call leaves out an instance that is critical or has the weight 0', async (t) => {
    const { rest, client } = await rig(t);
    await rest('PUT', 'a', { url: 'http://127.0.0.1:1' });
    await rest('PUT', 'b', { url: 'http://127.0.0.1:2', health: 'critical' });
    await rest('PUT', 'c', { url: 'http://127.0.0.1:3', weight: 0 });
    const { instances } = await client().services.discover('orders');
    assert.deepEqual(
      instances.map(({ id }) => id),
      ['a'],
    );
  });

  test('a lane whose instance is dead borrows those that the rules allow', async (t) => {
    const { admin, client } = await startOrders(t, to('2'));
    await send(admin, putLanes({ allowed: true }));
    const server = createServer((_, response) =>
      response.writeHead(200, { connection: 'close' }).end('copy'),
    );
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    const url = `http://127.0.0.1:${portOf(server)}`;
    await client().services.register({ name: 'orders', url, lane: 'alice', ttl: '5m', shutdown: false });
    await reaches(admin, 'copy', IN_LANE);
    await once(server.close(), 'close');
    await reaches(admin, 'b', { ...IN_LANE, method: 'POST', body: 'order' });
  });

  test('a rollout owns the rules while it runs, and a later one spares the version that was rolled back', async (t) => {
    const { admin, apply, instance } = await startOrders(t);
    await assert.rejects(send(admin, getRollout(ORDERS)), { code: 'NOT_FOUND' });
    await assert.rejects(send(admin, startRollout(ORDERS, { version: '2', steps: [50, 5] })), /steps/);
    await send(admin, startRollout(ORDERS, { version: '2' }));
    assert.match((await send(admin, getRollout(ORDERS))).body.reason, /too few calls/);
    await assert.rejects(apply([]), { code: 'CONFLICT' });
    await assert.rejects(send(admin, startRollout(ORDERS, { version: '3' })), { code: 'CONFLICT' });
    await send(admin, patchRollout(ORDERS, { state: 'rolled-back' }));
    await reaches(admin, 'a');
    await send(admin, startRollout(ORDERS, { version: '3', steps: [50] }));
    assert.match((await send(admin, getRollout(ORDERS))).body.reason, /no instance of 3 is serving/);
    await instance('c', { version: '3' });
    await reaches(admin, 'a,c');
    await send(admin, patchRollout(ORDERS, { state: 'promoted' }));
    await reaches(admin, 'c');
  });

  stressTest('a promotion prefers its version only until the others have gone', async (t) => {
    const { client, instance } = await rig(t);
    const [admin, old] = [client(), await instance('a', { version: '1' })];
    await instance('b', { version: '2' });
    await send(admin, startRollout(ORDERS, { version: '2' }));
    await send(admin, patchRollout(ORDERS, { state: 'promoted' }));
    await reaches(admin, 'b');
    await old.registration.close();
    await until(async () => (await send(admin, getRules(ORDERS))).body.routes.length === 0);
    await instance('c', { version: '3' });
    await reaches(admin, 'b,c');
  });

  stressTest('a caller has seen rules only when it has read them, also behind a gateway', async (t) => {
    const { admin, apply, member } = await startOrders(t);
    const gateway = makeGateway((await freePorts(1))[0] as number, [member.clientUrl]);
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    const callers = await Promise.all(
      [member.clientUrl, gateway.url].map((url, i) => startCaller('orders', `c${i}`, url)),
    );
    t.after(() => Promise.all(callers.map((caller) => caller.stop('SIGKILL'))));
    const list = async (wait: string) => {
      const { body } = await send<ObserverList>(admin, {
        path: '/v1/services/orders/observers',
        query: { wait },
      });
      return body.observers.map(({ client, seen }) => `${client} ${seen}`).sort();
    };
    await until(async () => assert.deepEqual(await list('1s'), ['c0 true', 'c1 true']));
    for (const caller of callers) caller.process.kill('SIGSTOP');
    await apply(to('2'));
    assert.deepEqual(await list('1s'), ['c0 false', 'c1 false']);
    for (const caller of callers) caller.process.kill('SIGCONT');
    await until(async () => assert.deepEqual(await list('1s'), ['c0 true', 'c1 true']));
  });

  stressTest(
    'a caller that starts without the registry has the rules and lanes of its cacheFile',
    async (t) => {
      const { client, member, apply, addLane } = await startOrders(t, to('1'));
      const cacheFile = join(temporaryDirectory('rules'), 'muster.json');
      const earlier = client({ cacheFile });
      assert.equal(await reach(earlier), 'a');
      await addLane();
      await apply(to('2'));
      await reaches(earlier, 'b');
      await earlier.close();
      await apply([]);
      await member.stop();
      const later = client({ cacheFile });
      assert.deepEqual([await reach(later), await reach(later, IN_LANE)], ['b', 'copy']);
      await member.start();
      await reaches(later, 'a,b');
    },
  );

  test('a caller keeps its rules while it is cut off, and then learns that they are gone', async (t) => {
    const { relayed, apply, cut, heal, member, startEmpty } = await startOrders(t, to('2'));
    assert.equal(await reach(relayed), 'b');
    cut();
    await apply([]);
    assert.equal(await reach(relayed), 'b');
    heal();
    await reaches(relayed, 'a,b');
    await apply(to('1'));
    await reaches(relayed, 'a');
    await member.stop();
    await startEmpty();
    await reaches(relayed, 'a,b');
  });

  stressTest('rules arrive over event streams if WebSockets are refused', async (t) => {
    const { client, member, apply, warnings } = await startOrders(t, to('2'));
    const proxy = createServer((from, response) => {
      const { method, headers } = from;
      const forwarded = request(member.clientUrl + from.url, { method, headers }, (head) =>
        head.pipe(response.writeHead(head.statusCode as number, head.headers)),
      );
      from.pipe(forwarded.on('error', () => response.destroy()));
    }).on('upgrade', (_, socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
    t.after(() => proxy.close().closeAllConnections());
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const caller = client({ endpoints: `http://127.0.0.1:${portOf(proxy)}` });
    assert.equal(await reach(caller), 'b');
    assert.match(warnings.join(), /WebSocket/);
    await apply(to('1'));
    await reaches(caller, 'a');
  });

  stressTest('a caller of so many services that they share one view follows rules and lanes', async (t) => {
    const { client, apply, addLane } = await startOrders(t, to('2'));
    const caller = client();
    const names = Array.from({ length: NAMES_ALONE_MAX }, (_, i) => `s${i}`);
    await Promise.all(names.map((name) => assert.rejects(caller.fetch(`http://${name}.muster/`))));
    assert.equal(await reach(caller), 'b');
    await addLane();
    await reaches(caller, 'copy', IN_LANE);
    await apply([]);
    await reaches(caller, 'a,b');
  });

  test('lanes are off until they are allowed, and forbidding them ends their calls', async (t) => {
    const { admin, client, instance, addLane } = await startOrders(t);
    assert.deepEqual((await send(admin, listLanes())).body, { allowed: false, instances: [] });
    await assert.rejects(instance('early', { by: client(), lane: 'alice' }), /lanes are off/);
    await admin.kv.put(
      '/muster/~alice.default/services/orders/raw',
      '{"url":"http://127.0.0.1:1","status":"up"}',
    );
    assert.deepEqual((await send(admin, listLanes())).body.instances, []);
    await admin.kv.delete('/muster/~alice.default/services/orders/raw');
    const { registration } = await addLane();
    await reaches(admin, 'copy', IN_LANE);
    await reaches(admin, 'a,b');
    assert.equal((await admin.services.discover('orders')).all.length, 2);
    await send(admin, putLanes({ allowed: false }));
    await reaches(admin, 'a,b', IN_LANE);
    await send(admin, putLanes({ allowed: true }));
    await reaches(admin, 'copy', IN_LANE);
    await registration.drain();
    await reaches(admin, 'a,b', IN_LANE);
  });

  test('permissions separate registering, lanes and rules', async (t) => {
    const { client, member, addLane, listen } = await startOrders(t, to('2'));
    await addLane();
    await addUser(member.clientUrl, 'owner', 'owner', { '/muster/default/': 'READWRITE' });
    await addUser(member.clientUrl, 'bob', 'bob', { '/muster/~bob.default/': 'READWRITE' });
    await addUser(member.clientUrl, 'caller', 'caller', { '/muster/default/services/orders/': 'READ' });
    await addUser(member.clientUrl, 'pipeline', 'pipeline', { '/muster/~rules/default/': 'READWRITE' });
    await enableAuth(member.clientUrl, 'root');
    const logIn = (user: string) => client({ auth: { name: user, password: user } });
    const [owner, bob, caller] = [logIn('owner'), logIn('bob'), logIn('caller')];
    const denied = { code: 'PERMISSION_DENIED' };
    for (const user of [owner, bob]) {
      for (const change of [
        putRules(ORDERS, { routes: [] }),
        putRules(ORDERS, { routes: to('2') }),
        startRollout(ORDERS, { version: '1' }),
        patchRollout(ORDERS, { state: 'promoted' }),
        putLanes({ allowed: true }),
      ])
        await assert.rejects(send<unknown>(user, change), denied, JSON.stringify(change));
      for (const key of ['/muster/~rules/default/orders', '/muster/~lanes/default'])
        await assert.rejects(user.kv.put(key, 'true'), denied);
    }
    const server = await listen((_, response) => response.end('bob'));
    const register = (user: Client, lane?: string) =>
      user.services.register({ name: 'orders', server, shutdown: false, ...(lane && { lane }) });
    await assert.rejects(register(bob), denied);
    await assert.rejects(register(bob, 'alice'), denied);
    await assert.rejects(register(owner, 'bob'), denied);
    await register(bob, 'bob');
    assert.deepEqual([await reach(caller), await reach(caller, IN_LANE)], ['b', 'copy']);
    await reaches(caller, 'bob', { headers: { baggage: 'muster-lane=bob' } });
    assert.deepEqual((await send(caller, getRules(ORDERS))).body, { routes: to('2') });
    await assert.rejects(send(caller, getRules({ service: 'payments' })), denied);
    await send(logIn('pipeline'), putRules(ORDERS, { routes: to('1') }));
    await reaches(caller, 'a');
  });
});
