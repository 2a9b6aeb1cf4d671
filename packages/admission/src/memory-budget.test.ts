import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { ClientId } from './client-id.ts';
import { MemoryBudget } from './memory-budget.ts';
import { Refusals } from './refusals.ts';

/** Shares by name, and the names of those that were cut, in order. */
function harness(maxBytes: number, refusals?: Refusals) {
  const budget = new MemoryBudget(maxBytes, refusals);
  const cut: string[] = [];
  const share = (name: string, clientId: ClientId) => budget.share(clientId, () => cut.push(name));
  return { budget, cut, share };
}

const clientId = (address: string): ClientId => ({ address, connection: {} });

test('who floods the server is cut, and who sends little is not, however late he comes', () => {
  const { budget, cut, share } = harness(1000);
  const flood = Array.from({ length: 10 }, (_, i) => share(`flood ${i}`, clientId('10.0.0.1')));
  for (const one of flood) one.hold(99);
  const honest = share('honest', clientId('10.0.0.2'));
  honest.hold(60);
  assert.ok(cut.length > 0);
  assert.ok(cut.every((name) => name.startsWith('flood')));
  assert.ok(budget.used <= 1000);
});

test('many small requests of one connection weigh as much as a large one', () => {
  const { cut, share } = harness(1000);
  const busy = clientId('10.0.0.1');
  for (let i = 0; i < 80; i++) share('small', busy).hold(10);
  share('large', clientId('10.0.0.1')).hold(190);
  share('other', clientId('10.0.0.2')).hold(100);
  assert.deepEqual([...new Set(cut)], ['small']);
});

test('what is cut holds nothing, and letting go twice frees nothing twice', () => {
  const { budget, cut, share } = harness(1000);
  const one = share('one', clientId('a'));
  one.hold(600);
  assert.equal(budget.crowded, true);
  one.hold(1200);
  assert.deepEqual(cut, ['one']);
  assert.equal(budget.used, 0);
  one.hold(0);
  assert.equal(budget.used, 0);
  assert.equal(budget.crowded, false);
});

test('cuts are counted and name the flag', () => {
  const lines: [object, string][] = [];
  const log = { warn: (fields: object, text: string) => void lines.push([fields, text]) };
  const refusals = new Refusals(new ManualClock(), log);
  const { share } = harness(1000, refusals);
  share('one', clientId('10.0.0.1')).hold(2000);
  assert.equal(refusals.totals.get('memory'), 1);
  const [fields, text] = lines[0] as [object, string];
  assert.deepEqual(fields, { reason: 'memory', from: '10.0.0.1', bytes: 2000, limit: 1000 });
  assert.match(text, /--max-client-bytes/);
});

test('reservations evict shares, and leave room for other addresses', () => {
  const budget = new MemoryBudget(1000);
  budget.share({ address: 'c', connection: {} }, () => {}).hold(900);
  const release = budget.reserve({ address: 'a', connection: 0 }, 450);
  assert.equal(budget.used, 450);
  assert.equal(budget.reserve({ address: 'a', connection: 0 }, 10), undefined);
  assert.ok(budget.reserve({ address: 'b', connection: 0 }, 10));
  release?.();
  assert.equal(budget.used, 10);
});
