import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ERRORS, type ErrorCode, grpcCodeOfRecipe, KvError } from './errors.ts';

test('every text leads back to a row of that text, alone and behind a status as Go writes it', () => {
  for (const code of Object.keys(ERRORS) as ErrorCode[]) {
    const { text } = ERRORS[code];
    for (const written of [text, `rpc error: code = PermissionDenied desc = ${text}`]) {
      assert.equal(KvError.fromText(written)?.message, text);
    }
  }
  assert.equal(KvError.fromText('rpc error: code = Unknown desc = '), undefined);
  assert.equal(KvError.fromText('etcdserver: something new'), undefined);
});

test('a lack of space or of descriptors is said as such, wherever in a chain of causes it is', () => {
  const lack = (code: unknown, text = 'x'): Error => Object.assign(new Error(text), { code });
  for (const code of ['ENOSPC', 'EDQUOT', 'EFBIG', 28]) {
    const error = KvError.from(new Error('cannot write /a/b', { cause: lack(code, 'no space, write /a/b') }));
    assert.deepEqual(
      [error.code, error.row.grpc, error.row.http, error.isFault],
      ['DISK_FULL', 8, 507, true],
    );
    assert.doesNotMatch(`${error.message}${error.detail}`, /\/a\/b/);
  }
  const { code, isFault, row } = KvError.from(lack('EMFILE'));
  assert.deepEqual([code, isFault, row.grpc, row.http], ['TOO_MANY_OPEN_FILES', true, 8, 503]);
  assert.equal(KvError.from(lack('EACCES')).code, 'INTERNAL');
  assert.equal(new KvError('DISK_FULL').isFault, false);
});

test('a defragmentation without free inodes reports a full disk, not an internal error', () => {
  assert.equal(KvError.from(new Error('No space left on device')).code, 'DISK_FULL');
});

test('a lock call whose member went away behind a gateway is unavailable, so that clients retry it', () => {
  const dropped = new KvError('UNAVAILABLE', { remote: { code: 14, text: 'Connection dropped' } });
  assert.equal(grpcCodeOfRecipe(dropped), 14);
  assert.equal(grpcCodeOfRecipe(new KvError('NO_LEADER')), 2);
});
