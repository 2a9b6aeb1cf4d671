/** The guide's table of stacks says what the examples do, and the interop or the stress tier runs each of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';

const ROW = /^\| \[([^\]]+)\]\(\.\.\/\.\.\/(apps\/examples\/stacks\/([^/)]+))[^)]*\) \| ([^|]+) \| (.*) \|$/;
const below = (folder: string) => files.filter((file) => file.startsWith(`${folder}/`));
const rows = read('docs/guide/stacks.md')
  .split('\n')
  .filter((line) => line.startsWith('|'))
  .slice(2);

for (const row of rows) {
  const [, stack = row, folder = '', example = '', versions = '', lines = ''] = ROW.exec(row) ?? [];
  test(`the guide's row for ${stack} agrees with its example`, () => {
    assert.ok(folder, 'expected a link to an example, a version and the lines');
    const sources = below(folder).map(read).join('\n');
    const tests = ['test/interop/calls/stacks', 'test/stress/calls/stacks']
      .flatMap(below)
      .map(read)
      .join('\n');
    assert.ok(tests.includes(`installExample('${example}'`), 'no test installs the example');
    for (const [version] of versions.matchAll(/\d+\.\d+\.\d+/g))
      assert.ok(sources.includes(version), `the example does not pin ${version}`);
    for (const [, code = ''] of lines.matchAll(/`([^`]+)`/g))
      assert.ok(sources.includes(code), `the example lacks ${code}`);
  });
}
