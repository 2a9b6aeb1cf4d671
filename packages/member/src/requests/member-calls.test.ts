import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks, ManualClock, Slices } from '@muster/base';
import type { KvError } from '@muster/contract';
import { type HashKvResult, MemoryEngine, StateMachine } from '@muster/kv';
import type { NodeId } from '@muster/raft';
import { Lessor } from '../leases/lessor.ts';
import { DEFAULT_LIMITS } from '../limits.ts';
import { LeaderAnswers } from '../peer-answers.ts';
import type { PeerMessage, PeerTransport } from '../ports.ts';
import { encodeAnswer, type LeaderAnswer } from './member-call-codec.ts';
import { LeaderLink } from './member-calls.ts';

const renewed = { type: 'keepAlive', ttlSeconds: 9 } as const;

function harness() {
  const clock = new ManualClock();
  const sent: { readonly to: NodeId; readonly id: number }[] = [];
  const state = { leader: 2n };
  const link = new LeaderLink({
    clock,
    transport: {
      send: (to: NodeId, message: PeerMessage) => sent.push({ to, id: (message as { id: number }).id }) > 0,
    } as unknown as PeerTransport,
    self: 1n,
    leader: () => state.leader,
    answerHere: (_call, done) => done(renewed),
    countMax: 10,
    retryMs: 500,
    firstId: 0,
  });
  const seen: (LeaderAnswer | string | undefined)[] = [];
  link.call({ type: 'keepAlive', id: 7n }, 5000, (answer, error) => seen.push(answer ?? error?.code));
  const answer = (from: NodeId, what: LeaderAnswer) => link.onResponse(from, 1, encodeAnswer(what));
  return { clock, sent, state, link, seen, answer };
}

test('a call that reaches one that does not lead any more is asked again of who does', (t) => {
  expectMarks(t, 'member: asked-one-that-does-not-lead', 'member: call-goes-to-the-next-leader');
  const { sent, state, link, seen, answer } = harness();
  answer(2n, { type: 'error', code: 'NOT_LEADER' });
  assert.deepEqual(seen, []);
  state.leader = 3n;
  link.onLeaderChange();
  assert.deepEqual(
    sent.map(({ to }) => to),
    [2n, 3n],
  );
  answer(3n, renewed);
  assert.deepEqual(seen, [renewed]);
});

test('a late answer of the leader before does not count', (t) => {
  expectMarks(t, 'member: late-answer-of-a-leader-ignored');
  const { state, link, seen, answer } = harness();
  state.leader = 3n;
  link.onLeaderChange();
  answer(2n, renewed);
  assert.deepEqual(seen, []);
  link.sweep(5000);
  assert.deepEqual(seen, ['TIMEOUT']);
});

/** A member that leads, and may be asked for a lease of 60 s. */
function answering(hashKv: () => Promise<HashKvResult> = () => assert.fail('not asked')) {
  const machine = new StateMachine(new MemoryEngine(), { minLeaseTtlSeconds: 1 });
  machine.leases.grant(7n, 60);
  const lessor = new Lessor({
    clock: new ManualClock(),
    leases: () => machine.leases,
    propose: () => assert.fail('nothing is to be proposed'),
    limits: DEFAULT_LIMITS,
    electionTimeoutMs: 1000,
  });
  lessor.promote();
  const asked: ((error: KvError | undefined) => void)[] = [];
  const answers = new LeaderAnswers({
    lessor,
    machine: () => machine,
    applied: () => 0,
    learnerReady: () => false,
    hashKv,
    read: (done) => asked.push(done),
    slices: new Slices(new ManualClock()),
    gateway: () => undefined,
  });
  return { answers, lessor, confirm: () => asked.shift()?.(undefined) };
}

test('a member that loses its lead while it confirms it renews nothing', (t) => {
  expectMarks(t, 'member: leadership-lost-while-it-was-confirmed');
  const { answers, lessor, confirm } = answering();
  const seen: LeaderAnswer[] = [];
  answers.answer({ type: 'keepAlive', id: 7n }, (answer) => seen.push(answer));
  lessor.demote();
  confirm();
  assert.deepEqual(seen, [{ type: 'error', code: 'NOT_LEADER' }]);
});

test('one certain member is asked again while it is silent, whoever leads, and nobody else', () => {
  const { clock, sent, state, link, seen, answer } = harness();
  answer(2n, renewed);
  link.call({ type: 'hashKv', id: 5n }, 5000, (hash, error) => seen.push(hash ?? error?.code), 3n);
  state.leader = 4n;
  link.onLeaderChange();
  clock.advance(499);
  link.sweep(clock.nowMs());
  assert.deepEqual(sent.splice(0), [
    { to: 2n, id: 1 },
    { to: 3n, id: 2 },
  ]);
  clock.advance(1);
  link.sweep(clock.nowMs());
  assert.deepEqual(sent, [{ to: 3n, id: 2 }]);
  const hash = { type: 'hashKv', result: { hash: 77, compactRevision: 1, hashRevision: 5 } } as const;
  link.onResponse(4n, 2, encodeAnswer(hash));
  link.onResponse(3n, 2, encodeAnswer(hash));
  assert.deepEqual(seen, [renewed, hash]);
});

test('who asks again for a hash that takes long does not make it take longer', async () => {
  const result = { hash: 77, compactRevision: 1, hashRevision: 5 };
  const hashes: ((result: HashKvResult) => void)[] = [];
  const { answers } = answering(() => new Promise((resolve) => hashes.push(resolve)));
  const ask = () =>
    new Promise((resolve) => {
      answers.answer({ type: 'hashKv', id: 5n }, resolve);
    });
  const both = [ask(), ask()];
  assert.equal(hashes.length, 1);
  hashes.pop()?.(result);
  assert.deepEqual(await Promise.all(both), [
    { type: 'hashKv', result },
    { type: 'hashKv', result },
  ]);
  ask();
  assert.equal(hashes.length, 1, 'one that is over is no answer to a new question');
});
