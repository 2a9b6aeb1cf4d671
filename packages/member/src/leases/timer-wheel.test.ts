import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { TimerWheel } from './timer-wheel.ts';

type Item = { readonly id: number; slot: number; next: Item | undefined; previous: Item | undefined };

test('slots hold what was added and not removed, in the order of arrival', () => {
  const prng = new Prng(1);
  const slots = new TimerWheel<Item>();
  const items = Array.from(
    { length: 12 },
    (_, id): Item => ({ id, slot: 0, next: undefined, previous: undefined }),
  );
  const model = new Map<number, number>();
  for (let step = 0; step < 5000; step++) {
    const [item, slot] = [prng.pick(items), prng.pick([0, 1, 2])];
    slots.remove(item);
    model.delete(item.id);
    if (prng.float() < 0.8) {
      slots.add(slot, item);
      model.set(item.id, slot);
    } else if (prng.float() < 0.5) {
      const expected = [...model.keys()].filter((id) => model.get(id) === slot);
      assert.deepEqual(
        slots.take(slot).map(({ id }) => id),
        expected,
      );
      for (const id of expected) model.delete(id);
    }
  }
});
