/** A log and data that do not belong together are never combined, and those that do always start. */
import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createLogger } from '@muster/daemon/logger';
import { type Done, detectCopy, nodeFs } from '@muster/disk';
import { openStorage } from '../../../apps/server/src/compose/storage.ts';
import { archiveData } from '../../../apps/server/src/container/archive-data.ts';

type ConnectionLimiter = { readonly dataDir: string; readonly walDir: string | undefined };

const FOREIGN = /the log in .* does not belong to the data in .*--wal-dir/;
const GONE = /the log of this member is gone.*--wal-dir/;
const logger = createLogger({ level: 'fatal', format: 'json', outputs: ['stderr'] });
const hooks = { onLogSync() {}, onEngineCommit() {}, onSnapshotSync() {}, onFatal() {} };
const root = mkdtempSync(`${tmpdir()}/muster-pair-`);
after(() => rmSync(root, { recursive: true }));

function fresh() {
  const at = mkdtempSync(`${root}/`);
  return { dataDir: `${at}/data`, walDir: `${at}/log` };
}

/** Starts and stops. All members have the same ids, as after a wipe or a restore with the same flags. */
async function run(
  connectionLimiter: ConnectionLimiter,
  meanwhile?: () => unknown,
): Promise<{ isCopy: boolean }> {
  const storage = await openStorage(connectionLimiter, logger, hooks);
  try {
    const { copyDetection } = await storage.open({ memberId: 1n, clusterId: 2n }, 'a');
    await meanwhile?.();
    return copyDetection;
  } finally {
    await storage.close();
  }
}

async function used() {
  const connectionLimiter = fresh();
  await run(connectionLimiter);
  return connectionLimiter;
}

const remove = (path: string) => rmSync(path, { recursive: true });
const copy = (from: string, to: string) => cpSync(from, to, { recursive: true });
function replace(path: string, by: string): void {
  remove(path);
  renameSync(by, path);
}

/** Leaves the directories as a version without pairing would have. */
function unpair({ dataDir, walDir = `${dataDir}/wal` }: ConnectionLimiter): void {
  for (const directory of [`${dataDir}/kv`, walDir]) rmSync(`${directory}/PAIR`, { force: true });
}

test('the log of another member is refused, and stays usable for that member', async () => {
  const [a, b] = [await used(), await used()];
  await assert.rejects(run({ ...a, walDir: b.walDir }), { name: 'StartRefused', message: FOREIGN });
  await run(a);
  await run(b);
});

test('an emptied data directory does not take up the old log, also from before pairing', async () => {
  for (const isOld of [false, true]) {
    const connectionLimiter = await used();
    if (isOld) unpair(connectionLimiter);
    remove(connectionLimiter.dataDir);
    for (let i = 0; i < 2; i++) await assert.rejects(run(connectionLimiter), FOREIGN);
  }
});

test('an older copy of the log or of the data is refused', async () => {
  for (const side of ['walDir', 'dataDir'] as const) {
    const connectionLimiter = await used();
    const path = connectionLimiter[side];
    copy(path, `${path}.stopped`);
    await run(connectionLimiter, () =>
      cpSync(path, `${path}.running`, { recursive: true, filter: isNoSpare }),
    );
    for (const older of ['stopped', 'running']) {
      replace(path, `${path}.${older}`);
      await assert.rejects(run(connectionLimiter), FOREIGN);
    }
  }
});

/** The log prepares its next segment in the background. */
const isNoSpare = (path: string) => !path.endsWith('.spare');

test('a copy of the log that still matches counts as a copy of the member', async () => {
  const connectionLimiter = await used();
  copy(connectionLimiter.walDir, `${connectionLimiter.walDir}.copy`);
  replace(connectionLimiter.walDir, `${connectionLimiter.walDir}.copy`);
  assert.equal((await run(connectionLimiter)).isCopy, true);
});

/** As `cp -a` does, this keeps the inode of the file that it overwrites. */
const copyOver = (saved: Buffer, { dataDir }: ConnectionLimiter) => writeFileSync(`${dataDir}/PLACE`, saved);
const saveOf = ({ dataDir }: ConnectionLimiter) => readFileSync(`${dataDir}/PLACE`);

test('a copy from the last run is noticed when it is put back over the original', async () => {
  const connectionLimiter = fresh();
  let saved = Buffer.of();
  await run(connectionLimiter, async () => {
    saved = saveOf(connectionLimiter);
    // Creation times have the resolution of the kernel's tick.
    await sleep(20);
  });
  copyOver(saved, connectionLimiter);
  assert.equal((await run(connectionLimiter)).isCopy, true);
});

test('a copy that is put back while the member runs is noticed at the next start', async () => {
  const connectionLimiter = await used();
  const saved = saveOf(connectionLimiter);
  await sleep(20);
  await run(connectionLimiter, () => copyOver(saved, connectionLimiter));
  assert.equal((await run(connectionLimiter)).isCopy, true);
});

test('a copy becomes outdated while the member runs, in case that is killed', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const connectionLimiter = fresh();
  await run(connectionLimiter, async () => {
    const saved = saveOf(connectionLimiter);
    while (saveOf(connectionLimiter).equals(saved)) {
      t.mock.timers.tick(5_000);
      await sleep(1, undefined, { signal: t.signal });
    }
    assert.equal((await detectCopy(connectionLimiter.dataDir)).isCopy, false);
    copyOver(saved, connectionLimiter);
    assert.equal((await detectCopy(connectionLimiter.dataDir)).isCopy, true);
  });
});

test('--wal-dir can be added and dropped if the log moves along, but a log that stayed behind is refused', async () => {
  const outside = fresh();
  const inside = { ...outside, walDir: undefined };
  await run(inside);
  await assert.rejects(run(outside), GONE);
  assert.deepEqual(readdirSync(outside.walDir), []);
  copy(`${outside.dataDir}/wal`, outside.walDir);
  await run(outside);
  await assert.rejects(run(inside), FOREIGN);
  replace(`${outside.dataDir}/wal`, outside.walDir);
  await run(inside);
});

test('directories from before pairing start and are paired, unless the data has a log of its own too', async () => {
  const [a, b] = [await used(), { ...fresh(), walDir: undefined }];
  await run(b);
  for (const connectionLimiter of [a, b]) unpair(connectionLimiter);
  await assert.rejects(run({ ...b, walDir: a.walDir }), /there are two logs.*snapshot restore/);
  await run(a);
  await run(b);
  await assert.rejects(run({ ...b, walDir: a.walDir }), FOREIGN);
});

test('a member that has lost only kv/ may rebuild it from the log in its own directory', async () => {
  const connectionLimiter = { ...fresh(), walDir: undefined };
  await run(connectionLimiter);
  remove(`${connectionLimiter.dataDir}/kv`);
  await run(connectionLimiter);
});

test('a stop does not pair the log with data that was put in slot while the member ran', async () => {
  const [a, b] = [await used(), await used()];
  await run(a, () => {
    renameSync(a.dataDir, `${a.dataDir}.old`);
    renameSync(b.dataDir, a.dataDir);
  });
  await assert.rejects(run(a), FOREIGN);
});

test('two members cannot found their logs in one --wal-dir at once', async () => {
  const a = fresh();
  const first = await openStorage(a, logger, hooks);
  await assert.rejects(run({ ...fresh(), walDir: a.walDir }), /uses this.*--wal-dir/);
  await first.close();
});

test('a first start that fails at any step of the pairing can be repeated, and a full disk does not stop it', async (t) => {
  const rename = nodeFs.rename.bind(nodeFs);
  let [left, code] = [0, ''];
  t.mock.method(nodeFs, 'rename', (from: string, to: string, done: Done) =>
    to.endsWith('/PAIR') && left-- <= 0
      ? done(Object.assign(new Error(code), { code }))
      : rename(from, to, done),
  );
  for (const steps of [0, 1, 2]) {
    const connectionLimiter = fresh();
    [left, code] = [steps, 'EIO'];
    await assert.rejects(run(connectionLimiter), /EIO/);
    [left, code] = [steps, 'ENOSPC'];
    await run(connectionLimiter);
    left = Number.POSITIVE_INFINITY;
    await run(connectionLimiter);
  }
});

test('a container that sets its data aside starts afresh, wherever its log is', async () => {
  for (const where of ['../log', '.', 'log', '..']) {
    const { dataDir } = fresh();
    const connectionLimiter = { dataDir, walDir: `${dataDir}/${where}` };
    mkdirSync(dataDir);
    await run(connectionLimiter);
    archiveData(connectionLimiter);
    assert.ok(existsSync(`${dataDir}/removed/member.json`));
    await run(connectionLimiter);
  }
});
