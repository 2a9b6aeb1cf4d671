import assert from 'node:assert/strict';
import { test } from 'node:test';
import { extendPath } from '@muster/contract';
import { fc } from '../../../../test/support/fast-check.ts';
import { areValuesEqual, hideValues, listDifferences, summarizeFields } from './differences.ts';

test('white space, escapes and the order of members do not matter, but each digit does', () => {
  assert.ok(areValuesEqual('{"a":[{"x":1,"y":"é"}],"b":2}', '{ "b": 2, "a": [{ "y": "\\u00e9", "x": 1 }] }'));
  assert.ok(!areValuesEqual('12345678901234567890', '12345678901234567891'));
  assert.ok(!areValuesEqual('[1,2]', '[2,1]'));
});

test('differences tell a dot in a name from nesting, and a list from an object', () => {
  const differences = listDifferences('{"a.b":1,"l":[1],"e":{},"n":null}', '{"a":{"b":1},"l":{"0":1},"n":0}');
  assert.deepEqual(differences, [
    { path: '["a.b"]', change: 'removed', before: '1' },
    { path: 'l', change: 'changed', before: '[1]', after: '{"0":1}' },
    { path: 'e', change: 'removed', before: '{}' },
    { path: 'n', change: 'changed', before: 'null', after: '0' },
    { path: 'a.b', change: 'added', after: '1' },
  ]);
  assert.deepEqual(hideValues(differences)[1], { path: 'l', change: 'changed' });
  assert.deepEqual(listDifferences(undefined, '"x"'), [{ path: '', change: 'added', after: '"x"' }]);
});

test('two values have differences exactly if they are not equal, and no path comes twice', async () => {
  const name = fc.constantFrom('', 'a', 'a.a', '["a"]', '0', '__proto__');
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(null, 1, '1', []),
      fc.dictionary(name, tie('value'), { maxKeys: 3 }),
    ),
  }));
  const json = value.map((drawn) => JSON.stringify(drawn));

  const property = fc.property(json, json, (before, after) => {
    const paths = listDifferences(before, after).map(({ path }) => path);
    assert.equal(paths.length === 0, areValuesEqual(before, after));
    assert.equal(new Set(paths).size, paths.length);
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('a path has no character that a terminal would obey', () => {
  assert.equal(extendPath('a', '\x1b[2J\u202e\x9b'), 'a["\\u001b[2J\\u202e\\u009b"]');
});

test('a summary names twenty fields, and counts the others', () => {
  const after = JSON.stringify(Object.fromEntries(Array.from({ length: 24 }, (_, i) => [`k${i}`, i])));
  const { added, removed, changed, more } = summarizeFields(listDifferences('{"k0":1,"old":1}', after));
  assert.deepEqual([added.length, removed, changed, more], [18, ['old'], ['k0'], 5]);
});
