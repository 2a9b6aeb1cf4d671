import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Logger } from '@muster/daemon/logger';
import type { ClusterInfo } from '@muster/peer';
import { foundedCluster } from '../bootstrap/bootstrap.ts';
import { readCommandLine } from '../config/command-line.ts';
import { buildConfig, type Config } from '../config/config.ts';
import { autoJoin } from './auto-join.ts';
import type { ClusterAdmin } from './cluster-admin.ts';

const MEMBERS = [1, 2].map((i) => ({
  id: BigInt(i),
  name: `m${i}`,
  peerUrls: [`http://127.0.0.${i}:2380`],
  clientUrls: [`http://127.0.0.${i}:2379`],
  isLearner: false,
}));

/**
 * Joins a member without data whose peer answers only at the second try, and returns what it did. Another process
 * answers `duplicateAnswers` times at its own peer URL.
 */
async function arrive(state: 'new' | 'existing', duplicateAnswers = 0): Promise<readonly string[]> {
  const flags = [
    '--name=m1',
    '--initial-advertise-peer-urls=http://127.0.0.1:2380',
    `--initial-cluster=${MEMBERS.map(({ name, peerUrls }) => `${name}=${peerUrls}`)}`,
    `--initial-cluster-state=${state}`,
  ];
  const done: string[] = [];
  let asked = 0;
  const ask = async (url: string) => {
    if (url === MEMBERS[0]?.peerUrls[0] ? duplicateAnswers-- <= 0 : asked++ === 0) throw new Error('away');
    return { members: MEMBERS } as unknown as ClusterInfo;
  };
  const admin: ClusterAdmin = {
    members: async () => MEMBERS,
    remove: async (id) => void done.push(`removed ${id}`),
    addLearner: async () => MEMBERS,
  };
  const log = { info: (_: unknown, text: string) => done.push(text), warn() {} } as unknown as Logger;
  const config = buildConfig(readCommandLine(flags, {}));
  const { initialClusterState } = await autoJoin({ config, isKnown: false, ask, log }, admin);
  return [...done, initialClusterState];
}

test('a member that finds nobody founds a cluster', async () => {
  assert.deepEqual(await arrive('new'), ['new']);
});

test('with --initial-cluster-state=existing it waits for the cluster instead', async () => {
  assert.deepEqual(await arrive('existing'), [
    'waiting for a running cluster to join, because --initial-cluster-state is existing',
    'removed 1',
    'existing',
  ]);
});

test('a member without data does not remove the one that still runs at its peer URL', async () => {
  const [, waited, ...rest] = await arrive('existing', 1);
  assert.match(
    waited ?? '',
    /another process answers at http:\/\/127.0.0.1:2380.*--initial-advertise-peer-urls/,
  );
  assert.deepEqual(rest, ['removed 1', 'existing']);
});

const OWN_FLAGS = ['--name=m1', '--initial-advertise-peer-urls=http://127.0.0.1:2380'];
const BOTH = `--initial-cluster=${MEMBERS.map(({ name, peerUrls }) => `${name}=${peerUrls}`)}`;
const configure = (...flags: string[]) => buildConfig(readCommandLine([...OWN_FLAGS, ...flags], {}));

/** Joins a member without data to the cluster that m2 reports. It rejects with the first reason to wait. */
function joinBesideSurvivor(config: Config, clusterId: bigint, remove: ClusterAdmin['remove']) {
  const ask = async (url: string) => {
    if (url === MEMBERS[0]?.peerUrls[0]) throw new Error('away');
    return { members: MEMBERS, clusterId } as unknown as ClusterInfo;
  };
  const admin = { members: async () => MEMBERS, addLearner: async () => MEMBERS, remove };
  const log = { info: (_: unknown, text: string) => assert.fail(text), warn() {} } as unknown as Logger;
  return autoJoin({ config, isKnown: false, ask, log }, admin);
}

test('a member that cannot join for want of a majority says how to recover', async () => {
  const joining = joinBesideSurvivor(configure(BOTH), 1n, () => Promise.reject(new Error('no leader')));
  await assert.rejects(joining, /no leader.*ETCD_FORCE_NEW_CLUSTER=true.*cluster recover/);
});

test('a member without data neither founds nor joins with --force-new-cluster', async () => {
  const joining = joinBesideSurvivor(configure(BOTH, '--force-new-cluster'), 1n, async () => {});
  await assert.rejects(joining, /waiting for a start without --force-new-cluster/);
});

test('a lone founder that has lost its disk rejoins those that came later, and no other cluster', async () => {
  const config = configure('--initial-cluster=m1=http://127.0.0.1:2380');
  const { clusterId } = await foundedCluster(config);
  const stateBeside = async (id: bigint) =>
    (await joinBesideSurvivor(config, id, async () => {})).initialClusterState;
  assert.deepEqual([await stateBeside(clusterId), await stateBeside(clusterId + 1n)], ['existing', 'new']);
});

test('only an explicit --initial-cluster-state=new lets a majority found the cluster', () => {
  assert.equal(configure(BOTH).awaitsAllFounders, true);
  assert.equal(configure(BOTH, '--initial-cluster-state=new').awaitsAllFounders, false);
});
