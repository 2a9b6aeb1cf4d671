import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { FairQueue } from './fair-queue.ts';

const CLIENT = { connection: 1 };

test("a client's items keep their order while some are added, taken and removed", () => {
  const prng = new Prng('fair queue');
  const queue = new FairQueue<number>();
  const expected: number[] = [];
  for (let item = 0; item < 5000; item++) {
    if (prng.chance(0.5)) {
      queue.push(CLIENT, item);
      expected.push(item);
    } else if (prng.chance(0.7)) assert.equal(queue.shift(), expected.shift());
    else {
      const recent = item - prng.int(0, 20);
      const at = expected.indexOf(recent);
      assert.equal(queue.remove(CLIENT, recent), at >= 0);
      if (at >= 0) expected.splice(at, 1);
    }
    assert.equal(queue.size, expected.length);
  }
});

test('taking an item costs the same however many its client has', () => {
  const count = 5000;
  const queue = new FairQueue<object>();
  for (let i = 0; i < count; i++) queue.push(CLIENT, {});
  let moved = 0;
  const { shift, splice, slice, copyWithin } = Array.prototype;
  const movers = { shift, splice, slice, copyWithin };
  for (const [name, move] of Object.entries(movers)) {
    Reflect.set(Array.prototype, name, function (this: unknown[], ...args: unknown[]) {
      moved += this.length;
      return Reflect.apply(move, this, args);
    });
  }
  try {
    while (queue.size > 0) queue.shift();
  } finally {
    Object.assign(Array.prototype, movers);
  }
  assert.ok(moved < 3 * count, `${moved} moves for ${count} items`);
});
