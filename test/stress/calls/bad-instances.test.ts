/** Instances that keep their leases but hang, die or fail. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { RequestListener } from 'node:http';
import { connect } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import type { Health } from '@muster/sdk';
import { until } from '../../support/until.ts';
import { count, kill, rig } from '../../system/calls/outages/rig.ts';

async function hungAtHome(t: TestContext) {
  const { instance, client } = await rig(t);
  const hung = { requests: 0 };
  await instance('hung', { zone: 'home', answer: () => hung.requests++ });
  await instance('well', { zone: 'away' });
  return { hung, view: await client({ zone: 'home' }).services.discover('orders') };
}

function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), ms).unref();
  return controller.signal;
}

describe("a hung instance that is alone in the caller's zone", { concurrency: true }, () => {
  for (const [what, signal] of Object.entries({
    'time out': AbortSignal.timeout,
    'are aborted': abortAfter,
  })) {
    for (const hasAffinity of [false, true]) {
      test(`gets few calls that ${what}${hasAffinity ? ', also of a key that it owns' : ''}`, async (t) => {
        const { hung, view } = await hungAtHome(t);
        const keys = Array.from({ length: 100 }, (_, i) => ({ affinity: `${i}` }));
        const init = hasAffinity ? keys.find((key) => view.pick(key).id === 'hung') : {};
        await count(100, () => view.fetch('/', { ...init, signal: signal(1000) }));
        assert.ok(hung.requests >= 1 && hung.requests <= 10, `${hung.requests} calls`);
      });
    }
  }

  test('is avoided before any call has timed out', async (t) => {
    const { view } = await hungAtHome(t);
    await until(() => {
      view.fetch('/').catch(() => {});
      return /calls get no response/.test(view.explain().instances[0]?.why ?? '');
    });
    const { well = 0 } = await count(50, () => view.fetch('/', { signal: AbortSignal.timeout(5000) }), 5);
    assert.ok(well >= 45, `${well} of 50 calls`);
  });
});

test('calls that had timed out before they were sent do not count against an instance', async (t) => {
  const { instance, client } = await rig(t);
  await instance('a');
  const view = await client().services.discover('orders');
  for (let i = 0; i < 10; i++) {
    const controller = new AbortController();
    const call = view.fetch('/', { signal: controller.signal });
    controller.abort(new DOMException('too late', 'TimeoutError'));
    await assert.rejects(call);
  }
  await until(() => view.explain().instances[0]?.inFlight === 0);
  assert.equal(view.explain().instances[0]?.why, 'serving');
});

for (const [dead, size] of [
  [3, 5],
  [29, 30],
] as const) {
  test(`no call fails just after ${dead} of ${size} instances have died`, async (t) => {
    const { instance, client } = await rig(t);
    const all = await Promise.all(
      Array.from({ length: size }, (_, i) => instance(i < dead ? `${i}` : `well${i}`)),
    );
    const { services } = client();
    for (const { server } of all.slice(0, dead)) kill(server);
    // Each call has a view of its own, which knows of no failure yet.
    const post = async () => (await services.discover('orders')).fetch('/', { method: 'POST', body: 'x' });
    const counts = await count(100, post, 10);
    for (const outcome of Object.keys(counts)) assert.match(outcome, /^well/);
  });
}

/** Returns a port that ignores attempts to connect, as a host that is gone does. Linux does so when a backlog is full. */
async function silentPort(t: TestContext): Promise<number> {
  const worker = new Worker(
    `const server = require('node:net').createServer().listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => {
      require('node:worker_threads').parentPort.postMessage(server.address().port);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    })`,
    { eval: true },
  );
  const [port] = await once(worker, 'message');
  const waiting = [0, 1].map(() => connect(port, '127.0.0.1'));
  await Promise.all(waiting.map((socket) => once(socket, 'connect')));
  t.after(() => {
    for (const socket of waiting) socket.destroy();
    return worker.terminate();
  });
  return port;
}

test('a call does not wait for a host that is gone', async (t) => {
  const { instance, client, rest } = await rig(t);
  const url = `http://127.0.0.1:${await silentPort(t)}`;
  await rest('PUT', 'gone', { url, zone: 'home' });
  await instance('well', { zone: 'away' });
  const view = await client({ zone: 'home' }).services.discover('orders');
  assert.deepEqual(await count(1, () => view.fetch('/', { method: 'POST', body: 'x' })), { well: 1 });
  assert.equal(view.explain().instances[0]?.inFlight, 1, 'the first attempt is still connecting');
  await until(() => /left out after no connection/.test(view.explain().instances[0]?.why ?? ''));
});

for (const [status, every, zone] of [
  [503, 2],
  [503, 4],
  [429, 1],
  [404, 1],
  [503, 2, 'home'],
] as const) {
  const where = zone ? ", even alone in the caller's zone" : '';
  test(`an instance gets fewer calls if one in ${every} is an instant ${status}${where}`, async (t) => {
    const { instance, client } = await rig(t);
    let requests = 0;
    const slow: RequestListener = (_, response) => void sleep(20).then(() => response.end('ok'));
    const flaky: RequestListener = (asked, response) =>
      requests++ % every === 0 ? response.writeHead(status).end() : slow(asked, response);
    await instance('flaky', { answer: flaky, ...(zone && { zone }) });
    for (const id of ['a', 'b']) await instance(id, { answer: slow });
    const view = await client(zone && { zone }).services.discover('orders');
    const calls = zone ? 100 : 600;
    await count(calls, () => view.fetch('/'), zone ? 1 : 10);
    assert.ok(requests < calls / 5, `${requests} of ${calls} calls`);
  });
}

test('an instance is not called before the result of its first health check', async (t) => {
  const { instance, client } = await rig(t);
  const verdict = Promise.withResolvers<Health>();
  await instance('a', { health: () => verdict.promise, ttl: '1m' });
  const view = await client().services.discover('orders');
  assert.throws(() => view.pick(), { code: 'NO_INSTANCE', message: /a: its status is starting/ });
  const waiting = count(1, () => view.fetch('/'));
  await assert.rejects(view.fetch('/', { signal: AbortSignal.timeout(6_000) }), { name: 'TimeoutError' });

  verdict.resolve('passing');
  assert.deepEqual(await waiting, { a: 1 });
});
