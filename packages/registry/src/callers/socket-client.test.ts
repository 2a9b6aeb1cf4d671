import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { OUTSIDERS, TrafficTable } from '../traffic/traffic-table.ts';
import type { Users } from './logins.ts';
import { Observers } from './observers.ts';
import { SocketClient } from './socket-client.ts';

test('a report counts if its client has left before the store names the user', async () => {
  for (const [user, result] of [
    ['shop', 'accepted'],
    ['stranger', 'forbidden'],
  ] as const) {
    const [clock, named] = [new ManualClock(), Promise.withResolvers<{ user: string }>()];
    const accounts = { access: { calls: { shop: ['default/orders'] } } };
    const users = { accounts, identify: () => named.promise } as unknown as Users;
    const traffic = new TrafficTable(clock, 100);
    const client = new SocketClient(new Observers(clock, 100, users), traffic, '10.0.0.1');
    client.add('s1', { service: { name: 'orders', calls: true } }, 'token', () => 1, {
      delivered: 1,
    } as never);
    client.report([{ service: 'orders', instance: 'a', calls: 11, errors: 0 }]);
    client.close(false);
    named.resolve({ user });
    await setImmediate();
    assert.deepEqual([traffic.reports[result], traffic.reporters], [1, 0]);
  }
});

test('a shared client names the caller of each row, unless it has a user', async () => {
  for (const [access, expected] of [
    ['off', ['cart', 'program up']],
    [{ calls: { shop: ['default/orders'] } }, ['shop']],
  ] as const) {
    const clock = new ManualClock();
    const users = { accounts: { access }, identify: async () => ({ user: 'shop' }) } as unknown as Users;
    const [traffic, callers]: [TrafficTable, string[]] = [new TrafficTable(clock, 100), []];
    traffic.listeners.add(({ caller }) => callers.push(caller));
    const client = new SocketClient(new Observers(clock, 100, users), traffic, '10.0.0.1');
    client.client = 'up';
    client.add('s1', { service: { name: 'orders', calls: true } }, 'token', () => 1, {
      delivered: 1,
    } as never);
    const row = { service: 'orders', instance: 'a', calls: 1, errors: 0, statuses: { 200: 1 } };
    client.report([{ service: 'orders', from: 'idle', calls: 0, errors: 0 }]);
    client.report(['cart', ''].map((from) => ({ ...row, from })));
    await setImmediate();
    assert.deepEqual(callers, expected);
  }
});

/** Returns a server's tables, and a way to connect a client whose token is its user. Only `orders` may write that service's keys. */
function createServer() {
  const clock = new ManualClock();
  const range = {
    key: utf8('/muster/default/services/orders/'),
    rangeEnd: utf8('/muster/default/services/orders0'),
  };
  const api = {
    userGet: async ({ name }: { name: string }) => ({ roles: [name] }),
    roleGet: async ({ role }: { role: string }) => ({
      permissions: [{ ...range, type: role === 'orders' ? 'readwrite' : 'read' }],
    }),
  };
  const identify = async ({ token }: { token: string }) => ({ user: token });
  const users = { api, accounts: { access: { users: [], calls: { shop: ['default/orders'] } } }, identify };
  const observers = new Observers(clock, 100, users as unknown as Users);
  const traffic = new TrafficTable(clock, 100);
  const connect = (user: string, id: string) => {
    const client = new SocketClient(observers, traffic, '10.0.0.1');
    const told: (readonly string[])[] = [];
    client.onTrial = ({ instances }) => told.push(instances);
    client.add('s1', { kv: { key: `/muster/default/services/orders/${id}` } }, user, () => 1, {} as never);
    return { client, told };
  };
  return { observers, traffic, connect };
}

const SERVED = { service: 'orders', served: true, operation: 'GET /', calls: 3, errors: 0 };

test('only a client that registers an instance and may write its key reports its answers', async () => {
  const { traffic, connect } = createServer();
  const heard: unknown[] = [];
  traffic.listeners.add(({ rows }) => heard.push(...rows.map(({ instance }) => instance)));
  const owner = connect('orders', 'a').client;
  const caller = connect('shop', 'c').client;
  caller.add('s2', { service: { name: 'orders', calls: true } }, 'shop', () => 1, { delivered: 1 } as never);

  owner.report(['a', 'b'].map((instance) => ({ ...SERVED, instance })));
  caller.report([{ ...SERVED, instance: 'c' }]);
  await setImmediate();
  owner.report([{ ...SERVED, instance: 'a' }], 'other');
  owner.delete('s1', false);
  owner.report([{ ...SERVED, instance: 'a' }]);
  assert.deepEqual([heard, traffic.reporters], [['a'], 1]);
});

test('an answer counts once in each kind of row, and not at all if its caller may have reported it', async () => {
  const { traffic, connect } = createServer();
  const row = { ...SERVED, instance: 'a', version: '2', zone: 'eu' };
  connect('orders', 'a').client.report([row, { ...row, overlaps: true }]);
  await setImmediate();

  const { timeMs: _, lane, ...tables } = traffic.listSlots('default', 'orders')[0] ?? assert.fail('no slot');
  const counted = Object.values(tables).flatMap((table) =>
    [...table].map(([label, { calls }]) => [label, calls]),
  );
  const labels = [null, '2', 'a', 'eu', OUTSIDERS, 'GET /'];
  assert.deepEqual([counted, lane.size], [labels.map((label) => [label, 3]), 0]);
});

test('an instance learns of a trial when that begins or when it connects, without the long list', async () => {
  const { observers, traffic, connect } = createServer();
  const early = [connect('orders', 'b'), connect('orders', 'z'), connect('shop', 'b')];
  await setImmediate();
  const frame = {
    t: 'trial',
    ns: 'default',
    service: 'orders',
    since: 5,
    instances: ['a', 'b', 'c'],
  } as const;
  traffic.trials.set('default/orders', frame);
  observers.announceTrial(frame);
  const late = connect('orders', 'c');
  await setImmediate();
  late.client.close(false);
  observers.announceTrial({ ...frame, since: 6, instances: [] });

  const told = [...early, late].map((socket) => socket.told);
  assert.deepEqual(told, [[['b'], []], [['a'], []], [], [['c']]]);
});
