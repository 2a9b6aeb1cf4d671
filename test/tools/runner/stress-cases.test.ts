import assert from 'node:assert/strict';
import { test } from 'node:test';
import { read } from '../../../apps/dev/src/repository.ts';
import { findRepeatedCases } from './stress-cases.ts';

const IMPORTS = `import { IS_STRESS, SEED, sampleCases, stressTest, stressTimeLimit } from './stress.ts';`;
const HELPERS = {
  'stress.ts': read('test/support/stress.ts'),
  'helper.ts': `${IMPORTS} export const plain = 1; export const count = () => (IS_STRESS ? 9 : 1);`,
  'seeded.ts': `${IMPORTS} import fc from 'fast-check'; fc.configureGlobal({ seed: SEED }); export { fc };`,
  'suite.ts': `${IMPORTS} export function suite(n) { test('a', () => stressTimeLimit(1, 2)); test('b', () => n); }`,
};

/** Returns which of these tests run again, or `undefined` if their file does not. */
function listRepeated(source: string, names = ['a', 'b']): string[] | undefined {
  const sources: Record<string, string> = { ...HELPERS, 'file.ts': `${IMPORTS}\n${source}` };
  const skipped = findRepeatedCases(['file.ts'], (path) => sources[path]).get('file.ts');
  return skipped && names.filter((name) => !skipped.some((pattern) => pattern.test(name)));
}

for (const [how, source] of Object.entries({
  'is only declared there': `stressTest('a', () => {});`,
  'has a time limit': `it('a', () => stressTimeLimit(1, 2));`,
  'reads the variable': `test('a', () => process.env.SEED);`,
  'gets the seed through functions below it': `test('a', () => f()); function f() { g(); } const g = () => SEED;`,
  'stands in a shortened table': `for (const n of sampleCases([1, 2])) test('a', () => {});`,
  'stands in a callback of such a table': `sampleCases([1, 2]).forEach(() => test('a', () => {}));`,
  'stands under a condition': `if (IS_STRESS) test('a', () => {});`,
  'has a hook that differs': `describe('s', () => { before(() => start(SEED)); test('a', () => {}); });`,
  'is declared by a function that gets the seed': `const f = (n) => test('a', () => n); describe('s', () => { f(SEED); test('c'); });`,
  'uses a helper that differs': `import { count as n } from './helper.ts'; test('a', () => n());`,
  'uses a seeded library': `import { fc } from './seeded.ts'; test('a', () => fc.assert());`,
}))
  test(`a test that ${how} runs again, and its neighbour does not`, () => {
    assert.deepEqual(listRepeated(`${source}\ntest('b', () => {});`), ['a']);
  });

test('a test runs again if a later one that differs shares its set-up', () => {
  for (const setUp of ['before(() => start());', 'const server = await start();'])
    assert.deepEqual(listRepeated(`${setUp} test('a'); stressTest('c'); test('b');`), ['a']);
  assert.deepEqual(listRepeated(`test('a', async () => await start()); stressTest('c'); test('b');`), []);
});

test('of a shared suite only the tests that differ run again, unless its arguments differ', () => {
  const call = (argument: string) =>
    `import { suite } from './suite.ts'; describe('s', () => suite(${argument}));`;
  assert.deepEqual(listRepeated(call('1')), ['a']);
  assert.deepEqual(listRepeated(call('SEED')), ['a', 'b']);
});

test('a file that uses only the constant part of a helper does not run again', () => {
  assert.equal(listRepeated(`import { plain } from './helper.ts'; test('a', () => plain);`), undefined);
});

test('a test runs again if its name could be taken for that of a test or a suite that differs', () => {
  assert.deepEqual(listRepeated(`describe('b', () => stressTest('a')); test('b');`), ['a', 'b']);
  assert.deepEqual(listRepeated(`stressTest(name); test(\`\${other}\`);`), ['a', 'b']);

  const names = ['the table (long) has the row 1', 'the table (long) has the row last'];
  const table = `for (const n of rows) test(\`the table (long) has the row \${n}\`);`;
  assert.deepEqual(listRepeated(`${table} stressTest('other');`, names), []);
  assert.deepEqual(listRepeated(`${table} stressTest('${names[1]}');`, names), names);
});
