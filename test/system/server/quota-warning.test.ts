import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

test('a member that nobody compacts names the flag while it still takes writes', async (t) => {
  const cluster = await startMuster(1, { flags: ['--quota-backend-bytes=4000000'] });
  t.after(() => cluster.close());
  const [member] = cluster.members as [MusterMember];
  const put = () => fetch(`${member.clientUrl}/v1/kv/k`, { method: 'PUT', body: 'v'.repeat(100_000) });
  for (let i = 0; i < 22; i++) await put();
  await until(() => assert.match(member.log(), /% of --quota-backend-bytes.*--auto-compaction-retention/));
  assert.ok((await put()).ok);
  assert.equal(await member.stop(), 0);
});
