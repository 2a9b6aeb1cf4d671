/** A store that was wiped or restored gives out the same revisions again: no position in the old one may pass in it. */
import assert from 'node:assert/strict';
import { appendFileSync, cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseInitialCluster, restoreSnapshot } from '@muster/disk';
import { connect } from '@muster/sdk';
import { connectEtcd } from '@muster/wire';
import { temporaryDirectory } from '../support/at-exit.ts';
import { debianProgram } from '../support/debian.ts';
import { startEtcdCluster } from '../support/etcd-cluster.ts';
import { makeGateway } from '../support/gateway.ts';
import { type MusterMember, startMuster } from '../support/muster.ts';
import { freePorts } from '../support/ports.ts';

const put = async (url: string, key: string, headers: Record<string, string> = {}) =>
  fetch(`${url}/v1/kv/${key}`, { method: 'PUT', body: 'v', headers });

/** What a client may have kept of the store behind `url`, which stands at revision 10 or later. */
async function keepPositions(url: string) {
  for (let i = 0; i < 9; i++) await put(url, `p/${i % 3}`);
  const key = await fetch(`${url}/v1/kv/p/0`);
  const page = await fetch(`${url}/v1/kv?prefix=p/&limit=1`);
  const { nextCursor } = (await page.json()) as { nextCursor: string };
  return {
    cursor: key.headers.get('x-store-cursor') as string,
    epoch: key.headers.get('x-store-epoch') as string,
    keyTag: key.headers.get('etag') as string,
    pageTag: page.headers.get('etag') as string,
    nextCursor,
  };
}

type Positions = Awaited<ReturnType<typeof keepPositions>>;

/** The first lines of a watch that resumes. */
async function resumed(url: string, cursor: string, count: number): Promise<Record<string, unknown>[]> {
  const headers = { 'last-event-id': cursor };
  const response = await fetch(`${url}/v1/watch?prefix=p/`, { headers, signal: AbortSignal.timeout(5000) });
  const lines: Record<string, unknown>[] = [];
  let text = '';
  const decoder = new TextDecoder();
  for await (const chunk of response.body as ReadableStream<Uint8Array>) {
    text += decoder.decode(chunk, { stream: true });
    const whole = text.split('\n');
    text = whole.pop() as string;
    for (const line of whole) if (line !== '') lines.push(JSON.parse(line));
    if (lines.length >= count) break;
  }
  return lines;
}

async function assertForeignCursors(url: string, { cursor, nextCursor }: Positions): Promise<void> {
  for (const query of [`prefix=p/&wait=5s&since=${cursor}`, `prefix=p/&limit=1&cursor=${nextCursor}`]) {
    const answer = await fetch(`${url}/v1/kv?${query}`);
    assert.equal(answer.status, 410, query);
    assert.equal(((await answer.json()) as { code: string }).code, 'FOREIGN_EPOCH');
  }
  const [subd, gap, snap] = await resumed(url, cursor, 3);
  assert.deepEqual(
    [subd?.t, gap?.t, gap?.reason, snap?.t, snap?.replace],
    ['subd', 'gap', 'epoch', 'snap', true],
  );
}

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

test('a wiped store is another one, for a member and for a gateway before it', {
  timeout: 60_000,
}, async () => {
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

test('a restored store is another one, however far it has come since', { timeout: 60_000 }, async () => {
  const cluster = await startMuster(1);
  const [member] = cluster.members as [MusterMember];
  const remote = connectEtcd({ endpoints: cluster.endpoints });
  try {
    const { epoch } = await keepPositions(member.clientUrl);
    const snapshot = join(temporaryDirectory('positions'), 's.db');
    writeFileSync(snapshot, '');
    for await (const { blob } of remote.api.snapshot()) appendFileSync(snapshot, blob);
    const kept = await keepPositions(member.clientUrl);
    assert.equal(kept.epoch, epoch);
    await member.stop('SIGKILL');
    rmSync(member.dataDir, { recursive: true });
    await restoreSnapshot({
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
  } finally {
    remote.close();
    await cluster.close();
  }
});

test('a store that was put back from a copy of its directory is another one, however far it has come since', {
  timeout: 60_000,
}, async () => {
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
    const again = await fetch(`${member.clientUrl}/v1/kv/p/0`, { headers: { 'if-none-match': kept.keyTag } });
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
});

const etcd = debianProgram('etcd', 'etcd-server');

test('before an etcd, which has no epoch, a position ahead of the store is a gap', {
  skip: etcd === undefined ? 'the etcd-server package of Debian is missing' : false,
  timeout: 60_000,
}, async () => {
  const cluster = await startEtcdCluster(etcd as string, 1);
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
