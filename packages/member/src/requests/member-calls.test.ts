import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks, ManualClock } from '@muster/base/testing';
import type { KvError } from '@muster/contract';
import type { NodeId } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import type { PeerMessage } from '../host/ports.ts';
import { Lessor } from '../leases/lessor.ts';
import { PeerCallHandler } from '../main-loop/peer-call-handler.ts';
import { hashKeys } from '../maintenance/hashing.ts';
import { encodeAnswer, type MemberAnswer } from './member-call-codec.ts';
import { MemberCalls } from './member-calls.ts';

const renewed = { type: 'keepAlive', ttlSeconds: 9 } as const;

function harness() {
  const clock = new ManualClock();
  const sent: { readonly to: NodeId; readonly id: number }[] = [];
  const state = { leader: 2n };
  const send = (to: NodeId, message: PeerMessage) =>
    sent.push({ to, id: (message as { id: number }).id }) > 0;
  const member = standIn({ clock, transport: { send } }, { soft: state });
  const calls = new MemberCalls(member, { answer: (_call, done) => done(renewed) });
  const seen: (MemberAnswer | string | undefined)[] = [];
  calls.callLeader({ type: 'keepAlive', id: 7n }, 5000, (answer, error) => seen.push(answer ?? error?.code));
  const answer = (from: NodeId, what: MemberAnswer) => calls.onResponse(from, 1, encodeAnswer(what));
  return { clock, sent, state, calls, seen, answer };
}

test('a call that reaches one that does not lead any more is asked again of who does', (t) => {
  expectMarks(t, 'member: asked-one-that-does-not-lead', 'member: call-goes-to-the-next-leader');
  const { sent, state, calls, seen, answer } = harness();
  answer(2n, { type: 'error', code: 'NOT_LEADER' });
  assert.deepEqual(seen, []);
  state.leader = 3n;
  calls.onLeaderChange();
  assert.deepEqual(
    sent.map(({ to }) => to),
    [2n, 3n],
  );
  answer(3n, renewed);
  assert.deepEqual(seen, [renewed]);
});

test('a late answer of the leader before does not count', (t) => {
  expectMarks(t, 'member: late-answer-of-a-leader-ignored');
  const { state, calls, seen, answer } = harness();
  state.leader = 3n;
  calls.onLeaderChange();
  answer(2n, renewed);
  assert.deepEqual(seen, []);
  calls.sweep(5000);
  assert.deepEqual(seen, ['TIMEOUT']);
});

/** A member that leads, and may be asked for a lease of 60 s. */
function answering() {
  const asked: ((error: KvError | undefined) => void)[] = [];
  const member = standIn({}, { reads: { wait: (_, done) => asked.push(done) } });
  member.machine.leases.grant(7n, 60);
  const lessor = new Lessor(member);
  lessor.promote();
  const answers = new PeerCallHandler(Object.assign(member, { lessor }));
  return { member, answers, lessor, confirm: () => asked.shift()?.(undefined) };
}

test('a member that loses its lead while it confirms it renews nothing', (t) => {
  expectMarks(t, 'member: leadership-lost-while-it-was-confirmed');
  const { answers, lessor, confirm } = answering();
  const seen: MemberAnswer[] = [];
  answers.answer({ type: 'keepAlive', id: 7n }, (answer) => seen.push(answer));
  lessor.demote();
  confirm();
  assert.deepEqual(seen, [{ type: 'error', code: 'NOT_LEADER' }]);
});

test('one certain member is asked again while it is silent, whoever leads, and nobody else', () => {
  const { clock, sent, state, calls, seen, answer } = harness();
  answer(2n, renewed);
  calls.callPeer(3n, { type: 'hashKv', id: 5n }, 5000, (hash, error) => seen.push(hash ?? error?.code));
  state.leader = 4n;
  calls.onLeaderChange();
  clock.advance(499);
  calls.sweep(clock.nowMs());
  assert.deepEqual(sent.splice(0), [
    { to: 2n, id: 1 },
    { to: 3n, id: 2 },
  ]);
  clock.advance(1);
  calls.sweep(clock.nowMs());
  assert.deepEqual(sent, [{ to: 3n, id: 2 }]);
  const hash = { type: 'hashKv', result: { hash: 77, compactRevision: 1, hashRevision: 5 } } as const;
  calls.onResponse(4n, 2, encodeAnswer(hash));
  calls.onResponse(3n, 2, encodeAnswer(hash));
  assert.deepEqual(seen, [renewed, hash]);
});

test('who asks again for a hash that takes long does not make it take longer', async (t) => {
  const { answers, member } = answering();
  const result = await hashKeys(member, 1);
  const views = t.mock.method(member.engine, 'view').mock;
  const ask = () =>
    new Promise((resolve) => {
      answers.answer({ type: 'hashKv', id: 1n }, resolve);
    });
  const both = [ask(), ask()];
  assert.equal(views.callCount(), 1);
  assert.deepEqual(await Promise.all(both), [
    { type: 'hashKv', result },
    { type: 'hashKv', result },
  ]);
  ask();
  assert.equal(views.callCount(), 2, 'one that is over is no answer to a new question');
});
