/** A server refuses what it does not know, and says so. test/stress/cluster/upgrade has a real earlier build. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { after, before, describe, type TestContext, test } from 'node:test';
import type { Problem } from '@muster/contract';
import { connect, type MusterError } from '@muster/sdk';
import { listLanes, putInstance, putRules, send, startRollout } from '@muster/sdk/admin';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

function openClient(t: TestContext, { endpoints }: MusterCluster) {
  const muster = connect({ endpoints });
  t.after(() => muster.close());
  const register = (name: string, options: object = {}) => {
    const server = createServer((_, response) => response.end(name)).listen(0, '127.0.0.1');
    t.after(() => server.close());
    return muster.services.register({ name, server, shutdown: false, ...options });
  };
  return { muster, register };
}

describe('what a server does not know', { concurrency: true }, () => {
  let current: MusterCluster;
  before(async () => {
    current = await startMuster(1);
  });
  after(() => current?.close());

  test('a misspelt field is refused, from curl and from the SDK', async (t) => {
    const { muster, register } = openClient(t, current);
    const fields = { url: 'http://10.0.0.7:8080', wieght: 2 };
    const response = await fetch(`${current.endpoints[0]}/v1/services/typo/instances/a`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(fields),
    });
    assert.equal(response.status, 400);
    await assert.rejects(send(muster, putInstance({ service: 'typo', id: 'a' }, fields)), /wieght/);
    await assert.rejects(register('typo', { wieght: 2 }), /wieght/);
  });

  test('a refusal has a code if a name is unknown, and none if a value is bad', async (t) => {
    const { muster } = openClient(t, current);
    const service = { service: 'codes' };
    const instance = { ...service, id: 'a' };
    const url = 'http://10.0.0.7:8080';
    for (const [request, expected] of [
      [putInstance(instance, { url, rack: 1 } as never), ['body', '/rack', 'UNKNOWN_FIELD']],
      [
        putRules(service, { routes: [{ to: [{}], day: 1 }] } as never),
        ['body', '/routes/0/day', 'UNKNOWN_FIELD'],
      ],
      [startRollout(service, { version: '2', 'a/b': 1 } as never), ['body', '/a~1b', 'UNKNOWN_FIELD']],
      [listLanes({ rack: 1 } as never), ['query', '/rack', 'UNKNOWN_FIELD']],
      [{ path: '/v1/next' }, ['path', '', 'UNKNOWN_PATH']],
      [putInstance(instance, { url, weight: -1 }), ['body', '/weight', undefined]],
      [listLanes({ traffic: 'some' } as never), ['query', '/traffic', undefined]],
    ] as const) {
      const { problem } = (await send<unknown>(muster, request).catch((error) => error)) as MusterError;
      const found = (problem as Problem).errors?.map((entry) => [entry.in, entry.pointer, entry.code]);
      assert.deepEqual(found, [expected]);
    }
  });

  test('a request to a path that the member lacks says that the member is older', async (t) => {
    await assert.rejects(send(openClient(t, current).muster, { path: '/v1/next' }), {
      code: 'NOT_FOUND',
      message:
        /is older than this client, and does not offer \/v1\/next: upgrade the registry, or correct the path/,
    });
  });
});
