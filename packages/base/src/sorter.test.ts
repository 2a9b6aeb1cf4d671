import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sorter } from './sorter.ts';

const MIB = 1024 * 1024;

for (const limit of [1, 100, Number.POSITIVE_INFINITY]) {
  test(`items of a megabyte are compared only a few at a time, with a limit of ${limit}`, () => {
    let [compared, most] = [0, 0];
    const endStep = (): void => {
      most = Math.max(most, compared);
      compared = 0;
    };
    const compare = (a: number, b: number): number => {
      compared++;
      return a - b;
    };
    const sorter = new Sorter(compare, limit, () => MIB);
    const items = Array.from({ length: 600 }, (_, i) => (i * 277) % 600);
    for (const item of items) {
      sorter.push(item);
      endStep();
      if (sorter.isCrowded) for (const _ of sorter.prune()) endStep();
    }
    const steps = sorter.finish();
    let step = steps.next();
    for (; !step.done; step = steps.next()) endStep();
    endStep();
    assert.deepEqual(step.value, items.toSorted((a, b) => a - b).slice(0, limit));
    assert.ok(most <= 4, `${most} comparisons in one step`);
  });
}
