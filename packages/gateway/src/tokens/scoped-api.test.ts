import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { ALL_PERMISSIONS, type EtcdApi, type EtcdCallOptions, type WatchResponse } from '@muster/kv';
import type { FoundIssuer, LoginStatus } from './issuers.ts';
import { createScopedTokens } from './scoped-api.ts';

import { signToken } from './token-format.ts';

const header = { clusterId: 1n, memberId: 1n, raftTerm: 1 };
const ISSUER = { secret: 's'.repeat(32), permissions: ALL_PERMISSIONS };
const request = { key: utf8('flags/a') };

/** A member that knows `known` of the issuer, and learns `current` when it catches up, as it does for every range. */
function laggingMember() {
  const clock = new ManualClock();
  const state = {
    known: ISSUER as FoundIssuer,
    current: ISSUER as FoundIssuer,
    reads: [] as EtcdCallOptions[],
  };
  const catchUp = async () => void (state.known = state.current);
  const store = {
    range: (_: unknown, options: EtcdCallOptions) =>
      catchUp().then(() => state.reads.push(options) && { header }),
    watch: () => ({ cancel() {} }),
  } as unknown as EtcdApi;
  const { issue, check } = createScopedTokens(
    {
      kind: 'member',
      reader: store,
      readAs: (certificateName, options) => ({ ...options, certificateName }),
      find: () => state.known,
      version: 1,
      catchUp,
      identify: async () => ({ name: 'backend', secret: ISSUER.secret }),
      header: () => header,
    },
    {} as LoginStatus,
    clock,
  );
  const api = check({ ...store, ...issue(store) }) as EtcdApi;
  const mint = async (ttlSeconds = 60) => (await api.createToken({ prefixes: ['flags/'], ttlSeconds })).token;
  return { api, clock, state, mint };
}

test('a member that has not heard of the issuer, or of authentication, catches up before it decides', async () => {
  const { api, state, mint } = laggingMember();
  for (const known of [undefined, 'off'] as const) {
    const token = await mint();
    state.known = known;
    await api.range(request, { token, internal: true, certificateName: 'root' });
    assert.deepEqual(state.reads.at(-1), { certificateName: 'backend' });
  }
});

test('a read is refused if the member learns on the way that the issuer was replaced', async () => {
  const { api, state, mint } = laggingMember();
  const token = await mint();
  state.current = { ...ISSUER, secret: 't'.repeat(32) };
  await assert.rejects(api.range(request, { token }), { code: 'INVALID_AUTH_TOKEN' });
});

test('a token that lasts longer than any server grants is refused, although its signature is right', async () => {
  const { api, clock } = laggingMember();
  const now = Math.floor(clock.wallMs() / 1000);
  const read = async (iat: number, exp: number) => {
    const claims = { iss: 'member', sub: 'backend', prefixes: ['flags/'], iat, exp };
    return api.range(request, { token: await signToken(claims, ISSUER.secret) });
  };
  await read(now, now + 86_400);
  for (const iat of [now, now + 89_000])
    await assert.rejects(read(iat, now + 90_000), { code: 'INVALID_AUTH_TOKEN' });
});

test('one timer ends all watches, each when its own token expires', async (t) => {
  const { api, clock, mint } = laggingMember();
  const tokens = await Promise.all(Array.from({ length: 100 }, (_, i) => mint(i < 40 ? 2 : 4)));
  for (const token of tokens) await api.range(request, { token });
  const schedule = t.mock.method(clock, 'schedule');
  const ended: WatchResponse[] = [];
  for (const token of tokens) api.watch(request, (response) => ended.push(response) > 0, { token });
  await turn();
  assert.equal(schedule.mock.callCount(), 1);
  for (const count of [0, 40, 40, 100, 100]) {
    clock.advance(1001);
    await turn();
    assert.equal(ended.length, count);
  }
  assert.equal(schedule.mock.callCount(), 4, 'no timer runs without watches');
});

test('a scoped token cannot renew a lease by way of a read', async () => {
  const { api, state, mint } = laggingMember();
  const token = await mint();
  const reads = state.reads.length;
  await assert.rejects(api.range({ ...request, renewLease: 0n }, { token }), { code: 'PERMISSION_DENIED' });
  assert.equal(state.reads.length, reads);
});
