import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InFlightMap } from './in-flight-map.ts';

test('it behaves like a Map, also if entries come and go during an iteration', () => {
  const [own, expected] = [new InFlightMap<number>(), new Map<number, number>()].map((map) => {
    const seen: unknown[] = [];
    for (let key = 0; key < 20; key++) map.set(key, key);
    for (const key of map.values()) {
      map.delete(key);
      map.delete(key + 2);
      if (key < 30) map.set(key + 15, key + 15);
      seen.push([key, [...map], map.size, map.has(key + 1), map.get(key + 1), map.get(key)]);
    }
    return seen;
  });
  assert.deepEqual(own, expected);
});
