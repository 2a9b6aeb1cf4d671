import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Message } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import { onPeerEvent } from './peer-events.ts';

test('a proposed membership change that cannot be decoded is left for raft to refuse', (t) => {
  const member = standIn({}, { joinCheck: { acceptsFrom: () => true }, leadership: { beforeChange() {} } });
  const step = t.mock.method(member.raft, 'step', () => {});
  const message = {
    type: 'propose',
    entries: [{ type: 'config', data: Uint8Array.of(9) }],
  } as unknown as Message;
  onPeerEvent(member, { type: 'message', from: 2n, message: { type: 'raft', message } });
  assert.equal(step.mock.callCount(), 1);
});
