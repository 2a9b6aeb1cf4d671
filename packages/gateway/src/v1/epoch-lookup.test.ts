/** A stand-alone gateway without a user of its own can ask for the store's epoch only with a client's token. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { testV1 } from '../../test/v1-harness.ts';

/** The store tells its status only to the tokens for which `mayAsk` returns true. */
function gateway(mayAsk: (token: string | undefined) => boolean) {
  const { ask } = testV1({
    wrap: (api) => {
      const status: EtcdApi['status'] = async (options) => {
        if (mayAsk(options?.token)) return api.status();
        throw new KvError(options?.token ? 'PERMISSION_DENIED' : 'USER_EMPTY');
      };
      return new Proxy(api, {
        get: (of, name) => (name === 'status' ? status : Reflect.get(of, name).bind(of)),
      });
    },
  });
  return (headers: Record<string, string>) => ask('/v1/kv/k', { method: 'PUT', body: 'v', headers });
}

const authorization = 'Bearer a.1';

for (const [who, mayAsk] of Object.entries({
  'a user': (token: string | undefined) => token !== undefined,
  "only the gateway's own user": (token: string | undefined) => token === undefined,
  nobody: () => false,
})) {
  test(`a stranger's wrong epoch does not fail others' conditional writes, if ${who} may ask`, async () => {
    const put = gateway(mayAsk);
    const etag = (await put({ authorization })).headers.get('etag') as string;
    assert.equal((await put({ 'x-store-epoch': 'x' })).status, 410);
    assert.equal((await put({ authorization, 'if-match': etag })).status, 200);
  });
}

test('the first request that a gateway gets can be conditional', async () => {
  const put = gateway((token) => token !== undefined);
  assert.equal((await put({ authorization, 'x-store-epoch': 'abcdef0123456789' })).status, 201);
});
