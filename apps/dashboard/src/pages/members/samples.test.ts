import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterStatus } from '@muster/contract';
import { gauge, type StatusSample, syncMs, withSample, writesPerSecond } from './samples.ts';

type Figures = { revision?: number; epoch?: string; logSyncs?: number; logSyncSeconds?: number };

/** Each row is a time in seconds, and the figures of the members that answered then. */
function collect(...rows: (readonly [number, Record<string, Figures>])[]): readonly StatusSample[] {
  return rows.reduce<readonly StatusSample[]>((samples, [at, figures]) => {
    const members = Object.entries(figures).map(([id, one]) => ({ id, status: one, metrics: one }));
    return withSample(samples, { ageMs: 0, members } as unknown as ClusterStatus, at * 1000);
  }, []);
}
const times = (...seconds: number[]) =>
  collect(...seconds.map((at) => [at, {}] as const)).map(({ at }) => at);

test('samples are kept for five minutes, once each, and in the order of time', () => {
  assert.deepEqual(times(0, 2, 2.1, 1.9, 4), [0, 2, 4]);
  assert.deepEqual(times(1000, 1002, 500), [500]);
  assert.deepEqual(times(0, 2, 400), [400]);
  assert.equal(times(...Array.from({ length: 1000 }, (_, i) => 2 * i)).length, 151);
});

test('no line is drawn across a time without samples', () => {
  const samples = collect(
    [0, { a: { revision: 1 } }],
    [60, { a: { revision: 61 } }],
    [62, { a: { revision: 65 } }],
  );
  assert.deepEqual(
    gauge(samples, 'a', ({ status }) => status?.revision),
    [1, null, 61, 65],
  );
  assert.deepEqual(writesPerSecond(samples), [null, null, null, 2]);
});

test('the rate of writes ignores a member that leaves or catches up, and a store that is replaced', () => {
  const samples = collect(
    [0, { a: { revision: 1000 }, b: { revision: 10 } }],
    [2, { b: { revision: 1020 }, a: { revision: 1020 } }],
    [4, { b: { revision: 1040 } }],
    [6, { b: { revision: 5000, epoch: 'restored' } }],
    [8, { b: { revision: 7, epoch: 'restored' } }],
    [10, {}],
  );
  assert.deepEqual(writesPerSecond(samples), [null, 10, 10, null, null, null]);
});

test('the duration of syncs is unknown without syncs and across a restart', () => {
  const counters = [
    [10, 1],
    [12, 1.5],
    [12, 1.5],
    [3, 0.25],
    [4, 0.5],
    [9, 0.125],
  ] as const;
  const samples = collect(
    ...counters.map(([logSyncs, logSyncSeconds], i) => [2 * i, { a: { logSyncs, logSyncSeconds } }] as const),
  );
  assert.deepEqual(syncMs(samples, 'a'), [null, 250, null, null, 250, null]);
});
