/** A stand-alone gateway without a user of its own can ask for the store's epoch only with a client's token. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';
import { testV1 } from '../../test/v1-harness.ts';

function gateway(isStatusForRoot: boolean) {
  const lookups: EtcdCallOptions[] = [];
  const { ask } = testV1({
    wrap: (api) => {
      const asUser = (options: EtcdCallOptions = {}) =>
        options.token ? api.status() : Promise.reject(new KvError('USER_EMPTY'));
      const instead: Record<string | symbol, unknown> = {
        memberList: (_: unknown, options: EtcdCallOptions) => asUser(options),
        status: (options: EtcdCallOptions) => {
          lookups.push(options);
          return isStatusForRoot ? Promise.reject(new KvError('PERMISSION_DENIED')) : asUser(options);
        },
      };
      return new Proxy<EtcdApi>(api, { get: (of, name) => instead[name] ?? Reflect.get(of, name)?.bind(of) });
    },
  });
  const put = (headers: Record<string, string>) => ask('/v1/kv/k', { method: 'PUT', body: 'v', headers });
  return { put, lookups };
}

const authorization = 'Bearer a.1';

for (const [who, isStatusForRoot] of Object.entries({ 'any user': false, 'only root': true })) {
  test(`an unknown client's wrong epoch does not fail others' conditional writes, if ${who} gets the status`, async () => {
    const { put } = gateway(isStatusForRoot);
    const etag = (await put({ authorization })).headers.get('etag') as string;
    assert.equal((await put({ 'x-store-epoch': 'x' })).status, 410);
    assert.equal((await put({ authorization, 'if-match': etag })).status, 200);
  });

  test(`the first request that a gateway gets can be conditional, if ${who} gets the status`, async () => {
    const { put, lookups } = gateway(isStatusForRoot);
    const response = await put({ authorization, 'x-store-epoch': 'abcdef0123456789', 'x-timeout': '3s' });
    assert.equal(response.status, 201);
    assert.equal(lookups[0]?.timeoutMs, 3000, "the lookup is the client's call");
  });
}
