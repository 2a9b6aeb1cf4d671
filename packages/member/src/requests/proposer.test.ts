import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks, ManualClock } from '@muster/base/testing';
import { type Command, decodeCommand } from '@muster/kv';
import type { ConfChangeResult, RaftNode } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import type { MemberLimits } from '../host/limits.ts';
import { Proposer } from './proposer.ts';

const command: Command = { type: 'put', put: { key: utf8('k'), value: utf8('v') } };

test('writes whose time is over do not stay queued while nobody leads', () => {
  const clock = new ManualClock();
  const raft = { id: 1n, term: 3, role: 'follower' } as RaftNode;
  const member = standIn({ clock, limits: { pendingMax: 10 } }, { raft });
  const proposer = new Proposer(member, { beforeChange() {} });
  const errors: (string | undefined)[] = [];
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 10; i++) proposer.submit(command, 100, (_outcome, error) => errors.push(error?.code));
    clock.advance(100);
    proposer.expire(clock.nowMs());
  }
  assert.equal(errors.length, 200);
  assert.ok(errors.every((code) => code === 'TIMEOUT'));
  assert.equal(proposer.queued, 0);
});

test('what a leader concluded in its term is refused once it leads in another, or not at all', (t) => {
  expectMarks(t, 'member: conclusion-of-a-former-leader-dropped');
  const clock = new ManualClock();
  const raft = { id: 1n, term: 3, role: 'leader' };
  const node = { ...raft, propose: () => ({ accepted: true }) as const };
  const member = standIn({ clock }, { raft: node as unknown as RaftNode });
  const proposer = new Proposer(member, { beforeChange() {} });
  const errors: string[] = [];
  const submit = () =>
    proposer.submit(command, 5000, (_outcome, error) => errors.push(error?.code ?? 'ok'), {
      onlyInTerm: node.term,
    });
  submit();
  node.term = 5;
  proposer.proposeQueued();
  assert.deepEqual(errors, ['LEADER_CHANGED'], 'it was still queued');
  submit();
  proposer.proposeQueued();
  node.role = 'follower';
  node.term = 6;
  proposer.onNewTerm(6);
  assert.deepEqual(errors, ['LEADER_CHANGED', 'LEADER_CHANGED'], 'it was proposed and lost');
  assert.equal(proposer.queued + proposer.pending.size, 0);
});

/** Returns a proposer over a fake raft that answers as told and records the size of each batch. */
function before(answer: () => ConfChangeResult, limits: Partial<MemberLimits> = {}) {
  const clock = new ManualClock();
  const batches: number[] = [];
  const raft = {
    id: 1n,
    term: 3,
    role: 'leader',
    propose: (datas: readonly Uint8Array[]) => {
      batches.push(datas.length);
      return answer();
    },
  };
  const member = standIn({ clock, limits }, { raft: raft as unknown as RaftNode });
  const proposer = new Proposer(member, { beforeChange() {} });
  const errors: string[] = [];
  const submit = (timeoutMs = 5000) =>
    proposer.submit(command, timeoutMs, (_outcome, error) => errors.push(error?.code ?? 'ok'));
  return { member, clock, batches, proposer, errors, submit };
}

test('a batch is no larger than its bounds, and all that waits goes in one iteration', () => {
  const byCount = before(() => ({ accepted: true }), { proposalBatchMax: 2 });
  for (let i = 0; i < 5; i++) byCount.submit();
  byCount.proposer.proposeQueued();
  assert.deepEqual(byCount.batches, [2, 2, 1]);
  const byBytes = before(() => ({ accepted: true }), { proposalBatchBytesMax: 1 });
  for (let i = 0; i < 3; i++) byBytes.submit();
  byBytes.proposer.proposeQueued();
  assert.deepEqual(byBytes.batches, [1, 1, 1]);
});

test('what the leader has no room for is refused, and what waits for room is bounded', () => {
  const { member, proposer, errors, submit } = before(() => ({ accepted: false, reason: 'overloaded' }), {
    pendingMax: 2,
  });
  submit();
  submit();
  assert.equal(proposer.queued, 2);
  submit();
  assert.deepEqual(errors, ['TOO_MANY_REQUESTS']);
  proposer.proposeQueued();
  assert.deepEqual(errors, ['TOO_MANY_REQUESTS', 'TOO_MANY_REQUESTS', 'TOO_MANY_REQUESTS']);
  assert.deepEqual([proposer.queued, proposer.pending.size, member.counters.proposalsFailed], [0, 0, 3]);
});

test('what was refused for a transfer goes again in its order, what is over by then does not', () => {
  let transferring = true;
  const { clock, batches, proposer, errors, submit } = before(() =>
    transferring ? { accepted: false, reason: 'transferring' } : { accepted: true },
  );
  submit(100);
  submit();
  proposer.proposeQueued();
  assert.deepEqual([batches, proposer.queued], [[2], 2]);
  clock.advance(100);
  proposer.expire(clock.nowMs());
  transferring = false;
  proposer.proposeQueued();
  assert.deepEqual([batches, errors, proposer.pending.size], [[2, 1], ['TIMEOUT'], 1]);
});

test("a leader's decisions keep their order, even if one is large and there is no room for such writes", () => {
  const proposed: Command[] = [];
  const propose = (batch: readonly Uint8Array[]) => {
    proposed.push(...batch.map((data) => decodeCommand(data).command));
    return { accepted: true } as const;
  };
  const member = standIn(
    { clock: new ManualClock(), limits: { largeFromBytes: 100, largeBytesMax: 1 } },
    { raft: { id: 1n, term: 3, role: 'leader', propose } as unknown as RaftNode },
  );
  const proposer = new Proposer(member, { beforeChange() {} });
  const checkpoint = (length: number, remainingTtlSeconds: number): Command => ({
    type: 'leaseCheckpoint',
    checkpoints: Array.from({ length }, (_, i) => ({ id: BigInt(i + 1), remainingTtlSeconds })),
  });
  // A renewal clears its lease's checkpoint. In the other order, the next leader would end the lease early.
  const decisions = [checkpoint(20, 1), checkpoint(1, 0)];
  proposer.propose({ type: 'put', put: { key: utf8('k'), value: new Uint8Array(100) } }, () => {});
  for (const decision of decisions) proposer.proposeAsLeader(decision, () => {});
  proposer.proposeQueued();
  assert.deepEqual(
    proposed.filter(({ type }) => type !== 'put'),
    decisions,
  );
});

test('who wants to hear of a late outcome does, for as long as there can be one', (t) => {
  expectMarks(t, 'member: write-applied-after-its-deadline');
  const { clock, proposer } = before(() => ({ accepted: true }));
  const heard: string[] = [];
  const submit = (name: string, wantsLate: boolean) =>
    proposer.submit(command, 100, (_outcome, error) => heard.push(`${name} ${error?.code ?? 'applied'}`), {
      wantsLate,
    });
  const expire = () => {
    clock.advance(100);
    proposer.expire(clock.nowMs());
    return heard.splice(0);
  };
  submit('a', true);
  submit('b', false);
  proposer.proposeQueued();
  submit('never proposed', true);
  assert.deepEqual(expire(), ['a TIMEOUT', 'b TIMEOUT', 'never proposed TIMEOUT']);
  const complete = (sequence: number) =>
    proposer.pending.complete(sequence, { revision: 2, events: [], result: { type: 'noop' } });
  for (const sequence of [1, 1, 2, 3]) complete(sequence);
  assert.deepEqual(heard.splice(0), ['a applied']);
  submit('c', true);
  proposer.proposeQueued();
  expire();
  proposer.onNewTerm(4);
  complete(4);
  assert.deepEqual(heard, [], 'what a new term has passed over is never applied, and forgotten');
});
