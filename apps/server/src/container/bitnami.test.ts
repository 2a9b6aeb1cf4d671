import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { bitnamiDataDir, takeBitnamiVariables } from './bitnami.ts';

test('a compose file for Bitnami’s image means the same here, or is refused by name', () => {
  const file = join(temporaryDirectory('password'), 'root');
  writeFileSync(file, 'secret\n');
  const env = {
    ALLOW_NONE_AUTHENTICATION: 'no',
    ETCD_ROOT_PASSWORD_FILE: file,
    ETCD_DISASTER_RECOVERY: 'no',
    ETCD_NAME: 'a',
  };
  assert.equal(takeBitnamiVariables(env), 'secret');
  assert.deepEqual(env, { ALLOW_NONE_AUTHENTICATION: 'no', ETCD_NAME: 'a' });
  assert.equal(takeBitnamiVariables({ ALLOW_NONE_AUTHENTICATION: 'yes' }), undefined);
  assert.equal(takeBitnamiVariables({}), undefined);
  assert.equal(takeBitnamiVariables({ ALLOW_NONE_AUTHENTICATION: 'yes', ETCD_ROOT_PASSWORD: '' }), undefined);
  assert.equal(takeBitnamiVariables({ ETCD_ROOT_PASSWORD: '', ETCD_ROOT_PASSWORD_FILE: file }), 'secret');
  const refused = [
    [{ ALLOW_NONE_AUTHENTICATION: 'no' }, /set ETCD_ROOT_PASSWORD$/],
    [{ ETCD_START_FROM_SNAPSHOT: 'yes' }, /ETCD_START_FROM_SNAPSHOT is not supported: .*snapshot restore/],
    [{ ETCD_ON_K8S: 'true' }, /ETCD_ON_K8S is not supported: .*chart/],
    [{ ETCD_ROOT_PASSWORD_FILE: '/none' }, /ETCD_ROOT_PASSWORD_FILE: cannot read \/none: no such file/],
    // Without a password the registry would be open to everybody.
    [{ ETCD_ROOT_PASSWORD_FILE: '/dev/null' }, /ETCD_ROOT_PASSWORD_FILE: \/dev\/null is empty/],
    [{ ETCD_ROOT_PASSWORD: '' }, /ETCD_ROOT_PASSWORD is empty: .*ALLOW_NONE_AUTHENTICATION=yes/],
    [{ ETCD_ROOT_PASSWORD_FILE: '' }, /ETCD_ROOT_PASSWORD_FILE is empty/],
  ] as const;
  for (const [variables, expected] of refused) {
    assert.throws(() => takeBitnamiVariables({ ...variables }), expected);
  }
});

test('a password that root could never be given prevents the start', () => {
  const longest = 'é'.repeat(36);
  assert.equal(takeBitnamiVariables({ ETCD_ROOT_PASSWORD: longest }), longest);
  assert.throws(
    () => takeBitnamiVariables({ ETCD_ROOT_PASSWORD: `${longest}a` }),
    /ETCD_ROOT_PASSWORD has 73 bytes: expected at most 72/,
  );
});

test('a volume where Bitnami’s image has its data takes the data', () => {
  const mounts = (...points: readonly string[]) =>
    ['/', '/proc', ...points]
      .map((point, i) => `${i + 9} 1 8:1 /x ${point} rw - ext4 /dev/sda1 rw\n`)
      .join('');
  for (const point of ['/bitnami', '/bitnami/etcd', '/bitnami/etcd/data']) {
    assert.equal(bitnamiDataDir(mounts(point)), '/bitnami/etcd/data');
  }
  assert.equal(bitnamiDataDir(mounts('/var/lib/muster', '/bitnami/etcd/conf', '/bit')), undefined);
});
