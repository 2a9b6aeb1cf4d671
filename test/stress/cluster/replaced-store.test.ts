/** A store that was wiped or restored gives out the same revisions again: no position in the old one may pass in it. */
import assert from 'node:assert/strict';
import { appendFileSync, cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { EventList } from '@muster/contract';
import { parseInitialCluster, restoreBackup } from '@muster/disk';
import { connectEtcd } from '@muster/etcd-client';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { assertForeignCursors, keepPositions, type Positions, put } from '../../support/positions.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

async function assertForeignTags(url: string, { keyTag, pageTag, epoch }: Positions): Promise<void> {
  const ifNone = (path: string, tag: string) => fetch(`${url}${path}`, { headers: { 'if-none-match': tag } });
  assert.equal((await ifNone('/v1/kv/p/0', keyTag)).status, 200, 'an old copy is not said to be fresh');
  assert.equal((await ifNone('/v1/kv?prefix=p/&limit=1', pageTag)).status, 200);
  assert.equal((await put(url, 'p/0', { 'if-match': keyTag })).status, 412, 'nothing is overwritten');
  assert.equal((await put(url, 'p/0', { 'x-store-epoch': epoch })).status, 410);
}

async function wipe(member: MusterMember): Promise<void> {
  await member.stop('SIGKILL');
  rmSync(member.dataDir, { recursive: true });
  await member.start();
}

test('a wiped store is another one, for a member and for a gateway before it', async () => {
  const cluster = await startMuster(1);
  const [member] = cluster.members as [MusterMember];
  const [port] = (await freePorts(1)) as [number];
  const gateway = makeGateway(port, cluster.endpoints);
  await gateway.start();
  const clients = [member.clientUrl, gateway.url].map((url) => connect({ endpoints: [url] }));
  try {
    const instance = { method: 'PUT', body: '{"ttl":60}', headers: { 'content-type': 'application/json' } };
    await fetch(`${member.clientUrl}/v1/services/orders/instances/a`, instance);
    const views = await Promise.all(clients.map((client) => client.services.discover('orders')));
    assert.deepEqual(
      views.map((view) => view.instances.length),
      [1, 1],
    );
    const kept = await keepPositions(member.clientUrl);
    assert.equal((await keepPositions(gateway.url)).epoch, kept.epoch);
    const gone = views.map((view) => new Promise((resolve) => view.on('change', resolve)));
    await wipe(member);
    await Promise.all(gone);
    for (const view of views) {
      // The gateway closes its sockets when it notices the new store, which may be after a view has loaded it.
      while (view.stale) await new Promise((resolve) => view.on('stale', resolve));
      assert.deepEqual(view.instances, []);
    }
    for (const url of [member.clientUrl, gateway.url]) {
      await assertForeignCursors(url, kept);
      // The same keys at the same revisions: the epoch alone tells the stores apart.
      await keepPositions(url);
      await assertForeignCursors(url, kept);
      await assertForeignTags(url, kept);
    }
  } finally {
    await Promise.all(clients.map((client) => client.close()));
    await gateway.stop('SIGKILL');
    await cluster.close();
  }
});

test('a restored store is another one, however far it has come since', async () => {
  const cluster = await startMuster(1);
  const [member] = cluster.members as [MusterMember];
  const remote = connectEtcd({ endpoints: cluster.endpoints });
  const init = { method: 'PUT', body: '{"ttl":600}', headers: { 'content-type': 'application/json' } };
  /** Registers an instance, and lists the instances of all events as soon as it is among them. */
  const record = async (id: string) => {
    await fetch(`${member.clientUrl}/v1/services/orders/instances/${id}`, init);
    return until(async () => {
      const { events } = (await (await fetch(`${member.clientUrl}/v1/events`)).json()) as EventList;
      const names = events.map(({ instance, type }) => instance ?? type);
      assert.ok(names.includes(id), names.join());
      return names;
    });
  };
  try {
    await record('saved');
    const { epoch } = await keepPositions(member.clientUrl);
    const snapshot = join(temporaryDirectory('positions'), 's.db');
    writeFileSync(snapshot, '');
    for await (const { blob } of remote.api.snapshot()) appendFileSync(snapshot, blob);
    const kept = await keepPositions(member.clientUrl);
    assert.equal(kept.epoch, epoch);
    await record('lost');
    await member.stop('SIGKILL');
    rmSync(member.dataDir, { recursive: true });
    await restoreBackup({
      snapshot,
      name: member.name,
      initialCluster: parseInitialCluster(`${member.name}=${member.peerUrl}`),
      initialClusterToken: 'etcd-cluster',
      initialAdvertisePeerUrls: [member.peerUrl],
      dataDir: member.dataDir,
    });
    await member.start();
    await assertForeignCursors(member.clientUrl, kept);
    await keepPositions(member.clientUrl);
    await keepPositions(member.clientUrl);
    await assertForeignCursors(member.clientUrl, kept);
    await assertForeignTags(member.clientUrl, kept);
    assert.deepEqual(
      new Set(await record('later')),
      new Set(['saved', 'backup', 'restore', 'later']),
      'the events go on from those of the backup',
    );
  } finally {
    remote.close();
    await cluster.close();
  }
});

stressTest(
  'a store that was put back from a copy of its directory is another one, however far it has come since',
  async () => {
    const cluster = await startMuster(1);
    const [member] = cluster.members as [MusterMember];
    try {
      await put(member.clientUrl, 'p/0');
      await member.stop();
      const copy = `${member.dataDir}.copy`;
      cpSync(member.dataDir, copy, { recursive: true, preserveTimestamps: true });
      await member.start();
      const kept = await keepPositions(member.clientUrl);
      await member.stop('SIGKILL');
      await member.start();
      const again = await fetch(`${member.clientUrl}/v1/kv/p/0`, {
        headers: { 'if-none-match': kept.keyTag },
      });
      assert.equal(again.status, 304, 'an ordinary restart changes nothing');
      await member.stop('SIGKILL');
      rmSync(member.dataDir, { recursive: true });
      renameSync(copy, member.dataDir);
      await member.start();
      await assertForeignCursors(member.clientUrl, kept);
      await keepPositions(member.clientUrl);
      await assertForeignCursors(member.clientUrl, kept);
      await assertForeignTags(member.clientUrl, kept);
    } finally {
      await cluster.close();
    }
  },
);
