/** The backups that a member saves by itself, and the gauge that tells when there last was one. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readlinkSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { startOf } from '../../../support/member-config.ts';
import { type MusterMember, startMuster } from '../../../support/muster.ts';
import { MUSTERD } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';

const ctl = (...args: string[]) => promisify(execFile)(process.execPath, [MUSTERD, 'ctl', ...args]);
const formatName = (timeMs: number) => `muster-${new Date(timeMs).toISOString().replaceAll(':', '-')}.db`;

async function start(t: TestContext, ...flags: string[]): Promise<MusterMember> {
  const cluster = await startMuster(1, { flags });
  t.after(() => cluster.close());
  return cluster.members[0] as MusterMember;
}

async function readGauge({ clientUrl }: MusterMember): Promise<number> {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  return Math.round(1000 * Number(/^muster_last_backup_timestamp_seconds (\S+)$/m.exec(text)?.[1]));
}

test('a backup that is due is saved at the start, only old backups go, and a restart adds none', async (t) => {
  const directory = temporaryDirectory('backups');
  const [oldest = '', older = '', future = ''] = [-3, -2, 400].map((days) =>
    formatName(Date.now() + days * 86_400_000),
  );
  for (const name of [oldest, older, future, 'mine.db', 'backup.part'])
    writeFileSync(join(directory, name), '');
  const before = Date.now();
  const member = await start(t, `--backup-dir=${directory}`, '--backup-retention=2');
  const savedMs = await until(async () => {
    const timeMs = await readGauge(member);
    return timeMs >= before && timeMs;
  });
  const latest = join(directory, 'latest.db');
  const expected = ['latest.db', 'mine.db', older, formatName(savedMs), future];
  assert.deepEqual(readdirSync(directory).sort(), expected);
  assert.equal(readlinkSync(latest), formatName(savedMs));
  assert.equal(statSync(latest).mode & 0o777, 0o600);
  await ctl('snapshot', 'restore', latest, `--data-dir=${temporaryDirectory('restored')}`);
  assert.equal(await member.stop(), 0);
  await member.start();
  await until(async () => (await readGauge(member)) === savedMs);
  assert.equal(await member.stop(), 0);
  assert.deepEqual(readdirSync(directory).sort(), expected);
});

test('a failure is logged, and backups go on once it is mended', async (t) => {
  const directory = join(temporaryDirectory('backups'), 'in-the-way');
  writeFileSync(directory, '');
  const member = await start(t, `--backup-dir=${directory}`, '--backup-interval=100ms');
  await until(() => member.log().includes('no backup could be saved'));
  assert.equal(await readGauge(member), 0);
  rmSync(directory);
  await until(() => member.log().split('a backup was saved').length > 2);
  assert.equal(await member.stop(), 0);
});

test('the gauge counts a backup that a client saved', async (t) => {
  const member = await start(t);
  assert.equal(await readGauge(member), 0);
  const before = Date.now();
  await ctl(
    `--endpoints=${member.clientUrl}`,
    'snapshot',
    'save',
    join(temporaryDirectory('backups'), 'a.db'),
  );
  assert.ok((await readGauge(member)) >= before);
});

test('a schedule without a directory causes a warning', () => {
  assert.throws(() => startOf(['--backup-interval=1h'], {}), /--backup-dir is not set/);
});
