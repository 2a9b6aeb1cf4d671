import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { createLogger } from '@muster/daemon/logger';
import { type Done, nodeFs } from '@muster/disk';
import { openStorage } from './storage.ts';

async function opened(t: TestContext) {
  const dataDir = mkdtempSync(`${tmpdir()}/muster-storage-`);
  const fatal: Error[] = [];
  const logger = createLogger({ level: 'fatal', format: 'json', outputs: ['stderr'] });
  const storage = await openStorage({ dataDir, walDir: undefined }, logger, {
    onLogSync() {},
    onEngineCommit() {},
    onSnapshotSync() {},
    onFatal: (error) => void fatal.push(error),
  });
  t.after(() => storage.close().then(() => rmSync(dataDir, { recursive: true })));
  const { maintenance } = await storage.open({ memberId: 1n, clusterId: 2n }, 'a');
  return { dataDir, fatal, logger, maintenance };
}

test('a member whose log is deleted while it runs says so, and names the remedy', async (t) => {
  const { dataDir, logger } = await opened(t);
  // The check's own timer does not keep the process alive.
  const alive = setInterval(() => {}, 1_000);
  t.after(() => clearInterval(alive));
  const said = new Promise((resolve) =>
    t.mock.method(logger, 'error', (_: object, text: string) => resolve(text)),
  );
  rmSync(`${dataDir}/wal`, { recursive: true });
  assert.match(String(await said), /log was deleted.*save a snapshot/);
});

test('a defragmentation ends the member if it fails after the data file was replaced, and only then', async (t) => {
  const { fatal, maintenance } = await opened(t);
  const fail = (...args: unknown[]) => (args.at(-1) as Done)(new Error('EIO'));

  t.mock.method(nodeFs, 'rename', fail, { times: 1 });
  await assert.rejects(maintenance.defragment(), /EIO/);
  assert.equal(fatal.length, 0);

  t.mock.method(nodeFs, 'syncDirectory', fail, { times: 1 });
  await assert.rejects(maintenance.defragment(), /EIO/);
  assert.match(String(fatal), /EIO.*check the disk/);
});
