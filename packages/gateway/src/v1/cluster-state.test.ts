import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@muster/base';
import type { CallOptions } from '@muster/kv';
import { ClusterWatch } from './cluster-state.ts';
import type { V1Context } from './context.ts';

test('a change of the cluster reaches a crowd of listeners a few at a time', async () => {
  const clock = new ManualClock();
  let revision = 1;
  let checks = 0;
  const api = {
    async status() {
      checks++;
      return { header: { memberId: 1n, revision }, leader: 1n, raftTerm: 2 };
    },
    memberList: async () => ({ members: [] }),
  };
  const calls = { aloneCall: () => ({}), ownCall: () => ({}) };
  const context = { api, clock, limits: { clusterPollMs: 1000 }, ...calls } as unknown as V1Context;
  const cluster = new ClusterWatch(context, {});
  const told = Array.from({ length: 1000 }, () => 0);
  for (const at of told.keys()) {
    cluster.listen({
      call: () => ({}),
      told: (state) => told.fill(state.revision, at, at + 1),
      refused: assert.ifError,
    });
  }
  const settle = async (checksMax: number): Promise<void> => {
    while (told.some((seen) => seen !== revision)) {
      checks = 0;
      clock.advance(1000);
      await nextTurn();
      assert.ok(checks <= checksMax, `${checks} permissions were checked in one turn`);
    }
  };
  await settle(Number.POSITIVE_INFINITY);
  revision++;
  await settle(200);
});

test('a listener whose permission cannot be checked now holds up no other', async () => {
  const clock = new ManualClock();
  let revision = 1;
  const api = {
    // Without a quorum, a member cannot judge a token that claims to be newer than its state.
    status: async ({ token }: CallOptions) =>
      token === undefined ? { header: { memberId: 1n, revision }, leader: 0n } : new Promise(() => {}),
    memberList: async () => ({ members: [] }),
  };
  const calls = { aloneCall: (call: CallOptions) => call, ownCall: () => ({}) };
  const context = { api, clock, limits: { clusterPollMs: 1000 }, ...calls } as unknown as V1Context;
  const cluster = new ClusterWatch(context, {});
  const told: number[] = [];
  cluster.listen({ call: () => ({ token: 'made up' }), told: () => assert.fail(), refused: assert.ifError });
  cluster.listen({ call: () => ({}), told: (state) => told.push(state.revision), refused: assert.ifError });
  for (; revision <= 3; revision++) {
    await nextTurn();
    clock.advance(1000);
    await nextTurn();
  }
  assert.deepEqual(told, [1, 2, 3]);
});
