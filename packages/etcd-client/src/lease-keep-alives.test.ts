import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { CallOptions } from '@muster/kv';
import { KeepAlives } from './lease-keep-alives.ts';
import { CLIENT_LIMITS } from './limits.ts';

test("streams that are open for many tokens do not fail another token's renewal", async () => {
  const channel = {
    endpoint: { url: 'http://member' },
    duplex: () => Object.assign(new EventEmitter(), { write() {} }),
    unary: async () => ({ ttlSeconds: 7 }),
    awaitRenewal: (answer: unknown) => answer,
  };
  const attempt = (_: boolean, options: CallOptions, call: (...args: unknown[]) => unknown) =>
    call(channel, options);
  for (const counts of [undefined, { watches: 1, streamGroups: 3 }]) {
    const keepAlives = new KeepAlives({ clock: new ManualClock(), attempt } as never, counts);
    for (let i = 0; i < (counts ?? CLIENT_LIMITS).streamGroups; i++)
      void keepAlives.renew(1n, { token: `${i}` });
    assert.equal((await keepAlives.renew(1n, { token: 'another' })).ttlSeconds, 7);
  }
});
