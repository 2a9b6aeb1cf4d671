import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOfEach } from '../../../../test/support/garbage.ts';
import { parseAnyNames, parseExactJson } from './exact-json.ts';

test('an escaped member name is not taken for a name of an earlier text', () => {
  JSON.parse(String.raw`{"team\\/nam":"earlier"}`);
  const text = String.raw`{"team\/name":1e400}`;
  assert.deepEqual(Object.keys(parseAnyNames(text) as object), ['team/name']);
  assert.equal(JSON.stringify(parseExactJson(text)), '{"team/name":1e400}');
});

test('a text with escaped names keeps its order, its duplicates, its strings and its errors', () => {
  const text = String.raw`{"b":0,"\u0061" : ["\":",{"__proto__":{"":null}}],"b":"\\","1":[]}`;
  const expected = String.raw`{"1":[],"b":"\\","a":["\":",{"__proto__":{"":null}}]}`;
  assert.equal(JSON.stringify(parseAnyNames(text)), expected);
  assert.throws(() => parseAnyNames(String.raw`{"\n":1,}`), /position 8/);
});

test('a member whose name is a number takes no more memory beside an escaped name', () => {
  assert.ok(bytesOfEach(() => parseAnyNames(String.raw`{"a\/b":0,"1000":0}`)) < 4000);
});
