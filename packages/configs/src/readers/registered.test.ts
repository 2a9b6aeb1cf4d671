import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { ServerSession } from '@muster/registry';
import { instanceKey } from '@muster/services';
import type { ReaderFacts } from './facts.ts';
import { RegisteredInstances } from './registered.ts';

function listOthers(presences: Record<string, ReaderFacts['presence']>) {
  const kvs = ['w1', 'w2', 'w3'].map((id) => ({ key: instanceKey({ ns: 'default', service: 'web', id }) }));
  const session = { context: { clock: new ManualClock() }, range: async () => ({ kvs }) };
  const readers = Object.entries(presences).map(([id, presence]) => ({
    ns: 'default',
    presence,
    instances: [{ service: 'web', id }],
  }));
  return new RegisteredInstances(session as unknown as ServerSession).listOthers(
    readers as unknown as ReaderFacts[],
  );
}

test('a reader stands for its instance, also while its connection is lost', async () => {
  assert.deepEqual(await listOthers({ w1: 'connected', w2: 'lost' }), ['web/w3']);
});

test('a reader that has left does not stand for its instance, which may have restarted elsewhere', async () => {
  assert.deepEqual(await listOthers({ w1: 'connected', w2: 'left' }), ['web/w2', 'web/w3']);
});
