import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { KvError } from '@muster/contract';
import type { AuthStore } from '@muster/kv';
import { reasonAgainstWatch } from './watch-permissions.ts';

test('a change of permissions makes no error for each of the watches that it ends', (t) => {
  const from = t.mock.method(KvError, 'from');
  const auth = { enabled: true, revision: 2, user: () => undefined, permissionsOf: () => undefined };
  const range = { key: utf8('a'), rangeEnd: utf8('b') };
  const reasons = (['internal', 'anonymous', { username: 'gone', authRevision: 1 }] as const).map((holder) =>
    reasonAgainstWatch(auth as unknown as AuthStore, holder, range),
  );
  assert.deepEqual(reasons, [
    undefined,
    'rpc error: code = InvalidArgument desc = etcdserver: user name is empty',
    'rpc error: code = PermissionDenied desc = etcdserver: permission denied',
  ]);
  assert.equal(from.mock.callCount(), 0);
});
