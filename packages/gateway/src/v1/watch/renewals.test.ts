import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { GOOD, READER, tokenApi } from '../../../test/token-api.ts';
import { json, putJson, serveV1, type TestOptions, Watcher } from '../../../test/v1-harness.ts';

/** A server with the lease 1, whose timers wait for the test. */
async function serve(t: TestContext, options: TestOptions = {}) {
  const clock = new ManualClock();
  clock.defer = (run) => void setImmediate(run);
  const server = await serveV1({ clock, ...options });
  t.after(() => server.stop());
  await server.api.leaseGrant({ id: 1n, ttlSeconds: 600 });
  const renewals = t.mock.method(server.api, 'leaseKeepAlive').mock;
  /** Resolves when the server has read the renewal of a new client. */
  const renew = async (lingerMs: number): Promise<Watcher> => {
    const watcher = await Watcher.open(server.port);
    watcher.send({ t: 'renew', ids: ['1'], lingerMs });
    watcher.ws.ping();
    await once(watcher.ws, 'pong');
    return watcher;
  };
  return { ...server, clock, renewals, renew };
}

test('a renewal on a socket is permitted, answered and counted as over HTTP', async (t) => {
  const take = t.mock.fn((_caller: object) => undefined as never);
  const { port, ask } = await serve(t, { wrap: tokenApi, deps: { rate: { take } } });
  const watcher = await Watcher.open(port, [`bearer.${GOOD}`]);
  const ids = ['1', '2'];
  const outcomes = [];
  for (const token of [READER, 'expired.3', GOOD]) {
    watcher.send({ t: 'auth', token });
    watcher.send({ t: 'renew', ids });
    const { results, problem } = await watcher.next('renewed');
    assert.deepEqual(take.mock.calls.at(-1)?.arguments[0], { address: '127.0.0.1', token });
    const http = await json(ask('/v1/leases/keepalive', putJson({ ids }, 'POST', { authorization: token })));
    assert.deepEqual([results, problem?.code], [http.results ?? [], http.code]);
    outcomes.push(problem?.status ?? results.map((result) => result.problem?.status ?? result.ttl));
  }
  assert.deepEqual(outcomes, [[403, 403], 401, [600, 0]]);
});

test('renewals start together, when the least patient is due or the batch is full', async (t) => {
  const { clock, renewals, renew } = await serve(t);
  await (await renew(250)).next('renewed');
  const waiting = [await renew(250), await renew(30), await renew(100)];
  clock.advance(29);
  assert.equal(renewals.callCount(), 1);
  clock.advance(1);
  assert.equal(renewals.callCount(), 4);
  for (const watcher of waiting) await watcher.next('renewed');
  const patient = await renew(3_600_000);
  clock.advance(250);
  await patient.next('renewed');
  const full = await Promise.all(Array.from({ length: 128 }, () => renew(250)));
  for (const watcher of full) await watcher.next('renewed');
});

test('a socket has one renewal at a time, which is dropped when it closes', async (t) => {
  const { clock, renewals, renew } = await serve(t);
  await renew(0);
  const watcher = await renew(250);
  watcher.send({ t: 'renew', ids: ['1'] });
  assert.equal((await watcher.closed).code, 4400);
  clock.advance(250);
  assert.equal(renewals.callCount(), 1);
});

test('a client that renews gets its bookmarks with the answers, and no pings', async (t) => {
  const { port, ask, clock } = await serve(t);
  const watcher = await Watcher.open(port);
  const pinged = t.mock.fn();
  watcher.ws.on('ping', pinged);
  watcher.send({ t: 'sub', id: 'a', sel: { kv: { key: 'quiet' } } });
  const { rev } = await watcher.next('subd');
  for (let i = 1; i <= 8; i++) {
    await ask('/v1/kv/other', { method: 'PUT', body: 'x' });
    clock.advance(5000);
    watcher.send({ t: 'renew', ids: ['1'] });
    await watcher.next('renewed');
    if (i % 2 === 0) assert.equal((await watcher.next('bm')).rev, rev + i);
  }
  assert.equal(pinged.mock.callCount(), 0);
});
