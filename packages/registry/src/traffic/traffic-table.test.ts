import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DDSketch } from '@datadog/sketches-js';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { TrafficMeter } from '@muster/calls';
import { LATENCY_SKETCH, type ReportRow, type TrafficBy } from '@muster/contract';
import { TrafficCounters } from './counters.ts';
import { SLOT_MS, TrafficTable, WINDOW_MS } from './traffic-table.ts';

type Target = Parameters<TrafficMeter['record']>[0];

function setup(cellsMax = 10_000) {
  const clock = new ManualClock();
  const table = new TrafficTable(clock, cellsMax);
  const add = (row: Partial<ReportRow>, caller = 'shop') =>
    table.add(
      'default',
      caller,
      [{ service: 'orders', instance: 'a', calls: 100, errors: 0, ...row }],
      () => true,
    );
  const read = (by: TrafficBy, service = 'orders') => {
    const steps = table.read({ ns: 'default', service, by, fromMs: 0, points: false });
    for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
  };
  return { clock, table, add, read };
}

const sumCalls = (rows: readonly { calls: number }[]) => rows.reduce((sum, { calls }) => sum + calls, 0);

test("a meter's bins are those of the library, so merged percentiles are within 1 %", () => {
  const [prng, { mapping }, sum] = [new Prng(1), new DDSketch(LATENCY_SKETCH), new TrafficCounters()];
  const meter = new TrafficMeter('orders', () => {});
  const latencies = Array.from({ length: 1001 }, () => 10 ** (prng.float() * 8 - 3)).sort((a, b) => a - b);
  for (const ms of latencies) {
    meter.record({ instance: { id: 'a' } } as Target, 'GET /', '200', ms);
    const { latency = [] } = meter.take()[0] ?? {};
    assert.deepEqual(latency, [mapping.key(ms * 1000), 1]);
    sum.add({ calls: 1, errors: 0, noInstance: 0, latency }).compress();
  }
  const { p50Ms, p99Ms } = sum.summarize();
  for (const ratio of [Number(p50Ms) / Number(latencies[500]), Number(p99Ms) / Number(latencies[990])])
    assert.ok(Math.abs(ratio - 1) < 0.0105, String(ratio));
  const target = { instance: { id: 'a' } } as Target;
  for (const ms of [0, 1e9]) meter.record(target, 'GET /', '200', ms);
  assert.deepEqual(meter.take()[0]?.latency, [0, 1, LATENCY_SKETCH.lastBin, 1]);
});

test("a meter's rows are bounded, and still count every call", () => {
  const meter = new TrafficMeter('orders', () => {});
  for (let at = 0; at < 5000; at++)
    meter.record({ instance: { id: `i${at}`, version: `${at}` } } as Target, 'GET /', '200', 1);
  const rows = meter.take().filter(({ operation }) => !operation);
  assert.ok(rows.length < 1000, String(rows.length));
  assert.equal(sumCalls(rows), 5000);
});

test('a full table sums up further labels, keeps room for errors, and counts what it refuses', () => {
  const { table, add, read } = setup(100);
  for (let at = 0; at < 1000; at++) add({ instance: `i${at}`, calls: 1 }, `caller-${at}`);
  add({ instance: 'sick', calls: 1, errors: 1 });
  for (const by of ['instance', 'caller'] as const) {
    assert.ok(read(by).length < 50);
    assert.equal(sumCalls(read(by)), 1001);
  }
  assert.equal(read('instance')[0]?.label, 'sick');
  for (let at = 0; at < 1000; at++) add({ service: `s${at}` });
  assert.equal(table.reports.full, 1001 - read('service', '*').length);
  assert.ok(table.reports.full > 980);
});

test('the series of /metrics are bounded, and idle ones make room', () => {
  const { clock, table, add } = setup();
  for (let at = 0; at < 1000; at++) add({ version: `${at}` });
  assert.equal(table.totals.size, 500);
  clock.advance(3 * WINDOW_MS);
  add({ version: 'new' });
  assert.deepEqual(
    [...table.totals.values()].map(({ version }) => version),
    ['new'],
  );
});

test('failingSince outlasts the window, ignores rare errors, ends at a recovery, and begins anew after a minute', () => {
  const { clock, add, read } = setup();
  const pass = (slots: number, row: Partial<ReportRow>) => {
    for (let left = slots; left > 0; left--) {
      add(row);
      clock.advance(SLOT_MS);
    }
    return read('instance')[0]?.symptoms?.failingSince;
  };
  const readTime = () => new Date(clock.wallMs()).toISOString();
  assert.equal(pass(3, { errors: 4 }), undefined);
  const first = readTime();
  assert.deepEqual(
    [pass(40, { errors: 100 }), pass(1, {}), pass(1, { errors: 30 }), pass(7, {})],
    [first, undefined, first, undefined],
  );
  assert.equal(read('instance')[0]?.calls, 100 * (WINDOW_MS / SLOT_MS + 1));
  const second = readTime();
  assert.deepEqual(
    [pass(1, { errors: 30 }), pass(20, { calls: 0, ejected: true }), pass(7, { calls: 0 })],
    [second, second, undefined],
  );
});

test('failingShare is the share of the calls since failingSince', () => {
  const { clock, add, read } = setup();
  const pass = (seconds: number, ...errorsByCaller: number[]) => {
    for (let left = seconds; left > 0; left--) {
      for (const errors of errorsByCaller) add({ errors });
      clock.advance(1000);
    }
    return read('service')[0]?.symptoms;
  };
  pass(26, 0, 0);
  const failingSince = new Date(clock.wallMs()).toISOString();
  // The first reports also have calls from before the first error.
  pass(1, 20, 70);
  assert.deepEqual(pass(2, 100, 100), { failingShare: 1, failingSince });
  assert.deepEqual(pass(398, 100, 100), { failingShare: 1, failingSince });
  pass(40, 0, 0);
  assert.deepEqual(pass(60, 100, 100), { failingShare: 460 / 500, failingSince });
});

test('a rare operation and a small canary are named, unless everything fails', () => {
  const { clock, table, add } = setup();
  const list = () => table.listProblems('default', 'orders').map(({ label }) => label);
  for (let slot = 0; slot < 5; slot++) {
    clock.advance(SLOT_MS);
    add({ version: '1' });
    add({ operation: 'Get' });
    add({ version: '2', instance: 'b', calls: 2, errors: 1 });
    add({ operation: 'Pay', calls: 1, errors: 1 });
  }
  assert.deepEqual(list(), ['Pay', '2']);
  add({ version: '1', errors: 100 });
  add({ operation: 'Get', errors: 100 });
  assert.deepEqual(list(), ['orders']);
});

test('an instance is avoided while a quarter of the reports say so', () => {
  const { add, read } = setup();
  add({ calls: 0, avoided: 'slow' });
  assert.deepEqual(read('service')[0]?.problems, [{ by: 'instance', label: 'a', avoided: 'slow' }]);
  for (let at = 0; at < 4; at++) add({});
  assert.deepEqual(read('service')[0]?.problems, []);
});

test('operations are bounded, and take no room from instances', () => {
  const { add, read } = setup(100);
  for (let at = 0; at < 1000; at++) add({ operation: `GET /${at}`, errors: 1 });
  add({ instance: 'late' });
  assert.equal(read('instance')[0]?.label, 'late');
  assert.ok(read('operation').length < 100);
});
