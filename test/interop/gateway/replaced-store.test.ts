import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { ETCD } from '../../support/etcd-releases.ts';
import { makeGateway } from '../../support/gateway.ts';
import { freePorts } from '../../support/ports.ts';
import { assertForeignCursors, keepPositions } from '../../support/positions.ts';

test('before an etcd, which has no epoch, a position ahead of the store is a gap', {
  skip: ETCD === undefined,
}, async () => {
  const cluster = await startEtcdCluster(ETCD as string, 1);
  const [member] = cluster.members;
  const [port] = (await freePorts(1)) as [number];
  const gateway = makeGateway(port, cluster.endpoints);
  await gateway.start();
  const client = connect({ endpoints: [gateway.url] });
  try {
    const kept = await keepPositions(gateway.url);
    const watch = client.watch('p/');
    await watch.ready;
    await member?.stop('SIGKILL');
    rmSync(member?.dataDir as string, { recursive: true });
    await member?.start();
    await assertForeignCursors(gateway.url, kept);
    const deleted: string[] = [];
    for await (const change of watch) {
      if (change.type === 'delete') deleted.push(change.key);
      if (deleted.length === 3) break;
    }
    assert.deepEqual(deleted, ['p/0', 'p/1', 'p/2'], 'a watch under way notices it as well');
  } finally {
    await client.close();
    await gateway.stop('SIGKILL');
    await cluster.close();
  }
});
