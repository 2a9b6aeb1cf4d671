/** What axios, a browser's `EventSource` and a person with curl send. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import { ask, startServer } from '../../test/gateway-harness.ts';
import { json, testV1 } from '../../test/v1-harness.ts';

const JSON_TYPE = { 'content-type': 'application/json' };

test('only an Accept that allows nothing but JSON selects an Entry', async () => {
  const { ask } = testV1();
  await ask('/v1/kv/k', { method: 'PUT', body: '{"a":1}' });

  for (const path of ['/v1/kv/k', '/v1/kv?key=k']) {
    const isEntry = async (accept: string) =>
      'modRevision' in (await json(ask(path, { headers: { accept } })));
    const ofLibraries = [
      'application/json, text/plain, */*',
      'application/json, */*;q=0.5',
      'application/json, text/plain',
    ];
    for (const accept of [...ofLibraries, '*/*', 'application/json;q=0'])
      assert.equal(await isEntry(accept), false, accept);
    for (const accept of [
      'Application/JSON; charset=utf-8',
      'application/json, application/problem+json',
      '*/*;q=0, application/json',
    ])
      assert.equal(await isEntry(accept), true, accept);
  }
});

test('a guessed member is refused with the allowed ones, at any depth', async () => {
  const { ask } = testV1();
  const GUESSES = [
    ['txn', '{"compare":[]}', /\/compare: expected one of the members if, then, else/],
    ['txn', '{"if":[{"key":"a","target":"VALUE"}]}', /\/if\/0\/target: .* members key, .*modRevision/],
    ['txn', '{"then":[{"requestPut":{}}]}', /\/then\/0\/requestPut: .* members put, get, delete, txn/],
    ['txn', '{"then":[{"put":{"name":"a","value":"b"}}]}', /\/then\/0\/put\/name: .* members key, /],
    ['batch', '{"operations":[]}', /\/operations: .* members ops/],
    ['leases', '{"TTL":5}', /\/TTL: .* members ttl, id/],
  ] as const;

  for (const [path, body, message] of GUESSES) {
    const problem = await json(ask(`/v1/${path}`, { method: 'POST', body, headers: JSON_TYPE }));
    assert.match(String(problem.detail), message);
    assert.equal((problem.errors as { code: string }[])[0]?.code, 'UNKNOWN_FIELD');
  }
});

test('an EventSource gets a passing failure as a stream that ends, and other clients get its status', async (t) => {
  const server = await startServer();
  t.after(() => server.stop());
  const watch = (query: string, Accept = 'text/event-stream') =>
    ask(server.port, `/v1/watch?${query}`, { method: 'GET', headers: { Accept } });
  assert.equal((await watch('wrong=1')).status, 400);

  await server.gateway.drain(0);
  for (const selection of ['key=a', 'prefix=a', 'service=a', 'config=a', 'cluster=true']) {
    const { status, headers, text } = await watch(selection);
    assert.deepEqual([status, headers['content-type']], [200, 'text/event-stream']);
    const [, data = ''] = /^retry: \d{4}\n\nevent: end\ndata: (.*)\n\n$/.exec(text) ?? [];
    assert.equal(JSON.parse(data).problem.detail, new KvError('STOPPED').message);
  }
  for (const accept of ['*/*', 'text/event-stream,*/*'])
    assert.equal((await watch('key=a', accept)).status, 503);
});
