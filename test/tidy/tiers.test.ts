import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { importersOf, testFiles } from '../../apps/dev/src/test-runner/tiers.ts';

test('npm test uses no program that has to be installed or downloaded', () => {
  for (const module of ['missing', 'npm', 'packed']) {
    const users = importersOf(`test/support/${module}.ts`);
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
  assert.ok(!stress.includes('test/tidy/tiers.test.ts'));
});

test('a missing program is a warning that names the remedy, and a failure in CI', () => {
  const script = `(await import("${new URL('../support/debian.ts', import.meta.url)}")).debianProgram('wrk')`;
  for (const [CI, status] of [
    ['', 0],
    ['true', 1],
  ] as const) {
    const ran = spawnSync(process.execPath, ['-e', script], { env: { CI, PATH: '' }, encoding: 'utf8' });
    assert.match(ran.stderr, /wrk is missing: npm run setup:interop/);
    assert.equal(ran.status, status);
  }
});
