import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countCalls, EvidenceCollector, mergeEvidence } from './collector.ts';
import { toCounters } from './counters.ts';

const ORIGIN = { user: '', caller: 'web', operation: 'GET /' };
const CALL = toCounters({ statuses: { 200: 1 } });

test('a step of a day keeps all its calls in a bounded number of intervals, and the latest stay short', () => {
  const collector = new EvidenceCollector();
  for (let second = 0; second < 86_400; second += 2) collector.add('control', ORIGIN, CALL, second * 1000);

  const { intervals } = collector.evidence;
  assert.ok(intervals.length <= 120);
  assert.equal(countCalls(intervals, 'control'), 43_200);
  assert.equal(countCalls(intervals.slice(-50), 'control'), 50);
});

test('the calls that different servers have had in one interval are joined', () => {
  const [first, second] = [new EvidenceCollector(), new EvidenceCollector()];
  first.add('candidate', ORIGIN, CALL, 1100);
  second.add('control', ORIGIN, CALL, 200);
  second.add('control', ORIGIN, CALL, 1400);

  const { intervals } = mergeEvidence([first.evidence, JSON.parse(JSON.stringify(second.evidence))]);
  assert.deepEqual(
    intervals.map(({ second, candidate, control }) => [second, candidate.calls, control.calls]),
    [
      [0, 0, 1],
      [1, 1, 1],
    ],
  );
});
