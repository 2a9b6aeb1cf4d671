/** Who calls a service by its name notices nothing when its instances are replaced, and little when one is killed. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, get } from 'node:http';
import type { AddressInfo } from 'node:net';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type Client, connect } from '@muster/sdk';
import { atExit } from '../../support/at-exit.ts';
import { type MusterCluster, type MusterMember, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

const SHOP = fileURLToPath(new URL('shop.child.ts', import.meta.url));
const PER_SECOND = 500;
/** About 75 are in flight at that pace. A machine that cannot keep it would otherwise pile up requests without end. */
const IN_FLIGHT_MAX = 200;
/** The long form is `CALLS_ROUNDS=10 CALLS_AWAY_MS=60000`: ten rolling restarts, and a minute without the registry. */
const ROUNDS = Number(process.env.CALLS_ROUNDS ?? 1);
const AWAY_MS = Number(process.env.CALLS_AWAY_MS ?? 3_000);

type Shop = { readonly process: ChildProcess; readonly port: number };

let cluster: MusterCluster;
let muster: Client;
const shops: Shop[] = [];

before(async () => {
  cluster = await startMuster(1);
  muster = connect({ endpoints: cluster.endpoints });
  shops.push(...(await Promise.all([open(), open(), open()])));
  // Whoever has never seen a service cannot call it while the registry is away.
  await muster.fetch('http://shop.muster/');
});
after(async () => {
  for (const shop of shops) shop.process.kill('SIGKILL');
  await muster?.close();
  await cluster?.close();
});

/** Resolves when it is registered. */
async function open(...args: string[]): Promise<Shop> {
  const env = { ...process.env, MUSTER_ENDPOINTS: cluster.endpoints.join() };
  const started = spawn(process.execPath, [SHOP, ...args], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  started.once(
    'exit',
    atExit(() => started.kill('SIGKILL')),
  );
  const [line] = (await once(started.stdout, 'data')) as [Buffer];
  return { process: started, port: Number(line) };
}

async function end(shop: Shop, signal: NodeJS.Signals): Promise<void> {
  const exited = once(shop.process, 'exit');
  shop.process.kill(signal);
  await exited;
}

type Failure = { readonly text: string; readonly sentAtMs: number; readonly failedAtMs: number };
type Tally = { calls: number; readonly failures: Failure[]; readonly byShop: Map<string, number> };

type Send = (init: RequestInit) => Promise<Response>;

const sendByName: Send = (init) => muster.fetch('http://shop.muster/', init);

/** Calls the shop at an even pace while `happens` runs, whether answers come or not. Half of the calls are POSTs. */
async function callWhile(send: Send, happens: () => Promise<void>) {
  const tally: Tally = { calls: 0, failures: [], byShop: new Map() };
  const pending = new Set<Promise<void>>();
  const call = async () => {
    const init: RequestInit = Math.random() < 0.5 ? {} : { method: 'POST', body: 'x' };
    const sentAtMs = performance.now();
    try {
      const answer = await send(init);
      const pid = await answer.text();
      tally.byShop.set(pid, (tally.byShop.get(pid) ?? 0) + 1);
    } catch (error) {
      const { message, cause } = error as Error;
      const text = `${init.method ?? 'GET'}: ${message} (${cause})`;
      tally.failures.push({ text, sentAtMs, failedAtMs: performance.now() });
    }
  };
  const startedAt = performance.now();
  const timer = setInterval(() => {
    // Requests that fell due while this process was stalled are sent now, as real clients would have sent them.
    const due = ((performance.now() - startedAt) * PER_SECOND) / 1000;
    while (tally.calls < due && pending.size < IN_FLIGHT_MAX) {
      tally.calls++;
      const one = call().finally(() => pending.delete(one));
      pending.add(one);
    }
  }, 10);
  await happens().finally(() => clearInterval(timer));
  const perSecond = Math.round((tally.calls / (performance.now() - startedAt)) * 1000);
  await Promise.all(pending);
  return { ...tally, perSecond };
}

for (let round = 1; round <= ROUNDS; round++)
  test(`rolling restart ${round} of three instances fails no call`, async (t) => {
    const stalls = monitorEventLoopDelay({ resolution: 5 });
    stalls.enable();
    const { calls, perSecond, failures, byShop } = await callWhile(sendByName, async () => {
      for (const [i, shop] of [...shops].entries()) {
        // Each is restarted twice: the second time it has a way of its own to end.
        const heir = await open(i === 1 ? 'client' : 'server');
        await end(shop, 'SIGTERM');
        shops[i] = await open();
        await end(heir, 'SIGTERM');
      }
      await delay(200);
    });
    stalls.disable();
    const stalledMs = stalls.max / 1e6;
    t.diagnostic(
      `${calls} calls, ${perSecond} a second, the longest pause of their process took ${Math.round(stalledMs)} ms`,
    );
    assert.deepEqual(failures, []);
    assert.equal(byShop.size, 9);
  });

test('calls go on while the registry is away', async (t) => {
  const [member] = cluster.members as [MusterMember];
  const { calls, perSecond, failures } = await callWhile(sendByName, async () => {
    await member.stop('SIGKILL');
    await delay(AWAY_MS);
    await member.start();
    await delay(1_000);
  });
  t.diagnostic(`${calls} calls, ${perSecond} a second`);
  assert.deepEqual(failures, []);
});

test('a killed instance fails only calls that must not be repeated, and gets none once it is ejected', async (t) => {
  const [killed] = shops as [Shop];
  const view = await muster.services.discover('shop');
  t.after(() => view.close());
  const sendByView: Send = (init) => view.fetch('/', init);
  const listCalledUrls = () =>
    view.explain().instances.flatMap(({ instance, called }) => (called ? [instance.url] : []));
  const killedUrl = `http://127.0.0.1:${killed.port}`;
  await until(() => listCalledUrls().includes(killedUrl));
  const asked: string[] = [];
  let [killedAtMs, goneAtMs] = [0, 0];
  const { calls, perSecond, failures } = await callWhile(sendByView, async () => {
    await delay(1_000);
    killedAtMs = performance.now();
    await end(killed, 'SIGKILL');
    goneAtMs = performance.now();
    // Connections that break together count as one failure, so the caller may only avoid the instance at first.
    // The caller ejects the instance when it tries the instance again and is refused.
    await until(() => !listCalledUrls().includes(killedUrl));
    // Calls that picked the instance before its ejection may still be connecting.
    const findKilled = () => view.explain().instances.find(({ instance }) => instance.url === killedUrl);
    await until(() => !findKilled()?.inFlight);
    const ghost = createServer(({ method, url }, response) => {
      asked.push(`${method} ${url}`);
      response.end();
    }).listen(killed.port, '127.0.0.1');
    await once(ghost, 'listening');
    await delay(2_000);
    ghost.close();
  });
  t.diagnostic(
    `${calls} calls, ${perSecond} a second, ${failures.length} were under way and must not be repeated`,
  );
  assert.deepEqual(asked, []);
  // How many requests are in flight depends on the machine's load, so each failure is checked by its times.
  const wasInFlight = ({ sentAtMs, failedAtMs }: Failure) => sentAtMs < goneAtMs && failedAtMs > killedAtMs;
  assert.deepEqual(
    failures.filter((failure) => !failure.text.startsWith('POST') || !wasInFlight(failure)),
    [],
  );
  assert.ok(failures.length > 0, 'the kill interrupted a POST');
});

test("a deploy while the callers' member is frozen does not wait for a missed heartbeat", async (t) => {
  const three = await startMuster(3);
  const clients: Client[] = [];
  t.after(async () => {
    for (const member of three.members) member.process?.kill('SIGCONT');
    await Promise.all(clients.map((client) => client.close()));
    await three.close();
  });
  const connectTo = (endpoints: readonly string[]) =>
    clients[clients.push(connect({ endpoints })) - 1] as Client;
  const start = async (id: string, by: Client) => {
    const server = createServer((_, response) => response.end(id)).listen(0, '127.0.0.1');
    t.after(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    await by.services.register({ name: 'shop', id, url, ttl: '5m', shutdown: false });
    return server;
  };
  const caller = connectTo(three.endpoints);
  const view = await caller.services.discover('shop');
  const status = caller.status();
  assert.ok(status.state === 'open');
  const owner = connectTo(three.endpoints.filter((url) => url !== status.endpoint));
  const old = await start('old', owner);
  await until(() => view.all.length === 1);
  const ways = [
    async () => (await caller.fetch('http://shop.muster/', { method: 'POST', body: 'x' })).text(),
    async () => text((await once(get('http://shop.muster/', { agent: caller.agent }), 'response'))[0]),
    async () => (await view.fetch('/')).text(),
  ];
  const callAll = () => Promise.all(ways.map((call) => call()));
  assert.deepEqual(await callAll(), ['old', 'old', 'old']);
  three.members.find(({ clientUrl }) => clientUrl === status.endpoint)?.process?.kill('SIGSTOP');
  let wasStale = false;
  view.on('stale', () => (wasStale = true));
  old.close().closeAllConnections();
  await start('new', owner);
  // On a busy machine, the move can take longer than a call waits for it.
  await until(async () => `${await callAll().catch(String)}` === 'new,new,new');
  assert.equal(wasStale, false);
});
