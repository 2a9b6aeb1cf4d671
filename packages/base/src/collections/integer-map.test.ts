import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import { IntegerMap } from './integer-map.ts';

const KEYS: Record<string, fc.Arbitrary<number | bigint>> = {
  bigints: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  numbers: fc.maxSafeInteger(),
};

for (const [name, key] of Object.entries(KEYS)) {
  test(`it behaves like a Map, and keeps its order: ${name}`, async () => {
    const steps = fc.array(fc.tuple(fc.nat(), fc.option(fc.integer())), { size: 'medium' });
    await fc.assert(
      fc.property(fc.array(key, { minLength: 1 }), steps, (keys, changes) => {
        const map = new IntegerMap<number | bigint, number>();
        const model = new Map<number | bigint, number>();
        for (const [index, value] of changes) {
          const at = keys[index % keys.length] as number | bigint;
          assert.deepEqual([map.get(at), map.has(at)], [model.get(at), model.has(at)]);
          if (value === null) assert.equal(map.delete(at), model.delete(at));
          else assert.equal(map.set(at, value).size, model.set(at, value).size);
        }
        assert.deepEqual([[...map], [...map.values()]], [[...model], [...model.values()]]);
      }),
    );
  });
}
