import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { type TestContext, test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { Registry } from '@muster/registry';
import { RateLimiterMemory } from 'rate-limiter-flexible';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { until } from '../../../../test/support/until.ts';
import { ClientPort, ConnectionLimiter } from '../../../http-server/src/index.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { testGateway } from '../../test/gateway-harness.ts';
import { toResources } from '../../test/resources.ts';
import { OriginPolicy } from '../http/origin-policy.ts';
import { gatewayLimits } from '../limits/gateway-limits.ts';
import { RatePolicy } from '../rate/rate-policy.ts';
import { createV1 } from './index.ts';

type Asked = readonly [line: string, headers?: Record<string, string>, body?: string];

/** A gateway on a real port, and a client with one connection. `parsed` lists what came through `node:http`. */
async function open(t: TestContext, isFast: boolean, max = 1_000_000) {
  // A listing's ETag covers the times of its registrations.
  const clock = Object.assign(new RealClock(), { wallMs: () => 0 });
  const shared = {
    api: new StoreApi(clock),
    budget: new MemoryBudget(),
    limits: gatewayLimits({ keyBytes: 100, valueBytes: 100 }),
  };
  const deps = { ...shared, clock, prng: new Prng(1), log: { debug() {}, info() {}, warn() {} } };
  const v1 = createV1({ ...deps, ...toResources(new Registry(deps)) });
  const ledger = new RateLimiterMemory({ points: max, duration: 600 });
  const rate = new RatePolicy({ clock: new ManualClock(), ledger, max, windowMs: 600_000 });
  const { gateway, errors } = testGateway({
    ...shared,
    v1,
    rate,
    originPolicy: new OriginPolicy({ origins: ['https://a.example'] }),
  });
  const parsed: unknown[] = [];
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: {
      fastPath: isFast ? gateway.fastPath : undefined,
      request(req, res) {
        parsed.push(req.url);
        gateway.listener(req, res);
      },
      upgrade: gateway.upgrade,
      shouldUpgrade: () => false,
    },
    budget: shared.budget,
    connectionLimiter: new ConnectionLimiter(10),
    limits: { headerBytes: 16_384, headersTimeoutMs: 600_000 },
  });
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(async () => {
    agent.destroy();
    port.destroy();
    await gateway.drain(0);
    gateway.close();
    assert.deepEqual(errors, []);
  });
  const send = (...[line, headers, body]: Asked) => {
    const [method, path] = line.split(' ');
    return request(`http://${port.addresses[0]}`, { method, path, headers, agent })
      .on('error', () => {})
      .end(body);
  };
  const ask = async (...asked: Asked) => {
    const [res] = (await once(send(...asked), 'response')) as [IncomingMessage];
    const { date: _, ...headers } = res.headers;
    return { status: res.statusCode, headers, body: Buffer.concat(await res.toArray()).toString('latin1') };
  };
  return { ...shared, v1, parsed, send, ask };
}

const JSON_TYPE = { 'Content-Type': 'application/json' };
const BROWSER = { 'User-Agent': 'Mozilla/5.0', 'Accept-Language': 'en' };
const LINK = { ...BROWSER, 'Upgrade-Insecure-Requests': '1' };
const INSTANCE = '/v1/services/s/instances/i';

const CASES: readonly (readonly [number, ...Asked])[] = [
  [201, 'PUT /v1/kv/a%2Fb%C3%A9', {}, 'é'],
  [200, 'GET /v1/%6bv/a/b%C3%A9'],
  [200, 'GET /v1/kv/a/b%C3%A9', { Accept: 'application/json', 'X-Request-Id': 'mine' }],
  [204, 'PUT /v1/kv/empty', { Prefer: 'return=minimal' }],
  [200, 'GET /v1/kv/empty'],
  [304, 'GET /v1/kv/empty', { 'If-None-Match': '*' }],
  [412, 'PUT /v1/kv/empty', { 'If-None-Match': '*' }],
  [200, 'DELETE /v1/kv/empty'],
  [404, 'GET /v1/kv/empty'],
  [200, 'GET /v1/kv/10'],
  [200, 'GET /v1/kv/200000'],
  [200, 'GET /v1/kv?prefix=&limit=2'],
  [413, 'PUT /v1/kv/a', {}, 'v'.repeat(101)],
  [415, 'PUT /v1/kv/a', { 'Content-Encoding': 'gzip' }, 'v'],
  [400, 'PUT /v1/kv/a', JSON_TYPE, '{'],
  [400, 'PUT /v1/kv/a', { 'If-Unmodified-Since': 'x' }],
  [400, 'GET /v1/kv/a?nothing=1'],
  [400, 'GET /v1/kv/%ff'],
  [400, 'GET /v1/kv/a', { 'X-Timeout': 'soon' }],
  [404, 'GET /v1/nothing'],
  [405, 'PATCH /v1/kv/a'],
  [405, 'GET /v1/leases/keepalive'],
  [201, 'POST /v1/put?key=once', { 'X-Attempt-Id': 'abcdefghijklmnop' }],
  [503, 'POST /v1/put?key=once', { 'X-Attempt-Id': 'abcdefghijklmnop' }],
  [200, 'GET /v1/kv/10', { Origin: 'https://a.example' }],
  [403, 'DELETE /v1/kv/10', { Origin: 'https://evil.example' }],
  [403, 'GET /v1/kv/10', BROWSER],
  [200, 'GET /v1/kv/10', LINK],
  [403, 'GET /v1/kv/10?w%61it=1s', LINK],
  [201, `PUT ${INSTANCE}`, JSON_TYPE, '{"address":"a","port":1,"ttl":"1h","leaseId":"7"}'],
  [200, `POST ${INSTANCE}/heartbeat`, JSON_TYPE, '{"leaseId":"7"}'],
  [200, 'GET /v1/services'],
  [204, `DELETE ${INSTANCE}`],
  [200, 'GET /v1/services/s/instances'],
];

test('the fast path gives the same status, headers and bytes as node:http', async (t) => {
  const [short, usual] = [await open(t, true), await open(t, false)];
  for (const { api } of [short, usual]) {
    for (const length of [10, 200_000])
      await api.put({ key: utf8(String(length)), value: Uint8Array.from({ length }, (_, i) => 255 - i) });
  }
  for (const [status, ...asked] of CASES) {
    const answer = await short.ask(...asked);
    assert.equal(answer.status, status, asked[0]);
    assert.deepEqual(answer, await usual.ask(...asked));
  }
  assert.deepEqual([short.parsed, usual.parsed.length], [[], CASES.length]);
});

test('watches, doubtful paths and other methods are left to node:http', async (t) => {
  const { send, parsed } = await open(t, true);
  for (const line of [
    'GET /v1/w%61tch?prefix=a',
    'PUT /v1/kv/a/../b',
    'GET /v1/kv/%2e',
    'HEAD /v1/kv/a',
    'GET /v3/kv/put',
    'GET /readyz',
  ]) {
    const req = send(line);
    await once(req, 'response');
    req.destroy();
    assert.deepEqual(parsed.splice(0), [line.split(' ')[1]]);
  }
});

test('the rate limit holds on the fast path', async (t) => {
  const { ask, parsed } = await open(t, true, 1);
  assert.equal((await ask('GET /v1/kv/a')).status, 404);
  for (let i = 0; i < 2; i++) assert.equal((await ask('GET /v1/kv/a')).status, 429);
  assert.deepEqual(parsed, []);
});

test('a long poll on the fast path ends with a change, or with its client', async (t) => {
  const { api, v1, ask, send, parsed } = await open(t, true);
  const answer = ask('GET /v1/kv/a?wait=5m');
  await until(() => v1.stats().streams === 1);
  await api.put({ key: utf8('a'), value: utf8('new') });
  assert.equal((await answer).body, 'new');
  const req = send('GET /v1/kv/a?wait=5m');
  await until(() => v1.stats().streams === 1);
  req.destroy();
  await until(() => v1.stats().streams === 0);
  assert.deepEqual(parsed, []);
});

test('an unread response on the fast path counts against the budget until its client leaves', async (t) => {
  const { api, budget, send, parsed } = await open(t, true);
  await api.put({ key: utf8('a'), value: Buffer.alloc(32_000_000, 'v') });
  for (const accept of ['*/*', 'application/json']) {
    const req = send('GET /v1/kv/a', { accept });
    await once(req, 'response');
    assert.ok(budget.used >= 32_000_000, accept);
    req.destroy();
    await until(() => budget.used === 0);
  }
  assert.deepEqual(parsed, []);
});
