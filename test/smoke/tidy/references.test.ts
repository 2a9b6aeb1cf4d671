/** The documents keep up with the code's errors and flags. `test/system/docs/generated.test.ts` finds stale generated pages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';
import { EXPLANATIONS } from '../../../openapi/errors-page.ts';
import { ERRORS } from '../../../packages/contract/src/errors.ts';

const product = files
  .filter((path) => /^(packages|apps)\/[^/]+\/src\/.*\.(ts|mjs)$/.test(path) && !path.endsWith('.test.ts'))
  .map(read)
  .join('\n');

const findAll = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, found = '']) => found);

test('every error code of the server and the SDK has one cause and one remedy, and no other has', () => {
  // The SDK's type of codes admits any string, so the codes that are raised count as well as those that it lists.
  const union =
    /^export type ClientErrorCode =$.*?';$/ms.exec(product)?.[0] ?? assert.fail('no ClientErrorCode');
  const codes = new Set([
    ...Object.keys(ERRORS),
    ...findAll(union, /\| '(\w+)'/g),
    ...findAll(product, /new MusterError\(\s*'(\w+)'/g),
  ]);
  const explained = Object.values(EXPLANATIONS).flatMap((section) => Object.entries(section));
  assert.deepEqual(explained.map(([code]) => code).sort(), [...codes].sort(), 'see openapi/errors.yaml');
  for (const [code, { cause, remedy }] of explained) {
    for (const text of [cause, remedy]) assert.match(text, /^\S.{10,}\.$/, code);
  }
});

/** Flags of other programs that the documents name. */
const FOREIGN = ['allow-net', 'data-binary', 'scale'];

test('every flag that a document names in its prose exists', () => {
  const names = new Set([
    ...findAll(product, /'(?:--)?([a-z][a-z\d-]*)'/g),
    ...findAll(product, /\b([a-z][a-z\d]*):/g),
    ...FOREIGN,
  ]);
  const pages = files.filter((path) => /^(README\.md|docs\/(guide|operating|reference)\/.*\.md)$/.test(path));
  const unknown = pages.flatMap((path) =>
    findAll(read(path), /`--([a-z][a-z\d-]*[a-z\d])[` =]/g)
      .filter((name) => !names.has(name))
      .map((name) => `${path}: --${name}`),
  );
  assert.deepEqual(unknown, []);
});
