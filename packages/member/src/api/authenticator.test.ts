import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import type { Member } from '../main-loop/member.ts';
import { Authenticator } from './authenticator.ts';

test('a signed token of a revision that is not applied here yet waits until it is', async (t) => {
  expectMarks(t, 'member: signed-token-of-a-revision-not-applied-yet');
  const auth = { enabled: true, revision: 4, user: () => ({ hashedPassword: 'hash' }) };
  const member = {
    id: 1n,
    applied: 0,
    memoryLog: { lastIndex: 0 },
    machine: { members: () => [{ id: 1n }], auth },
  } as unknown as Member;
  const signed = {
    sign: () => Promise.reject(new Error('not asked')),
    verify: () => Promise.reject(new Error('not asked')),
    recall: (token: string) => ({ username: 'ann', revision: Number(token) }),
  };
  let barriers = 0;
  const gate = new Authenticator(member, signed, async () => {
    barriers++;
    auth.revision = 5;
  });
  const ann = { username: 'ann', hashedPassword: 'hash' };
  assert.deepEqual(await gate.identify({ token: '4' }), { ...ann, authRevision: 4, token: '4' });
  assert.equal(barriers, 0);
  assert.deepEqual(await gate.identify({ token: '5' }), { ...ann, authRevision: 5, token: '5' });
  assert.equal(barriers, 1);
  assert.throws(() => gate.identify({ token: '4' }), { code: 'AUTH_OLD_REVISION' });
});
