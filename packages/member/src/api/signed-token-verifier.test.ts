import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { clientAddress, LIMITS } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import type { EtcdCallOptions } from '@muster/kv';
import { collectionWorkOf, HASHED_CHARS_MAX } from '../../../../test/support/collection-work.ts';
import type { Member } from '../main-loop/member.ts';
import { Authenticator } from './authenticator.ts';

const ANN = { username: 'ann', revision: 1 };
const TIMEOUT_MS = 7000;
const from = (address: string) => ({
  caller: { address: clientAddress(address), connection: {}, aborted: false },
});

/** A gate whose checks of signatures end only when the test says so. */
function slowGate() {
  const clock = new ManualClock();
  const member = {
    id: 1n,
    applied: 0,
    clock,
    timeoutMs: () => TIMEOUT_MS,
    memoryLog: { lastIndex: 0 },
    machine: {
      members: () => [{ id: 1n }],
      auth: { enabled: true, revision: 1, user: () => ({ hashedPassword: 'hash' }) },
    },
  } as unknown as Member;
  const begun: string[] = [];
  const running: (() => void)[] = [];
  const work = <T>(name: string, result: T) => {
    begun.push(name);
    return new Promise<T>((resolve) => running.push(() => resolve(result)));
  };
  const signed = {
    sign: () => work('signing', 'token'),
    recall: (token: string) => (token === 'known' ? ANN : undefined),
    verify: (token: string) => work(token, token === 'valid' ? ANN : undefined),
  };
  const gate = new Authenticator(member, signed, async () => {});
  const ask = (token: string, options: EtcdCallOptions) =>
    Promise.resolve(gate.identify({ ...options, token })).then(
      () => 'admitted',
      (error) => error.code as string,
    );
  const finish = async (checks: number) => {
    for (let i = 0; i < checks; i++) {
      running.shift()?.();
      await settled();
    }
  };
  const flood = (calls: number, options: EtcdCallOptions) =>
    Array.from({ length: calls }, (_, i) => ask(`forged ${i}`, options));
  return { gate, clock, begun, ask, finish, flood };
}

test('forged tokens take one thread, and keep no valid token or login waiting behind them', async () => {
  const { gate, begun, ask, finish } = slowGate();
  // One IPv6 network counts as one address.
  for (let i = 0; i < 20; i++) void ask(`forged ${i}`, from(`2001:db8::${i}`));
  assert.deepEqual(begun, ['forged 0']);
  assert.deepEqual(gate.identify({ token: 'known', ...from('2001:db8::1') }), {
    username: 'ann',
    authRevision: 1,
    hashedPassword: 'hash',
    token: 'known',
  });
  const valid = Array.from({ length: 50 }, () => ask('valid', from('10.0.0.1')));
  const token = gate.signed?.sign(ANN);
  await finish(6);
  assert.deepEqual(begun.slice(0, 4), ['forged 0', 'forged 1', 'valid', 'signing']);
  assert.equal(begun.lastIndexOf('valid'), 2);
  assert.deepEqual(new Set(await Promise.all(valid)), new Set(['admitted']));
  assert.equal(await token, 'token');
});

test('tokens are not checked for clients that have gone or calls whose time is up', async () => {
  const { clock, begun, ask, finish, flood } = slowGate();
  const gone = from('10.0.0.2');
  const [, ...left] = flood(5, gone);
  const late = ask('late', from('10.0.0.3'));
  gone.caller.aborted = true;
  clock.advance(TIMEOUT_MS);
  await finish(5);
  assert.deepEqual(begun, ['forged 0']);
  assert.deepEqual(await Promise.all([...left, late]), [...left.map(() => 'CANCELED'), 'TIMEOUT']);
});

test('a client that leaves does not take the check from another with the same token', async () => {
  const { ask, finish, flood } = slowGate();
  flood(1, from('10.0.0.2'));
  const gone = from('10.0.0.1');
  const answers = [ask('valid', gone), ask('valid', from('10.0.0.1'))];
  gone.caller.aborted = true;
  await finish(2);
  assert.deepEqual(await Promise.all(answers), ['CANCELED', 'admitted']);
});

test('forged tokens do not queue without a bound, nor take the slots of other addresses', async () => {
  const { begun, ask, finish, flood } = slowGate();
  const answers = flood(Math.ceil(0.9 * LIMITS.tokenChecks.capacity) + 1, from('10.0.0.2'));
  assert.equal(await Promise.race([answers.at(-1), settled()]), 'TOO_MANY_REQUESTS');
  const valid = ask('valid', from('10.0.0.1'));
  await finish(3);
  assert.equal(await valid, 'admitted');
  void ask('again', from('10.0.0.2')).then((code) => begun.push(code));
  await settled();
  assert.ok(!begun.includes('TOO_MANY_REQUESTS'), 'a check that has ended frees its slot');
});

test('waiting tokens that are too long for V8 to hash are not compared with one another', () => {
  const { ask } = slowGate();
  const tokens = Array.from({ length: 20 }, (_, i) => String(i).padStart(17_000, 'a'));
  const { longestKey } = collectionWorkOf(() => {
    for (const token of tokens) void ask(token, from('10.0.0.1'));
  });
  assert.equal(longestKey, HASHED_CHARS_MAX);
});
