import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientAddress, getClientAddress, identifyClient, inClass } from './client-id.ts';
import { FairQueue } from './fair-queue.ts';
import { MemoryBudget } from './memory-budget.ts';

const from = (remoteAddress: string) => identifyClient({ remoteAddress });

test('a client is an IPv4 address or an IPv6 /64', () => {
  for (const [ip, address] of [
    [undefined, ''],
    ['10.0.0.1', '10.0.0.1'],
    ['::ffff:10.0.0.1', '::ffff:10.0.0.1'],
    ['::1', '0:0:0:0::/64'],
    ['2001:db8::1', '2001:db8:0:0::/64'],
    ['2001:db8::7:1:2:3:4', '2001:db8:0:7::/64'],
    ['2001:db8:1:2:3:4:5:6', '2001:db8:1:2::/64'],
    ['fe80::1%eth0', 'fe80:0:0:0::/64'],
  ] as const) {
    assert.equal(clientAddress(ip), address);
    assert.equal(clientAddress(address), address);
    assert.equal(getClientAddress({ source: ip }), ip && address);
  }
});

test('a connection keeps its identity after its socket has forgotten the address', () => {
  const socket: { remoteAddress?: string } = { remoteAddress: '10.0.0.1' };
  const client = identifyClient(socket);
  delete socket.remoteAddress;
  assert.equal(identifyClient(socket), client);
});

test('the addresses of one IPv6 host are one client in a queue', () => {
  const queue = new FairQueue<string>();
  for (let i = 1; i <= 100; i++) queue.push(from(`2001:db8::${i}`), 'flood');
  queue.push(from('2001:db8:0:1::1'), 'other');
  assert.deepEqual([queue.shift(), queue.shift()], ['flood', 'other']);
});

test('the addresses of one IPv6 host are one client in the memory budget', () => {
  const budget = new MemoryBudget(1000);
  const evicted = new Set<string>();
  budget.share(from('10.0.0.1'), () => evicted.add('other')).hold(200);
  for (let i = 1; i <= 100; i++) budget.share(from(`2001:db8::${i}`), () => evicted.add('flood')).hold(50);
  assert.deepEqual([...evicted], ['flood']);
});

test("work in a class does not wait for the rest of its address's work", () => {
  const queue = new FairQueue<string>();
  for (let i = 0; i < 100; i++) queue.push(from('10.0.0.1'), 'request');
  queue.push(inClass(from('10.0.0.1'), 'health'), 'health check');
  assert.deepEqual([queue.shift(), queue.shift()], ['request', 'health check']);
});
