import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getScheduler } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { ClusterWatch } from './cluster-state.ts';
import type { V1Context } from './context.ts';

function watchCluster(api: object, clock: ManualClock): ClusterWatch {
  const context = {
    api,
    clock,
    scheduler: getScheduler(clock),
    limits: { clusterPollMs: 1000 },
    leaderlessCall: (call: EtcdCallOptions) => call,
    internalCall: () => ({}),
    refuseScopedToken() {},
  };
  return new ClusterWatch(context as unknown as V1Context, {});
}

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
  const cluster = watchCluster(api, clock);
  const told = Array.from({ length: 1000 }, () => 0);
  for (const at of told.keys()) {
    cluster.listen({
      call: () => ({}),
      onState: (state) => told.fill(state.revision, at, at + 1),
      onRefused: assert.ifError,
    });
  }
  const settle = async (checksMax: number): Promise<void> => {
    while (told.some((seen) => seen !== revision)) {
      checks = 0;
      clock.advance(1000);
      await nextTurn();
      assert.ok(checks <= checksMax, `${checks} permissions were checked in one iteration`);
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
    // Without a quorum, a member cannot check a token that claims to be newer than its state.
    status: async ({ token }: EtcdCallOptions) =>
      token === undefined ? { header: { memberId: 1n, revision }, leader: 0n } : new Promise(() => {}),
    memberList: async () => ({ members: [] }),
  };
  const cluster = watchCluster(api, clock);
  const told: number[] = [];
  cluster.listen({
    call: () => ({ token: 'made up' }),
    onState: () => assert.fail(),
    onRefused: assert.ifError,
  });
  cluster.listen({
    call: () => ({}),
    onState: (state) => told.push(state.revision),
    onRefused: assert.ifError,
  });
  for (; revision <= 3; revision++) {
    await nextTurn();
    clock.advance(1000);
    await nextTurn();
  }
  assert.deepEqual(told, [1, 2, 3]);
});

test('listeners learn that their token has ended, or that the cluster no longer answers', async () => {
  const clock = new ManualClock();
  const valid = new Set<string | undefined>(['old', 'new']);
  let revision = 1;
  let isReachable = true;
  const api = {
    async status({ token }: EtcdCallOptions) {
      if (!isReachable) throw new KvError('TIMEOUT');
      if (!valid.has(token)) throw new KvError(token === undefined ? 'USER_EMPTY' : 'INVALID_AUTH_TOKEN');
      return { header: { memberId: 1n, revision }, leader: 1n, raftTerm: 2 };
    },
    memberList: async () => ({ members: [{ id: 1n, name: 'one', peerUrls: [], clientUrls: [] }] }),
  };
  const cluster = watchCluster(api, clock);
  const last: Record<string, string> = {};
  for (const token of ['new', 'old']) {
    cluster.listen({
      call: () => ({ token }),
      onState: (state) =>
        void (last[token] = `${state.revision} ${state.members[0]?.health} ${state.leader !== null}`),
      onRefused: ({ code }) => void (last[token] = code),
    });
  }
  const poll = async (): Promise<void> => {
    for (let i = 0; i < 5; i++) await nextTurn().then(() => clock.advance(1000));
  };
  await poll();
  valid.delete('old');
  revision++;
  await poll();
  assert.deepEqual(last, { new: '2 up true', old: 'INVALID_AUTH_TOKEN' });
  isReachable = false;
  await poll();
  assert.equal(last.new, '2 unknown false');
  isReachable = true;
  await poll();
  assert.equal(last.new, '2 up true');
  valid.clear();
  await poll();
  assert.equal(last.new, 'INVALID_AUTH_TOKEN');
});

test('polls do not keep alive the token of a caller or of a listener that has left', async () => {
  const clock = new ManualClock();
  const used = new Set<string>();
  const api = {
    async status({ token }: EtcdCallOptions) {
      if (token === undefined) throw new KvError('USER_EMPTY');
      used.add(token);
      return { header: { memberId: 1n, revision: 1 }, leader: 1n, raftTerm: 2 };
    },
    memberList: async () => ({ members: [] }),
  };
  const cluster = watchCluster(api, clock);
  const listen = (token: string) =>
    cluster.listen({ call: () => ({ token }), onState() {}, onRefused: assert.ifError });
  listen('stays');
  const leave = listen('leaves');
  await nextTurn();
  leave();
  await cluster.state({ token: 'root' });
  used.clear();
  for (let i = 0; i < 5; i++) await nextTurn().then(() => clock.advance(1000));
  assert.deepEqual([...used], ['stays']);
});
