import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:http2';
import type { Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Refusals } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { RateLimiterMemory } from 'rate-limiter-flexible';
import { ClientPort, ConnectionLimiter } from '../../../http-server/src/index.ts';
import { testGateway } from '../../test/gateway-harness.ts';
import { gatewayLimits } from '../limits/gateway-limits.ts';
import { RatePolicy } from '../rate/rate-policy.ts';
import type { IncomingHead } from './exchange.ts';
import { OriginPolicy } from './origin-policy.ts';

type Headers = Record<string, string>;
type Transport = 'fast path' | 'node:http' | 'HTTP/2' | 'WebSocket';

/** The checks in their order, each with the headers that fail it and the start of its refusal. */
const CHECKS = [
  { name: 'host', headers: { host: 'evil.example' }, refusal: /^421 the host/ },
  { name: 'origin', headers: { origin: 'https://evil.example' }, refusal: /^403 pages of the origin/ },
  { name: 'certificate', headers: { 'x-common-name': 'root' }, refusal: /^400 CommonName/ },
  { name: 'duplicate', headers: { 'x-attempt-id': 'first' }, refusal: /^503 .*DUPLICATE_ATTEMPT/ },
  { name: 'rate', headers: {}, refusal: /^429 / },
] as const;

const V1 = ['host', 'origin', 'duplicate', 'rate'];
const V3 = ['host', 'origin', 'certificate', 'rate'];
const OPS = ['host', 'origin'];

const PATHS: readonly [Transport, line: string, applying: readonly string[]][] = [
  ['fast path', 'POST /v1/put?key=k', V1],
  ['fast path', 'POST /v3/kv/range', V3],
  ['node:http', 'POST /v1/put?key=k', V1],
  ['node:http', 'POST /v3/kv/range', V3],
  ['node:http', 'OPTIONS /v1/put', OPS],
  ['node:http', 'GET /version', OPS],
  ['HTTP/2', 'POST /v1/put?key=k', V1],
  ['HTTP/2', 'POST /v3/kv/range', V3],
  ['HTTP/2', 'GET /version', OPS],
  ['WebSocket', 'GET /v1/watch', ['host', 'origin', 'rate']],
  ['WebSocket', 'GET /v3/watch', V3],
];

/** A gateway that has seen the attempt `first`, which has used up the rate of this machine's address. */
async function exhaustedGateway(t: TestContext) {
  const clock = new ManualClock();
  const refusals = new Refusals(clock, { warn() {} });
  const ledger = new RateLimiterMemory({ points: 1, duration: 600 });
  const { gateway } = testGateway({
    originPolicy: new OriginPolicy({ hosts: ['127.0.0.1'] }, refusals),
    rate: new RatePolicy({ clock, ledger, max: 1, windowMs: 600_000, refusals }),
    authEnabled: () => true,
  });
  t.after(() => gateway.close());
  const incoming = {
    method: 'POST',
    headers: { 'x-attempt-id': 'first' },
    socket: { remoteAddress: '127.0.0.1' },
  };
  await gateway.app.request('/v1/leases/none/none', { method: 'POST' }, { incoming });
  return { gateway, counted: () => Object.fromEntries(refusals.totals) };
}

/** A header stands in for a verified client certificate. */
function certified<Request extends IncomingHead>(req: Request): Request {
  const CN = req.headers['x-common-name'];
  Object.defineProperty(req.socket, 'authorized', { value: CN !== undefined, configurable: true });
  Object.defineProperty(req.socket, 'getPeerCertificate', {
    value: () => ({ subject: { CN } }),
    configurable: true,
  });
  return req;
}

/** Resolves with the status and the body. */
async function ask(
  t: TestContext,
  url: string,
  transport: Transport,
  line: string,
  given: Headers,
): Promise<string> {
  const [method, path] = line.split(' ');
  if (transport === 'HTTP/2') {
    const session = connect(url);
    t.after(() => session.destroy());
    const { host = '127.0.0.1', ...headers } = given;
    const stream = session
      .request({ ':method': method, ':path': path, ':authority': host, ...headers })
      .end();
    const [head] = await once(stream, 'response');
    return `${head[':status']} ${(await stream.toArray()).join('')}`;
  }
  const upgrade = transport === 'WebSocket' && { upgrade: 'websocket', connection: 'upgrade' };
  const headers = { connection: 'keep-alive', ...given, ...upgrade };
  const [res] = await once(request(url, { method, path, headers, agent: false }).end(), 'response');
  return `${res.statusCode} ${(await res.toArray()).join('')}`;
}

for (const [transport, line, applying] of PATHS) {
  test(`${line} by ${transport} is checked once for ${applying.join(', ')}, in this order`, async (t) => {
    const { gateway, counted } = await exhaustedGateway(t);
    const port = await ClientPort.open({
      urls: ['http://127.0.0.1:0'],
      http: {
        fastPath: (req, body, res) =>
          transport === 'fast path' && gateway.fastPath(certified(req), body, res),
        request: (req, res) =>
          transport === 'fast path' ? res.destroy() : gateway.listener(certified(req), res),
        upgrade: (req, socket, head) => gateway.upgrade(certified(req), socket, head),
        shouldUpgrade: gateway.shouldUpgrade,
      },
      connectionLimiter: new ConnectionLimiter(100),
      limits: gatewayLimits(),
    });
    t.after(() => port.destroy());
    // Each request fails one check and all later ones. The first of them that applies must be the one that refuses.
    for (const at of CHECKS.keys()) {
      const failed = CHECKS.slice(at);
      const headers = Object.assign({}, ...failed.map((check) => check.headers));
      const expected = failed.find(({ name }) => applying.includes(name));
      const before = counted();
      assert.match(
        await ask(t, `http://${port.addresses[0]}`, transport, line, headers),
        expected?.refusal ?? /^20/,
      );
      for (const reason of ['host', 'origin', 'rate'])
        assert.equal(
          (counted()[reason] ?? 0) - (before[reason] ?? 0),
          Number(reason === expected?.name),
          reason,
        );
    }
  });
}

test('a gRPC call is checked for host, origin and rate', async (t) => {
  const { checks } = (await exhaustedGateway(t)).gateway;
  const origin = 'https://evil.example';
  const refusal = (authority: string) =>
    checks.refuseCall({ ':authority': authority, origin }, {} as Socket) ?? '';
  assert.match(refusal('evil.example'), /^the host/);
  assert.match(refusal('127.0.0.1'), /^pages of the origin/);
  const admits = (path: string, isTrusted: boolean) =>
    checks.admitCall({ source: '127.0.0.1' }, path, () => isTrusted);
  assert.equal(admits('/etcdserverpb.KV/Put', false), false);
  assert.equal(admits('/etcdserverpb.KV/Put', true), true);
  assert.equal(admits('/grpc.health.v1.Health/Check', false), true);
});
