import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listOrigins, mergeLayers } from './layers.ts';

test('objects merge by name, and everything else is replaced', () => {
  const layers = [
    '{"limits":{"rate":1,"id":12345678901234567890},"hosts":[1,2],"a":{"x":1},"__proto__":{"p":1}}',
    '{"limits":{"rate":2},"hosts":[3],"a":null,"__proto__":{"q":2}}',
    '{"limits":{},"a":{"y":{}}}',
  ];
  assert.equal(
    mergeLayers(layers),
    '{"limits":{"rate":2,"id":12345678901234567890},"hosts":[3],"a":{"y":{}},"__proto__":{"p":1,"q":2}}',
  );
  assert.deepEqual(listOrigins(layers), [
    { path: 'limits.rate', value: '2', layer: 1 },
    { path: 'limits.id', value: '12345678901234567890', layer: 0 },
    { path: 'hosts', value: '[3]', layer: 1 },
    { path: 'a.y', value: '{}', layer: 2 },
    { path: '__proto__.p', value: '1', layer: 0 },
    { path: '__proto__.q', value: '2', layer: 1 },
  ]);
});

test('a text replaces what lies beneath, and a single layer stays as it is', () => {
  assert.deepEqual(listOrigins(['{"a":1}', '"x"']), [{ path: '', value: '"x"', layer: 1 }]);
  assert.equal(mergeLayers(['{ "a": 1 }\n']), '{ "a": 1 }\n');
});
