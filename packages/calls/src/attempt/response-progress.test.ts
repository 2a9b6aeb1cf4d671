import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Outcome } from '../pick/outlier-detection.ts';
import type { RawHeaders } from './headers.ts';
import { type Ending, ResponseProgress } from './response-progress.ts';

const SSE = { 'content-type': 'text/event-stream' };
const SIZED = [Buffer.from('Content-Length'), Buffer.from('9')];

/** The headers arrive after 10 ms. The numbers are the times of the last data and of the end. */
const CASES: Record<string, [RawHeaders, number, number, Ending | `paused ${Ending}`, Outcome]> = {
  'a body that is cut': [{}, 10, 11, 'cut', 'broken'],
  'a body that is cut after a long silence': [{}, 10, 60_000, 'cut', 'broken'],
  'a long download that is cut': [SIZED, 60_000, 60_000, 'cut', 'broken'],
  'a body that stalls until a timeout': [{}, 12, 30_000, 'timeout', 'broken'],
  'a stream that is cut at once': [SSE, 10, 11, 'cut', 'broken'],
  'a quiet stream that is cut later': [SSE, 10, 60_000, 'cut', 'answered'],
  'a quiet stream that times out': [SSE, 10, 200, 'timeout', 'answered'],
  'a long stream without a label that is cut': [{}, 50_000, 60_000, 'cut', 'answered'],
  'a body that flows until a timeout': [{}, 190, 200, 'timeout', 'unclear'],
  'an unread body that times out': [SIZED, 10, 200, 'paused timeout', 'unclear'],
  'an unread body that is cut': [SIZED, 10, 60_000, 'paused cut', 'unclear'],
  'an unread body that is cancelled': [SIZED, 10, 60_000, 'paused cancelled', 'answered'],
  'a body that is cancelled at once': [SIZED, 10, 11, 'cancelled', 'answered'],
  'a silent body that is given up': [{}, 10, 200, 'cancelled', 'bodyAborted'],
  'a quiet stream that is given up': [SSE, 10, 200, 'cancelled', 'answered'],
  'a silent body of known length that is given up': [SIZED, 10, 200, 'cancelled', 'bodyAborted'],
};

for (const [what, [headers, dataMs, endMs, how, expected]] of Object.entries(CASES)) {
  test(`${what} counts as ${expected}`, () => {
    const progress = new ResponseProgress(200, headers, 0, 10);
    progress.received(dataMs);
    const ending = how.replace('paused ', '') as Ending;
    assert.equal(progress.incomplete(ending, ending !== how, endMs), expected);
  });
}

test('a stream that has brought nothing when its time runs out counts as broken', () => {
  assert.equal(new ResponseProgress(200, SSE, 0, 10).incomplete('timeout', false, 200), 'broken');
});

test('a quick redirect does not make an instance count as fast', () => {
  const outcomes = [200, 302, 304, 308, 404].map((status) => new ResponseProgress(status, {}, 0, 1).complete);
  assert.deepEqual(outcomes, ['answered', 'redirected', 'answered', 'redirected', 'clientError']);
});
