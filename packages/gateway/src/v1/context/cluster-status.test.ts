import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { type ClusterStatus, KvError } from '@muster/contract';
import type { StatusResult } from '@muster/kv';
import { json, testV1 } from '../../../test/v1-harness.ts';
import type { V1Deps } from './context.ts';

const METRICS = { watchers: 4, logSyncs: 10, logSyncSeconds: 0.02 };
const PATH = '/v1/members/status';

/** A server whose store is member `id` of three, and reports `status`. */
function serverOf(
  id: bigint,
  status: Partial<StatusResult>,
  deps: Partial<V1Deps> = {},
  clock = new ManualClock(),
) {
  const server = testV1({ clock, deps: { ownMetrics: async () => METRICS, ...deps } });
  const { api } = server;
  api.members = [1n, 2n, 3n].map((n) => ({
    id: n,
    name: `m${n}`,
    peerUrls: [],
    clientUrls: [`http://m${n}`],
    isLearner: false,
  }));
  const plain = api.status.bind(api);
  api.status = async (options) => {
    const answer = await plain(options);
    return { ...answer, leader: 1n, ...status, header: { ...answer.header, memberId: id } } as typeof answer;
  };
  return server;
}

const asking = (...others: ReturnType<typeof serverOf>[]): Partial<V1Deps> => ({
  queryPeers: (question) =>
    Promise.all(
      others.map(async ({ v1 }) => ({ server: 'member ', answer: await v1.answerMember(question) })),
    ),
});
const lagsOf = ({ members }: ClusterStatus) => members.map(({ lag }) => lag);

test('a member reports the lag of all that answer, and each alarm once', async () => {
  const alarm = 'memberID:2 alarm:NOSPACE ';
  const leader = serverOf(1n, { raftIndex: 100, raftAppliedIndex: 99, errors: [alarm] });
  const errors = [alarm, 'memberID:18446744073709551615  alarm:CORRUPT', 'the disk is full'];
  const { ask } = serverOf(2n, { raftIndex: 70, raftAppliedIndex: 60, errors }, asking(leader));
  const sample = await json<ClusterStatus>(ask(PATH));
  assert.deepEqual(lagsOf(sample), [1, 40, undefined]);
  assert.deepEqual(sample.members[0]?.metrics, METRICS);
  assert.deepEqual(sample.members[2], { id: '0000000000000003', name: 'm3' });
  assert.deepEqual(sample.alarms, [
    { memberId: '0000000000000002', alarm: 'NOSPACE' },
    { memberId: 'ffffffffffffffff', alarm: 'CORRUPT' },
  ]);
  assert.equal(sample.readLatencyMs, 0);
});

test('without a leader in the newest term there is no lag, and without a quorum no latency', async () => {
  const deposed = serverOf(1n, { raftTerm: 3 });
  const { ask, api } = serverOf(2n, { raftTerm: 4, leader: 0n }, asking(deposed));
  api.range = () => Promise.reject(new KvError('NO_LEADER'));
  const sample = await json<ClusterStatus>(ask(PATH));
  assert.deepEqual([lagsOf(sample), sample.readLatencyMs], [[undefined, undefined, undefined], null]);
  assert.equal(sample.members[0]?.status?.term, 3);
});

test('any number of clients cause one sample a second', async () => {
  const clock = new ManualClock();
  let samples = 0;
  const queryPeers = async () => {
    samples++;
    return [];
  };
  const { ask } = serverOf(1n, {}, { queryPeers }, clock);
  await Promise.all([ask(PATH), ask(PATH), ask(PATH)]);
  clock.advance(999);
  assert.deepEqual([(await json<ClusterStatus>(ask(PATH))).ageMs, samples], [999, 1]);
  clock.advance(1);
  assert.deepEqual([(await json<ClusterStatus>(ask(PATH))).ageMs, samples], [0, 2]);
});

test("a gateway asks with the client's token, and knows its own endpoint if no advertised URL answers", async () => {
  const tokens: unknown[] = [];
  const inspect: V1Deps['inspect'] = async (_, { token }) => {
    tokens.push(token);
    throw new KvError('UNAVAILABLE');
  };
  const { ask } = serverOf(1n, {}, { inspect });
  const sample = await json<ClusterStatus>(ask(PATH, { headers: { authorization: 'Bearer abc' } }));
  assert.deepEqual(
    [lagsOf(sample), tokens],
    [
      [0, undefined, undefined],
      ['abc', 'abc', 'abc'],
    ],
  );
});
