import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { formatAnswer, parseAnswer } from './exchange.ts';
import { LoadMeter, LoopMeter, ProbeBudget } from './load-meter.ts';

function setUp() {
  const loop = { active: 0, idle: 0 };
  return { loop, meter: new LoadMeter(new LoopMeter(() => ({ ...loop }))) };
}

/** Sends bursts of up to 20 requests, and returns the wait that is then reported. */
function measureWaitMs(getTookMs: (ahead: number) => number): number | undefined {
  const { meter } = setUp();
  const prng = new Prng(1);
  for (let nowMs = 0; nowMs < 100_000; nowMs += 1000) {
    const burst = Array.from({ length: prng.int(1, 20) }, () => meter.begin(nowMs));
    for (const one of burst) meter.end(one, 200, nowMs + getTookMs(one.ahead) + prng.exponential(20));
  }
  return meter.report(100_000)?.waitMs;
}

test('many requests in flight are a queue only if they delay each other', () => {
  assert.equal(
    measureWaitMs(() => 50),
    0,
  );
  assert.ok((measureWaitMs((ahead) => 10 * ahead) as number) > 20);
});

test('a busy event loop is a queue, unless each request is hardly more work than a probe', () => {
  for (const [requests, waitMs] of [
    [40, 80],
    [4_000, 0],
  ] as const) {
    const { loop, meter } = setUp();
    for (let i = 0; i < requests; i++) meter.count(200);
    Object.assign(loop, { active: 800, idle: 200 });
    assert.equal(Math.round(meter.report(1000)?.waitMs as number), waitMs);
  }
});

test('a stream stops counting as load', () => {
  const { meter } = setUp();
  meter.begin(0);
  meter.begin(900);
  assert.deepEqual([meter.report(950)?.requests, meter.report(1500)?.requests], [2, 1]);
});

test('an instance that fails reports nothing until it recovers', () => {
  const { meter } = setUp();
  for (let i = 0; i < 5; i++) meter.count(503);
  assert.equal(meter.report(0), undefined);
  for (let i = 0; i < 5; i++) meter.count(200);
  assert.deepEqual(meter.report(0), { requests: 0, waitMs: 0 });
});

test('an answer is read in any order and with unknown members, and anything else is no report', () => {
  const parse = (field: string, status = 204) =>
    parseAnswer(`HTTP/1.1 ${status} X\r\nDate: x\r\n${field}\r\n\r\n`);
  assert.deepEqual(parseAnswer(formatAnswer({ requests: 3, waitMs: 11.6 })), { requests: 3, waitMs: 12 });
  assert.deepEqual(parse('Muster-Load: wait=0.5,cpu=1, requests=0'), { requests: 0, waitMs: 0.5 });
  assert.equal(parseAnswer(formatAnswer(undefined)), undefined);
  assert.equal(parse('muster-load: requests=1, wait=1', 200), undefined);
  for (const value of ['requests=-1, wait=1', 'requests=1', 'requests=1e9, wait=1', 'xrequests=1, wait=NaN'])
    assert.equal(parse(`muster-load: ${value}`), undefined, value);
});

test('a caller goes on probing on a runtime that does not measure its event loop', () => {
  const budget = new ProbeBudget(() => ({ active: 0, idle: 0 }));
  budget.spend(0.1);
  assert.equal(budget.measureLeft(), 1);
});
