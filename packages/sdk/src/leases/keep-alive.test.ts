import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { FakeTransport, settle } from '../../test/fake-transport.ts';
import { SILENT_LOGGER } from '../core/events.ts';
import { Endpoints } from '../transport/endpoints.ts';
import { RestClient } from '../transport/rest-client.ts';
import { TransportError } from '../transport/transport.ts';
import { KeepAliveManager } from './keep-alive.ts';
import { LeaseSession, type LossReason } from './lease-session.ts';

function setup(urls: readonly string[] = ['a:1', 'b:1']) {
  const clock = new ManualClock();
  const prng = new Prng(1);
  const transport = new FakeTransport();
  const endpoints = new Endpoints(urls, clock, prng);
  const restClient = new RestClient({ endpoints, transport, clock, prng, headers: {} });
  const keepAlive = new KeepAliveManager({ restClient, clock, prng, logger: SILENT_LOGGER });
  const ttls = new Map<string, number>();
  const lost = new Map<string, LossReason>();
  const renewals: string[][] = [];
  transport.respond = (request) => {
    const { ids } = JSON.parse(String(request.body)) as { ids: string[] };
    renewals.push(ids);
    return { status: 200, body: { results: ids.map((id) => ({ id, ttl: ttls.get(id) ?? 0 })) } };
  };
  const add = (id: string, ttlSeconds: number) => {
    ttls.set(id, ttlSeconds);
    const session = new LeaseSession(ttlSeconds * 1000, clock.nowMs());
    keepAlive.add({ id, session, onLost: (reason) => lost.set(id, reason) });
    return session;
  };
  /** Advances time in small steps, so that responses arrive in between. */
  const pass = async (ms: number) => {
    for (let at = 0; at < ms; at += 100) {
      clock.advance(100);
      await settle();
    }
  };
  return { clock, transport, keepAlive, ttls, lost, renewals, add, pass };
}

test('leases are renewed together at a third of their time and never lost while that works', async () => {
  const { add, pass, lost, renewals } = setup();
  for (let i = 0; i < 20; i++) add(`l${i}`, 15);
  await pass(60_000);
  assert.equal(lost.size, 0);
  assert(renewals.length >= 11 && renewals.length <= 13, `${renewals.length} requests in a minute`);
  assert(renewals.every((ids) => ids.length === 20));
});

test('leases with different starts fall into step', async () => {
  const { add, pass, renewals } = setup();
  for (let i = 0; i < 5; i++) {
    add(`l${i}`, 15);
    await pass(700);
  }
  await pass(60_000);
  assert.equal(renewals.at(-1)?.length, 5);
});

test('a lease that the server does not have is lost at once, the others are not', async () => {
  const { add, pass, lost, ttls } = setup();
  add('a', 15);
  add('b', 15);
  ttls.set('a', 0);
  await pass(6_000);
  assert.deepEqual([...lost], [['a', 'expired']]);
});

test('without an answer a lease is lost its ttl after the last confirmed renewal was sent, not later', async () => {
  const { add, pass, lost, transport, clock } = setup();
  const session = add('a', 6);
  await pass(2_500);
  const { deadlineMs } = session;
  transport.respond = () => Promise.reject(new TransportError('reset', true));
  await pass(deadlineMs - clock.nowMs() - 100);
  assert.equal(lost.size, 0);
  await pass(200);
  assert.deepEqual([...lost], [['a', 'unconfirmed']]);
});

test('a failed renewal is tried again soon, so that short trouble costs nothing', async () => {
  const { add, pass, lost, transport } = setup();
  add('a', 6);
  const { respond } = transport;
  transport.respond = () => Promise.reject(new TransportError('reset', true));
  await pass(5_000);
  transport.respond = respond;
  await pass(30_000);
  assert.equal(lost.size, 0);
});

test('members that take connections and never answer cost no lease while one is left that does', async () => {
  const { add, pass, lost, transport } = setup(['a:1', 'b:1', 'c:1', 'd:1', 'e:1']);
  const { respond } = transport;
  transport.respond = (request) =>
    request.url.startsWith('http://d:') ? respond(request) : new Promise<never>(() => {});
  add('a', 5);
  await pass(60_000);
  assert.equal(lost.size, 0);
});

test('a cluster that takes almost as long as the lease lasts costs no lease', async () => {
  const { add, pass, lost, transport, clock } = setup();
  const { respond } = transport;
  transport.respond = async (request) => {
    const answer = await respond(request);
    await new Promise<void>((resolve) => clock.schedule(3_000, resolve));
    return answer;
  };
  add('a', 5);
  await pass(60_000);
  assert.equal(lost.size, 0);
});

test('a short lease does not wait for the answer about a long one', async () => {
  const { add, pass, lost, transport } = setup();
  const { respond } = transport;
  transport.respond = (request) =>
    String(request.body).includes('long') ? new Promise<never>(() => {}) : respond(request);
  add('long', 60);
  await pass(21_000);
  add('short', 2);
  await pass(10_000);
  assert.equal(lost.size, 0);
});

test('a process that stood still for longer than the ttl assumes the loss as soon as it wakes', async () => {
  const { add, lost, clock } = setup();
  add('a', 6);
  // The event loop is blocked for a long time, so the timer fires late.
  const { nowMs } = clock;
  let stalled = 0;
  clock.nowMs = () => nowMs.call(clock) + stalled;
  stalled = 10_000;
  clock.advance(2_000);
  assert.deepEqual([...lost], [['a', 'stalled']]);
});

test('a machine that slept is noticed by its wall clock, for monotonic time stood still', async () => {
  const { add, lost, clock } = setup();
  add('a', 6);
  const { wallMs } = clock;
  clock.wallMs = () => wallMs.call(clock) + 3_600_000;
  clock.advance(2_000);
  assert.deepEqual([...lost], [['a', 'stalled']]);
});

test('an answer to an old request does not move a deadline back', () => {
  const session = new LeaseSession(10_000, 0);
  session.confirmed(5_000, 10_000);
  session.confirmed(3_000, 10_000);
  assert.equal(session.deadlineMs, 15_000);
  assert.equal(session.lose('expired'), true);
  session.confirmed(9_000, 10_000);
  assert.equal(session.lose('revoked'), false);
  assert.equal(session.lost, 'expired');
});

test('adding or removing a lease looks at no other lease', (t) => {
  const { add, keepAlive } = setup();
  const renewAtMs = t.mock.getter(add('first', 15), 'renewAtMs');

  for (let i = 0; i < 100; i++) add(`l${i}`, 15);
  for (let i = 0; i < 100; i++) keepAlive.remove(`l${i}`);
  assert.equal(renewAtMs.mock.callCount(), 0);
});

test('a short lease is renewed in time beside a long one, also after the first has gone', async () => {
  const { add, keepAlive, pass, lost, renewals } = setup();
  add('long', 600);
  add('gone', 3);
  add('short', 6);
  keepAlive.remove('gone');

  await pass(10_000);
  assert.equal(lost.size, 0);
  assert.deepEqual(new Set(renewals.flat()), new Set(['short']));
});
