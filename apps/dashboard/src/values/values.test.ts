import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rawText } from '@muster/base';
import { rawOfParams, rawParam, visible } from '../api/raw-names.ts';
import { createDraft, valueOfDraft } from './draft.ts';
import { indentedJson, jsonMistake } from './json-text.ts';
import { lineDifferences } from './line-differences.ts';

const ALL_BYTES = rawText(Uint8Array.from({ length: 256 }, (_, i) => i));

test('a key of any bytes survives a query string, and shows what cannot be seen', () => {
  for (const key of ['a//../%2F#?&+ b', '\ufeffé\n', ALL_BYTES])
    assert.equal(
      rawOfParams(new URLSearchParams(String(new URLSearchParams(rawParam('key', key)))), 'key'),
      key,
    );
  assert.equal(visible('é\n\0\udcff\u202e😀'), 'é\\n\\x00\\xff\\u{202e}😀');
});

test('a draft that was not touched gives the same bytes', () => {
  for (const value of ['', '\ufeffa', 'a\r\nb\r\n', 'a\rb\nc\r\n\r\n\n', '\0', ALL_BYTES]) {
    assert.equal(valueOfDraft(createDraft(value), value), value);
    assert.equal(valueOfDraft(createDraft(value, 'hex'), value), value);
  }
});

test('an edit keeps the line ends of the other lines, and new lines end like their neighbours', () => {
  const edit = (original: string, typed: string) => valueOfDraft({ encoding: 'text', typed }, original);
  assert.equal(edit('a\r\nb', 'a\nb\nc\n'), 'a\r\nb\r\nc\r\n');
  assert.equal(edit('a\r\nb\nc\rd', 'a\nB\nc\nd'), 'a\r\nB\nc\rd');
  assert.equal(edit('a\r\nb\nc\rd', 'new\na\nnew\nc\nd\ne'), 'new\r\na\r\nnew\nc\rd\re');
  assert.equal(edit('a\r\nb\nc\rd', 'b\nc\nd'), 'b\nc\rd');
});

test('invalid hex is refused', () => {
  assert.match((valueOfDraft({ encoding: 'hex', typed: '00\n0g' }, '') as Error).message, /Line 2 has “g”/);
  assert.match((valueOfDraft({ encoding: 'hex', typed: '00 f' }, '') as Error).message, /two hex digits/);
});

test('indenting changes nothing but white space between tokens', () => {
  assert.equal(
    indentedJson('{"b":12345678901234567890,"1":[1.0,{ },"a, \\"{ }"],"b":[]}'),
    '{\n  "b": 12345678901234567890,\n  "1": [\n    1.0,\n    {},\n    "a, \\"{ }"\n  ],\n  "b": []\n}',
  );
  assert.equal(indentedJson('{broken'), undefined);
});

test('a mistake in JSON has a position', () => {
  assert.equal(jsonMistake('{"a": 1}'), undefined);
  assert.equal(jsonMistake('{\n  "a": 1\n  "b": 2\n}'), 'Line 3, column 3: comma expected');
  for (const text of [
    '',
    '{"a": yes}',
    '[1,]',
    '{"a":1} x',
    '// a\n1',
    '01',
    "{'a':1}",
    '"a\tb"',
    '\u00a01',
    '\ufeff1',
  ])
    assert.match(jsonMistake(text) ?? '', /^Line \d, column \d+: [a-z ]+$/, text);
});

test('differences show the changed member, a changed line end and changed bytes', () => {
  const changed = (before: string, after: string) =>
    lineDifferences(before, after)?.flatMap(({ kind, text }) => (kind === 'same' ? [] : `${kind} ${text}`));
  assert.deepEqual(changed('{"a":1,"b":2}', '{"a":1,"b":3}'), ['removed   "b": 2', 'added   "b": 3']);
  assert.deepEqual(changed('{"a":1}', '{"a": 1}'), ['removed {"a":1}', 'added {"a": 1}']);
  assert.deepEqual(changed('a\n', 'a\r\n'), ['removed a', 'added a\r']);
  assert.match(changed('\0', '\udcff')?.join() ?? '', /^removed 000000 {2}00 +\.,added 000000 {2}ff +\.$/);
  assert.equal(changed('a\n'.repeat(3000), 'b\n'.repeat(3000)), undefined);
});
