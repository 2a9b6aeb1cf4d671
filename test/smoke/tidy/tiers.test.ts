import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { findImporters, testFiles } from '../../../apps/dev/src/test-runner/tiers.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';

test('npm test uses no program that has to be installed or downloaded', () => {
  for (const module of ['missing', 'npm', 'packed']) {
    const users = findImporters(`test/support/${module}.ts`);
    assert.ok(
      testFiles('system').some((file) => users.has(file)),
      module,
    );
    assert.deepEqual(
      testFiles('unit').filter((file) => users.has(file)),
      [],
    );
  }
});

test('the stress tier repeats the tests that have a seed or a time limit, and no others', () => {
  const stress = testFiles('stress');
  assert.ok(stress.includes('packages/raft/test/dumb-twin.test.ts'));
  assert.ok(stress.includes('test/system/sdk/locks.test.ts'));
  assert.ok(!stress.includes('test/smoke/tidy/tiers.test.ts'));
});

test('a missing program is a warning that names the remedy, and a failure in CI', () => {
  const script = `(await import("${new URL('../../support/debian.ts', import.meta.url)}")).debianProgram('wrk')`;
  for (const [CI, status] of [
    ['', 0],
    ['true', 1],
  ] as const) {
    const ran = spawnSync(process.execPath, ['-e', script], { env: { CI, PATH: '' }, encoding: 'utf8' });
    assert.match(ran.stderr, /wrk is missing: npm run setup:interop/);
    assert.equal(ran.status, status);
  }
});

test('a file that ends the process of its package fails the run, even with status 0', () => {
  const file = join(temporaryDirectory('group'), 'exits.mjs');
  writeFileSync(file, 'process.exit(0);');
  const suites = new URL('../../../apps/dev/src/test-runner/suites.ts', import.meta.url);
  const script = `await (await import("${suites}")).runSuites([process.argv[1]])`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', script, file], { env: {}, encoding: 'utf8' });
  assert.match(stderr, /ended during .*exits\.mjs/);
  assert.equal(status, 1);
});
