import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import type { Command } from '@muster/kv';
import { standIn } from '../../test/stand-in.ts';
import { Publisher } from './publisher.ts';

test('a name that could not be published is published again, and only then is it known', (t) => {
  expectMarks(t, 'member: publishing-tried-again');
  const proposed: { readonly command: Command; readonly done: (error: KvError | undefined) => void }[] = [];
  const clientUrls = ['http://10.0.0.1:2379'];
  const publisher = new Publisher(
    standIn(
      { name: 'one', clientUrls },
      {
        soft: { leader: 2n },
        meta: { index: 1 },
        proposer: { propose: (command, done) => proposed.push({ command, done }) },
      },
    ),
  );
  publisher.run();
  publisher.run();
  assert.deepEqual([proposed.length, publisher.fresh, publisher.known], [1, false, false]);
  proposed[0]?.done(new KvError('TIMEOUT'));
  publisher.run();
  assert.deepEqual([proposed.length, publisher.known], [2, false]);
  assert.deepEqual(proposed[1]?.command, { type: 'memberAttributes', id: 1n, name: 'one', clientUrls });
  proposed[1]?.done(undefined);
  publisher.run();
  assert.deepEqual([proposed.length, publisher.known], [2, true]);
});
