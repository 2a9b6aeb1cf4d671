/** How long writes stand still when the leader dies. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { putKey } from '../../support/etcd-json.ts';
import { assertMedianBelow } from '../../support/medians.ts';
import { type MusterCluster, type MusterMember, startMuster, statusOf } from '../../support/muster.ts';

let cluster: MusterCluster;

before(async () => {
  cluster = await startMuster(3);
});
after(() => cluster?.close());

test('the survivors of a killed leader accept writes again in under 0.2 s at the median of ten', async (t) => {
  const gaps = await assertMedianBelow(200, 10, async (i) => {
    const at = await cluster.leader();
    const leader = cluster.members[at] as MusterMember;
    const survivors = cluster.members.filter((m) => m !== leader);
    await Promise.all(survivors.map((m) => putKey(m.clientUrl, 'gap', `${i}`)));
    const killed = performance.now();
    const dead = leader.stop('SIGKILL');
    await putKey((survivors[i % 2] as MusterMember).clientUrl, 'gap', `after ${i}`);
    const gapMs = performance.now() - killed;
    await dead;
    await leader.start();
    assert.ok(await statusOf(leader.clientUrl), 'the old leader serves again');
    return gapMs;
  });
  t.diagnostic(`gaps in ms: ${gaps.map((gap) => gap.toFixed(0)).join(' ')}`);
});
