/** Rollouts decide by the reports of callers at all servers, which make 200 calls a second together. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Rollout, RolloutStart } from '@muster/contract';
import { type Client, connect } from '@muster/sdk';
import { getRollout, listEvents, send, startRollout } from '@muster/sdk/admin';
import { IS_STRESS, sampleCases, stressTimeLimit } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import type { TestCluster } from './cluster.ts';

const CALL_EVERY_MS = 5;
const WORKERS = 12;
const QUIET = { info() {}, warn() {} };

/** `leader` finds the server that decides. */
type Cluster = TestCluster & { leader(): Promise<number> };

/** Starts the versions 1 and 2 of a service, and its callers. Version 2 fails `failing` of ten calls. */
async function startTraffic(t: TestContext, clients: readonly Client[], name: string, failing: number) {
  const traffic = { failed: 0, lastFailedAtMs: 0, versions: [] as string[] };
  const ended = new AbortController();
  for (const version of ['1', '2']) {
    let served = 0;
    // An even latency keeps a busy machine from making one version look slower.
    const server = createServer(({ method }, response) => {
      response.statusCode =
        version === '2' && method === 'GET' && (served++ * failing) % 10 < failing ? 500 : 200;
      setTimeout(() => response.end(version), 20);
    });
    t.after(() => server.close().closeAllConnections());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await clients[0]?.services.register({ name, version, server, ttl: '5m', shutdown: false });
  }
  const call = async (client: Client) => {
    const { statusCode, body } = await client.dispatcher.request({
      origin: `http://${name}.muster`,
      path: '/',
      method: 'GET',
    });
    traffic.versions.push(await body.text());
    if (statusCode !== 200)
      [traffic.failed, traffic.lastFailedAtMs] = [traffic.failed + 1, performance.now()];
  };
  /** Each worker has one call in flight at most, so a busy machine lowers the rate and builds no queue. */
  const work = async (worker: number) => {
    const client = clients[worker % clients.length] as Client;
    for (let dueMs = performance.now() + worker * CALL_EVERY_MS; !ended.signal.aborted;) {
      await sleep(Math.max(0, dueMs - performance.now()));
      await call(client).catch(() => traffic.failed++);
      dueMs = Math.max(dueMs + WORKERS * CALL_EVERY_MS, performance.now());
    }
  };
  for (const client of clients) await until(() => client.fetch(`http://${name}.muster/`, { method: 'HEAD' }));
  /** Resolves with the ended rollout, when all callers follow its last rules. */
  const roll = async (start: Omit<RolloutStart, 'version'>, meanwhile?: () => Promise<unknown>) => {
    const [admin, service] = [clients[0] as Client, { service: name }];
    await send(admin, startRollout(service, { version: '2', ...start }));
    const calling = Promise.all(Array.from({ length: WORKERS }, (_, worker) => work(worker)));
    try {
      await meanwhile?.();
      const rollout = await until<Rollout>(async () => {
        await sleep(200);
        const { body } = await send(admin, getRollout(service));
        assert.notEqual(body.state, 'running', body.reason);
        return body;
      });
      const kept = rollout.state === 'promoted' ? '2' : '1';
      const from = traffic.versions.length;
      await until(
        () =>
          traffic.versions.length > from + 200 && traffic.versions.slice(-200).every((one) => one === kept),
      );
      return rollout;
    } finally {
      ended.abort();
      await calling;
    }
  };
  return { traffic, roll };
}

export function rolloutsSuite(startCluster: (size: number) => Promise<Cluster>): void {
  let cluster: Cluster;
  let clients: Client[];

  before(async () => {
    cluster = await startCluster(3);
    clients = cluster.endpoints.map((_, i, all) =>
      connect({ endpoints: [...all.slice(i), ...all.slice(0, i)], logger: QUIET }),
    );
  });
  after(async () => {
    await Promise.all(clients.map((client) => client.close()));
    await cluster.close();
  });

  test('a good version is promoted step by step, and each step is an event', async (t) => {
    const { roll, traffic } = await startTraffic(t, clients, 'good', 0);
    const { state, reason } = await roll({ steps: [25, 50], every: '1s' });
    assert.deepEqual([state, traffic.failed], ['promoted', 0], reason);
    const { body } = await send(clients[1] as Client, listEvents({ service: 'good', type: ['rollout'] }));
    assert.deepEqual(
      body.events.map(({ to }) => to),
      ['promoted', '50 %', '25 %'],
    );
  });

  for (const killsLeader of sampleCases([true, false]))
    test(`a version that fails 30 % of its calls is rolled back${killsLeader ? ', although the leader is killed' : ''}`, async (t) => {
      const { roll, traffic } = await startTraffic(t, clients, `bad-${killsLeader}`, 3);
      const leader = cluster.members[await cluster.leader()];
      const startedAtMs = performance.now();
      const { state, reason } = await roll({ every: '10m' }, async () => {
        await until(() => traffic.failed > 1);
        if (killsLeader) await leader?.stop('SIGKILL');
      });
      const tookMs = traffic.lastFailedAtMs - startedAtMs;
      t.diagnostic(
        `${traffic.failed} calls failed, the last after ${(tookMs / 1000).toFixed(1)} s: ${reason}`,
      );
      assert.equal(state, 'rolled-back');
      assert.match(
        reason,
        /^2 fails more often: GET \/ from .* got 500 in .*: at 5 %, 2 had \d+ errors in \d+ calls/,
      );
      stressTimeLimit(tookMs, 15_000);
      // Three calls fail in each second, so their number is a time too.
      if (IS_STRESS) assert.ok(traffic.failed < 100, `${traffic.failed} calls failed`);
    });
}
