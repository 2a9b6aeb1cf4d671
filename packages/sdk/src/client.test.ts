import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type Answer, FakeTransport, settle } from '../test/fake-transport.ts';
import { STREAM_LIMIT } from './browser/network-errors.ts';
import { type ConnectOptions, createClient } from './client.ts';
import { SILENT_LOGGER } from './core/events.ts';
import { explainFailure } from './node/transport/network-errors.ts';
import type { Connection } from './transport/connection.ts';
import { TransportError } from './transport/transport.ts';

const ENDPOINTS = ['http://a:1', 'http://b:1', 'http://c:1'];
const silence = () => Promise.withResolvers<Answer>().promise;

function setup(
  options: ConnectOptions = {},
  supervise?: (connection: Connection) => () => void,
  streamLimit?: string,
) {
  const clock = new ManualClock();
  const transport = new FakeTransport();
  let ids = 0n;
  const { client } = createClient(
    { endpoints: ENDPOINTS, allowCleartextPassword: true, ...options },
    {
      clock,
      transport,
      prng: new Prng(3),
      randomId: () => ++ids,
      defaultEndpoints: () => '',
      explain: explainFailure,
      ...(supervise && { supervise }),
      ...(streamLimit && { streamLimit }),
    },
  );
  /** Responds like a healthy registry. */
  const serve = ({ method, url, body }: FakeTransport['requests'][number]): Answer => {
    if (url.endsWith('/login')) return { status: 200, body: { token: 't' } };
    if (method === 'DELETE') return { status: 204 };
    if (method === 'GET') return { status: 404 };
    const { leaseId } = JSON.parse(String(body));
    return { status: 201, body: { leaseId, modRevision: 2, revision: 2, ttl: 15 } };
  };
  transport.respond = serve;
  /** Advances the clock until `promise` settles, and returns the elapsed milliseconds. */
  const time = async (promise: Promise<unknown>): Promise<number> => {
    const sinceMs = clock.nowMs();
    let done = false;
    const end = () => {
      done = true;
    };
    promise.then(end, end);
    for (await settle(); !done; await settle()) clock.advance(50);
    return clock.nowMs() - sinceMs;
  };
  const register = async () => {
    const registration = await client.services.register({ name: 'orders', url: 'http://a/' });
    const events: string[] = [];
    registration.on('state', ({ state, cause }) => events.push(`${state}: ${cause}`));
    return events;
  };
  const pass = async (ms: number) => {
    for (let at = 0; at < ms; at += 100) {
      clock.advance(100);
      await settle();
    }
  };
  return { clock, transport, client, serve, time, register, pass };
}

test('closing takes three seconds at most when the registry never answers, and says what becomes of the registration', async () => {
  const { transport, client, time, register } = setup();
  const events = await register();
  transport.respond = silence;
  const tookMs = await time(client.close());
  assert(tookMs > 1_000 && tookMs <= 3_000, `${tookMs} ms`);
  assert.equal(events.length, 1);
  assert.match(events[0] ?? '', /^gone: not deregistered, its lease will end it after 15 s: no answer from/);
});

test('closing takes three seconds at most when the login is not answered either', async () => {
  const { transport, client, time, register } = setup({ auth: { name: 'n', password: 'p' } });
  await register();
  transport.respond = ({ url }) => (url.endsWith('/login') ? silence() : { status: 401 });
  const tookMs = await time(client.close());
  assert(tookMs > 1_000 && tookMs <= 3_000, `${tookMs} ms`);
});

test('closing deregisters at once where the registry answers, and past a member that does not', async () => {
  const all = setup();
  const events = await all.register();
  assert.equal(await all.time(all.client.close()), 0);
  assert.deepEqual(events, ['draining: confirmed by the registry', 'gone: deregistered']);

  const some = setup();
  const past = await some.register();
  const frozen = new URL(some.transport.requests.at(-1)?.url ?? '').origin;
  some.transport.respond = (request) => (request.url.startsWith(frozen) ? silence() : some.serve(request));
  const tookMs = await some.time(some.client.close());
  assert(tookMs < 8_000, `${tookMs} ms`);
  assert.deepEqual(past, ['draining: confirmed by the registry', 'gone: deregistered']);
});

/** Creates a client whose only member refuses connections, and records its log. */
function setupRefused(options: ConnectOptions = {}) {
  const lines: string[] = [];
  const log = (line: string) => lines.push(line.replace(/^Muster: /, ''));
  const made = setup({ endpoints: 'http://a:1', logger: { info: log, warn: log }, ...options });
  const refusal = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
  const refuse = () => Promise.reject(new TransportError(refusal.message, false, refusal));
  made.transport.respond = refuse;
  const losing = made.transport.openSocket;
  made.transport.openSocket = (...how) => {
    const socket = losing.apply(made.transport, how);
    queueMicrotask(() => made.transport.respond === refuse && made.transport.socket.lose());
    return socket;
  };
  return { ...made, lines };
}

test('a call that waits says for whom and why after three seconds, once a minute, and when it is over', async () => {
  const { client, transport, pass, lines, serve } = setupRefused();
  const refuse = transport.respond;
  const view = client.services.discover('orders');
  await pass(2_900);
  assert.deepEqual(lines, []);
  await pass(200);
  const why = 'http://a:1 refuses connections: nothing listens there (ECONNREFUSED)';
  const mend =
    'Start a registry there, such as `npx --no-install musterd`, or point MUSTER_ENDPOINTS at a running one (in code: `endpoints`).';
  assert.deepEqual(lines, [`discover("orders") has been waiting for 3 s: ${why}. ${mend}`]);
  const questions = transport.requests.filter(({ url }) => url.endsWith('/version'));
  assert.equal(questions.length, 1, 'one question for a warning, however often sockets are tried');
  client.watch('app/').ready.catch(() => {});
  await pass(59_800);
  assert.equal(lines.length, 1);
  await pass(200);
  assert.deepEqual(lines.slice(1), [
    `discover("orders") (and 1 more) has been waiting for 63 s: ${why}. ${mend}`,
  ]);

  transport.respond = serve;
  await pass(5_000);
  const { socket } = transport;
  socket.welcome();
  for (const { id } of socket.subs) {
    socket.say({ t: 'subd', id, mode: 'snapshot', rev: 1 });
    socket.say({ t: 'snap', id, rev: 1, items: [], more: false });
  }
  await view;
  assert.equal(lines.length, 3);
  assert.match(lines[2] ?? '', / was answered after 6\d s$/);

  transport.respond = refuse;
  socket.lose();
  await pass(63_100);
  const lost = 'the socket of watches and views';
  assert.match(lines[3] ?? '', new RegExp(`^${lost} has been waiting for \\d+ s: ${why.slice(0, 30)}`));
  transport.respond = serve;
  await pass(5_000);
  transport.socket.welcome();
  await pass(100);
  assert.match(lines[4] ?? '', new RegExp(`^${lost} was answered after 6\\d s$`));
  assert.equal(lines.length, 5);
  await client.close();
});

test('the watch and a change of a registration, and a view of the cluster say that they wait, too', async () => {
  const { client, pass, lines, transport, serve } = setupRefused();
  const refuse = transport.respond;
  transport.respond = serve;
  const what = { name: 'orders', id: 'o1', url: 'http://a/' } as const;
  const registration = await client.services.register(what);
  transport.respond = refuse;
  registration.update({ weight: 2 }).catch(() => {});
  client.cluster();
  await pass(3_100);
  assert.match(
    lines.join(),
    /the watch of register\("orders"\) \(and 2 more\) has been waiting for 3 s: http:\/\/a:1 refuses/,
  );
  const closed = client.close();
  await pass(5_000);
  await closed;
});

test('a registration that is given up ends its call at once', async () => {
  const { client, transport, time, pass } = setup();
  transport.respond = silence;
  const giveUp = new AbortController();
  const { signal } = giveUp;
  const registered = client.services.register({ name: 'orders', url: 'http://a/', signal });
  await pass(1_000);
  giveUp.abort();
  assert.equal(await time(registered), 0);
  await assert.rejects(registered, { code: 'ABORTED' });
  await time(client.close());
  assert.equal(transport.requests.at(-1)?.method, 'DELETE');
});

test('closing cuts short what a registration waits for while it drains', async () => {
  const { client, time, pass } = setup();
  const registration = await client.services.register({ name: 'o', url: 'http://a/' });
  const seen: string[] = [];
  const drained = registration.drain(async (cut) => {
    seen.push(registration.state);
    await new Promise((resolve) => cut.addEventListener('abort', resolve));
  });
  await pass(10_000);
  assert.deepEqual([seen, registration.state], [['draining'], 'draining']);
  assert.equal(await time(client.close()), 0);
  await drained;
  assert.equal(registration.state, 'gone');
});

test('nothing is said of what is answered in time, given up, or closed', async () => {
  const { client, pass, lines, transport, serve } = setupRefused();
  const giveUp = new AbortController();
  const given = client.services.discover('orders', { signal: giveUp.signal });
  await pass(1_000);
  giveUp.abort();
  await assert.rejects(given, { code: 'ABORTED' });
  await pass(10_000);
  transport.respond = serve;
  const closing = (await client.services.register({ name: 'orders', url: 'http://a/' })).close();
  await pass(10_000);
  await closing;
  client.watch('app/').ready.catch(() => {});
  await pass(2_900);
  const closed = client.close();
  await pass(120_000);
  await closed;
  assert.deepEqual(
    lines.filter((line) => line.includes('waiting')),
    [],
  );
});

test('a page that nobody sees blames no member for what waits', async () => {
  const lines: string[] = [];
  const logger = { info() {}, warn: (line: string) => lines.push(line) };
  const { client, transport, pass } = setup({ logger }, (connection) => {
    connection.pause();
    return () => {};
  });
  client.watch('app/').ready.catch(() => {});
  await pass(3_000);
  assert.equal(transport.requests.length, 0);
  assert.match(lines.join(), /is not contacted while the page is hidden/);
  await client.close();
});

test('without a logger a wait is said on standard error', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const { client, pass, transport } = setup();
  transport.respond = silence;
  const registered = client.services.register({ name: 'orders', url: 'http://a/' });
  registered.catch(() => {});
  await pass(4_100);
  assert.equal(warn.mock.callCount(), 1);
  assert.match(
    String(warn.mock.calls[0]?.arguments[0]),
    /^Muster: register\("orders"\) has been waiting for 4 s/,
  );
  const closed = client.close();
  await pass(5_000);
  await closed;
});

test('an instance that drains while its registration is lost comes back as draining', async () => {
  const { transport, client, serve, pass, time } = setup();
  const registration = await client.services.register({ name: 'orders', url: 'http://a/' });
  transport.respond = () => Promise.reject(new TransportError('refused', false));
  await pass(16_000);
  assert.equal(registration.state, 'lost');
  const finished = Promise.withResolvers<void>();
  const drained = registration.drain(() => finished.promise);
  transport.respond = serve;
  await pass(3_000);
  assert.equal(registration.state, 'draining');
  finished.resolve();
  await time(drained);
});

test('a drain is announced past a frozen member, and the put that it holds cannot bring the instance back', async () => {
  const { clock, transport, client, serve, time, register } = setup();
  const events = await register();
  const deletedAtMs: number[] = [];
  transport.respond = (request) => {
    if (request.url.startsWith('http://a:1')) return silence();
    if (request.method === 'DELETE') deletedAtMs.push(clock.nowMs());
    return serve(request);
  };
  await time(client.close());
  assert.deepEqual(events, ['draining: confirmed by the registry', 'gone: deregistered']);
  assert.deepEqual(deletedAtMs, [500, 3_500]);
});

test('a short lease is not used up by a frozen member before it is granted', async () => {
  const { transport, client, time, pass } = setup();
  transport.respond = ({ url }) =>
    url.startsWith('http://a:1') ? silence() : { status: 200, body: { grantedTtl: 2, results: [] } };
  const granted = client.leases.grant('2s');
  await time(granted);
  await pass(100);
  assert.equal((await granted).signal.aborted, false);
});

/** Opens a watch at the first endpoint, whose upgrades fail, so that the watch runs on an event stream. */
async function onEventStreams({ client, transport }: ReturnType<typeof setup>) {
  transport.respond = () => ({ status: 200, body: { epoch: 'e1', revision: 7 } });
  const watch = client.watch('app/', { snapshot: false });
  for (let i = 0; i < 2; i++) {
    transport.socket.lose();
    await settle();
  }
  const [stream] = transport.streams;
  assert.ok(stream);
  stream.event('subscribed', { mode: 'resume', rev: 7 });
  await watch.ready;
  return { watch, stream };
}

test('a watch on an event stream returns to a WebSocket once one works, and misses nothing', async () => {
  const parts = setup({ logger: SILENT_LOGGER });
  const { client, transport, pass } = parts;
  const { watch, stream } = await onEventStreams(parts);
  const put = (rev: number) => {
    const entry = { key: 'app/a', value: '', createRevision: 8, modRevision: rev, version: rev - 7 };
    return { rev, events: [{ type: 'put' as const, entry }] };
  };
  const seen: number[] = [];
  const reading = (async () => {
    for await (const change of watch) if (change.type === 'put') seen.push(change.entry.modRevision);
  })();

  await pass(2_000);
  assert.equal(transport.sockets.length, 3, 'a WebSocket is tried again');
  transport.socket.lose();
  await pass(4_000);
  const unanswered = transport.socket;
  await pass(8_000);
  assert.deepEqual([transport.sockets.length, unanswered.closed, stream.signal.aborted], [5, 1000, false]);

  const probe = transport.socket;
  probe.open();
  stream.event('change', put(8));
  await pass(100);
  const { socket } = transport;
  socket.welcome('e1', 9);
  const [sub] = socket.subs;
  assert.deepEqual([socket.endpoint, sub?.from], ['http://a:1', 'e1.8']);
  assert.deepEqual([probe.closed, stream.signal.aborted], [1000, true]);
  socket.say({ t: 'subd', id: String(sub?.id), mode: 'resume', rev: 8 });
  socket.say({ t: 'ev', id: String(sub?.id), ...put(9) });
  await pass(17_000);
  assert.deepEqual([seen, client.status().state, transport.sockets.length], [[8, 9], 'open', 6]);
  await watch.close();
  await reading;
  await client.close();
});

test('in a browser, the warnings say that event streams can block calls, and how to get rid of them', async () => {
  for (const limit of [STREAM_LIMIT, undefined]) {
    const lines: string[] = [];
    const parts = setup({ logger: { info() {}, warn: (line) => lines.push(line) } }, undefined, limit);
    await onEventStreams(parts);
    parts.transport.respond = silence;
    parts.client.services.discover('orders').catch(() => {});
    await parts.pass(4_100);
    assert.match(lines.join('\n'), /refuses WebSockets.*\n.*does not answer within 1 s.*may be frozen/);
    const named = /six event streams block all calls and renewals\. A proxy must forward upgrades/;
    for (const line of lines) assert.equal(named.test(line), limit !== undefined, line);
    await parts.client.close();
  }
});

const DENIED = {
  type: '',
  title: 'denied',
  status: 403,
  code: 'PERMISSION_DENIED',
  grpcCode: 7,
  retryable: false,
};

test('a view that stays outdated on an open socket warns once, since calls by name do not show it', async () => {
  const warnings: string[] = [];
  const { client, transport, clock } = setup({ logger: { info() {}, warn: (text) => warnings.push(text) } });
  const discovered = client.services.discover('orders');
  await settle();
  const id = () => transport.socket.subs.at(-1)?.id ?? '';
  transport.socket.welcome();
  transport.socket.say({ t: 'subd', id: id(), mode: 'snapshot', rev: 1 });
  transport.socket.say({ t: 'snap', id: id(), rev: 1, items: [], more: false });
  await discovered;
  transport.socket.say({ t: 'end', id: id(), problem: DENIED });
  clock.advance(8000);
  assert.deepEqual(warnings, [
    'Muster: the instances of orders are not up to date, so calls may go to former ones: denied',
  ]);
  await client.close();
});

test("a client logs in once authentication is on, although a gateway runs its calls as the gateway's user", async () => {
  const { client, transport, clock, time } = setup({ auth: { name: 'ann', password: 'x' } });
  let isOn = false;
  transport.respond = ({ url, headers }) => {
    if (url.endsWith('/login'))
      return isOn
        ? { status: 200, body: { token: 't' } }
        : { status: 400, body: { code: 'AUTH_NOT_ENABLED' } };
    return isOn && !headers.authorization
      ? { status: 403, body: DENIED }
      : { status: 200, body: { modRevision: 9 } };
  };
  const watch = client.watch('a');
  await time(client.kv.put('a', '1'));
  transport.socket.welcome();
  isOn = true;
  const put = client.kv.put('a', '2');
  await time(put);
  assert.equal((await put).modRevision, 9);
  transport.socket.say({ t: 'end', id: transport.socket.subs[0]?.id ?? '', problem: DENIED });
  clock.advance(100);
  await settle();
  assert.equal(transport.socket.subs.length, 2);
  transport.socket.say({ t: 'end', id: transport.socket.subs[1]?.id ?? '', problem: DENIED });
  await assert.rejects(watch.ready, { code: 'PERMISSION_DENIED' }, "the user's own refusal is final");
});

test('a selection that would make the member close the shared socket is refused before it is sent', async () => {
  const { client, transport } = setup();
  const refusal = { code: 'BAD_REQUEST', message: /60 kB/ };
  assert.throws(() => client.watch({ key: 'ä'.repeat(35_000) }), refusal);
  assert.equal(transport.sockets.length, 0);
  await assert.rejects(client.services.discover('a'.repeat(70_000)), refusal);
});
