/** A function of the product fits on a screen. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import { files, read } from '../../../apps/dev/src/repository.ts';

const MAX_LINES = 70;

const isProduct = (path: string) =>
  /^(packages|apps)\/[^/]+\/src\/.*\.(tsx?|mjs)$/.test(path) && !/(\.test|-suite)\.tsx?$|\/gen\//.test(path);

/** A table does nothing but return one object or array literal. Functions inside it are measured separately. */
function isTable(body: ESTree.Node | null): boolean {
  if (body?.type === 'BlockStatement') return body.body.length === 1 && isTable(body.body[0] ?? null);
  if (body?.type === 'ReturnStatement') return isTable(body.argument);
  return body?.type === 'ObjectExpression' || body?.type === 'ArrayExpression';
}

/** Counts from the signature to the closing brace, including comments, blank lines and nested functions. */
function longFunctions(path: string, text: string): string[] {
  const { program, errors } = parseSync(path, text, { preserveParens: false });
  assert.deepEqual(errors, [], path);
  const found: string[] = [];
  const lines = (start: number, end: number) => text.slice(start, end).split('\n').length;
  const measure = ({ start, end, body }: ESTree.Function | ESTree.ArrowFunctionExpression) => {
    const length = lines(start, end);
    if (length > MAX_LINES && !isTable(body)) found.push(`${path}:${lines(0, start)} has ${length} lines`);
  };
  new Visitor({
    FunctionDeclaration: measure,
    FunctionExpression: measure,
    ArrowFunctionExpression: measure,
  }).visit(program);
  return found;
}

test('every kind of function is measured, and only tables are exempt', () => {
  const check = (code: string, lines: number) =>
    longFunctions('a.tsx', code.replace('…', '\n'.repeat(lines - 1)));
  for (const code of [
    'function f() {…}',
    'class A { constructor() {…} }',
    'const F = () => <p>…</p>;',
    'const table = () => ({ method() {…} });',
    'function f() { work(); return […]; }',
  ]) {
    assert.deepEqual(check(code, 70), [], code);
    assert.deepEqual(check(code, 71), ['a.tsx:1 has 71 lines'], code);
  }
  assert.deepEqual(check('function table() { return […]; }', 71), []);
});

test(`no function or constructor is longer than ${MAX_LINES} lines`, () => {
  const product = files.filter(isProduct);
  assert.ok(product.length > 0);
  assert.deepEqual(
    product.flatMap((path) => longFunctions(path, read(path))),
    [],
  );
});
