import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { expectMarks, ManualClock } from '@muster/base/testing';
import type { KvError } from '@muster/contract';
import { slowScheduler } from '../../test/slow-scheduler.ts';
import { standIn } from '../../test/stand-in.ts';
import { Lessor } from '../leases/lessor.ts';
import { PeerCallHandler } from '../main-loop/peer-call-handler.ts';
import type { MemberAnswer, MemberCall } from '../requests/member-call-codec.ts';
import type { CallDone } from '../requests/member-calls.ts';
import type { AuthPorts } from './auth-ports.ts';
import { Calls } from './calls.ts';
import { leaseService } from './leases.ts';

/** A follower whose leader answers only when the test says so. With `iterationMs`, one task fills an iteration. */
function follower(iterationMs?: number) {
  const clock = new ManualClock();
  const sent: { readonly id: bigint; answer(): void }[] = [];
  const member = standIn(
    { clock, ...(iterationMs && { scheduler: slowScheduler(clock, iterationMs) }) },
    {
      memberCalls: {
        callLeader: (call, _, done) => {
          // The leader skips every renewal of a table, so each renewal is sent again alone.
          if (call.type === 'renewals')
            return done({ type: 'renewals', ttlSeconds: call.renewals.map(() => 0) }, undefined);
          const answer = { type: call.type, ttlSeconds: 5, grantedTtlSeconds: 5 } as MemberAnswer;
          sent.push({ id: (call as { id: bigint }).id, answer: () => done(answer, undefined) });
        },
      },
    },
  );
  const api = leaseService(new Calls(member, {} as AuthPorts));
  const from = (address: string) => ({ caller: { address, connection: clock, aborted: false } });
  const settle = async () => {
    await nextIteration();
    clock.runDeferred();
  };
  return { clock, sent, api, from, settle, member, auth: member.machine.auth };
}

for (const method of ['leaseKeepAlive', 'leaseTimeToLive'] as const) {
  test(`a flood of ${method} does not reach the leader ahead of another address's renewal`, async () => {
    const { sent, api, from, settle } = follower();
    for (let i = 0; i < 600; i++) void api[method]({ id: 1n }, from('many'));
    void api.leaseKeepAlive({ id: 2n }, from('other'));
    await settle();
    assert.equal(sent.length, 512);
    for (const { answer } of sent.splice(0, 2)) answer();
    await settle();
    assert.equal(sent.at(-1)?.id, 2n);
  });
}

test('calls that wait at the leader keep a renewal from it only briefly, and not beyond its timeout', async (t) => {
  expectMarks(t, 'member: renewal-sent-alone');
  const { clock, sent, api, from, settle } = follower();
  for (let i = 0; i < 512; i++) void api.leaseTimeToLive({ id: 1n }, from('proxy'));
  const hurried = api.leaseKeepAlive({ id: 3n }, { ...from('proxy'), timeoutMs: 10 });
  void api.leaseKeepAlive({ id: 2n }, from('proxy'));
  await settle();
  assert.equal(sent.length, 512);
  clock.advance(125);
  await assert.rejects(hurried, { code: 'TIMEOUT' });
  clock.advance(125);
  await settle();
  assert.equal(sent.at(-1)?.id, 2n);
});

test('a follower does not check the permissions of all renewals in one iteration', async () => {
  const { clock, sent, api, from, settle, member, auth } = follower(1);
  auth.apply({ type: 'userAdd', name: 'root', hashedPassword: 'x', noPassword: false }, 1);
  auth.apply({ type: 'userGrantRole', user: 'root', role: 'root' }, 2);
  auth.apply({ type: 'authEnable' }, 3);
  // Other requests that wait do not hold them up.
  for (let i = 0; i < 10; i++) void member.scheduler.yield(from('many').caller);
  for (let i = 0; i < 10; i++) void api.leaseKeepAlive({ id: 1n }, { ...from('many'), internal: true });
  await settle();
  assert.equal(sent.length, 1);
  clock.advance(1);
  await settle();
  assert.equal(sent.length, 2);
});

/** A leader with the lease 7. Its read rounds end when the test says so, and one task fills an event-loop iteration. */
function leader() {
  const clock = new ManualClock();
  const rounds: ((error: KvError | undefined) => void)[] = [];
  const member = standIn(
    { clock, scheduler: slowScheduler(clock, 1), limits: { forwardedMax: 20 } },
    { reads: { wait: (_, done) => rounds.push(done) }, applyLoop: { willRevoke: (id) => id === 9n } },
  );
  member.machine.leases.grant(7n, 60);
  const lessor = new Lessor(member);
  lessor.promote();
  const answers = new PeerCallHandler(Object.assign(member, { lessor }));
  const seen: string[] = [];
  const renew = (username: string) =>
    answers.answer(
      { type: 'keepAlive', id: 7n, origin: { username, authRevision: member.machine.auth.revision } },
      (answer) => seen.push(`${username} ${answer.type === 'error' ? answer.code : answer.type}`),
    );
  const pass = async (turns: number) => {
    for (let i = 0; i < turns; i++) {
      clock.advance(1);
      await nextIteration();
    }
  };
  return { member, lessor, answers, rounds, seen, renew, pass };
}

test("the leader checks renewals in slices, where one user's flood is bounded and lets another user pass", async () => {
  const { member, rounds, seen, renew, pass } = leader();
  for (let i = 0; i < 20; i++) renew('many');
  renew('other');
  assert.equal(rounds.length, 1);
  assert.deepEqual(seen.splice(0), ['many TOO_MANY_REQUESTS']);
  await pass(20);
  assert.equal(rounds.length, 20);
  // After a write, the permissions have to be checked again.
  member.machine.apply({ type: 'put', put: { key: Uint8Array.of(1), lease: 7n } }, 'internal');
  for (const confirm of rounds.slice(0, 10)) confirm(undefined);
  assert.ok(seen.length <= 1, `${seen.length} renewals in one iteration`);
  await pass(3);
  assert.ok(seen.includes('other keepAlive'));
  await pass(20);
  assert.equal(seen.filter((each) => each.endsWith('keepAlive')).length, 10);
});

test('a renewal is denied if its lease gets a forbidden key while the leader confirms its leadership', async () => {
  const { member, rounds, seen, renew, pass } = leader();
  const { auth } = member.machine;
  for (const name of ['root', 'ann'])
    auth.apply({ type: 'userAdd', name, hashedPassword: 'x', noPassword: false }, 1);
  auth.apply({ type: 'userGrantRole', user: 'root', role: 'root' }, 2);
  auth.apply({ type: 'authEnable' }, 3);
  renew('ann');
  renew('ann');
  await pass(2);
  rounds[0]?.(undefined);
  member.machine.apply({ type: 'put', put: { key: Uint8Array.of(1), lease: 7n } }, 'internal');
  rounds[1]?.(undefined);
  await pass(2);
  assert.deepEqual(seen, ['ann keepAlive', 'ann PERMISSION_DENIED']);
});

test('a table takes one confirmation, and skips renewals that are denied, need a write or race with a revoke', () => {
  const { member, lessor, answers, rounds } = leader();
  const { auth, leases } = member.machine;
  for (const id of [8n, 9n, 10n]) lessor.onGranted(id, leases.grant(id, 30).ttlSeconds);
  leases.checkpoint({ id: 8n, remainingTtlSeconds: 5 });
  auth.apply({ type: 'userAdd', name: 'root', hashedPassword: 'x', noPassword: false }, 1);
  auth.apply({ type: 'userGrantRole', user: 'root', role: 'root' }, 2);
  auth.apply({ type: 'authEnable' }, 3);
  const renewals = [7n, 8n, 9n, 10n, 11n].map((id) => ({ type: 'keepAlive', id }) as const);
  const denied = { type: 'keepAlive', id: 7n, origin: 'anonymous' } as const;
  const seen: MemberAnswer[] = [];
  const send = () =>
    answers.answer({ type: 'renewals', renewals: [...renewals, denied] }, (answer) => seen.push(answer));
  send();
  send();
  assert.deepEqual([rounds.length, seen.length], [2, 0]);
  rounds[0]?.(undefined);
  lessor.demote();
  rounds[1]?.(undefined);
  assert.deepEqual(seen, [
    { type: 'renewals', ttlSeconds: [60, 0, 0, 30, 0, 0] },
    { type: 'error', code: 'NOT_LEADER' },
  ]);
});

test('a table skips a renewal whose lease gets a forbidden key while the leader confirms its leadership', async () => {
  const { member, answers, rounds, pass } = leader();
  const { auth } = member.machine;
  for (const name of ['root', 'ann'])
    auth.apply({ type: 'userAdd', name, hashedPassword: 'x', noPassword: false }, 1);
  auth.apply({ type: 'userGrantRole', user: 'root', role: 'root' }, 2);
  auth.apply({ type: 'authEnable' }, 3);
  const origin = { username: 'ann', authRevision: auth.revision };
  const seen: unknown[] = [];
  for (let i = 0; i < 2; i++) {
    answers.answer({ type: 'renewals', renewals: [{ type: 'keepAlive', id: 7n, origin }] }, (answer) =>
      seen.push(answer.type === 'renewals' && answer.ttlSeconds[0]),
    );
    await pass(2);
  }
  rounds[0]?.(undefined);
  member.machine.apply({ type: 'put', put: { key: Uint8Array.of(1), lease: 7n } }, 'internal');
  rounds[1]?.(undefined);
  assert.deepEqual(seen, [60, 0]);
});

test('renewals of one iteration share a call, and those that the leader skips follow alone', async (t) => {
  const { api, settle, member } = follower();
  const { mock } = t.mock.method(
    member.memberCalls,
    'callLeader',
    (call: MemberCall, _: unknown, done: CallDone) =>
      done(
        call.type === 'renewals'
          ? { type: 'renewals', ttlSeconds: [5, 0, 7] }
          : { type: 'keepAlive', ttlSeconds: 6 },
        undefined,
      ),
  );
  const renewed = Promise.all([1n, 2n, 3n].map(async (id) => (await api.leaseKeepAlive({ id })).ttlSeconds));
  await settle();
  assert.deepEqual(await renewed, [5, 6, 7]);
  assert.equal(mock.callCount(), 2);
});
