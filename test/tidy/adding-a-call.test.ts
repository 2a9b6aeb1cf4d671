/** Keeps the recipe in CONTRIBUTING.md true. A second list of etcd's methods, anywhere, fails this test. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const root = new URL('../..', import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, root), 'utf8');

test('the steps for adding a call list every file that names RoleList, at most five, and quote them correctly', () => {
  const section = read('CONTRIBUTING.md')
    .split('\n## ')
    .find((text) => text.startsWith("Adding one of etcd's calls"));
  assert.ok(section !== undefined, 'CONTRIBUTING.md has lost the section');
  const steps = [...section.matchAll(/^\d\. `(.+?)`.*(?:\n +```\n +(.+))?/gm)];
  const search = ['grep', '-ilE', 'role/?list', '--', 'packages', 'apps', ':!apps/cli'];
  const naming = execFileSync('git', search, { cwd: root, encoding: 'utf8' })
    .split('\n')
    .filter((path) => /\.(ts|proto)$/.test(path) && !/\/(gen|test)\/|\.test\.ts$/.test(path));
  assert.deepEqual(steps.map(([, path]) => path).sort(), naming.sort());
  assert.ok(steps.length <= 5, `a call touches ${steps.length} files`);
  for (const [, path = '', quote] of steps) {
    if (quote !== undefined) assert.ok(read(path).includes(quote), `${path} does not contain: ${quote}`);
  }
});
