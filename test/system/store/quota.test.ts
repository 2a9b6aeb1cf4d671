import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

const QUOTA = 4_000_000;

/** Returns the status of a write of a fortieth of the quota. */
async function put({ clientUrl }: MusterMember): Promise<number> {
  const response = await fetch(`${clientUrl}/v1/kv/k`, { method: 'PUT', body: 'v'.repeat(QUOTA / 40) });
  await response.arrayBuffer();
  return response.status;
}

test('history fills the quota only while a flag says to keep it', async (t) => {
  const env = { ETCD_AUTO_COMPACTION_RETENTION: '0' };
  const cluster = await startMuster(1, { flags: [`--quota-backend-bytes=${QUOTA}`], env });
  t.after(() => cluster.close());
  const [member] = cluster.members as [MusterMember];
  for (let i = 0; i < 22; i++) await put(member);
  await until(() => assert.match(member.log(), /% of --quota-backend-bytes.*--auto-compaction-retention/));
  assert.ok((await put(member)) < 300, 'the warning comes in time');
  for (let i = 0; i < 20; i++) await put(member);
  assert.equal(await put(member), 507);
  assert.equal(await member.stop(), 0);

  env.ETCD_AUTO_COMPACTION_RETENTION = '';
  await member.start();
  // On a busy machine the writer may outrun the compaction, and then the alarm must end again.
  for (let i = 0; i < 160; i++) await until(async () => assert.ok((await put(member)) < 300));
  const { size } = statSync(join(member.dataDir, 'kv/data.mdb'));
  assert.ok(size < 3 * QUOTA, `five quotas were written, and the file has ${size} bytes`);
});
