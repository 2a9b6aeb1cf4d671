import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { StateMachine } from '../state-machine/state-machine.ts';
import type { Bounds, Table, TableRow } from '../storage/engine.ts';
import { MemoryEngine } from '../testing/memory-engine.ts';

/** Counts the records that are looked at. */
class CountingEngine extends MemoryEngine {
  looked = 0;

  override *iterate(table: Table, bounds?: Bounds): Generator<TableRow> {
    for (const entry of super.iterate(table, bounds)) {
      this.looked++;
      yield entry;
    }
  }
}

const key = (i: number): Uint8Array => utf8(`k${String(i).padStart(6, '0')}`);
const KEYS = 20_000;

test('a large range is counted without a look at each key, while keys come and go', (t) => {
  expectMarks(t, 'kv: stretch-of-keys-grew-too-long');
  const engine = new CountingEngine();
  const machine = new StateMachine(engine, { minLeaseTtlSeconds: 1 });
  const put = (i: number) => machine.apply({ type: 'put', put: { key: key(i), value: utf8('v') } });
  const drop = (from: number, to: number) =>
    machine.apply({ type: 'deleteRange', deleteRange: { key: key(from), rangeEnd: key(to) } });
  const count = (from: number, to: number, limit?: number) => {
    engine.looked = 0;
    const what = limit === undefined ? { countOnly: true } : { limit };
    const { count: found } = machine.range({ key: key(from), rangeEnd: key(to), ...what });
    return { found, looked: engine.looked };
  };
  for (let i = 0; i < KEYS; i++) put(i);
  assert.equal(count(0, KEYS).found, KEYS);
  const { found, looked } = count(7, KEYS - 7);
  assert.equal(found, KEYS - 14);
  assert.ok(looked < 2000, `looked at ${looked} records`);
  assert.ok(count(7, KEYS, 10).looked < 2000, 'beyond a limit too');
  drop(100, 1100);
  put(500);
  for (let i = 0; i < 2000; i++) put(KEYS + i);
  assert.equal(count(0, 2 * KEYS).found, KEYS - 1000 + 1 + 2000);
  for (let i = 0; i < 2100; i++)
    machine.apply({ type: 'put', put: { key: utf8(`k010000/${i}`), value: utf8('v') } });
  assert.equal(count(0, 2 * KEYS).found, KEYS - 1000 + 1 + 2000 + 2100);
  drop(10_000, 10_001);
  assert.equal(count(0, 2 * KEYS).found, KEYS + 1000, 'after so many changes all is counted anew');
  assert.equal(count(499, 501).found, 1);
  assert.ok(count(0, 2 * KEYS).looked < 2000);
});

function filled() {
  const engine = new CountingEngine();
  const machine = new StateMachine(engine, { minLeaseTtlSeconds: 1 });
  const put = (at: Uint8Array) => machine.apply({ type: 'put', put: { key: at, value: utf8('v') } });
  for (let i = 0; i < KEYS; i++) put(key(i));
  return { engine, machine, put };
}
const COUNT_ALL = { key: key(0), rangeEnd: key(KEYS), countOnly: true };

test('a count at an older revision undoes the changes since, in steps, instead of visiting every key', () => {
  const { engine, machine, put } = filled();
  const revision = machine.currentRevision;
  for (let i = 0; i < 1000; i++) {
    put(utf8(`k${String(7 * i).padStart(6, '0')}/new`));
    put(key(i));
    if (i % 2 === 0) machine.apply({ type: 'deleteRange', deleteRange: { key: key(10_000 + i) } });
  }
  assert.equal(machine.range(COUNT_ALL).count, KEYS + 500);
  engine.looked = 0;
  const steps = machine.rangeSteps({ ...COUNT_ALL, revision });
  for (let before = 0, i = 0; ; before = engine.looked, i++) {
    const step = steps.next();
    assert.ok(engine.looked - before < 1500, `one step looked at ${engine.looked - before} records`);
    if (step.done) {
      assert.equal(step.value.count, KEYS);
      break;
    }
    put(utf8(`k015000/${i}`));
  }
  assert.ok(engine.looked < KEYS / 4, `looked at ${engine.looked} records`);
});

test('the first count of a range visits each key once, however much is written meanwhile', () => {
  const { engine, machine, put } = filled();
  const steps = machine.rangeSteps(COUNT_ALL);
  let step = steps.next();
  for (let n = 0; !step.done; step = steps.next()) for (let i = 0; i < 100; i++) put(utf8(`other/${n++}`));
  assert.equal(step.value.count, KEYS);
  assert.ok(engine.looked < 1.3 * KEYS, `looked at ${engine.looked} records`);
  engine.looked = 0;
  assert.equal(machine.range(COUNT_ALL).count, KEYS);
  assert.ok(engine.looked < 2000, `the next count looked at ${engine.looked} records`);
});
