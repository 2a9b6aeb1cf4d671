import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOfEach } from '../../../../test/support/garbage.ts';
import { findRoundedNumbers, JsonText, parseAnyNames, parseExactJson, writeJson } from './exact-json.ts';

test('an escaped member name is not taken for a name of an earlier text', () => {
  JSON.parse(String.raw`{"team\\/nam":"earlier"}`);
  const text = String.raw`{"team\/name":1e400}`;
  assert.deepEqual(Object.keys(parseAnyNames(text) as object), ['team/name']);
  assert.equal(writeJson(parseExactJson(text)), '{"team/name":1e400}');
});

test('numbers keep their digits', () => {
  const text = '{"id":12345678901234567890,"list":[1e400,-0,1.50,7,"1.50"]}';
  assert.equal(writeJson(parseExactJson(text)), text);
});

test('a text is written as it is, and no string passes for one', () => {
  const text = '{ "a":1.0, "a":"$&" }';
  assert.equal(writeJson([new JsonText(text), 'json 1-2-3-4 0']), `[${text},"json 1-2-3-4 0"]`);
  assert.throws(() => parseExactJson('[01]'), SyntaxError);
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

test('a number counts as rounded only if its value changes, however it is written', () => {
  const kept =
    '0.30000000000000004,1.50000000000000000000,100000000000000000000000,1E+100,0e100,-0.0,"9007199254740993"';
  const rounded = ['-9007199254740993', '0.1000000000000000000001', '1e400', '1E-400', '1.2345e-323'];
  assert.deepEqual(findRoundedNumbers(`[${kept},${rounded}]`), rounded);
  for (const number of rounded) assert.deepEqual(findRoundedNumbers(number), [number]);
});
