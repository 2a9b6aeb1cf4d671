import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import type { CallSender } from './call-sender.ts';
import { remoteConcurrency } from './remote-api.ts';

test('an observer is shown a successor whose key is no newer than the last value of its predecessor', async () => {
  const leader = (key: string, modRevision: number) => [{ kv: { key: utf8(key), modRevision } }];
  const iterator = [leader('a', 4), leader('a', 4), leader('b', 3), leader('c', 3)].values();
  const attempt = async () => ({ stream: { cancel() {} }, first: iterator.next(), iterator });
  const seen: string[] = [];
  for await (const { kv } of remoteConcurrency({ attempt } as unknown as CallSender).observe({
    name: utf8('e'),
  }))
    seen.push(utf8Text(kv.key));
  assert.deepEqual(seen, ['a', 'b', 'c']);
});
