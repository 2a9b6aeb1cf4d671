import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Logger } from '@muster/daemon/logger';
import type { ClusterInfo } from '@muster/peer';
import { readCommandLine } from '../config/command-line.ts';
import { buildConfig } from '../config/config.ts';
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
