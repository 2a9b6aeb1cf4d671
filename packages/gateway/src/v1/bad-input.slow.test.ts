import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import { fc } from '../../../../test/support/fast-check.ts';
import { scaleRuns } from '../../../../test/support/stress.ts';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';

test('a body that is not JSON, not UTF-8, or not sent as JSON', async () => {
  const { ask } = testV1();
  const send = (body: BodyInit, type = 'application/json') =>
    ask('/v1/txn', { method: 'POST', body, headers: { 'content-type': type } });
  for (const body of ['', '{', '{"a":}', 'null x', "{'a':1}", '\u0000']) {
    const response = await send(body);
    assert.equal(response.status, 400, JSON.stringify(body));
    assert.match(String((await json(response)).detail), /not JSON/);
  }
  assert.equal((await send(new Uint8Array([0x22, 0xff, 0x22]))).status, 400);
  for (const type of ['text/plain', 'application/x-www-form-urlencoded', 'application/jsonp', '']) {
    assert.equal((await send('{}', type)).status, 415, type);
  }
  assert.equal((await send('{}', 'Application/JSON; charset=utf-8')).status, 200);
});

test('a value sent as JSON must be JSON; sent as anything else it is bytes', async () => {
  const { ask } = testV1();
  const put = (body: string, type: string) =>
    ask('/v1/kv/k', { method: 'PUT', body, headers: { 'content-type': type } });
  assert.equal((await put('{', 'application/json')).status, 400);
  assert.equal((await put('{', 'text/plain')).status, 201);
  assert.equal((await put('{}', 'application/json')).status, 200);
});

test('oversize bodies are 413, with a length and without', async () => {
  const { ask } = testV1({ limits: { valueBytes: 100_000, bodyBytes: 200_000 } });
  const value = new Uint8Array(100_001);
  assert.equal((await ask('/v1/kv/k', { method: 'PUT', body: value })).status, 413);
  const headers = { 'content-length': '100001' };
  assert.equal((await ask('/v1/kv/k', { method: 'PUT', body: value, headers })).status, 413);
  const stream = () =>
    new ReadableStream({
      pull(controller) {
        controller.enqueue(new Uint8Array(50_000));
      },
    });
  const endless = { method: 'PUT', body: stream(), duplex: 'half' } as RequestInit;
  assert.equal((await ask('/v1/kv/k', endless)).status, 413);
  assert.equal((await ask('/v1/kv/k', { method: 'PUT', body: value.subarray(1) })).status, 201);
  const big = { then: [{ put: { key: 'k', value: 'x'.repeat(200_000) } }] };
  assert.equal((await ask('/v1/txn', putJson(big, 'POST'))).status, 413);
  assert.equal((await ask(`/v1/kv/${'k'.repeat(70_000)}`)).status, 400);
});

test('bad percent-encoding is 400 wherever it is', async () => {
  const { ask } = testV1();
  for (const path of [
    '/v1/kv/%',
    '/v1/kv/a%2',
    '/v1/kv/%zz',
    '/v1/kv/%ff',
    '/v1/kv/%c3%28',
    '/v1/kv?prefix=%zz',
  ]) {
    const response = await ask(path);
    assert.equal(response.status, 400, path);
    assert.match(String((await json(response)).detail), /percent/);
  }
  for (const path of [
    '/v1/kv?%zz=1',
    '/v1/services?ns=%ff',
    '/v1/kv?keyB64=***',
    '/v1/kv?keyB64=A',
    '/v1/kv?key=',
  ]) {
    assert.equal((await ask(path)).status, 400, path);
  }
  assert.equal((await ask('/v1/kv/')).status, 400, 'an empty key');
});

test('wrong verbs are 405 with Allow, unknown paths 404, both as problems', async () => {
  const { v1 } = testV1();
  const ask = (path: string, method: string) => v1.app.request(`http://test${path}`, { method });
  for (const [path, method, allow] of [
    ['/v1/kv/a', 'PATCH', 'GET, PUT, DELETE, HEAD'],
    ['/v1/kv/a', 'POST', 'GET, PUT, DELETE, HEAD'],
    ['/v1/txn', 'GET', 'POST'],
    ['/v1/leases/keepalive', 'PUT', 'POST'],
    ['/v1/services', 'DELETE', 'GET, HEAD'],
    ['/v1/watch', 'POST', 'GET, HEAD'],
  ] as const) {
    const response = await ask(path, method);
    assert.equal(response.status, 405, `${method} ${path}`);
    assert.equal(response.headers.get('allow'), allow, `${method} ${path}`);
    assert.equal(response.headers.get('content-type'), 'application/problem+json');
  }
  for (const path of ['/v1/', '/v1/nope', '/v1/kvx', '/v1/services/a', '/v1/leases/1/2/3']) {
    assert.equal((await ask(path, 'GET')).status, 404, path);
  }
});

test('bad headers', async () => {
  const { ask } = testV1();
  for (const headers of [
    { 'x-timeout': 'soon' },
    { 'x-timeout': '-1s' },
    { 'if-none-match': '42' },
    { 'if-none-match': '"a' },
    { 'if-none-match': '"a" "b"' },
  ]) {
    assert.equal((await ask('/v1/kv/k', { headers })).status, 400, JSON.stringify(headers));
  }
  assert.equal((await ask('/v1/services', { headers: { 'x-namespace': '../x' } })).status, 400);
});

test('errors of the store come through as problems, retryable ones with Retry-After', async () => {
  const { ask, api } = testV1();
  api.failure = new KvError('NO_LEADER');
  const response = await ask('/v1/kv/k');
  assert.equal(response.status, 503);
  assert.equal(response.headers.get('retry-after'), '1');
  const { code, retryable, grpcCode, instance, title } = await json(response);
  assert.deepEqual(
    [code, retryable, grpcCode, instance, title],
    ['NO_LEADER', true, 14, '/v1/kv/k', 'No leader'],
  );
  api.failure = new KvError('NO_SPACE');
  assert.equal((await ask('/v1/kv/k', { method: 'PUT', body: 'v' })).status, 507);
});

test('whatever is asked, the answer is one the document allows and never a 500', async (t) => {
  const { ask, v1, configs } = testV1();
  configs.follow(() => true, t.signal);
  const ids = [...v1.document.operations.values()].filter((o) => o.id !== 'watch');
  const text = fc.oneof(
    fc.string({ maxLength: 20 }),
    fc.constantFrom('..', '%', '%00', '\u0000', '1e9', '-1', '💥'),
  );
  const params = ids.flatMap((o) => o.parameters.filter((p) => p.in === 'query').map((p) => p.name));
  const scenario = fc.record({
    operation: fc.constantFrom(...ids),
    path: fc.array(text, { minLength: 3, maxLength: 3 }),
    query: fc.array(fc.tuple(fc.constantFrom(...params, 'x'), text), { maxLength: 3 }),
    body: fc.oneof(fc.json(), fc.string()),
    type: fc.constantFrom('application/json', 'text/plain'),
    encode: fc.boolean(),
  });
  await fc.assert(
    fc.property(scenario, async ({ operation, path, query, body, type, encode }) => {
      const write = (value: string) => (encode ? encodeURIComponent(value.toWellFormed()) : value);
      let i = 0;
      const filled = operation.path.replaceAll(/\{[a-z]+\}/gi, () => write(path[i++] as string));
      const asked = query.map(([name, value]) => `${name}=${write(value)}`).join('&');
      const method = operation.method.toUpperCase();
      const init = { method, headers: { 'content-type': type }, ...(method === 'GET' ? {} : { body }) };
      const url = new URL(`http://test${filled}?${asked}`);
      if (!url.pathname.startsWith('/v1/')) return;
      const response = await ask(`${url.pathname}${url.search}`, init);
      assert.notEqual(response.status, 500, `${method} ${url}`);
    }),
    { numRuns: scaleRuns(600) },
  );
  assert.equal((await ask('/v1/status')).status, 200);
});

test('a compressed body is refused instead of stored as it is', async () => {
  const { ask } = testV1();
  const put = (encoding: string) =>
    ask('/v1/kv/k', { method: 'PUT', body: 'v', headers: { 'content-encoding': encoding } });
  const refused = await put('gzip');
  assert.equal(refused.status, 415);
  assert.match(String((await json(refused)).detail), /send the body uncompressed/);
  assert.equal((await put('Identity')).status, 201);
});

test('a query with very many wrong parameters gets a short answer', async () => {
  const { ask } = testV1();
  for (const count of [100, 3000]) {
    const response = await ask(`/v1/kv?${'a=1&'.repeat(count)}`);
    assert.equal(response.status, 400);
    const { length } = await response.text();
    assert.ok(length < 8000, `${length} bytes for ${count} parameters`);
  }
});

test('a query may have 100 parameters', async () => {
  const { ask } = testV1();
  const filters = (length: number) =>
    Array.from({ length }, (_, i) => (i % 2 ? `service=s${i}` : `meta.m${i}=1`)).join('&');
  assert.equal((await ask(`/v1/sd/prometheus?${filters(100)}`)).status, 200);
  const refused = await ask(`/v1/sd/prometheus?${filters(101)}`);
  assert.match(String((await json(refused)).detail), /at most 100 parameters/);
});

test('an error does not repeat long input at its full length', async () => {
  const { ask } = testV1();
  const long = 'x'.repeat(10_000);
  const requests: Record<string, [string, RequestInit?]> = {
    'a member': ['/v1/txn', putJson({ [long]: 1 }, 'POST')],
    'a name in a pointer': [
      '/v1/services/s/instances/i',
      putJson({ url: 'http://a', metadata: { [long]: 1 } }),
    ],
    'If-Match': ['/v1/kv/k', { method: 'PUT', body: 'v', headers: { 'if-match': long } }],
    'Content-Encoding': ['/v1/kv/k', { method: 'PUT', body: 'v', headers: { 'content-encoding': long } }],
    'a parameter': [`/v1/kv?${long}=1`],
    'a key': [`/v1/kv/${long}`],
    'a path': [`/v1/${long}`],
  };
  for (const [what, request] of Object.entries(requests)) {
    const response = await ask(...request);
    const text = await response.text();
    assert.ok(response.status >= 400 && text.length < 2_000, `${what}: ${response.status}, ${text.length}`);
  }
  const { detail } = await json(ask(...(requests['If-Match'] as [string, RequestInit])));
  assert.match(String(detail), /^if-match: "x+…x+" is not a list of ETags/i);
});
