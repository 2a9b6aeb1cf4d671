import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { ifModRevision } from '@muster/contract';
import { Harness } from '../../test/store-harness.ts';
import type { Event, KeyWrite, LeaseTxnRequest } from '../api/types.ts';
import { decodeCommand, encodeCommand, revokedLease } from '../commands/command-codec.ts';
import type { Command } from '../commands/commands.ts';

const KEY = utf8('a/1');
const leaseTxn = (request: Partial<LeaseTxnRequest>) =>
  ({ type: 'leaseTxn', leaseTxn: { compare: [], writes: [], ...request } }) as const;
const put = (value: string, more = {}): KeyWrite => ({
  type: 'put',
  put: { key: KEY, value: utf8(value), ...more },
});
const REGISTER = leaseTxn({
  compare: [ifModRevision(KEY, 0)],
  grant: { id: 7n, ttlSeconds: 1 },
  writes: [put('up', { lease: 7n })],
});
const DEREGISTER = leaseTxn({
  writes: [put('leaving', { ignoreLease: true })],
  thenDelete: KEY,
  release: 7n,
});

const describe = ({ type, kv, prevKv }: Event) =>
  `${type} at ${kv.modRevision}, lease ${kv.lease}, after ${prevKv && utf8Text(prevKv.value)}`;

/** Applies a command that must fail, checks that nothing has changed, and returns the error's code. */
function refuse(h: Harness, command: Command): string {
  const before = h.machine.storeHash();
  const outcome = h.apply(command);
  assert.equal(h.machine.storeHash(), before);
  return 'error' in outcome ? outcome.error.code : 'no error';
}

test('lease transactions leave the state that the calls of etcd leave, with the same events', (t) => {
  expectMarks(t, 'kv: lease-txn-writes-two-revisions');
  const [h, steps] = [new Harness(), new Harness()];
  assert.deepEqual(h.run(REGISTER).leaseTxn, { revision: 2, succeeded: true, ttlSeconds: 2 });
  const { earlierEvents = [], events, revision } = h.apply(DEREGISTER);
  assert.deepEqual([...earlierEvents, ...events].map(describe), [
    'put at 3, lease 7, after up',
    'delete at 4, lease 0, after leaving',
  ]);

  steps.grant(7n, 1);
  steps.put('a/1', 'up', { lease: 7n });
  steps.put('a/1', 'leaving', { ignoreLease: true });
  steps.delete('a/1');
  steps.run({ type: 'leaseRevokeUnused', id: 7n });
  assert.deepEqual([revision, h.machine.storeHash()], [4, steps.machine.storeHash()]);
});

test('a lease transaction whose compare fails grants, writes and releases nothing', (t) => {
  expectMarks(t, 'kv: lease-txn-finds-a-changed-key');
  const h = new Harness();
  h.put('a/1', 'other');
  h.grant(8n);
  const before = h.machine.storeHash();
  const { leaseTxn: result } = h.run(leaseTxn({ ...REGISTER.leaseTxn, thenDelete: KEY, release: 8n }));
  assert.deepEqual(result, { revision: 2, succeeded: false, ttlSeconds: 0 });
  assert.equal(h.machine.storeHash(), before);
});

test('a lease transaction that cannot be completed changes nothing', () => {
  const h = new Harness();
  const { grant } = REGISTER.leaseTxn;
  assert.equal(refuse(h, leaseTxn({ grant, writes: [put('up', { lease: 8n })] })), 'LEASE_NOT_FOUND');
  assert.equal(refuse(h, leaseTxn({ grant, writes: [put('up', { ignoreLease: true })] })), 'KEY_NOT_FOUND');
  assert.equal(refuse(h, leaseTxn({ grant, writes: [put('1'), put('2')] })), 'DUPLICATE_KEY');
  h.grant(7n);
  assert.equal(refuse(h, REGISTER), 'LEASE_EXISTS');
});

test('a lease transaction does not release a lease that has another key', () => {
  const h = new Harness();
  h.run(REGISTER);
  h.put('other', '', { lease: 7n });
  assert.equal(h.run(DEREGISTER).hasReleased, false);
  assert.deepEqual([h.machine.leases.has(7n), h.get('other') !== undefined], [true, true]);
});

test('a full store takes only the lease transactions that delete, and a corrupt one takes none', () => {
  const h = new Harness();
  h.run(REGISTER);
  const deletion = leaseTxn({ writes: [{ type: 'deleteRange', deleteRange: { key: KEY } }], release: 7n });
  h.run({ type: 'alarm', action: 'activate', memberId: 1n, alarm: 'nospace' });
  assert.equal(refuse(h, DEREGISTER), 'NO_SPACE');
  assert.equal(h.run(deletion).hasReleased, true);
  h.run({ type: 'alarm', action: 'activate', memberId: 1n, alarm: 'corrupt' });
  assert.equal(refuse(h, deletion), 'CORRUPT');
});

test('a lease transaction needs the permissions for each of its keys, and for the keys of a lease that it joins', () => {
  const h = new Harness();
  h.grant(9n);
  h.put('b', '', { lease: 9n });
  for (const name of ['root', 'ann']) {
    h.apply({ type: 'userAdd', name, hashedPassword: '', noPassword: true });
    h.apply({ type: 'roleAdd', name });
    h.apply({ type: 'userGrantRole', user: name, role: name });
  }
  const permission = { type: 'readwrite', key: utf8('a/'), rangeEnd: utf8('a0') } as const;
  h.apply({ type: 'roleGrantPermission', name: 'ann', permission });
  h.apply({ type: 'authEnable' });

  const ann = { username: 'ann', authRevision: h.machine.auth.revision };
  const check = (command: Command) => h.machine.refusalFor(command, ann)?.code;
  const other = utf8('b');
  const forbidden: Partial<LeaseTxnRequest>[] = [
    { compare: [ifModRevision(other, 0)] },
    { writes: [put('', { key: other })] },
    { thenDelete: other },
    { grant: REGISTER.leaseTxn.grant, writes: [put('', { lease: 9n })] },
  ];
  for (const request of forbidden) assert.equal(check(leaseTxn(request)), 'PERMISSION_DENIED');
  assert.deepEqual([check(REGISTER), check(DEREGISTER)], [undefined, undefined]);
  assert.equal(h.machine.refusalFor(REGISTER, 'anonymous')?.code, 'USER_EMPTY');
});

test('the bytes of a lease transaction show its kind and the lease that it releases', () => {
  const request = { ...REGISTER.leaseTxn, thenDelete: KEY, release: -7n };
  const command: Command = { type: 'leaseTxn', leaseTxn: request, incarnation: 5 };
  const bytes = encodeCommand({ member: 1n, sequence: 300 }, command, { username: 'ann', authRevision: 3 });
  assert.deepEqual(decodeCommand(bytes).command, command);
  assert.equal(revokedLease(bytes), -7n);
  assert.equal(revokedLease(encodeCommand({ member: 1n, sequence: 1 }, REGISTER)), undefined);
});
