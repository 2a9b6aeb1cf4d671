import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { until } from '../../../../test/support/until.ts';
import { Bodies } from '../../../adapters/src/consul/bodies.ts';
import { type ConsulView, checks } from '../../../adapters/src/consul/views.ts';
import { startConsul } from './harness.ts';

/** Returns a view that notes each service that it encodes. */
function noting(encoded: string[], view = checks({})): ConsulView {
  const texts: ConsulView['texts'] = (service, seen) => {
    encoded.push(service.summary.value.name);
    return view.texts(service, seen);
  };
  return { ...view, texts };
}

test('a long list is encoded in slices, once for all who ask, and again only for the service that changed', async (t) => {
  const { put, registry, clock } = await startConsul(t, { clock: new RealClock() });
  const tags = ['x'.repeat(2000)];
  for (let i = 0; i < 600; i++) await put(`s${i % 3}/${i}`, { tags });
  const snapshots = async () => [
    (await registry.cache.readConsistent({ ns: 'default', service: '*' })).snapshot,
  ];
  // Each look at this clock uses up a time slice.
  let nowMs = 0;
  const hurried = Object.assign(Object.create(clock), { nowMs: () => (nowMs += 10) });
  const [bodies, encoded] = [new Bodies(hurried, new MemoryBudget()), [] as string[]];
  const before = await snapshots();
  const first = bodies.encode(noting(encoded), before, undefined);
  assert.ok(first instanceof Promise);
  assert.equal(bodies.encode(noting(encoded), before, undefined), first);
  assert.equal(JSON.parse(Buffer.concat((await first).chunks).toString()).length, 600);
  await put('s1/new');
  const second = await bodies.encode(noting(encoded), await snapshots(), undefined);
  assert.deepEqual(encoded, ['s0', 's1', 's2', 's1']);
  assert.equal(Buffer.concat(second.chunks).length, second.bytes);
});

test('a flood of different views displaces bodies, but not one that is in use', async (t) => {
  const { put, registry, clock } = await startConsul(t, { clock: new RealClock() });
  await put('orders/a');
  const snapshots = [(await registry.cache.read({ ns: 'default', service: 'orders' })).snapshot];
  const [bodies, used, unused] = [new Bodies(clock, new MemoryBudget(40_000)), [], []];
  const askUnused = () => bodies.encode(noting(unused, checks({ status: 'passing' })), snapshots, undefined);
  await askUnused();
  for (let i = 0; i < 100; i++) {
    await bodies.encode(noting(used), snapshots, undefined);
    await bodies.encode(checks({ tags: [String(i)] }), snapshots, undefined);
  }
  await askUnused();
  assert.deepEqual([used.length, unused.length], [1, 2]);
});

test('slow readers are charged for a long body once, and one that cannot fit is refused', async (t) => {
  const MB = 1_000_000;
  const { port, get, put, budget } = await startConsul(t, {
    clock: new RealClock(),
    budget: new MemoryBudget(40 * MB),
  });
  const tags = ['x'.repeat(16_000)];
  for (let i = 0; i < 800; i++) await put(`orders/${i}`, { tags });
  const sockets = ['keep-alive', 'close', 'keep-alive', 'close'].map((connection) => {
    const socket = connect(port, '127.0.0.1');
    socket.write(`GET /v1/health/state/any HTTP/1.1\r\nHost: localhost\r\nConnection: ${connection}\r\n\r\n`);
    return socket;
  });
  await until(() => sockets.every(({ bytesRead }) => bytesRead > 0));
  for (const connection of ['keep-alive', 'close'])
    assert.equal((await get('health/state/any', { connection })).json.length, 800);
  for (const socket of sockets) {
    assert.ok(budget.used > 12 * MB && budget.used < 14 * MB, `${budget.used} bytes`);
    socket.destroy();
    await get('status/leader');
  }
  await until(() => budget.used === 0);
  const { status, text } = await get('health/service/orders');
  assert.equal(status, 429);
  assert.match(text, /--max-client-bytes/);
});
