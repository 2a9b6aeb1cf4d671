/** However much a client has stored, a small request takes no long step and ends when the client leaves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getScheduler } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { idToHex, type KeyPage } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { Registry } from '@muster/registry';
import { instanceKey, overrideKey } from '@muster/services';
import { json, type TestV1, testV1 } from '../../test/v1-harness.ts';
import { gatewayLimits } from '../limits/gateway-limits.ts';
import { jsonParts } from './responses/streamed-json.ts';

const header = { clusterId: 1n, memberId: 2n, revision: 7, raftTerm: 3 };

/** Replaces some functions of the store. */
const replacing = (calls: Partial<EtcdApi>) => (api: EtcdApi) =>
  new Proxy(api, {
    get: (_, name: keyof EtcdApi) => calls[name] ?? api[name]?.bind(api),
  });

/** Returns the body, which must come in several parts. */
async function inParts({ v1 }: TestV1, path: string) {
  const { body } = await v1.app.request(`http://test${path}`);
  const parts: Uint8Array[] = [];
  for await (const part of body as unknown as AsyncIterable<Uint8Array>) parts.push(part);
  assert.ok(parts.length > 1, `${path} came in one part`);
  return JSON.parse(Buffer.concat(parts).toString());
}

test('the first part of a long list reads only its first items', () => {
  let reads = 0;
  const list = new Proxy(Array(20_000).fill(1), {
    get(items, name) {
      if (name !== 'length') reads++;
      return Reflect.get(items, name);
    },
  });
  jsonParts({ list }).next();
  assert.ok(reads < 2000, `${reads} reads`);
});

test('many leases, and many keys of a lease, are listed in order and in parts', async () => {
  const leases = Array.from({ length: 3000 }, (_, i) => BigInt(((i * 7919) % 3001) - 1000));
  const keys = leases.map((id) => `key ${id}`);
  const lease = { header, id: 1n, ttlSeconds: 1, grantedTtlSeconds: 1, keys: keys.map((key) => utf8(key)) };
  const v1 = testV1({
    wrap: replacing({ leaseLeases: async () => ({ header, leases }), leaseTimeToLive: async () => lease }),
  });
  assert.deepEqual(await inParts(v1, '/v1/leases'), { leases: leases.map(idToHex).sort() });
  assert.deepEqual(
    (await inParts(v1, '/v1/leases/1?keys=1')).keys,
    keys.map((key) => ({ key })),
  );
});

test('many instances with empty documents are listed in parts', async () => {
  const v1 = testV1();
  for (let i = 0; i < 1100; i++) {
    const key = instanceKey({ ns: 'default', service: 's', id: `${i}`.padStart(60, 'i') });
    await v1.api.put({ key, value: utf8('{}') });
  }
  assert.equal((await inParts(v1, '/v1/services/s/instances')).instances.length, 1100);
});

test('long prefixes count towards the size of a page', async () => {
  const { api, ask } = testV1({ limits: { pageBytes: 4096, sliceBytes: 4096 } });
  for (let i = 0; i < 40; i++) await api.put({ key: utf8(`${`${i}`.padEnd(1000, 'x')}/k`) });
  const { prefixes = [], more } = await json<KeyPage>(ask('/v1/kv?delimiter=/'));
  assert.ok(more && prefixes.length < 20, `${prefixes.length} prefixes`);
});

test('a page ends at its size even if one read has returned many long keys', async () => {
  const { api, ask } = testV1({ limits: { pageBytes: 4096, sliceBytes: 4096 } });
  const names = Array.from({ length: 40 }, (_, i) => `${10 + i}`.padEnd(1000, 'x'));
  for (const name of names) for (const end of 'ab') await api.put({ key: utf8(`${name}/${end}`) });
  const expected = {
    '': names.flatMap((name) => [`${name}/a`, `${name}/b`]),
    '&delimiter=/': names.map((name) => `${name}/`),
  };
  for (const [grouping, all] of Object.entries(expected)) {
    const listed: unknown[] = [];
    for (let from: string | undefined = ''; from !== undefined;) {
      const page: KeyPage = await json(ask(`/v1/kv?keysOnly=true${grouping}${from}`));
      const entries = [...page.items.map((item) => 'key' in item && item.key), ...(page.prefixes ?? [])];
      assert.ok(entries.length <= 5, `${entries.length} entries`);
      listed.push(...entries);
      from = page.nextCursor && `&cursor=${page.nextCursor}`;
    }
    assert.deepEqual(listed, all);
  }
});

test('others are served while very long keys are looked at', async (t) => {
  const clock = new ManualClock();
  const { api, ask } = testV1({ clock });
  const prefix = '/muster/default/services/';
  for (let i = 0; i < 4; i++) await api.put({ key: utf8(`${prefix}${i}`.padEnd(300_000, 'x')) });
  const { mock } = t.mock.method(getScheduler(clock), 'yield', async () => {});
  assert.equal((await ask('/v1/kv?delimiter=/&keysOnly=true')).status, 200);
  assert.ok(mock.callCount() >= 4, `${mock.callCount()} turns`);
});

test('old overrides are deleted no longer than the client stays', async () => {
  const { api } = testV1();
  const name = (i: number) => ({ ns: 'default', service: 's', id: `i${i}` });
  for (let i = 0; i < 110; i++) await api.put({ key: overrideKey(name(i)), value: utf8('{}') });
  const caller = { connection: {}, aborted: false };
  const txn: EtcdApi['txn'] = (request) => {
    caller.aborted = request.success[0]?.type === 'deleteRange';
    return api.txn(request);
  };
  const registry = new Registry({
    api: replacing({ txn })(api),
    clock: new ManualClock(),
    prng: new Prng('overrides'),
    limits: gatewayLimits(),
    log: { debug() {}, info() {}, warn() {} },
  });
  await api.put({ key: instanceKey(name(0)), value: utf8('{}') });
  await registry.patchOverride(name(0), { weight: 2 }, { caller });
  assert.equal((await api.range({ key: utf8('/'), rangeEnd: utf8('0') })).count, 110);
});
