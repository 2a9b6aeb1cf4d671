/** The gateway's suite against each release of etcd. The interop tier runs it against the newest. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child } from '../../support/child.ts';
import { ETCD_RELEASES } from '../../support/etcd-releases.ts';
import { buildGoProgram } from '../../support/go.ts';
import { findImporters } from '../../tools/runner/tiers.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/** These files start the release that `ETCD_RELEASE` names. The one that compares latencies checks nothing of the gateway. */
const SUITE = [...findImporters('test/support/etcd-releases.ts')].filter(
  (file) => file.endsWith('.test.ts') && !/\/(etcd-releases|latency)\.test\.ts$/.test(file),
);

for (const release of ETCD_RELEASES)
  test(`the gateway's suite passes in front of etcd ${release}`, async (t) => {
    if (release !== '3.4') await buildGoProgram(`etcd-${release}`);
    // Node would not run tests from within a test, and CI makes a missing program a failure.
    const env = { ETCD_RELEASE: release, NODE_TEST_CONTEXT: undefined, CI: 'true' };
    const runner = new Child(process.execPath, ['test/tools/runner/main.ts', 'interop', ...SUITE], {
      cwd: ROOT,
      env,
    });
    assert.equal(await runner.exited, 'exit code 0', runner.output);
    t.diagnostic(
      runner.output
        .trim()
        .split('\n')
        .slice(-SUITE.length - 3)
        .join('\n'),
    );
  });
