import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReceiveWindow, type WindowReserve } from './receive-window.ts';

/** A peer fills the window in each round trip. Returns the window after each. */
function transfer(reserve: WindowReserve, roundTripsMs: readonly number[], isMemoryShort = false) {
  const window = new ReceiveWindow(reserve, 0);
  let nowMs = 0;
  let openBytes = reserve.initial;
  const sizes = roundTripsMs.map((ms) => {
    nowMs += ms;
    assert.ok(window.admit(openBytes) && window.consume(openBytes));
    openBytes = window.update(nowMs, isMemoryShort);
    return openBytes;
  });
  assert.equal(window.admit(openBytes + 1), false);
  return { window, sizes };
}

test('a window grows for a fast reader, and shrinks for a slow one', () => {
  const reserve = { initial: 64, max: 1000, spareBytes: 5000 };
  assert.deepEqual(transfer(reserve, [50, 50, 50, 2000, 2000]).sizes, [256, 1000, 1000, 64, 64]);
  assert.equal(reserve.spareBytes, 5000);
  assert.deepEqual(transfer(reserve, [50], true).sizes, [64]);
});

test('the windows of a connection share a reserve, and each keeps its initial size', () => {
  const reserve = { initial: 64, max: 1000, spareBytes: 500 };
  const first = transfer(reserve, [50, 50]);
  assert.deepEqual(first.sizes, [256, 564]);
  assert.deepEqual(transfer(reserve, [50]).sizes, [64]);

  first.window.release();
  assert.deepEqual(transfer(reserve, [50]).sizes, [256]);
});
