import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { Permission } from '../api/auth-api.ts';
import type { AuthCommand } from '../commands/commands.ts';
import { IntervalSet } from '../intervals/interval-set.ts';
import { MemoryEngine } from '../testing/memory-engine.ts';
import { AuthStore } from './auth-store.ts';

/** Each user holds all of the roles, and an empty one of their own. */
function storeWith(users: readonly string[], roles: Record<string, readonly Permission[]>) {
  const auth = new AuthStore(new MemoryEngine());
  const run = (command: AuthCommand) => auth.apply(command, 1);
  for (const [name, permissions] of Object.entries(roles)) {
    run({ type: 'roleAdd', name });
    for (const permission of permissions) run({ type: 'roleGrantPermission', name, permission });
  }
  for (const name of users) {
    run({ type: 'userAdd', name, hashedPassword: '', noPassword: true });
    run({ type: 'roleAdd', name });
    for (const role of [name, ...Object.keys(roles)]) run({ type: 'userGrantRole', user: name, role });
  }
  return { auth, run };
}

const onKey = (key: string): Permission => ({ type: 'readwrite', key: utf8(key) });
const onRange = (from: string, to: string): Permission => ({ ...onKey(from), rangeEnd: utf8(to) });
const MANY = Array.from({ length: 100 }, (_, i) => onKey(`x${i}`));
const LONG = [onKey('x'.repeat(100_000))];

test('a large role is not read again for each of its users, nor when something else changes', (t) => {
  for (const large of [MANY, LONG]) {
    const { auth, run } = storeWith(['ann', 'bob'], { large });
    const { key } = large[0] as Permission;
    assert.ok(auth.permissionsOf('ann')?.mayRead(key));
    run({ type: 'roleAdd', name: 'other' });
    const { mock } = t.mock.method(IntervalSet.prototype, 'add');
    for (const name of ['ann', 'bob']) assert.ok(auth.permissionsOf(name)?.mayRead(key));
    assert.equal(mock.callCount(), 0);
    mock.restore();
    run({ type: 'roleRevokePermission', role: 'large', key, rangeEnd: utf8('') });
    assert.equal(auth.permissionsOf('bob')?.mayRead(key), false);
  }
});

test('large and small roles cover a range together, and not with a gap between', () => {
  const { auth } = storeWith(['ann'], {
    many: [...MANY, onRange('b', 'c'), onRange('e', 'f')],
    long: [...LONG, onRange('c', 'd'), onRange('g', 'h'), onRange('y', '\0')],
    small: [onRange('a', 'b'), onRange('d', 'e'), { ...onRange('f', 'g'), type: 'read' }],
  });
  const permissions = auth.permissionsOf('ann');
  assert.ok(permissions);
  assert.equal(permissions.mayRead(utf8('a'), utf8('h')), true);
  assert.equal(permissions.mayRead(utf8('a'), utf8('h\0')), false);
  assert.equal(permissions.mayWrite(utf8('a'), utf8('f')), true);
  assert.equal(permissions.mayWrite(utf8('a'), utf8('h')), false);
  assert.deepEqual(permissions.nextUnwritable(utf8('a')), utf8('f'));
  assert.equal(permissions.nextUnwritable(utf8('y')), undefined);
  assert.ok(permissions.keyBytes > 100_000);
});

test('a range that two large roles cover in alternating pieces is walked once', (t) => {
  const pieces = (first: number) => MANY.map((_, i) => onRange(`${first + 2 * i}`, `${first + 2 * i + 1}`));
  const permissions = storeWith(['ann'], { even: pieces(1000), odd: pieces(1001) }).auth.permissionsOf('ann');
  assert.ok(permissions?.mayRead(utf8('1000'), utf8('1200')));
  const { mock } = t.mock.method(IntervalSet.prototype, 'nextGap');
  assert.ok(permissions?.mayRead(utf8('1000'), utf8('1200')));
  assert.ok(mock.callCount() < 20, `${mock.callCount()} lookups`);
  assert.equal(permissions?.mayRead(utf8('1000'), utf8('1201')), false);
});
