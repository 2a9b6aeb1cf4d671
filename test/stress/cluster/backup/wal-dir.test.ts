/** The restore of a member whose log is outside its data directory, as docs/reference/cluster.md describes it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { putKey, readAll } from '../../../support/etcd-json.ts';
import { type MusterMember, startMuster } from '../../../support/muster.ts';
import { MUSTERCTL } from '../../../support/programs.ts';

const ctl = (...args: string[]) => promisify(execFile)(MUSTERCTL, args);

test('the old --wal-dir is not replayed over a restored backup, and a restore can fill a new one', async (t) => {
  const dir = temporaryDirectory('wal-dir');
  const [walDir, backup] = [`${dir}/log`, `${dir}/backup.db`];
  const cluster = await startMuster(1, { flags: [`--wal-dir=${walDir}`] });
  t.after(() => cluster.close());
  const member = cluster.members[0] as MusterMember;
  const { name, dataDir, clientUrl, peerUrl } = member;
  const restore = (file: string, ...more: string[]) => {
    rmSync(dataDir, { recursive: true, force: true });
    const peers = [`--initial-cluster=${name}=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
    return ctl('snapshot', 'restore', file, `--name=${name}`, `--data-dir=${dataDir}`, ...peers, ...more);
  };
  await putKey(clientUrl, 'k/before', 'x');
  await ctl(`--endpoints=${clientUrl}`, 'snapshot', 'save', backup);
  await putKey(clientUrl, 'k/after', 'x');
  await member.stop();

  await restore(backup);
  await assert.rejects(member.start(), /does not belong to the data.*same --wal-dir/);
  const old = readdirSync(walDir);
  await assert.rejects(restore(backup, `--wal-dir=${walDir}`), /wal-dir ".*" not empty/);
  assert.deepEqual([readdirSync(walDir), existsSync(dataDir)], [old, false]);

  rmSync(walDir, { recursive: true });
  mkdirSync(`${walDir}/lost+found`, { recursive: true });
  writeFileSync(`${dir}/damaged.db`, '');
  await assert.rejects(restore(`${dir}/damaged.db`, `--wal-dir=${walDir}`), /snapshot missing hash/);
  assert.deepEqual(readdirSync(walDir), ['lost+found']);

  await restore(backup, `--wal-dir=${walDir}`);
  await member.start();
  assert.deepEqual([...(await readAll(clientUrl, 'k/')).keys()], ['k/before']);
});
