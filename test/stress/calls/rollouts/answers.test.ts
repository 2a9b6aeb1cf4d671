/** Rollouts of versions that fail no call, but answer in another way. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RolloutStart } from '@muster/contract';
import { getRollout, send, startRollout } from '@muster/sdk/admin';
import { until } from '../../../support/until.ts';
import { setUpStage } from '../../../system/proxy/stage.ts';

const BODY_DELAY_MS = 200;
const stage = setUpStage();
let services = 0;

const CALLERS = {
  fetch: async (host: string) =>
    (await stage.muster.fetch(`http://${host}/cart`, { redirect: 'manual' })).text(),
  async agent(host: string) {
    const [response] = await once(get(`http://${host}/cart`, { agent: stage.muster.agent }), 'response');
    return text(response);
  },
  proxy: (host: string) => stage.call('HTTP/1.1', host, { path: '/cart' }),
};

const ANSWERS = {
  302(_, response) {
    response.writeHead(302, { location: '/login' }).write('moved');
    setTimeout(() => response.end(), BODY_DELAY_MS);
  },
  HTML: (_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end('<p>'),
  'an empty body': (_, response) => response.writeHead(200).end(),
} satisfies Record<string, RequestListener>;

/** Starts both versions and a rollout, and calls until that has ended. */
async function rollOut(
  t: TestContext,
  call: (host: string) => Promise<unknown>,
  answer: RequestListener,
  start: Partial<RolloutStart> = {},
) {
  const service = `shop-${++services}`;
  const versions: Record<string, RequestListener> = { 1: (_, response) => response.end('[]'), 2: answer };
  for (const [version, listener] of Object.entries(versions)) {
    const server = createServer({ keepAliveTimeout: 0 }, listener).listen(0, '127.0.0.1');
    t.after(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    await stage.muster.services.register({ name: service, version, url, ttl: '10m', shutdown: false });
  }

  await send(stage.muster, startRollout({ service }, { version: '2', steps: [50], every: '1s', ...start }));
  return until(async () => {
    await Promise.all([sleep(200), ...Array.from({ length: 12 }, () => call(`${service}.muster`))]);
    const { body } = await send(stage.muster, getRollout({ service }));
    assert.notEqual(body.state, 'running', body.reason);
    return body;
  });
}

describe('a version', { concurrency: true }, () => {
  for (const [caller, call] of Object.entries(CALLERS)) {
    for (const [name, answer] of Object.entries(ANSWERS))
      test(`that answers with ${name} is rolled back (${caller})`, async (t) => {
        const { state, reason } = await rollOut(t, call, answer);
        assert.match(
          reason,
          new RegExp(`^2 answers differently: GET /cart .* got ${name} .* --accept 'GET /cart'$`),
        );
        assert.equal(state, 'rolled-back');
      });

    test(`whose change is accepted is promoted, and its latency includes the body (${caller})`, async (t) => {
      const { state, reason, canary } = await rollOut(t, call, ANSWERS[302], { accept: ['GET /cart'] });
      assert.equal(state, 'promoted', reason);
      assert.ok(Number(canary?.p50Ms) > BODY_DELAY_MS / 2, reason);
    });
  }

  test('cannot have a change accepted that names no operation', async () => {
    const start = startRollout({ service: 'shop' }, { version: '2', accept: ['cart'] });
    await assert.rejects(send(stage.muster, start), /operations such as "GET \/orders\/\{id\}"/);
  });
});
