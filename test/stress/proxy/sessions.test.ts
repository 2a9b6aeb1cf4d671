/** A session stays with the instance that has issued it, whichever caller carries its next request. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, get, type ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import type { Rules } from '@muster/contract';
import { getRules, patchRollout, putLanes, putRules, send, startRollout } from '@muster/sdk/admin';
import { listen } from '../../support/musterd-proxy.ts';
import { projectWith } from '../../support/npm.ts';
import { awaitCallers } from '../../support/routing.ts';
import { stressTest } from '../../support/stress.ts';
import { setUpStage, VERSIONS } from '../../system/proxy/stage.ts';

const stage = setUpStage();

type Fields = Record<string, string>;
type Caller = (host: string, headers: Fields) => Promise<{ body: string; headers: Record<string, unknown> }>;

const CALLERS: Caller[] = [
  ...VERSIONS.map(
    (version): Caller =>
      (host, headers) =>
        stage.call(version, host, { headers }),
  ),
  async (host, headers) => {
    const response = await stage.muster.fetch(`http://${host}/`, { headers });
    return { body: await response.text(), headers: Object.fromEntries(response.headers) };
  },
  async (host, headers) => {
    const [response] = await once(get(`http://${host}/`, { headers, agent: stage.muster.agent }), 'response');
    return { body: await text(response), headers: response.headers };
  },
];

/** The instance issues a session to a request without one. It responds with its id, and says if it does not know the session. */
async function addInstance(name: string, id: string, fields = {}) {
  const known = new Set<unknown>();
  const server = createServer(({ headers }, response) => {
    const given = headers['mcp-session-id'] ?? headers.cookie;
    const value = randomUUID();
    known.add(value).add(`my.app.sid=1; app.sid="${value}"; last=2`);
    const issued = {
      'Mcp-Session-Id': given ?? value,
      'Set-Cookie': ['other=1', `app.sid="${value}"; Path=/`],
    };
    response
      .writeHead(headers['x-fail'] ? 500 : 200, issued)
      .end(!given || known.has(given) ? id : `${id}: unknown`);
  });
  const url = `http://127.0.0.1:${(await listen(server)).port}`;
  return stage.muster.services.register({
    name,
    id,
    url,
    version: '1',
    ttl: '10m',
    shutdown: false,
    ...fields,
  });
}

async function setRules(service: string, rules: Rules): Promise<void> {
  await send(stage.muster, putRules({ service }, rules));
  await awaitCallers(stage.muster, service);
}

/** Returns the different answers that the callers get. */
async function askAll(service: string, headers: Fields): Promise<string> {
  const answers = await Promise.all(CALLERS.map((call) => call(`${service}.muster`, headers)));
  return [...new Set(answers.map(({ body }) => body))].join();
}

for (const [service, affinity] of Object.entries({
  web: { cookie: 'app.sid' },
  mcp: { header: 'mcp-session-id' },
})) {
  test(`a session in a ${Object.keys(affinity)} outlasts new instances, errors, a rollout and a drain`, async () => {
    const issuers = [await addInstance(service, 'a'), await addInstance(service, 'b')];
    await setRules(service, { routes: [], affinity });
    const sessions = await Promise.all(CALLERS.map((call) => call(`${service}.muster`, {})));
    const check = async (more = {}) => {
      await awaitCallers(stage.muster, service);
      for (const { body, headers } of sessions) {
        const cookie = `my.app.sid=1; ${/app.sid=[^;]+/.exec(String(headers['set-cookie']))}; last=2`;
        const session =
          'cookie' in affinity ? { cookie } : { 'mcp-session-id': String(headers['mcp-session-id']) };
        assert.equal(await askAll(service, { ...session, ...more }), body);
      }
    };
    await addInstance(service, 'c', { version: '2', weight: 100 });
    for (let i = 0; i < 3; i++) await check({ 'x-fail': '1' });
    await send(stage.muster, startRollout({ service }, { version: '2', steps: [90] }));
    await check();
    await send(stage.muster, patchRollout({ service }, { state: 'promoted' }));
    for (const issuer of issuers) await issuer.update({ status: 'draining' });
    await check();
    assert.equal(await askAll(service, {}), 'c');
    await setRules(service, { routes: [] });
    assert.equal((await send(stage.muster, getRules({ service }))).body.affinity, undefined);
  });
}

test('a session leads neither into a lane, nor past a condition, nor to an instance in maintenance', async () => {
  await send(stage.muster, putLanes({ allowed: true }));
  await addInstance('shop', 'stable');
  const beta = await addInstance('shop', 'beta', { version: '2' });
  await addInstance('shop', 'copy', { lane: 'alice' });
  const routes = [{ headers: { 'x-beta': '1' }, to: [{ version: '2' }] }, { to: [{ version: '1' }] }];
  await setRules('shop', { routes, affinity: { header: 'Mcp-Session-Id' } });
  const open = async (headers: Fields) => ({
    'mcp-session-id': String(
      (await stage.call('HTTP/1.1', 'shop.muster', { headers })).headers['mcp-session-id'],
    ),
  });
  for (const [id, headers] of Object.entries({
    copy: { baggage: 'muster-lane=alice' },
    beta: { 'x-beta': '1' },
  })) {
    assert.equal(await askAll('shop', { ...(await open(headers)), ...headers }), id);
    assert.equal(await askAll('shop', await open(headers)), 'stable: unknown');
    assert.equal(await askAll('shop', { ...(await open({})), ...headers }), `${id}: unknown`);
  }
  const session = await open({ 'x-beta': '1' });
  await beta.update({ status: 'maintenance' });
  await awaitCallers(stage.muster, 'shop');
  assert.equal(await askAll('shop', { ...session, 'x-beta': '1' }), 'stable: unknown');
});

test('a session leaves a version that is rolled back', async () => {
  const service = 'undone';
  await addInstance(service, 'new', { version: '2' });
  await setRules(service, { routes: [], affinity: { header: 'mcp-session-id' } });
  const { headers } = await stage.call('HTTP/1.1', 'undone.muster');
  const session = { 'mcp-session-id': String(headers['mcp-session-id']) };
  await addInstance(service, 'old');
  await send(stage.muster, startRollout({ service }, { version: '2', steps: [1] }));
  await awaitCallers(stage.muster, service);
  assert.equal(await askAll(service, session), 'new');
  await send(stage.muster, patchRollout({ service }, { state: 'rolled-back' }));
  await awaitCallers(stage.muster, service);
  assert.equal(await askAll(service, session), 'old: unknown');
});

stressTest('express-session counts the visits of each user in memory', async () => {
  const require = createRequire(`${await projectWith('express@5.3.0', 'express-session@1.19.0')}/`);
  for (const secret of 'abc') {
    const app = require('express')()
      .use(require('express-session')({ secret, resave: false, saveUninitialized: false, rolling: true }))
      .use(({ session }: { session: { visits?: number } }, response: ServerResponse) => {
        session.visits = (session.visits ?? 0) + 1;
        response.end(String(session.visits));
      });
    const url = `http://127.0.0.1:${(await listen(createServer(app))).port}`;
    await stage.muster.services.register({ name: 'visits', id: secret, url, ttl: '10m', shutdown: false });
  }
  await setRules('visits', { routes: [], affinity: { cookie: 'connect.sid' } });
  for (let user = 0; user < 10; user++) {
    let cookie = 'theme=dark';
    for (const [before, call] of [...CALLERS, ...CALLERS].entries()) {
      const { body, headers } = await call('visits.muster', { cookie });
      assert.equal(Number(body), before + 1);
      cookie = `theme=dark; ${String(headers['set-cookie']).split(';')[0]}`;
    }
  }
});

test('a key that the client has chosen has one instance, and comes back unchanged', async () => {
  for (const id of 'abc') await addInstance('carts', id);
  await setRules('carts', { routes: [], affinity: { header: 'mcp-session-id' } });
  for (const key of '12345') assert.match(await askAll('carts', { 'mcp-session-id': key }), /^.: unknown$/);
  const { headers } = await stage.call('HTTP/2', 'carts.muster', { headers: { 'mcp-session-id': '7' } });
  assert.equal(headers['mcp-session-id'], '7');
});
