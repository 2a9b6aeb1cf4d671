/** Members that are started with another one's data or flags: the one that runs stays, and the other says what is wrong. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { putKey } from '../../../support/etcd-json.ts';
import { type MusterCluster, type MusterMember, makeMember, startMuster } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';

let cluster: MusterCluster;
before(async () => {
  cluster = await startMuster(3);
});
after(() => cluster?.close());

/** A second host that was given the environment of `member`, but has ports of its own. */
async function misled(member: MusterMember, dataDir: string, state = 'existing'): Promise<MusterMember> {
  const [client, peer] = await freePorts(2);
  return makeMember({
    name: member.name,
    clientUrl: member.clientUrl,
    peerUrl: member.peerUrl,
    dataDir,
    initialCluster: cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(','),
    flags: [
      `--initial-cluster-state=${state}`,
      `--listen-client-urls=http://127.0.0.1:${client}`,
      `--listen-peer-urls=http://127.0.0.1:${peer}`,
    ],
    env: {},
  });
}

test('a copy of a member that runs ends, and that member goes on', async () => {
  const [member, other] = cluster.members as [MusterMember, MusterMember];
  await member.stop('SIGTERM');
  const dataDir = `${member.dataDir}-copy`;
  cpSync(member.dataDir, dataDir, { recursive: true });
  await member.start();
  const copy = await misled(member, dataDir);
  await assert.rejects(copy.start(), /ended with 1/);
  assert.match(
    copy.log(),
    /connected already, by another process.*--data-dir.*another process runs as this/s,
  );
  assert.equal(member.process?.exitCode, null);
  for (const { clientUrl } of [member, other]) await putKey(clientUrl, 'k', 'v');
  assert.doesNotMatch(
    other.log().slice(other.log().lastIndexOf('connected to peer')),
    /no connection to peer/,
  );
});

test('a second process that connected while the member was down gives way to it', async () => {
  const [member, other] = cluster.members as [MusterMember, MusterMember];
  await member.stop('SIGTERM');
  const empty = await misled(member, `${member.dataDir}-empty`, 'new');
  const ended = assert.rejects(empty.start(), /ended with 1/);
  while (empty.log().split('connected to peer').length < 3)
    await once(empty.process?.stderr as NodeJS.EventEmitter, 'data');
  await Promise.all([member.start(), ended]);
  assert.match(empty.log(), /another process runs as this/);
  for (const { clientUrl } of [member, other]) await putKey(clientUrl, 'k', 'v');
});

test('the data of one member under the flags of another is refused at the start', async () => {
  const [first, second] = cluster.members as [MusterMember, MusterMember];
  await second.stop('SIGTERM');
  const confused = await misled(first, second.dataDir);
  await assert.rejects(
    confused.start(),
    /is that of member m2 .*--name=m1 and --initial-advertise-peer-urls=.* are those of member .*: expected the flags of m2/s,
  );
  await second.start();
});
