import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectionWorkOf, HASHED_CHARS_MAX } from '../../../../test/support/collection-work.ts';
import { Prng } from '../prng.ts';
import { TextMap } from './text-map.ts';

test('it behaves like a Map, also for long keys that begin with one another', () => {
  const prng = new Prng(1);
  const keys = [1, 16_383, 16_384, 32_766, 32_767, 49_149].flatMap((length) =>
    ['a', 'b'].map((last) => 'a'.repeat(length - 1) + last),
  );
  const map = new TextMap<number>();
  const twin = new Map<string, number>();
  for (let i = 0; i < 1000; i++) {
    const key = prng.pick(keys);
    const isSet = prng.chance(0.5);
    for (const each of [map, twin]) void (isSet ? each.set(key, i) : each.delete(key));
    const other = prng.pick(keys);
    assert.deepEqual(
      [map.get(other), map.has(other), map.size, ...map.values(), ...map],
      [twin.get(other), twin.has(other), twin.size, ...twin.values(), ...twin],
    );
    if (prng.chance(0.01)) for (const each of [map, twin]) each.clear();
  }
});

test('long keys are kept in pieces that V8 hashes, and are found without a search', () => {
  const keys = Array.from({ length: 20 }, (_, i) => String(i).padStart(17_000, 'a'));
  const map = new TextMap<number>();
  const { longestKey, visits } = collectionWorkOf(() => {
    for (const key of keys) map.set(key, 0);
    for (const key of keys) map.delete(key);
  });
  assert.deepEqual([longestKey, visits], [HASHED_CHARS_MAX, 0]);
});
