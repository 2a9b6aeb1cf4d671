import assert from 'node:assert/strict';
import { test } from 'node:test';
import { longTimers } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { createFixedSource } from '@muster/services/testing';
import { ServicePool } from '../service-pool.ts';
import { TrafficMeter } from './traffic-meter.ts';

const { OK, CANCELLED, INTERNAL } = GrpcCode;

/** The headers arrive after 10 ms, and the messages after 100 ms. The call ends after 5 s, in some cases just after a report. */
const CASES = [
  ['a unary call is timed to its end', 1, false, OK, ['OK 5000']],
  ['a stream is timed to its headers', 2, false, OK, ['OK 10']],
  ['a quiet stream is timed to its message', 1, false, CANCELLED, ['cancelled 100']],
  ['a long stream counts once, before its end', 2, true, CANCELLED, ['OK 10']],
  ['a long stream counts again if it fails', 2, true, INTERNAL, ['OK 10', 'INTERNAL 10']],
] as const;

for (const [title, messages, isReported, code, expected] of CASES)
  test(title, (t) => {
    let nowMs = 0;
    const clock = {
      ...longTimers<NodeJS.Timeout>(setTimeout, clearTimeout),
      nowMs: () => nowMs,
      wallMs: Date.now,
    };
    const meter = new TrafficMeter('orders', () => {});
    const record = t.mock.method(meter, 'record');
    const source = createFixedSource('orders', [{ url: 'http://127.0.0.1:1' }]);
    const pool = new ServicePool('orders', source, { clock, meter });
    t.after(() => pool.close());

    const call = pool.track(pool.pick(), '/Shop/follow', () => undefined);
    nowMs = 10;
    call.recordHeaders();
    nowMs = 100;
    for (let i = 0; i < messages; i++) call.recordMessage();
    nowMs = 5000;
    if (isReported) meter.take();
    call.end(code);

    const counted = record.mock.calls.map(
      ({ arguments: [, , status, latencyMs] }) => `${status} ${latencyMs}`,
    );
    assert.deepEqual(counted, expected);
  });
