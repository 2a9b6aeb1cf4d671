import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { deferred } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { TrafficTable } from '../traffic/traffic-table.ts';
import type { Users } from './logins.ts';
import { Observers } from './observers.ts';
import { SocketClient } from './socket-client.ts';

test('a report counts if its client has left before the store names the user', async () => {
  for (const [user, result] of [
    ['shop', 'accepted'],
    ['stranger', 'forbidden'],
  ] as const) {
    const [clock, named] = [new ManualClock(), deferred<{ user: string }>()];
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
