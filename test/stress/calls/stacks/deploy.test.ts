/** The guide's recipes for esbuild 0.28.2 (`__require` in its ESM output) and pm2 7.1.5 (`KILL_TIMEOUT` in its constants.js). */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { connect } from '@muster/sdk';
import { envOf, installExample } from '../../../interop/calls/stacks/stack.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { startMuster } from '../../../support/muster.ts';
import { until } from '../../../support/until.ts';

const PM2 = 'node_modules/pm2/bin/pm2';

test('an ESM bundle of esbuild registers, and pm2 lets it finish a long request', async (t) => {
  const [cwd, cluster] = await Promise.all([installExample('deploy'), startMuster(1)]);
  t.after(() => cluster.close());
  await using muster = connect({ endpoints: cluster.endpoints });
  const home = temporaryDirectory('pm2');
  // Without this file, pm2 asks its makers for the newest version.
  writeFileSync(join(home, 'touch'), '');
  const env = { ...envOf(cluster.endpoints), PM2_HOME: home, PM2_DISABLE_VERSION_CHECK: 'true' };
  const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd, env });

  const recipe = readFileSync(join(cwd, 'build.js'), 'utf8');
  writeFileSync(join(cwd, 'without-banner.js'), recipe.replace(/^ *banner: .*$/m, ''));
  await node('without-banner.js');
  await assert.rejects(node('dist/server.mjs'), /Dynamic require of/);

  await node('build.js');
  for (const bundled of ['@muster', 'undici'])
    rmSync(join(cwd, 'node_modules', bundled), { recursive: true });
  const pm2 = new Child(process.execPath, [PM2, 'start', 'ecosystem.config.cjs', '--no-daemon'], {
    cwd,
    env,
  });
  t.after(() => pm2.stop('SIGINT'));
  const reports = await muster.services.discover('reports');
  await pm2.ready(async () => assert.equal(reports.instances.length, 1), 60_000);

  const response = await reports.fetch('/');
  const [text] = await Promise.all([response.text(), node(PM2, 'stop', 'reports')]);
  assert.equal(text, 'working\ndone\n');
  assert.doesNotMatch(pm2.output, /SIGKILL/);
  await until(() => reports.all.length === 0);
});
