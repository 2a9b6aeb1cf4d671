import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CORE_DIALECT, parseYaml, toPlainValue } from './index.ts';

const read = (text: string, isLenient = false) =>
  toPlainValue(parseYaml(text, { ...CORE_DIALECT, isLenient }).root);
const repeat = (count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => line(i)).join('\n');

/** The cause of each mistake is in the second line. */
const MISTAKES: readonly (readonly [text: string, cause: RegExp])[] = [
  ['a:\n\tb: hush', /indented with a tab/],
  ['a:\n  \tb: hush\n  c: 1', /indented with a tab/],
  ['a: 1\n\tb: hush', /indented with a tab/],
  ['a: 1\nb:\u00a0hush\nc: 1', /no-break space/],
  ['a:\n\u00a0\u00a0b: hush', /no-break space/],
  ['a:\n\u2003b: hush', /cannot be seen.*typographic space/],
  ['a:\n  \u200bb: hush', /cannot be seen.*invisible character/],
  ['a: 1\nb:\u200b hush\nc: 1', /invisible character/],
  ['a: 1\n\ufeffb: hush', /byte order mark/],
  ['a: 1\nb: hush\u001b[0m', /control character/],
  ['a: 1\nb: hush\0', /control character/],
  ['a: 1\nb\uff1a hush\nc: 1', /full-width colon/],
  ['a: 1\nb: \u201chush: now\u201d', /needs quotes.*typographic quote/],
  ['a: 1\nb: "hush\nc: 1', /not closed/],
  ['a: 1\nb: [hush\n\nc: 1', /not closed/],
  ["a: 1\nb: 'hush\n", /not closed/],
  ['a: 1\nb: "hush" now', /text follows a closing quote/],
  ["a: 1\nb: 'hush's'", /text follows a closing quote/],
  ['a: 1\nb: "C:\\hush"', /backslash/],
  ['a: 1\nb: echo hush: now', /colon before a space/],
  ['a: 1\nb: @hush', /special character needs quotes/],
  ['a: 1\nb: %hush', /special character needs quotes/],
  ['a: 1\nb: >hush', /after \| or >/],
  [`a: 1\nb: [x, \${hush}]`, /put an item such as/],
  ['a: 1\nb:hush\nc: 1', /a colon and a space/],
  ['a: 1\nB=hush', /a colon and a space/],
  ['a:\n  b:hush\n  c: 1', /a colon and a space/],
  ['a:\n  b\n    c: hush', /a colon and a space/],
  ['a: "1"\n  b: hush', /check its indentation/],
  ['a: 1\n  b: hush', /check its indentation/],
  ['a: 1\n- hush', /check its indentation/],
  ['a: 1\n<<<<<<< HEAD\nb: hush\n=======\nb: 2\n>>>>>>> main', /merge conflict/],
  ['# copied\n```yaml\na: hush\n```', /Markdown/],
  ['a: &a\n  b: *a', /inside its own anchor/],
  ['a: &a\n  <<: *a', /inside its own anchor/],
];

test('a mistake has its line and its cause, and quotes no value', () => {
  for (const [text, cause] of MISTAKES) {
    for (const saved of [text, text.replaceAll('\n', '\r\n')]) {
      assert.throws(() => read(saved), { name: 'TextMistake', line: 2, message: cause }, saved);
      assert.throws(() => read(saved), { message: /^line 2: (?!.*hush).*$/ }, saved);
    }
  }
});

test('a closing bracket may stand beneath its name, and stays where it is in a text', () => {
  const text = 'a:\n  b: [\n    1,\n  ]\n  c: |\n    {\n     }\n    }\nd: {\n  e: "x\n  ] y"\n}\n';
  assert.deepEqual(read(text), { a: { b: [1], c: '{\n }\n}\n' }, d: { e: 'x ] y' } });
});

test('a tab may separate, and stays a tab in a text', () => {
  assert.deepEqual(read('a:\n  b:\t[1,\tx\ty]\t# c\n  d: |\n    \tx\ty\n'), {
    a: { b: [1, 'x\ty'], d: '\tx\ty\n' },
  });
});

test('a lenient dialect takes the last entry and the first document', () => {
  const text = 'x: &x {a: 1, b: 1}\ny: {a: 2, <<: *x, b: 2, b: 3}\n---\ny: 4';
  assert.deepEqual(read(text, true), { x: { a: 1, b: 1 }, y: { a: 1, b: 3 } });
  assert.throws(() => read(text), /line 2: the name "b" is repeated/);
});

test('20,000 entries may share a template', () => {
  const text = `t: &t {http: /health, interval: 5s, headers: {Host: shop.example}}\n${repeat(20_000, (i) => `k${i}: {<<: *t}`)}`;
  const value = read(text) as Record<string, unknown>;
  assert.deepEqual([Object.keys(value).length, value.k19999], [20_001, value.t]);
});

test('aliases that multiply are refused before anything is copied', () => {
  for (const text of [
    `a0: &a0 []\n${repeat(50, (i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)}`,
    `a0: &a0 {}\n${repeat(50, (i) => `a${i + 1}: &a${i + 1} {<<: [*a${i}, *a${i}]}`)}`,
    `a: &a ${'x'.repeat(100_000)}\nb:\n${repeat(10_000, () => '- *a')}`,
    `a: &a\n${repeat(10_000, (i) => `  k${i}:`)}\nb:\n${repeat(10_000, () => '- <<: *a')}`,
    `a: &a\n${repeat(5000, (i) => `  k${i}:`)}\nb:\n${repeat(4, () => `- ${'{<<: '.repeat(90)}*a${'}'.repeat(90)}`)}`,
  ])
    assert.throws(() => read(text), /line \d+: the aliases up to here repeat too much/);
});

test('deep nesting is refused, also if aliases make it', () => {
  for (const text of [
    repeat(3000, (i) => `${' '.repeat(i)}a:`),
    '['.repeat(100_000),
    `a0: &a0 []\n${repeat(3000, (i) => `a${i + 1}: &a${i + 1} [*a${i}]`)}`,
  ])
    assert.throws(() => read(text), /line \d+: a text may have 100 levels/);
});

test('a path leads to its line, or to that of the nearest entry above it', () => {
  const document = parseYaml('x: &x\n  a: 1\ny:\n  <<: *x\n  b:\n    - 1\n    - *x\n', CORE_DIALECT);
  const lines = ['y.b', 'y.b.1', 'y.b.1.a', 'y.a', 'z'].map(
    (path) => document.describeAt(path.split('.'), '').line,
  );
  assert.deepEqual(lines, [5, 7, 2, 3, 1]);
});
