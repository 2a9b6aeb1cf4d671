import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { CALLER_RETURN_MS } from '@muster/contract';
import { reportCalls } from './calls.ts';
import type { ObserverReport } from './observer-report.ts';
import { Observers } from './observers.ts';

function smallTable() {
  const clock = new ManualClock();
  const table = new Observers(clock, 100);
  const add = (name: string, seen = () => 4) =>
    table.add({ ns: 'default', name }, { client: name, address: '10.0.0.1' }, seen);
  const report = (service = 'orders', revision = 5) =>
    (runSteps(table.reports([{ ns: 'default', service, revision, named: true }])) as ObserverReport[])[0] ??
    assert.fail();
  return { clock, table, add, report };
}

const NOBODY = { seen: 0, waiting: 0, unknown: [], observers: [] };

test('a client whose connection broke is awaited for two seconds, and is unknown while it may return', () => {
  const { clock, add, report } = smallTable();
  let seen = 4;
  add('orders', () => seen)(true);
  seen = 9;
  clock.advance(1_999);
  assert.equal(report().waiting, 1, 'it has not seen anything since');
  clock.advance(CALLER_RETURN_MS - 2_000);
  assert.deepEqual(report(), {
    ...NOBODY,
    gaps: [{ kind: 'lost', count: 1 }],
    unknown: ['1 that lost the connection before seeing the change'],
  });
  assert.deepEqual(report('orders', 4), NOBODY);
  clock.advance(1);
  assert.deepEqual(report(), NOBODY);
});

test('expected callers are unknown until they have had the time to return', () => {
  const { clock, table, report } = smallTable();
  table.expectCallers();
  clock.advance(CALLER_RETURN_MS - 1);
  assert.deepEqual([report().reconnecting, report().unknown.length], [true, 1]);
  clock.advance(1);
  assert.deepEqual(report(), NOBODY);
});

test('a long poll counts while it waits, and like a lookup for ten seconds afterwards', () => {
  const { clock, table, report } = smallTable();
  const [first, second] = [1, 2].map(() => table.addLongPoll({ ns: 'default', name: 'orders' }));
  first?.();
  clock.advance(600_000);
  assert.deepEqual([report().linger, report().unknown.length, report('other')], [3, 1, NOBODY]);
  second?.();
  clock.advance(9_999);
  assert.equal(report().linger, 3);
  clock.advance(1);
  assert.deepEqual(report(), NOBODY);
});

test('a flood of callers of one service, open or lost, makes only that service unknown', () => {
  const { clock, add, report } = smallTable();
  const flood = Array.from({ length: 500 }, () => add('greedy', () => 9));
  const shopLeaves = add('orders');
  assert.deepEqual(report('greedy').unknown, ['400 beyond the 100 subscriptions that are checked']);
  assert.deepEqual([report().waiting, report().unknown], [1, []]);
  for (const leave of [...flood, shopLeaves]) leave(true);
  assert.equal(report('greedy').reconnecting, true);
  assert.deepEqual([report().waiting, report().unknown], [1, []]);
  clock.advance(CALLER_RETURN_MS);
  assert.deepEqual(report('greedy'), NOBODY);
});

test('a lost caller for which there is no room at all is still expected', () => {
  const { add, report } = smallTable();
  for (let i = 0; i < 200; i++) add(`s${i}`)(true);
  assert.deepEqual(report(), NOBODY);
  add('orders')(true);
  assert.equal(report().reconnecting, true);
});

test('many questions about a service with many subscriptions look at each of them once, in short steps', () => {
  const table = new Observers(new ManualClock(), 100_000);
  const client = { client: 'greedy', address: '10.0.0.1' };
  let looks = 0;
  for (let i = 0; i < 8000; i++) table.add({ ns: 'default', name: 'orders' }, client, () => ++looks);
  const question = { ns: 'default', service: 'orders', named: true };
  const steps = table.reports(Array.from({ length: 32 }, (_, revision) => ({ ...question, revision })));
  for (let before = 0; !steps.next().done; before = looks) assert.ok(looks - before <= 512);
  assert.equal(looks, 8000);
});

test('a report is bounded, and omits clients that are gone or were not let in', () => {
  const table = new Observers(new ManualClock(), 100);
  const add = (name: string, mayHaveView = true) =>
    table.add({ ns: 'default', name }, { client: 'c', address: '' }, () => 1, {
      mayHaveView,
      isDenied: async () => true,
    });
  add('lost')(true);
  add('denied', false);
  assert.deepEqual(runSteps(reportCalls(table, { ns: 'default' })), { calls: [], unknown: [] });
  for (let i = 0; i <= 5000; i++) add(`s${i}`);
  const { calls, more } = runSteps(reportCalls(table, { ns: 'default' }));
  assert.deepEqual([calls.length, more], [5000, true]);
  assert.deepEqual(runSteps(reportCalls(table, { ns: 'default', services: ['s5000'] })).calls, [
    { program: 'c', to: 's5000', clients: 1 },
  ]);
});
