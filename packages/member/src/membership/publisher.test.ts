import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base';
import type { Command, MemberInfo } from '@muster/kv';
import { Publisher } from './publisher.ts';

test('a name that could not be published is published again, and only then is it known', (t) => {
  expectMarks(t, 'member: publishing-tried-again');
  const proposed: { readonly command: Command; readonly done: (ok: boolean) => void }[] = [];
  const clientUrls = ['http://10.0.0.1:2379'];
  const publisher = new Publisher({
    id: 1n,
    name: 'one',
    clientUrls,
    propose: (command, done) => void proposed.push({ command, done }),
  });
  const members: MemberInfo[] = [{ id: 1n, name: '', peerUrls: [], clientUrls: [], isLearner: false }];
  publisher.run(members);
  publisher.run(members);
  assert.deepEqual([proposed.length, publisher.fresh, publisher.known], [1, false, false]);
  proposed[0]?.done(false);
  publisher.run(members);
  assert.deepEqual([proposed.length, publisher.known], [2, false]);
  assert.deepEqual(proposed[1]?.command, { type: 'memberAttributes', id: 1n, name: 'one', clientUrls });
  proposed[1]?.done(true);
  publisher.run(members);
  assert.deepEqual([proposed.length, publisher.known], [2, true]);
});
