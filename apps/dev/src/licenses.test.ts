import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { temporaryDirectory } from '../../../test/support/at-exit.ts';
import { formatNotices } from './licenses.ts';

const project = temporaryDirectory('licenses');

/** Returns the path of a module in the package. */
function writePackage(name: string, files: Readonly<Record<string, string>>, dependencies = {}): string {
  const folder = join(project, 'node_modules', name);
  mkdirSync(folder, { recursive: true });
  const manifest = JSON.stringify({ name, version: '1.0.0', license: 'MIT', dependencies });
  for (const [file, text] of Object.entries({ ...files, 'package.json': manifest }))
    writeFileSync(join(folder, file), text);
  return join(folder, 'dist/index.js');
}

it('has the texts of each package once, and those of dependencies that it may have inlined', () => {
  writePackage('inlined', { 'licence.md': 'of inlined' });
  const input = writePackage(
    '@scope/outer',
    { LICENSE: 'of outer', NOTICE: 'notice' },
    { inlined: '1', absent: '1' },
  );
  assert.equal(
    formatNotices([input, input, join(project, 'src/own.ts'), '\0virtual']),
    '## @scope/outer 1.0.0\n\nof outer\n\nnotice\n\n## inlined 1.0.0\n\nof inlined\n\n',
  );
});

it('names a package that has no licence text', () => {
  const input = writePackage('bare', { NOTICE: 'notice' });
  assert.throws(
    () => formatNotices([input]),
    /bare 1\.0\.0 is bundled without a licence file: .*licenses.bare\.md/,
  );
});
