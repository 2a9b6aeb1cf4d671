import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HandlerHeaders } from '../transport/headers.ts';
import { type Interruption, ResponseProgress } from './response-progress.ts';

const SSE = { 'content-type': 'text/event-stream' };
const SIZED = [Buffer.from('Content-Length'), Buffer.from('9')];

/** The headers arrive after 10 ms. The numbers are the times of the last data and of the end. */
const CASES: Record<
  string,
  [HandlerHeaders, number, number, Interruption | `paused ${Interruption}`, string]
> = {
  'a body that is cut': [{}, 10, 11, 'cut', 'reset'],
  'a body that is cut after a long silence': [{}, 10, 60_000, 'cut', 'reset'],
  'a long download that is cut': [SIZED, 60_000, 60_000, 'cut', 'reset'],
  'a body that stalls until a timeout': [{}, 12, 30_000, 'timeout', 'timeout'],
  'a stream that is cut at once': [SSE, 10, 11, 'cut', 'reset'],
  'a quiet stream that is cut later': [SSE, 10, 60_000, 'cut', 'a success'],
  'a quiet stream that times out': [SSE, 10, 200, 'timeout', 'a success'],
  'a long stream without a label that is cut': [{}, 50_000, 60_000, 'cut', 'a success'],
  'a body that flows until a timeout': [{}, 190, 200, 'timeout', 'a success'],
  'an unread body that times out': [SIZED, 10, 200, 'paused timeout', 'a success'],
  'an unread body that is cut': [SIZED, 10, 60_000, 'paused cut', 'a success'],
  'an unread body that is cancelled': [SIZED, 10, 60_000, 'paused cancelled', 'a success'],
  'a body that is cancelled at once': [SIZED, 10, 11, 'cancelled', 'a success'],
  'a silent body that is given up': [{}, 10, 200, 'cancelled', 'cancelled'],
  'a quiet stream that is given up': [SSE, 10, 200, 'cancelled', 'a success'],
  'a silent body of known length that is given up': [SIZED, 10, 200, 'cancelled', 'cancelled'],
};

for (const [what, [headers, dataMs, endMs, how, expected]] of Object.entries(CASES)) {
  test(`${what} counts as ${expected}`, () => {
    const progress = new ResponseProgress(200, headers, 0, 10);
    progress.received(dataMs);
    const ending = how.replace('paused ', '') as Interruption;
    assert.equal(progress.incomplete(ending, ending !== how, endMs) ?? 'a success', expected);
  });
}

test('a stream that has brought nothing when its time runs out counts as a timeout', () => {
  assert.equal(new ResponseProgress(200, SSE, 0, 10).incomplete('timeout', false, 200), 'timeout');
});

test('a gRPC response has the status of its trailers or headers, and fails without one', () => {
  const read = (headers: object, trailers: HandlerHeaders) =>
    new ResponseProgress(200, { 'content-type': 'application/grpc', ...headers }, 0, 1).readStatus(trailers);
  assert.deepEqual(
    [read({}, { 'grpc-status': '0' }), read({ 'grpc-status': '12' }, null), read({}, null)],
    ['OK', 'UNIMPLEMENTED', 'UNKNOWN'],
  );
});

const MESSAGE = [0, 0, 0, 0, 2, 7, 7];
const DURATIONS: [what: string, type: string, chunks: number[][], ms: number][] = [
  ['a page', 'text/html', [[1], [2]], 900],
  ['an event stream', 'text/event-stream', [[1], [2]], 10],
  ['a unary call', 'application/grpc', [MESSAGE], 900],
  ['a unary call in pieces', 'application/grpc', MESSAGE.map((byte) => [byte]), 900],
  ['a stream of gRPC', 'application/grpc', [[...MESSAGE, ...MESSAGE]], 10],
];

for (const [what, type, chunks, ms] of DURATIONS)
  test(`${what} with headers at 10 ms and its end at 900 ms takes ${ms} ms`, () => {
    const progress = new ResponseProgress(200, ['content-type', type], 0, 10);
    for (const chunk of chunks) progress.received(500, Uint8Array.from(chunk));
    progress.completed(900);
    assert.equal(progress.measureDurationMs(1000), ms);
    assert.equal(progress.latencyMs, 10);
  });
