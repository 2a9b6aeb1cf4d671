import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { ManualClock } from '@muster/base';
import type { KvError } from '@muster/contract';
import { slowScheduler } from '../../test/slow-scheduler.ts';
import { standIn } from '../../test/stand-in.ts';
import { Lessor } from '../leases/lessor.ts';
import { PeerCallHandler } from '../main-loop/peer-call-handler.ts';
import type { MemberAnswer } from '../requests/member-call-codec.ts';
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
          const answer = { type: call.type, ttlSeconds: 5, grantedTtlSeconds: 5 } as MemberAnswer;
          sent.push({ id: (call as { id: bigint }).id, answer: () => done(answer, undefined) });
        },
      },
    },
  );
  Object.assign(member.options, { transport: { oldestProtocol: () => 4 } });
  const api = leaseService(new Calls(member, {} as AuthPorts));
  const from = (address: string) => ({ caller: { address, connection: clock, aborted: false } });
  return { clock, sent, api, from, auth: member.machine.auth };
}

for (const method of ['leaseKeepAlive', 'leaseTimeToLive'] as const) {
  test(`a flood of ${method} does not reach the leader ahead of another address's renewal`, async () => {
    const { sent, api, from } = follower();
    for (let i = 0; i < 600; i++) void api[method]({ id: 1n }, from('many'));
    void api.leaseKeepAlive({ id: 2n }, from('other'));
    await nextIteration();
    assert.equal(sent.length, 512);
    for (const { answer } of sent.splice(0, 2)) answer();
    await nextIteration();
    assert.equal(sent.at(-1)?.id, 2n);
  });
}

test('calls that wait at the leader keep a renewal from it only briefly, and not beyond its timeout', async () => {
  const { clock, sent, api, from } = follower();
  for (let i = 0; i < 512; i++) void api.leaseTimeToLive({ id: 1n }, from('proxy'));
  const hurried = api.leaseKeepAlive({ id: 3n }, { ...from('proxy'), timeoutMs: 10 });
  void api.leaseKeepAlive({ id: 2n }, from('proxy'));
  await nextIteration();
  assert.equal(sent.length, 512);
  clock.advance(125);
  await assert.rejects(hurried, { code: 'TIMEOUT' });
  clock.advance(125);
  await nextIteration();
  assert.equal(sent.at(-1)?.id, 2n);
});

test('a follower does not check the permissions of all renewals in one iteration', async () => {
  const { clock, sent, api, from, auth } = follower(1);
  auth.apply({ type: 'userAdd', name: 'root', hashedPassword: 'x', noPassword: false }, 1);
  auth.apply({ type: 'userGrantRole', user: 'root', role: 'root' }, 2);
  auth.apply({ type: 'authEnable' }, 3);
  for (let i = 0; i < 10; i++) void api.leaseKeepAlive({ id: 1n }, { ...from('many'), internal: true });
  await nextIteration();
  assert.equal(sent.length, 1);
  clock.advance(1);
  await nextIteration();
  assert.equal(sent.length, 2);
});

/** A leader with the lease 7. Its read rounds end when the test says so, and one task fills an event-loop iteration. */
function leader() {
  const clock = new ManualClock();
  const rounds: ((error: KvError | undefined) => void)[] = [];
  const member = standIn(
    { clock, scheduler: slowScheduler(clock, 1), limits: { forwardedMax: 20 } },
    { reads: { wait: (_, done) => rounds.push(done) } },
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
  return { member, rounds, seen, renew, pass };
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
