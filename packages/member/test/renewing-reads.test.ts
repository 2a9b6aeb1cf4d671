/** A read with `renewLease`, which spares a heartbeat its second read index. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { EtcdCallOptions, RangeRequest } from '@muster/kv';
import { cluster3, codeOf, login } from './auth-harness.ts';
import type { SimMember } from './sim-cluster.ts';

const KEY = utf8('a');

/** A cluster in which ann has the key `a` under lease 7, of which 3 of 60 seconds have passed. */
async function setup() {
  const cluster = await cluster3(1);
  const leader = await cluster.elect();
  const [root, ann] = [await login(cluster, leader, 'root'), await login(cluster, leader, 'ann')];
  await cluster.wait(leader.api.leaseGrant({ id: 7n, ttlSeconds: 60 }, ann));
  await cluster.wait(leader.api.put({ key: KEY, lease: 7n }, ann));
  await cluster.run(3000);
  const read = (request: Partial<RangeRequest>, m: SimMember = leader, call: EtcdCallOptions = ann) =>
    cluster.wait(m.api.range({ key: KEY, renewLease: 7n, ...request }, call));
  const isRenewed = async () =>
    (await cluster.wait(leader.api.leaseTimeToLive({ id: 7n }, root))).ttlSeconds > 57;
  return { cluster, leader, root, read, isRenewed };
}

for (const renewLease of [7n, 0n]) {
  test(`the leader renews the lease of the key that it reads, if lease ${renewLease} is asked for`, async () => {
    const { read, isRenewed } = await setup();
    const { renewedSeconds, kvs } = await read({ renewLease, keysOnly: true });
    assert.deepEqual([renewedSeconds, kvs[0]?.lease, await isRenewed()], [60, 7n, true]);
  });
}

test('a read renews nothing for another lease, key or revision, or on a follower', async () => {
  const { cluster, leader, read, isRenewed } = await setup();
  const { revision } = await read({ renewLease: 8n });
  const follower = cluster.members.find((m) => m !== leader);
  for (const request of [{ renewLease: 8n }, { key: utf8('aa') }, { revision }])
    assert.equal((await read(request)).renewedSeconds, undefined);
  for (const serializable of [false, true])
    assert.equal((await read({ serializable }, follower)).renewedSeconds, undefined);
  assert.equal(await isRenewed(), false);
});

test('a serializable read renews only just after a majority has confirmed the leader', async () => {
  const { cluster, read } = await setup();
  await read({ renewLease: 8n });
  assert.equal((await read({ serializable: true })).renewedSeconds, 60);
  await cluster.run(250);
  assert.equal((await read({ serializable: true })).renewedSeconds, undefined);
});

test('a read renews nothing for a client that may not renew the lease', async () => {
  const { cluster, leader, root, read, isRenewed } = await setup();
  assert.equal(await codeOf(read({}, leader, {})), 'USER_EMPTY');
  await cluster.wait(leader.api.put({ key: utf8('z'), lease: 7n }, root));
  assert.equal((await read({})).renewedSeconds, undefined);
  assert.equal(await isRenewed(), false);
});

test('a leader that is cut off renews nothing with a read', async () => {
  const { cluster, leader, read } = await setup();
  for (const m of cluster.members) if (m !== leader) cluster.crash(m);
  assert.equal(await codeOf(read({})), 'TIMEOUT');
});
