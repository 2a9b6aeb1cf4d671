/** The rate limit of several servers over a real Redis, and without it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { after, before, describe, type TestContext, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { DescMethod } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import { request } from 'undici';
import { type ClientOptions, WebSocket } from 'ws';
import { RateLimiter } from '../../../packages/admission/src/rate-limiter.ts';
import { KV } from '../../../packages/etcd/src/gen/rpc_pb.js';
import { openLedger } from '../../../packages/gateway/src/rate/ledger.ts';
import { Child } from '../../support/child.ts';
import { debianProgram } from '../../support/debian.ts';
import { makeGateway } from '../../support/gateway.ts';
import { firstAnswer } from '../../support/grpc-call.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { RealClock } from '../../support/real-clock.ts';
import { until } from '../../support/until.ts';

const redisServer = debianProgram('redis-server');

describe('a rate limit in Redis', { skip: redisServer === undefined }, () => {
  let port: number;
  let redis: Child;
  before(async () => {
    [port] = (await freePorts(1)) as [number];
    redis = await startRedis();
  });
  after(() => redis?.stop('SIGKILL'));

  async function startRedis(at = port): Promise<Child> {
    const args = ['--port', `${at}`, '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no'];
    const child = new Child(redisServer as string, args);
    await child.ready(async () => assert.match(child.output, /Ready to accept connections/));
    return child;
  }

  test('two servers hold one budget to within 5 %', async () => {
    const [max, windowMs] = [2000, 60_000];
    const lines: string[] = [];
    const log = { info() {}, warn: (_: object, text: string) => void lines.push(text) };
    const redisUrl = `redis://127.0.0.1:${port}`;
    const open = () => openLedger({ clock: new RealClock(), max, windowMs, redisUrl, log, role: 'member' });
    const ledgers = [await open(), await open()];
    const servers = ledgers.map(({ ledger }) => new RateLimiter(new RealClock(), ledger, max, windowMs));
    try {
      // What is asked before there is a connection counts in one server alone.
      await until(shared);
      let passed = 0;
      for (let i = 0; i < 3 * max; i++) {
        if (servers[i % 2]?.take('client').ok) passed++;
        if (i % 20 === 0) await pause(1);
      }
      assert.ok(Math.abs(passed - max) <= 0.05 * max, `${passed} of ${max} passed`);
      assert.deepEqual(lines, []);
    } finally {
      for (const { close } of ledgers) close();
    }

    async function shared(): Promise<boolean> {
      const before = (await ledgers[0]?.ledger.consume('both', 1))?.consumedPoints as number;
      return (await ledgers[1]?.ledger.consume('both', 1))?.consumedPoints === before + 1;
    }
  });

  test('a request that passes a gateway and a member is not charged twice to one budget', async () => {
    const log = { info() {}, warn() {} };
    const options = {
      clock: new RealClock(),
      max: 1e6,
      windowMs: 60_000,
      redisUrl: `redis://127.0.0.1:${port}`,
      log,
    };
    const open = (role: 'member' | 'gateway') => openLedger({ ...options, role });
    const servers = await Promise.all([open('member'), open('member'), open('gateway'), open('gateway')]);
    let round = 0;
    let counts: number[] = [];
    try {
      // A server counts alone until it has connected.
      await until(async () => {
        const key = `passing ${round++}`;
        counts = [];
        for (const { ledger } of servers) counts.push((await ledger.consume(key, 1)).consumedPoints);
        return counts[1] === 2 && counts[3] !== 1;
      });
      assert.deepEqual(counts, [1, 2, 1, 2]);
    } finally {
      for (const { close } of servers) close();
    }
  });

  for (const failure of ['is demoted', 'falls silent'])
    test(`the budget is shared again at the new primary, after the former one ${failure}`, async (t) => {
      const [formerPort] = (await freePorts(1)) as [number];
      const former = await startRedis(formerPort);
      t.after(() => former.stop('SIGKILL'));
      let primary = formerPort;
      const address = createServer((client) => {
        const server = connect(primary, '127.0.0.1');
        pipeline(client, server, client, () => {});
      });
      await once(address.listen(0, '127.0.0.1'), 'listening');
      t.after(() => address.close());

      const open = async (at: number) => {
        const [log, redisUrl] = [{ info() {}, warn() {} }, `redis://127.0.0.1:${at}`];
        const { ledger, close } = await openLedger({
          clock: new RealClock(),
          max: 1e6,
          windowMs: 60_000,
          redisUrl,
          log,
          role: 'member',
        });
        t.after(close);
        return async () => (await ledger.consume(failure, 1)).consumedPoints;
      };
      const count = await open((address.address() as AddressInfo).port);
      const awaitSharingWith = async (at: number) => {
        const countThere = await open(at);
        await until(async () => {
          const before = await countThere();
          await count();
          return (await countThere()) === before + 2;
        });
      };
      await awaitSharingWith(formerPort);

      primary = port;
      if (failure === 'falls silent') former.process.kill('SIGSTOP');
      else connect(formerPort, '127.0.0.1').end(`REPLICAOF 127.0.0.1 ${port}\r\n`).resume();
      await awaitSharingWith(port);
    });

  test('Redis killed, back and hung loses no request, and the log says each', async () => {
    const flags = [`--redis-url=redis://127.0.0.1:${port}`, '--rate-limit=1000'];
    const muster: MusterCluster = await startMuster(1, { flags });
    const member = muster.members[0] as MusterCluster['members'][number];
    const statuses = new Set<number>();
    let asking = true;
    const clients = Array.from({ length: 4 }, async () => {
      while (asking) {
        const { statusCode, body } = await request(`${member.clientUrl}/v1/status`);
        await body.dump();
        statuses.add(statusCode);
        await pause(10);
      }
    });
    try {
      await pause(200);
      await redis.stop('SIGKILL');
      await until(() => member.log().includes('this server applies the rate limit locally'));
      redis = await startRedis();
      await until(() => member.log().includes('the rate limit is shared again'));
      redis.process.kill('SIGSTOP');
      await until(() => member.log().split('this server applies the rate limit locally').length === 3);
      redis.process.kill('SIGCONT');
      await until(() => member.log().split('the rate limit is shared again').length === 3);
    } finally {
      asking = false;
      await Promise.all(clients);
      await muster.close();
    }
    assert.deepEqual([...statuses], [200]);
  });
});

test('who asks for more than the limit is told so in each protocol, and health checks and renewals go on', async () => {
  const muster = await startMuster(1, { flags: ['--rate-limit=5'] });
  const url = muster.endpoints[0] as string;
  const ask = async (method: 'GET' | 'POST', path: string, body = '') => {
    const answer = await request(`${url}${path}`, { method, ...(method === 'POST' && { body }) });
    return { status: answer.statusCode, headers: answer.headers, text: await answer.body.text() };
  };
  try {
    const first = await ask('GET', '/v1/status');
    assert.equal(first.headers['ratelimit-policy'], '"address";q=5;w=1');
    assert.match(String(first.headers.ratelimit), /^"address";r=\d+;t=1$/);
    await ask('POST', '/v3/lease/grant', '{"ID":7,"TTL":600}');
    const asked = await Promise.all(
      Array.from({ length: 300 }, () => ask('POST', '/v3/kv/range', '{"key":"YQ=="}')),
    );
    const refused = asked.filter(({ status }) => status === 429);
    assert.ok(refused.length > 100, `${refused.length} of 300 were refused`);
    const text = 'etcdserver: too many requests';
    assert.deepEqual(JSON.parse(refused[0]?.text as string), { error: text, message: text, code: 8 });
    const problems = (await Promise.all(Array.from({ length: 200 }, () => ask('GET', '/v1/status')))).filter(
      ({ status }) => status === 429,
    );
    assert.equal(JSON.parse(problems[0]?.text as string).code, 'RATE_LIMITED');
    assert.equal(problems[0]?.headers['retry-after'], '1');
    for (let i = 0; i < 100; i++) {
      assert.equal((await ask('GET', '/health')).status, 200);
      assert.equal((await ask('POST', '/v1/leases/7/keepalive')).status, 200);
    }
    // A socket on one of etcd's paths is a call, too.
    const upgrades = await Promise.all(
      Array.from({ length: 100 }, () => upgradeStatus(`${url}/v3/kv/range`)),
    );
    assert.ok(upgrades.includes(429));
    const client = new grpc.Client(new URL(url).host, grpc.credentials.createInsecure());
    const range = KV.methods[0] as DescMethod;
    const answers = await Promise.all(
      Array.from({ length: 200 }, () => firstAnswer(client, range, { key: Buffer.from('a') })),
    );
    client.close();
    const exhausted = { code: 'RESOURCE_EXHAUSTED', text };
    assert.ok(answers.some((answer) => isDeepStrictEqual(answer, exhausted)));
    assert.match((await ask('GET', '/metrics')).text, /muster_refused_total\{reason="rate"\} [1-9]/);
  } finally {
    await muster.close();
  }
});

/** Starts a member and a gateway in front of it. `ask` resolves to the status of a request to the gateway. */
async function startBehindGateway(t: TestContext, flags: string[], gatewayFlags: string[] = []) {
  const muster = await startMuster(1, { flags });
  const gateway = makeGateway((await freePorts(1))[0] as number, muster.endpoints, gatewayFlags);
  t.after(() => gateway.stop('SIGKILL').then(() => muster.close()));
  await gateway.start();
  const ask = async (method: 'GET' | 'POST' | 'PUT', path: string, json?: object, url = gateway.url) => {
    const content = json && { body: JSON.stringify(json), headers: { 'content-type': 'application/json' } };
    const { statusCode, body } = await request(url + path, { method, ...content });
    await body.dump();
    return statusCode;
  };
  return { member: muster.members[0] as MusterCluster['members'][number], ask };
}

test('a gateway that has used up its budget at a member still serves heartbeats and is ready', async (t) => {
  const { member, ask } = await startBehindGateway(t, ['--rate-limit=20']);
  const instance = '/v1/services/s/instances/i';
  const description = { address: '10.0.0.1', port: 1, ttl: '1h', health: 'passing' };
  await until(async () => (await ask('PUT', instance, description)) < 300);
  for (let round = 0; round < 3; round++) {
    await until(async () => {
      const reads = await Promise.all(Array.from({ length: 30 }, () => ask('GET', '/v1/kv/a')));
      return reads.includes(429);
    });
    assert.equal(await ask('POST', `${instance}/heartbeat`, { health: 'passing' }), 200);
    for (const path of ['/readyz', '/livez', '/health']) assert.equal(await ask('GET', path), 200, path);
  }
  await until(() => member.log().includes('--trusted-gateways'));
});

test('a member does not limit the calls of a trusted gateway, but still HTTP from its address', async (t) => {
  const { member, ask } = await startBehindGateway(t, ['--rate-limit=1', '--trusted-gateways=127.0.0.0/8']);
  const flood = (url?: string) =>
    Promise.all(Array.from({ length: 50 }, () => ask('GET', '/v1/kv/a', undefined, url)));
  assert.deepEqual(new Set(await flood()), new Set([404]));
  assert.ok((await flood(member.clientUrl)).includes(429));
});

test('a token on a WebSocket does not escape the limit by using several addresses', async (t) => {
  const muster = await startMuster(1, { flags: ['--rate-limit=2'] });
  t.after(() => muster.close());
  for (const [path, headers] of [
    ['/v3/kv/range', { cookie: 'token=a' }],
    ['/v1/watch', { authorization: 'Bearer b' }],
  ] as const) {
    const upgrade = (i: number) =>
      upgradeStatus(muster.endpoints[0] + path, { headers, localAddress: `127.0.0.${i + 2}` });
    assert.ok((await Promise.all(Array.from({ length: 50 }, (_, i) => upgrade(i)))).includes(429), path);
  }
});

function upgradeStatus(url: string, options?: ClientOptions): Promise<number> {
  const socket = new WebSocket(url.replace('http', 'ws'), options);
  return new Promise((resolve) => {
    socket.on('error', () => resolve(0));
    socket.once('unexpected-response', (_, answer) => resolve(answer.statusCode ?? 0));
    socket.once('upgrade', (answer) => resolve(answer.statusCode ?? 0));
  }).finally(() => socket.terminate()) as Promise<number>;
}
