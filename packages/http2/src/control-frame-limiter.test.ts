import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { HTTP2_PREFACE, http2Frame } from '../../../test/support/http2-frames.ts';
import { ControlFrameLimiter } from './control-frame-limiter.ts';
import { Http2FrameReader } from './frame-reader.ts';
import type { ConnectionError, Http2Frame } from './protocol.ts';

const TYPE = { data: 0, headers: 1, priority: 2, reset: 3, settings: 4, ping: 6, window: 8 } as const;
const SETTINGS = http2Frame(TYPE.settings, 0);
const PING = http2Frame(TYPE.ping, 0, 0, Buffer.alloc(8));
const WIDEN = http2Frame(TYPE.window, 0, 0, Buffer.from([0, 0, 0, 34]));
const ENHANCE_YOUR_CALM = 11;

/** A connection to which the server answers pings and settings; `next` is called before each frame. */
function send(
  times: number,
  frames: readonly Buffer[],
  next: (on: { sent: number; dataFrames: number; ms: number }) => void,
  openedMs?: number,
) {
  const on = { sent: 0, dataFrames: 0, ms: 0 };
  const control = new ControlFrameLimiter({
    dataBytesMin: 5,
    bytesSent: () => on.sent,
    dataFramesSent: () => on.dataFrames,
    nowMs: () => on.ms,
  });
  const reader = new Http2FrameReader('server');
  reader.push(HTTP2_PREFACE);
  try {
    for (let i = 0; i < times; i++) {
      next(on);
      for (const frame of frames) {
        reader.push(frame);
        control.count(reader.next() as Http2Frame, 0, openedMs);
        if (frame === PING || frame === SETTINGS) on.sent += frame.length;
      }
    }
    return [];
  } catch (error) {
    return [(error as ConnectionError).code];
  }
}

describe('frames that only manage a connection', () => {
  it('end it when they come by the thousand and nothing else happens', () => {
    const priority = http2Frame(TYPE.priority, 0, 1, Buffer.from([0, 0, 0, 0, 1]));
    const reset = http2Frame(TYPE.reset, 0, 1, Buffer.alloc(4));
    const empty = http2Frame(TYPE.data, 0, 1);
    const unknown = http2Frame(99, 0, 0, Buffer.alloc(10));
    for (const frame of [SETTINGS, PING, WIDEN, priority, reset, empty, unknown]) {
      const refusals = send(2000, [frame], (on) => {
        on.ms += 0.1;
      });
      assert.deepEqual(refusals, [ENHANCE_YOUR_CALM], `type ${frame[3]}`);
    }
  });

  it('may come as fast as the server sends, or a thousand a second', () => {
    // Some clients widen two windows for each event of a watch and measure the way by a ping.
    const busy = send(50_000, [WIDEN, WIDEN, PING], (on) => {
      on.sent += 40;
    });
    assert.deepEqual(busy, []);
    const slow = send(50_000, [PING], (on) => {
      on.ms += 1.01;
    });
    assert.deepEqual(slow, []);
    const reset = http2Frame(TYPE.reset, 0, 1, Buffer.alloc(4));
    const leaving = send(10_000, [reset], (on) => {
      on.sent ||= 10_000 * 40;
    });
    assert.deepEqual(leaving, [], 'thousands of watches that end together');
  });

  it('may answer each DATA frame, however short, but only a few times', () => {
    const sendOneByte = (on: { sent: number; dataFrames: number }) => {
      on.sent += http2Frame(TYPE.data, 0, 1, Buffer.alloc(1)).length;
      on.dataFrames++;
    };

    assert.deepEqual(send(5000, [WIDEN, WIDEN, PING], sendOneByte), []);
    assert.deepEqual(send(5000, Array(5).fill(PING), sendOneByte), [ENHANCE_YOUR_CALM]);
  });

  it('may come on streams in one burst every ten seconds, where that is allowed', () => {
    let nowMs = 0;
    const control = new ControlFrameLimiter({
      dataBytesMin: 1,
      streamFrameBurst: 5000,
      bytesSent: () => 0,
      dataFramesSent: () => 0,
      nowMs: () => nowMs,
    });
    const reset = { type: TYPE.reset, flags: 0, streamId: 1, payload: Buffer.alloc(4) };
    const sendResets = (count: number) => {
      for (let i = 0; i < count; i++) control.count(reset, 0);
    };

    sendResets(5000);
    nowMs += 10_000;
    sendResets(5000);
    nowMs += 9999;
    assert.throws(() => sendResets(2000), { code: ENHANCE_YOUR_CALM });
  });

  it('do not include the resets of calls that have waited, as those for a lock at a gateway', () => {
    const reset = http2Frame(TYPE.reset, 0, 1, Buffer.alloc(4));
    assert.deepEqual(
      send(10_000, [reset], () => {}, -1000),
      [],
    );
    assert.deepEqual(
      send(10_000, [reset], () => {}, -999),
      [ENHANCE_YOUR_CALM],
    );
    assert.deepEqual(
      send(10_000, [WIDEN], () => {}, -1000),
      [ENHANCE_YOUR_CALM],
    );
  });
});
