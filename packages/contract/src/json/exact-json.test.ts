import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findRoundedNumbers, JsonText, parseExactJson, writeJson } from './exact-json.ts';

test('numbers keep their digits', () => {
  const text = '{"id":12345678901234567890,"list":[1e400,-0,1.50,7,"1.50"]}';
  assert.equal(writeJson(parseExactJson(text)), text);
});

test('a text is written as it is, and no string passes for one', () => {
  const text = '{ "a":1.0, "a":"$&" }';
  assert.equal(writeJson([new JsonText(text), 'json 1-2-3-4 0']), `[${text},"json 1-2-3-4 0"]`);
  assert.throws(() => parseExactJson('[01]'), SyntaxError);
});

test('a number counts as rounded only if its value changes, however it is written', () => {
  const kept =
    '0.30000000000000004,1.50000000000000000000,100000000000000000000000,1E+100,0e100,-0.0,"9007199254740993"';
  const rounded = ['-9007199254740993', '0.1000000000000000000001', '1e400', '1E-400', '1.2345e-323'];
  assert.deepEqual(findRoundedNumbers(`[${kept},${rounded}]`), rounded);
  for (const number of rounded) assert.deepEqual(findRoundedNumbers(number), [number]);
});
