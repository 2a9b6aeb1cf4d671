/** What callers report to three members equals what the instances have served. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import { after, before, type TestContext, test } from 'node:test';
import type { Traffic } from '@muster/contract';
import { type Client, type ConnectOptions, connect } from '@muster/sdk';
import { request } from 'undici';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { addInstance, listen, startProxy } from '../../support/musterd-proxy.ts';
import { callRest, countTraffic } from '../../support/reports.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

const CALLERS = 50;
const CALLS = IS_STRESS ? 100_000 : 5000;
const LABELS = ['version', 'instance', 'zone', 'caller'] as const;

let cluster: MusterCluster;
let owner: Client;

before(async () => {
  cluster = await startMuster(3);
  owner = connect({ endpoints: cluster.endpoints });
});
after(async () => {
  await owner?.close();
  await cluster?.close();
});

const getMember = (at: number) => cluster.endpoints[at % 3] as string;

function openClient(t: TestContext, member: number, options: ConnectOptions = {}): Client {
  const client = connect({ endpoints: getMember(member), ...options });
  t.after(() => client.close());
  return client;
}

/** Starts four instances of `orders`, which count what they answer. Those of version 2.0.0 fail three calls in ten. */
async function serveOrders() {
  const served = Object.fromEntries(LABELS.map((by) => [by, {} as Record<string, [number, number]>]));
  for (const [instance, version, zone] of [
    ['a', '1.0.0', 'eu'],
    ['b', '1.0.0', 'us'],
    ['c', '2.0.0', 'eu'],
    ['d', '2.0.0', 'us'],
  ] as const) {
    let count = 0;
    const server = createServer({ keepAliveTimeout: 0 }, ({ url = '' }, response) => {
      const [, caller, delayMs] = /^\/work\/(.+)\/(\d+)$/.exec(url) ?? [];
      if (caller === undefined) return void response.end();
      const isError = version === '2.0.0' && [0, 3, 6].includes(count++ % 10);
      for (const [by, label] of Object.entries({ instance, version, zone, caller })) {
        const counts = ((served[by] ?? {})[label] ??= [0, 0]);
        counts[0]++;
        counts[1] += Number(isError);
      }
      const answer = () => void response.writeHead(isError ? 500 : 200).end();
      return delayMs === '0' ? answer() : void setTimeout(answer, Number(delayMs));
    });
    const url = `http://127.0.0.1:${(await listen(server)).port}`;
    await owner.services.register({
      name: 'orders',
      id: instance,
      url,
      version,
      zone,
      ttl: '10m',
      shutdown: false,
    });
  }
  return served;
}

test(`${CALLS} calls from ${CALLERS} callers are counted exactly, and p99 is within 5 % of their own`, async (t) => {
  const served = await serveOrders();
  const latencies: number[] = [];
  const callers: ((delayMs: number) => Promise<number>)[] = [];
  for (let at = 0; at < CALLERS; at++) {
    const name = `caller-${at}`;
    const client = openClient(t, at, { clientName: name });
    const call = async (delayMs: number) => {
      const startedAt = performance.now();
      const { body } = await request(`http://orders.muster/work/${name}/${delayMs}`, {
        method: 'POST',
        dispatcher: client.dispatcher,
      });
      const tookMs = performance.now() - startedAt;
      await body.dump();
      return tookMs;
    };
    // The first call also waits for the list of instances, which is no part of an instance's latency.
    await call(0);
    latencies.push(0);
    callers.push(call);
  }
  // One call in 47 is slow, so that p99 lies among times that dwarf what a busy machine adds between two readings of the clock.
  let started = CALLERS;
  const work = async (call: (typeof callers)[number]) => {
    while (started++ < CALLS) latencies.push(await call(started % 47 === 0 ? 200 + (started % 199) : 0));
  };
  await Promise.all(callers.map(work));

  const readTotal = async () =>
    (await callRest<Traffic>(`${getMember(0)}/v1/services/orders/traffic?by=service`)).rows[0];
  await until(async () => ((await readTotal())?.calls ?? 0) >= CALLS);
  for (const server of cluster.endpoints)
    for (const by of LABELS)
      await until(async () => assert.deepEqual(await countTraffic(server, 'orders', by), served[by]));
  const { calls, errors, p50Ms, p99Ms } = (await readTotal()) ?? assert.fail();
  latencies.sort((a, b) => a - b);
  const [ownP50, ownP99] = [0.5, 0.99].map((share) => latencies[Math.floor(share * (CALLS - 1))]) as [
    number,
    number,
  ];
  const figures = JSON.stringify({ calls, errors, p50Ms, ownP50, p99Ms, ownP99 });
  t.diagnostic(figures);
  assert.ok(calls === CALLS && errors > 0 && Math.abs(Number(p99Ms) / ownP99 - 1) < 0.05, figures);
});

test('a call through musterd proxy is counted', async (t) => {
  const { registration } = await addInstance(
    owner,
    'stock',
    createServer((_, response) => response.end()),
  );
  const { child, port } = await startProxy(getMember(1));
  t.after(() => child.stop('SIGKILL'));
  const [response] = await once(
    get({ port, host: '127.0.0.1', headers: { host: 'stock.muster' } }),
    'response',
  );
  assert.equal(response.resume().statusCode, 200);
  await until(async () =>
    assert.deepEqual(await countTraffic(getMember(2), 'stock', 'instance'), { [registration.id]: [1, 0] }),
  );
  assert.deepEqual(await countTraffic(getMember(2), 'stock', 'operation'), { 'GET /': [1, 0] });
});

test('calls that find no instance are errors of their caller, unless it has turned reports off', async (t) => {
  const [silent, shop] = [openClient(t, 1, { reportTraffic: false }), openClient(t, 1)];
  await shop.services.register({ name: 'shop', url: 'http://10.0.0.1', shutdown: false });
  const callInVain = (client: Client) => assert.rejects(client.fetch('http://payments.muster/'));
  await callInVain(silent);
  // A client reports what is left when it closes.
  await silent.close();
  await Promise.all(Array(5).fill(shop).map(callInVain));
  const read = () => callRest<Traffic>(`${getMember(0)}/v1/services/payments/traffic?by=caller`);
  await until(async () => ((await read()).rows[0]?.calls ?? 0) >= 5);
  const { rows } = await read();
  assert.deepEqual(
    rows.map(({ failingSince, ...row }) => ({ ...row, isFailing: failingSince !== undefined })),
    [
      {
        service: 'payments',
        caller: 'shop',
        calls: 5,
        errors: 5,
        noInstance: 5,
        p50Ms: null,
        p99Ms: null,
        statuses: { unreachable: 5 },
        failingShare: 1,
        isFailing: true,
      },
    ],
  );
  assert.deepEqual(await countTraffic(getMember(2), 'payments', 'version'), { null: [5, 5] });
});
