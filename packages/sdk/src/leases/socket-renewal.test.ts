import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { Problem } from '@muster/contract';
import { FakeTransport, settle } from '../../test/fake-transport.ts';
import { createClient } from '../client.ts';
import { SILENT_LOGGER } from '../core/events.ts';

const id = '0000000000000001';
const RENEWED = { t: 'renewed', results: [{ id, ttl: 15 }] } as const;
const problem = (status: number) => ({ status, retryable: status >= 500 }) as Problem;

/** A client whose instance has a ttl of 15 s, and whose socket is at the member `a`. Its first renewal has just left. */
async function setup(limits: { leases?: number } = { leases: 64 }, ttl = 15) {
  const clock = new ManualClock();
  const transport = new FakeTransport();
  const server = { token: 'first', isHttpSilent: false };
  const overHttp: string[] = [];
  transport.respond = ({ url, headers }) => {
    if (url.endsWith('/login')) return { status: 200, body: { token: server.token } };
    if (headers.authorization !== `Bearer ${server.token}`) return { status: 401 };
    if (!url.endsWith('/keepalive')) return { status: 201, body: { modRevision: 1, ttl } };
    overHttp.push(new URL(url).hostname);
    return server.isHttpSilent ? new Promise(() => {}) : { status: 200, body: RENEWED };
  };
  const { client } = createClient(
    {
      endpoints: 'a:1,b:1',
      logger: SILENT_LOGGER,
      allowCleartextPassword: true,
      auth: { name: 'n', password: 'p' },
    },
    {
      clock,
      transport,
      prng: new Prng(1),
      randomId: () => 1n,
      defaultEndpoints: () => '',
      explain: () => ({ cause: '', remedy: '' }),
    },
  );
  const pass = async (ms: number) => {
    await settle();
    for (let at = 0; at < ms; at += 50) {
      clock.advance(50);
      await settle();
    }
  };
  const registering = client.services.register({ name: 'orders', url: 'http://o:1' });
  await pass(50);
  const states: string[] = [];
  (await registering).on('state', ({ state }) => states.push(state));
  const { socket } = transport;
  socket.welcome('e1', 1, limits);
  await pass((ttl * 1000) / 3 - 50);
  const sent = (t: string) => socket.sent.filter((frame) => frame.t === t);
  return { client, transport, socket, server, overHttp, states, pass, sent };
}

test('renewals travel on the socket, each at a fixed time after the last answer', async () => {
  const { socket, overHttp, states, pass, sent } = await setup();
  for (const [i, heldMs] of [0, 100, 250, 50].entries()) {
    assert.deepEqual(sent('renew').slice(i), [{ t: 'renew', ids: [id], lingerMs: 250 }]);
    await pass(heldMs);
    socket.say(RENEWED);
    await pass(4700);
    assert.equal(sent('renew').length, i + 1);
    await pass(50);
  }
  assert.deepEqual([overHttp, states, sent('auth').length], [[], [], 1]);
});

test('a server that does not announce renewals gets them over HTTP', async () => {
  const { overHttp, pass, sent } = await setup({});
  await pass(100);
  assert.deepEqual([overHttp, sent('renew')], [['a'], []]);
});

test('a silent socket delays one renewal, which then goes to another member', async () => {
  const { overHttp, states, pass, sent } = await setup();
  await pass(1600);
  assert.deepEqual(overHttp, ['b']);
  await pass(20_000);
  assert.deepEqual([states, sent('renew').length], [[], 1]);
});

test('a late answer on the socket counts if HTTP is slower still', async () => {
  const { socket, server, states, pass } = await setup();
  server.isHttpSilent = true;
  await pass(9500);
  socket.say(RENEWED);
  await pass(2000);
  assert.deepEqual(states, []);
});

test('after a member without a leader, another member is asked at once', async () => {
  const { socket, overHttp, states, pass } = await setup();
  socket.say({ t: 'renewed', results: [{ id, ttl: 0, problem: problem(503) }] });
  await pass(100);
  assert.deepEqual([overHttp, states], [['b'], []]);
});

test('after a broken socket the renewal waits for the next one, unless that hangs', async () => {
  for (const hangs of [false, true]) {
    const { transport, socket, overHttp, states, pass } = await setup();
    socket.lose();
    await pass(100);
    if (!hangs) transport.socket.welcome('e1', 1, { leases: 64 });
    await pass(1000);
    assert.deepEqual([overHttp, transport.socket.sent.some(({ t }) => t === 'renew')], [[], !hangs]);
    if (!hangs) transport.socket.say(RENEWED);
    await pass(1000);
    assert.deepEqual([overHttp.length, states], [hangs ? 1 : 0, []]);
  }
});

test('an outage of three ttls costs no request, and one renewal ends it without a write', async () => {
  const { transport, socket, states, pass } = await setup();
  const requests = transport.requests.length;
  socket.lose();
  for (let refused = socket, atMs = 0; atMs < 45_000 || refused === transport.socket; atMs += 50) {
    if (refused !== transport.socket) (refused = transport.socket).refuse();
    await pass(50);
  }
  assert.deepEqual(states, ['lost']);
  transport.socket.welcome('e1', 1, { leases: 64 });
  await pass(50);
  assert.deepEqual(transport.socket.sent.find((frame) => frame.t === 'renew')?.ids, [id]);
  transport.socket.say(RENEWED);
  await pass(50);
  assert.deepEqual([states, transport.requests.length], [['lost', 'registered'], requests]);
});

test('after an outage, a member that hangs is tried only once, and a short lease does not wait for it', async () => {
  for (const ttl of [15, 3]) {
    const { transport, socket, overHttp, pass } = await setup({ leases: 64 }, ttl);
    socket.lose();
    for (let refusals = 0, refused = socket; refusals < 6 || refused === transport.socket; await pass(50)) {
      if (refused !== transport.socket && refusals++ < 6) (refused = transport.socket).refuse();
    }
    const hanging = transport.socket;
    await pass(1100);
    const other = hanging.endpoint.includes('a:') ? 'b' : 'a';
    assert.deepEqual(overHttp, ttl === 3 ? [other] : []);
    await pass(4100);
    assert.equal(transport.socket.endpoint, `http://${other}:1`);
  }
});

test('a lease that is lost at its deadline has the client try every second', async () => {
  const { client, transport, socket, pass } = await setup();
  socket.say(RENEWED);
  transport.respond = () => ({ status: 201, body: { id: '0000000000000002', ttl: 15, grantedTtl: 15 } });
  const granting = client.leases.grant('15s');
  await pass(50);
  await granting;
  socket.lose();
  const triedAtMs: number[] = [];
  for (let refused = socket, atMs = 0; atMs < 14_000; atMs += 50) {
    if (refused !== transport.socket && triedAtMs.push(atMs)) (refused = transport.socket).refuse();
    await pass(50);
  }
  const late = triedAtMs.filter((atMs) => atMs > 6000);
  assert.ok(late.length >= 7, String(triedAtMs));
});

test('an expired token is replaced, and the socket gets the new one before its next renewal', async () => {
  const { socket, server, overHttp, states, pass } = await setup();
  server.token = 'second';
  socket.say({ t: 'renewed', results: [], problem: problem(401) });
  await pass(5000);
  assert.deepEqual([overHttp, states], [['a'], []]);
  assert.deepEqual(socket.sent.at(-2), { t: 'auth', token: 'second' });
  assert.equal(socket.sent.at(-1)?.t, 'renew');
});

test('an instance that hears of its expiry from its watch and from its renewal comes back with one write', async () => {
  for (const apartMs of [0, 100]) {
    const { transport, socket, states, pass, sent } = await setup();
    const [requests, { id: sub }] = [transport.requests.length, sent('sub')[0] as { id: string }];
    await pass(50);
    transport.respond = () => ({ status: 201, body: { modRevision: 3, ttl: 15 } });
    socket.say({ t: 'subd', id: sub, mode: 'snapshot', rev: 2 });
    socket.say({ t: 'snap', id: sub, rev: 2, items: [], more: false });
    await pass(apartMs);
    socket.say({ t: 'renewed', results: [{ id, ttl: 0 }] });
    await pass(1000);
    assert.deepEqual([states, transport.requests.length - requests], [['lost', 'registered'], 1]);
  }
});

test('an instance whose lease the socket reports as gone registers again', async () => {
  const { socket, states, pass } = await setup();
  socket.say({ t: 'renewed', results: [{ id, ttl: 0 }] });
  await pass(100);
  assert.deepEqual(states, ['lost', 'registered']);
});
