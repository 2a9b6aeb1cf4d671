import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KnownInstance } from '@muster/services';
import { Ejection, FIRST_EJECTION_MS, RECHECK_MS } from './ejection.ts';
import { Latency } from './latency.ts';
import { Load } from './load.ts';
import { Target } from './target.ts';

/** A status with a question mark is a failure that may be the request's fault. */
const STANDINGS: [statuses: string, standing: string][] = [
  ['refused', 'ejected: it was not at its address'],
  ['unreachable', 'ejected: no connection'],
  ['reset', '10 % errors'],
  ['reset reset', '19 % errors'],
  ['reset reset reset reset reset', 'ejected: 5 failures in a row'],
  ['reset timeout 503? reset? 500', 'ejected: 5 failures in a row'],
  ['reset reset? reset? reset? reset? reset?', '19 % errors'],
  ['reset reset reset reset 200 reset', '38 % errors'],
  ['reset reset reset reset 200 reset reset reset', 'ejected: errors in 50 % of its recent calls'],
  ['429 429 429 429 429 429', '47 % errors'],
  ['404', '2 % errors'],
  ['cancelled', '0 % errors'],
  ['refused cancelled', 'ejected: it was not at its address'],
  ['refused 200', '45 % errors'],
];

for (const [statuses, expected] of STANDINGS)
  test(`an instance after ${statuses}: ${expected}`, () => {
    const target = new Target({ service: 'orders', id: 'a' } as KnownInstance);
    for (const word of statuses.split(' '))
      target.record({ status: word.replace('?', ''), sinceMs: 1 }, 1, !word.endsWith('?'));

    const percent = Math.round(100 * target.errorRate(1));
    assert.equal(
      target.isEjected(1) ? `ejected: ${target.ejection.reason}` : `${percent} % errors`,
      expected,
    );
  });

test('further ejections do not grow, are not prolonged, and start over after a recovery', () => {
  const ejection = new Ejection();
  const ejectAgain = () => {
    const nowMs = ejection.untilMs;
    assert.equal(ejection.begin('first', nowMs, false), true);
    assert.equal(ejection.begin('second', nowMs + 1, false), false);
    return ejection.untilMs - nowMs;
  };

  assert.deepEqual(Array.from({ length: 3 }, ejectAgain), [FIRST_EJECTION_MS, RECHECK_MS, RECHECK_MS]);

  ejection.reset();
  assert.equal(ejectAgain(), FIRST_EJECTION_MS);
});

const STALLS: [what: string, startsMs: number[], nowMs: number, latencyMs: number, isStalled: boolean][] = [
  ['three requests over 250 ms', [0, 100, 250], 250, 5, true],
  ['two requests', [0, 250], 250, 5, false],
  ['a burst', [0, 1, 2], 500, 5, false],
  ['requests at an instance that is always slow', [0, 100, 250], 250, 100, false],
  ['requests so old that a trial is due', [0, 100, 250], 1501, 5, false],
];

for (const [what, startsMs, nowMs, latencyMs, isStalled] of STALLS)
  test(`${isStalled ? 'a stall' : 'no stall'}: ${what}`, () => {
    const load = new Load();
    for (const startMs of startsMs) load.add(startMs, {});
    assert.equal(load.isStalled(nowMs, undefined, latencyMs, false), isStalled);
  });

const AVERAGES: [what: string, samplesMs: number[], averageMs: number][] = [
  ['forgets a slow first request', [900, 100], 100],
  ['ignores a long request', [100, 100, Number.NaN], 100],
  ['moves little for one pause', [100, 100, 60_000], 104],
];

for (const [what, samplesMs, averageMs] of AVERAGES)
  test(`the average latency ${what}`, () => {
    const latency = new Latency();
    for (const sampleMs of samplesMs) latency.measure(sampleMs, 0);
    assert.equal(Math.round(Number(latency.averageMs)), averageMs);
  });
