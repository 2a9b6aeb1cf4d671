import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rawText } from '@muster/base';
import { rawOfParams, rawParam, visible } from '../api/raw-names.ts';
import { createDraft, valueOfDraft } from './draft.ts';
import { indentedJson } from './json-text.ts';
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

test('differences show the changed member, a changed line end and changed bytes', () => {
  const changed = (before: string, after: string) =>
    lineDifferences(before, after).flatMap(({ kind, text }) => (kind === 'same' ? [] : `${kind} ${text}`));
  assert.deepEqual(changed('{"a":1,"b":2}', '{"a":1,"b":3}'), ['removed   "b": 2', 'added   "b": 3']);
  assert.deepEqual(changed('{"a":1}', '{"a": 1}'), ['removed {"a":1}', 'added {"a": 1}']);
  assert.deepEqual(changed('a\n', 'a\r\n'), ['removed a', 'added a\r']);
  assert.match(changed('\0', '\udcff').join(), /^removed 000000 {2}00 +\.,added 000000 {2}ff +\.$/);
  assert.deepEqual(changed('a\n'.repeat(3000), 'b\n'.repeat(3000)), [
    ...Array(3000).fill('removed a'),
    ...Array(3000).fill('added b'),
  ]);
});

test('a change shows wherever it is in a long line', () => {
  const filler = '😀'.repeat(50_000);
  const context = '😀'.repeat(60);
  const shown = (before: string, after: string) => lineDifferences(before, after).map(({ text }) => text);
  assert.deepEqual(shown(`${filler}old${filler}`, `${filler}new${filler}`), [
    `…${context}old${context}…`,
    `…${context}new${context}…`,
  ]);
  assert.deepEqual(shown(`a${filler}b`, `A${filler}B`), [`a${filler}b`, `A${filler}B`]);
  assert.deepEqual(shown(filler, `${filler}!`), [`…${context}`, `…${context}!`]);
});
