/** The acceptance checks of the JSON gateway against one member. The stress tier adds three members, and the checks with etcdctl. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { Child } from '../../../support/child.ts';
import { debianProgram, skipWithout } from '../../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { portsInARow } from '../../../support/ports.ts';
import { MUSTERCTL, SERVER } from '../../../support/programs.ts';
import { IS_STRESS, stressTest } from '../../../support/stress.ts';

const HERE = import.meta.dirname;

// etcdctl and the scripts have short timeouts, so they go before the test files that run beside them, where that is allowed.
try {
  setPriority(-5);
} catch {}

describe('acceptance checks', () => {
  let one: MusterCluster;
  let three: MusterCluster;
  before(async () => {
    one = await startMuster(1);
    if (IS_STRESS) three = await startMuster(3);
  });
  after(async () => {
    await one?.close();
    await three?.close();
  });

  test('the JSON gateway of one member', () => checkGateway(addressesOf(one)[0] as string));

  stressTest('the JSON gateway of each of three members', async () => {
    for (const address of addressesOf(three)) await checkGateway(address);
  });

  const skip = skipWithout('etcdctl', 'etcd', 'python3', 'openssl', 'curl', 'jq');

  stressTest('etcdctl on one member and on three, with TLS, membership and restore', { skip }, async () => {
    const dir = temporaryDirectory('etcdctl');
    const output = await checkEtcdctl(dir, [one, three], {
      ETCD_BIN: wrapper(dir, 'muster-server', SERVER),
      REAL_ETCD: debianProgram('etcd') as string,
      RESTORE_CMD: `'${MUSTERCTL}' snapshot restore $SNAP --bump-revision 0 --name $NAME --data-dir $DIR --initial-cluster $NAME=$PEER --initial-advertise-peer-urls $PEER`,
    });
    assert.match(output, /^0 sections skipped$/m);
  });
});

/** Resolves with the output of the script, all of whose checks must pass. */
async function checkEtcdctl(
  dir: string,
  clusters: readonly MusterCluster[],
  programs: NodeJS.ProcessEnv,
): Promise<string> {
  const env = {
    ...programs,
    BASE_PORT: String(await portsInARow(40)),
    WORK: join(dir, 'work'),
    PATH: `${pythonAtOnce(dir)}:${process.env.PATH}`,
  };
  const endpoints = clusters.map((cluster) => addressesOf(cluster).join(','));
  const check = new Child('bash', [join(HERE, 'check-etcdctl.sh'), ...endpoints], { env });
  assert.equal(await check.exited, 'exit code 0', check.output);
  assert.match(check.output, /^\d{3} passed, 0 failed/m);
  return check.output;
}

async function checkGateway(address: string): Promise<void> {
  const check = new Child(process.execPath, [join(HERE, 'check-gateway-json.mjs'), address]);
  assert.equal(await check.exited, 'exit code 0', check.output);
  assert.match(check.output, /\d{2,} passed, 0 failed/);
}

function addressesOf(cluster: MusterCluster): string[] {
  return cluster.endpoints.map((url) => url.replace('http://', ''));
}

/** A program of one word, as the script calls it. */
function wrapper(dir: string, name: string, main: string): string {
  const path = join(dir, name);
  writeFileSync(path, `#!/bin/sh\nexec '${process.execPath}' '${main}' "$@"\n`, { mode: 0o755 });
  return path;
}

/**
 * A directory in which python3 is the interpreter itself. The script starts it after every command and looks at what is
 * left of leases; a version manager's stand-in, which searches first, makes that several times as slow.
 */
function pythonAtOnce(dir: string): string {
  const interpreter = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], {
    encoding: 'utf8',
  });
  symlinkSync(interpreter.trim(), join(dir, 'python3'));
  return dir;
}
