import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, isIP, type LookupFunction, type Server } from 'node:net';
import { type TestContext, test } from 'node:test';
import type { HealthCheck } from '@muster/contract';
import { nodeClock } from '@muster/process';
import { parseNetworks } from '@muster/process/flag-values';
import { parseCheck, type StoredCheck } from '@muster/services';
import { probeWithin } from './probe.ts';

async function setup(t: TestContext, server: Server = createServer((_, response) => response.end())) {
  const seen = { connections: 0, lookups: 0 };
  server.on('connection', () => seen.connections++);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  /** `answer` holds the addresses of any name, or the code of the lookup's error. */
  const probe = (networks: string, host: string, check: HealthCheck, answer: string[] | string = []) => {
    const lookup: LookupFunction = (_, __, done) => {
      seen.lookups++;
      if (typeof answer === 'string') return done(Object.assign(new Error(), { code: answer }), []);
      done(
        null,
        answer.map((address) => ({ address, family: isIP(address) })),
      );
    };
    const request = { host, port, tls: false, timeoutMs: 20_000, check: parseCheck(check) as StoredCheck };
    return probeWithin(parseNetworks(networks), nodeClock, lookup)(request);
  };
  return { seen, probe, port };
}

test('no connection goes to an address outside the networks, however it is written', async (t) => {
  const { seen, probe } = await setup(t);
  for (const host of ['127.0.0.1', '::ffff:127.0.0.1', '::ffff:7f00:1', 'db.test']) {
    const { health, reason } = await probe('10.0.0.0/8,fd00::/8', host, { tcp: true }, ['127.0.0.1']);
    assert.equal(health, 'unknown', host);
    assert.match(reason, /--health-check-networks/);
  }
  for (const address of ['0.0.0.0', '::', '::ffff:0.0.0.0']) {
    for (const host of [address, 'db.test'])
      assert.match((await probe('0.0.0.0/0,::/0', host, { tcp: true }, [address])).reason, /wildcard/);
  }
  assert.notEqual((await probe('::1', 'db.test', { tcp: true }, ['127.0.0.1', '::1'])).health, 'passing');
  assert.equal(seen.connections, 0);
});

test('a name is resolved once, and is sent as the host, also after a redirect', async (t) => {
  const requests: string[] = [];
  const redirect: RequestListener = ({ headers, url }, response) => {
    requests.push(`${headers.host}${url} ${headers['user-agent']}`);
    response.writeHead(url === '/up' ? 302 : 503, { location: '/secret' }).end('secret');
  };
  const { seen, probe, port } = await setup(t, createServer(redirect));
  const check = { http: '/up', headers: { 'User-Agent': 'own' } };
  const result = await probe('127.0.0.1', 'db.test', check, ['10.0.0.1', '127.0.0.1']);
  assert.deepEqual(result, {
    health: 'critical',
    reason: `GET /up at db.test:${port}: status 503 after 1 redirect`,
  });
  assert.deepEqual([requests, seen.lookups], [[`db.test:${port}/up own`, `db.test:${port}/secret own`], 1]);
  assert.equal((await probe('127.0.0.1', 'db.test', { tcp: true }, ['127.0.0.1'])).health, 'passing');
});

test('a name that does not exist fails, whereas a failing resolver says nothing about the instance', async (t) => {
  const { probe } = await setup(t);
  assert.equal((await probe('127.0.0.1', 'db.test', { tcp: true }, 'ENOTFOUND')).health, 'critical');
  assert.equal((await probe('127.0.0.1', 'db.test', { tcp: true }, 'EAI_AGAIN')).health, 'unknown');
});

test("a reason does not quote the server's message", async (t) => {
  const headers = {
    'content-type': 'application/grpc',
    'grpc-status': '13',
    'grpc-message': 'secret EMFILE',
  };
  const server = createHttp2Server().on('stream', (stream: ServerHttp2Stream) =>
    stream.on('error', () => {}).respond(headers, { endStream: true }),
  );
  const { probe, port } = await setup(t, server);
  assert.deepEqual(await probe('127.0.0.1', 'db.test', { grpc: true }, ['127.0.0.1']), {
    health: 'critical',
    reason: `gRPC health check at db.test:${port}: gRPC status 13`,
  });
});
