import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks, ManualClock } from '@muster/base/testing';
import type { KvError } from '@muster/contract';
import type { WatchResponse } from '@muster/kv';
import { standIn } from '../../test/stand-in.ts';
import { revokeWatches } from '../apply/watch-permissions.ts';
import { Proposer } from '../requests/proposer.ts';
import type { AuthPorts } from './auth-ports.ts';
import { Calls } from './calls.ts';
import { kvService } from './kv.ts';
import { maintenanceService } from './maintenance.ts';
import { watchService } from './watch.ts';

const key = utf8('a');

/** Returns a member on which the user ann may read the key `a`. */
function withReader() {
  const clock = new ManualClock();
  const member = standIn(
    { clock },
    { reads: { wait: (_, done) => void Promise.resolve(undefined).then(done) } },
  );
  const { machine } = member;
  let index = 0;
  const apply = (command: Parameters<typeof machine.auth.apply>[0]) => machine.auth.apply(command, ++index);
  for (const name of ['root', 'ann'])
    apply({ type: 'userAdd', name, hashedPassword: 'x', noPassword: false });
  apply({ type: 'roleAdd', name: 'r' });
  apply({ type: 'roleGrantPermission', name: 'r', permission: { type: 'read', key } });
  apply({ type: 'userGrantRole', user: 'root', role: 'root' });
  apply({ type: 'userGrantRole', user: 'ann', role: 'r' });
  apply({ type: 'authEnable' });
  const revoke = (): void => {
    apply({ type: 'userRevokeRole', name: 'ann', role: 'r' });
    revokeWatches(member);
  };
  return { member, machine, clock, revoke };
}

test('a right that goes while a watch is judged is gone for the watch, whenever that happens', async (t) => {
  expectMarks(t, 'kv: watch-revoked', 'member: permissions-gone-while-a-watch-waited');
  for (let turns = 0; turns < 20; turns++) {
    const { member, machine, clock, revoke } = withReader();
    const claims = { username: 'ann', revision: machine.auth.revision };
    const signedTokens = { recall: () => undefined, verify: async () => claims, sign: async () => '' };
    const told: WatchResponse[] = [];
    const sink = (response: WatchResponse): boolean => void told.push(response) === undefined;
    watchService(new Calls(member, { signedTokens } as unknown as AuthPorts)).watch({ key }, sink, {
      token: 't',
    });
    for (let i = 0; i < turns; i++) await null;
    revoke();
    for (let i = 0; i < 50; i++) {
      await null;
      clock.advance(1);
    }
    assert.equal(told.at(-1)?.type, 'canceled', `after ${turns} turns`);
  }
});

test('a read shows nothing that was written after its right had gone, whenever that happens', async () => {
  for (let turns = 0; turns < 20; turns++) {
    const { member, machine, revoke } = withReader();
    const claims = { username: 'ann', revision: machine.auth.revision };
    const signedTokens = { recall: () => undefined, verify: async () => claims, sign: async () => '' };
    const api = kvService(new Calls(member, { signedTokens } as unknown as AuthPorts));
    const read = api.range({ key }, { token: 't' }).then(
      ({ kvs }) => kvs.length,
      (error: KvError) => (error.code === 'AUTH_OLD_REVISION' ? 0 : error),
    );
    for (let i = 0; i < turns; i++) await null;
    revoke();
    machine.apply({ type: 'put', put: { key } }, 'internal');
    assert.equal(await read, 0, `after ${turns} turns`);
  }
});

test('a hash stops when its client is gone, also if the call has no signal', async () => {
  const member = standIn({});
  const service = maintenanceService(new Calls(member, {} as AuthPorts), { version: '3.7.4', quotaBytes: 1 });
  const gone = { caller: { connection: {}, aborted: true } };
  await assert.rejects(service.hash(gone), { code: 'CANCELED' });
  await assert.rejects(service.hashKv({ revision: 0 }, gone), { code: 'CANCELED' });
});

test('the token of a watch that was canceled while it waited is not checked', async () => {
  const checked: string[] = [];
  const verify = async (token: string) => void checked.push(token);
  const signedTokens = { recall: () => undefined, verify };
  const { watch } = watchService(new Calls(withReader().member, { signedTokens } as unknown as AuthPorts));
  const caller = { address: '10.0.0.1', connection: {}, aborted: false };
  const handles = ['first', 'gone', 'last'].map((token) => watch({ key }, () => true, { token, caller }));
  handles[1]?.cancel();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(checked, ['first', 'last']);
});

test('a command that cannot be encoded does not keep a place of the pending writes', async () => {
  const member = standIn({ limits: { pendingMax: 1 } });
  Object.assign(member, { proposer: new Proposer(member, { beforeChange: () => {} }) });
  const calls = new Calls(member, {} as AuthPorts);
  const command = { type: 'leaseCheckpoint', checkpoints: [{ id: 1n, remainingTtlSeconds: -1 }] } as const;
  for (let i = 0; i < 2; i++) {
    const write = calls.replicate(command, { source: '10.0.0.1', internal: true }, 'alarm');
    await assert.rejects(write, /-1 is not a non-negative safe integer/);
  }
});

test('a watch whose signal is already aborted does not start', () => {
  const clock = new ManualClock();
  const { watch } = watchService(new Calls(standIn({ clock }), {} as AuthPorts));
  const told: string[] = [];
  watch({ key }, ({ type }) => told.push(`aborted: ${type}`) > 0, { signal: AbortSignal.abort() });
  watch({ key }, ({ type }) => told.push(`wanted: ${type}`) > 0);
  clock.advance(1);
  assert.deepEqual(told, ['wanted: created']);
});
