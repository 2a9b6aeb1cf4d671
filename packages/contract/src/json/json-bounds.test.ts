import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import { measureJson, passedBound } from './json-bounds.ts';

const passed = (text: string, depth: number, parts: number) =>
  passedBound(Buffer.from(text), { depth, parts });

function measure(value: unknown): { depth: number; parts: number; commas: number } {
  if (typeof value === 'string') return { depth: 0, parts: 1, commas: 0 };
  if (typeof value !== 'object' || value === null) return { depth: 0, parts: 0, commas: 0 };
  const inner = Object.values(value).map(measure);
  const names = Array.isArray(value) ? 0 : Object.keys(value).length;
  return {
    depth: 1 + Math.max(0, ...inner.map(({ depth }) => depth)),
    parts: 1 + names + inner.reduce((sum, { parts }) => sum + parts, 0),
    commas: Math.max(0, inner.length - 1) + inner.reduce((sum, { commas }) => sum + commas, 0),
  };
}

test('a long list of numbers or literals passes the bound on parts', () => {
  for (const item of ['1.0', 'null']) assert.equal(passed(`[${`${item},`.repeat(11)}1]`, 10, 10), 'parts');
});

test('depth and parts are those of the parsed value, whatever its strings hold', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'"\\[]{},aé'), maxLength: 150 });
  const json = fc.jsonValue();
  await fc.assert(
    fc.property(fc.tuple(json, fc.dictionary(text, text)), (value) => {
      const { depth, commas, parts: others } = measure(value);
      const parts = Math.max(others, commas);
      const source = JSON.stringify(value);
      assert.equal(passed(source, depth, parts), undefined);
      assert.equal(passed(source, depth - 1, parts), 'depth');
      assert.equal(passed(source, depth, parts - 1), 'parts');
    }),
  );
});

test('text that is not JSON is looked through once, and never beyond its end', () => {
  for (const text of ['"', '"\\', `"${'\\'.repeat(1000)}`, `"${'\\"'.repeat(1000)}`, ']]]]', '"a" "']) {
    assert.equal(passed(text, 10, 10), undefined);
  }
});

test('a member name that is too long to be hashed passes a bound, and a value of that length does not', () => {
  const quoted = (length: number) => `"${'n'.repeat(length)}"`;
  for (const blanks of ['', ' \t\r\n'])
    assert.equal(passed(`[{"a":{${quoted(16_384)}${blanks}:1}}]`, 1e6, 1e6), 'name');
  assert.equal(passed(`{${quoted(16_383)}:${quoted(16_384)} ,"b":[${quoted(16_384)}]}`, 10, 10), undefined);
});

test('a number is inexact if it has 16 digits, a fraction or an exponent, but not inside a string', () => {
  const isInexact = (text: string) =>
    measureJson(Buffer.from(text), { depth: 10, parts: 10 }).hasInexactNumber;
  for (const number of ['9007199254740993', '-1.0', '1e3', '1E3']) {
    for (const text of [number, `{"a":[7,${number}]}`]) assert.equal(isInexact(text), true, text);
    assert.equal(isInexact(`{"\\"${number}":"${number}"}`), false, number);
  }
  assert.equal(isInexact('[-999999999999999,999999999999999,1,true,false]'), false);
});
