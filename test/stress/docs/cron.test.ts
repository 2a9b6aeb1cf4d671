/** The crontab of docs/operating/deploying.md and its script, with no variables but those that cron gives. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { read } from '../../../apps/dev/src/repository.ts';
import { asRoot } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../support/access.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { createCommands } from '../../support/config-commands.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { enableAuth } from '../../support/users.ts';

const [SECTION] = /^### A cron job.*?^### /ms.exec(read('docs/operating/deploying.md')) ?? assert.fail();
const find = (pattern: RegExp) => pattern.exec(SECTION)?.[1] ?? assert.fail(`the page lacks ${pattern}`);
const home = temporaryDirectory('cron');
let muster: MusterCluster;

const writeProgram = (name: string, text: string) => writeFileSync(join(home, name), text, { mode: 0o755 });

/** The home folder stands for /usr/local/bin, and a password for the certificate. */
function runAsCron(command: string) {
  const env = {
    HOME: home,
    PATH: find(/^PATH=(.*)/m).replace('/usr/local/bin', home),
    MUSTER_ENDPOINTS: muster.endpoints.join(),
    MUSTER_USER: 'billing',
    MUSTER_PASSWORD: 'pw',
  };
  return promisify(execFile)('/bin/sh', ['-c', command], { cwd: home, env, timeout: 60_000 });
}

before(async () => {
  muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
  const url = muster.endpoints[0] as string;
  await createCommands([url]).config('set', 'shared', '{"currency":"EUR"}');
  await enableAuth(url, 'pw');
  await asRoot(url, 'auth/user/add', { name: 'billing', password: 'pw' });
  await applyAccess(url, { services: parse(find(/`(billing: .*)`/)) }, '--user=root:pw');

  symlinkSync(process.execPath, join(home, 'node'));
  writeProgram('musterd', `#!/bin/sh\nexec node '${MUSTERD}' "$@"\n`);
  writeProgram('billing', '#!/bin/sh\necho "billed in $CURRENCY"\n');
  writeProgram('once', find(/^```sh\n([^`]*)/m));
});
after(() => muster?.close());

test('the line of the crontab runs the job with its settings', async () => {
  const { stdout } = await runAsCron(find(/^0 3 1 \* \* (.*)/m));
  assert.match(stdout, /billed in EUR/);
});

test('of three hosts that start the script together, one runs the job', async () => {
  const hosts = await Promise.all([1, 2, 3].map(() => runAsCron('./once')));
  assert.equal(hosts.filter(({ stdout }) => stdout.includes('billed in EUR')).length, 1);
});

test('the script fails if the registry is away', async () => {
  await muster.close();
  for (const command of ['./once', 'sh once'])
    await assert.rejects(runAsCron(command), { stdout: '', killed: false });
});
