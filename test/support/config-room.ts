/** A store that one configuration has filled, for Muster's members and for a gateway in front of etcd. */
import assert from 'node:assert/strict';
import { createCommands } from './config-commands.ts';
import { FULL_BYTES } from './config-outages.ts';
import { until } from './until.ts';

/** Follows docs/operating/alarms.md. The store's quota must be `FULL_BYTES`. */
export async function checkDeletionAtQuota(url: string, storeUrl: string): Promise<void> {
  const [ctl, store] = [createCommands([url]), createCommands([storeUrl])];
  const readStatus = async () => {
    const response = await fetch(`${storeUrl}/v3/maintenance/status`, { method: 'POST', body: '{}' });
    return (await response.json()) as { header: { revision: string }; dbSizeInUse: string };
  };

  let version = 0;
  await until(async () => {
    const body = JSON.stringify({ version: ++version, text: 'x'.repeat(200_000) });
    const response = await fetch(`${url}/v1/configs/large?format=json`, { method: 'PUT', body });
    await response.arrayBuffer();
    return response.status === 507;
  });
  // A member may have ended the alarm meanwhile, by a compaction of its own.
  assert.match(await ctl.config('delete', 'large'), /^large is deleted/);
  assert.equal((await fetch(`${url}/v1/configs/large`)).status, 404);

  await store.run(['compaction', (await readStatus()).header.revision, '--physical']);
  await store.run(['defrag']);
  await store.run(['alarm', 'disarm']);
  assert.ok(Number((await readStatus()).dbSizeInUse) < FULL_BYTES / 2);

  await ctl.config('set', 'large', '{"version":0}');
  assert.equal(await ctl.config('delete', 'large', '--purge'), 'large is deleted, with its history\n');
}
