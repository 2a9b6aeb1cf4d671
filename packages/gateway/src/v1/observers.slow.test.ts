import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { after, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CloseCode, type ErrorCode, KvError, type ObserverList, WATCH_PROTOCOL } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';
import { WebSocket } from 'ws';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { stressTest } from '../../../../test/support/stress.ts';
import { until } from '../../../../test/support/until.ts';
import { json, putJson, serveV1, type TestOptions, type TestServer, Watcher } from '../../test/v1-harness.ts';
import type { V1Deps } from '../index.ts';

const servers: TestServer[] = [];
after(() => Promise.all(servers.map((server) => server.stop())));

/** Timers fire, but no time passes, so a lost caller is still awaited however long the process has stalled. */
class StandingClock extends RealClock {
  override nowMs(): number {
    return 0;
  }
}

async function serve(options: TestOptions = {}) {
  const server = await serveV1({ deps: { queryPeers: async () => [] }, ...options });
  servers.push(server);
  const set = async (status: string, id = 'a', service = 'orders') =>
    assert.ok((await server.ask(`/v1/services/${service}/instances/${id}`, putJson({ status }))).ok);
  const observers = (query = '') => json<ObserverList>(server.ask(`/v1/services/orders/observers${query}`));
  await set('up');
  return { server, set, observers };
}

async function calling({ port }: TestServer, client: string, service: object = { name: 'orders' }) {
  const watcher = new Watcher(port);
  await new Promise((resolve) => watcher.ws.once('open', resolve));
  watcher.send({ t: 'hello', v: 1, client });
  await watcher.next('welcome');
  watcher.send({ t: 'sub', id: 'x', sel: { service: { calls: true, ...service } }, snapshot: true });
  const { rev } = await watcher.find('snap');
  const ack = (upTo: number) => watcher.send({ t: 'ack', id: 'x', rev: upTo });
  return { watcher, rev, ack };
}

const names = ({ observers }: ObserverList) => observers.map(({ client, seen }) => `${client}: ${seen}`);

test('the name of a client has no half of a surrogate pair, for which jq would refuse the list', async () => {
  const { server, observers } = await serve();
  await calling(server, 'shop\ud83d');
  assert.deepEqual(names(await observers()), ['shop\ufffd: false']);
});

test('nobody is said to have seen a revision that the store has not reached', async () => {
  const { server, observers } = await serve();
  assert.equal((await observers('?revision=2')).allSeen, true);
  const response = await server.ask('/v1/services/orders/observers?revision=3');
  assert.equal(response.status, 400);
  assert.match(await response.text(), /the store is at 2/);
});

test('who calls a service has seen a change once he has acknowledged it, and who only looks is not asked', async () => {
  const { server, set, observers } = await serve();
  assert.deepEqual(await observers(), {
    service: 'orders',
    revision: 2,
    allSeen: true,
    seen: 0,
    waiting: 0,
    unknown: [],
    observers: [],
  });
  const shop = await calling(server, 'shop');
  const page = await calling(server, 'page', { name: 'orders', calls: false });
  const other = await calling(server, 'other', { name: 'customers' });
  assert.deepEqual(names(await observers()), ['shop: false'], 'a snapshot is to be acknowledged, too');
  shop.ack(shop.rev);
  const held = observers('?wait=10s');
  assert.equal((await held).allSeen, true);

  await set('draining');
  const { rev } = await shop.watcher.find('ev');
  const waiting = await observers();
  assert.deepEqual(
    [waiting.allSeen, waiting.waiting, waiting.revision, waiting.observers[0]?.revision],
    [false, 1, rev, rev - 1],
  );
  assert.equal(waiting.observers[0]?.address, '127.0.0.1');
  const all = observers('?wait=10s');
  shop.ack(rev);
  assert.deepEqual(names(await all), ['shop: true']);

  await set('up', 'c', 'customers');
  assert.deepEqual(names(await observers()), ['shop: true'], 'what changes elsewhere is nothing to see');
  for (const { watcher } of [shop, page, other]) watcher.ws.close();
  // The server hears the end of a socket a moment after its client.
  await until(async () => (await observers()).observers.length === 0);
});

test('the removal of an instance is a change that callers must have seen', async () => {
  const { server, observers } = await serve();
  const shop = await calling(server, 'shop');
  shop.ack(shop.rev);
  assert.equal((await observers('?wait=10s')).allSeen, true);
  await server.ask('/v1/services/orders/instances/a', { method: 'DELETE' });
  // The instance is set to `draining` first.
  shop.ack((await shop.watcher.find('ev')).rev);
  const { rev } = await shop.watcher.find('ev');
  assert.deepEqual(names(await observers()), ['shop: false']);
  shop.ack(rev);
  assert.equal((await observers('?wait=10s')).allSeen, true);
});

test('a drain lingers for a long poll of its service, but not for a plain read', async () => {
  const { server, set, observers } = await serve();
  await server.ask('/v1/services/orders/instances');
  assert.equal((await observers()).allSeen, true);
  const polled = server.ask('/v1/services/orders/instances?wait=1m');
  await until(() => server.v1.stats().streams > 0);
  await set('draining');
  await polled;
  assert.partialDeepStrictEqual(await observers(), { allSeen: false, linger: 3 });
});

test("a link cannot make a browser count as a service's caller", async () => {
  const { server, observers } = await serve();
  const path = '/v1/watch?service=orders&calls=true';
  const request = get({
    port: server.port,
    host: '127.0.0.1',
    path,
    headers: { 'sec-fetch-mode': 'navigate' },
  });
  await once(request, 'response');
  assert.equal((await observers()).allSeen, true);
  request.destroy();
});

test('a filter that hides the change leaves nothing to see, and one client is one observer', async () => {
  const { server, set, observers } = await serve();
  const shop = await calling(server, 'shop', { name: 'orders', zone: 'a' });
  shop.ack(shop.rev);
  shop.watcher.send({ t: 'sub', id: 'y', sel: { service: { name: '*', calls: true } } });
  await shop.watcher.find('subd');
  await set('draining');
  const { id, rev } = await shop.watcher.find('ev');
  assert.deepEqual(names(await observers()), ['shop: false']);
  shop.watcher.send({ t: 'ack', id, rev });
  assert.deepEqual(names(await observers('?wait=10s')), ['shop: true']);
});

test('an answer is held no longer than was asked for, and names who has not seen it first', async () => {
  const { server, set, observers } = await serve();
  const [slow, fast] = [await calling(server, 'slow'), await calling(server, 'fast')];
  for (const { ack, rev } of [slow, fast]) ack(rev);
  await set('draining');
  fast.ack((await fast.watcher.find('ev')).rev);
  const startedAt = performance.now();
  const { allSeen, seen, waiting, observers: list } = await observers('?wait=300ms');
  assert.ok(performance.now() - startedAt >= 299);
  assert.deepEqual([allSeen, seen, waiting], [false, 1, 1]);
  assert.deepEqual(
    list.map(({ client }) => client),
    ['slow', 'fast'],
  );
});

test('what is not known is said, and then nobody claims that all have seen it', async () => {
  const alone = await serve({ deps: {} });
  const { allSeen, unknown } = await alone.observers();
  assert.deepEqual([allSeen, unknown], [false, ['the clients of other gateways, and of the cluster itself']]);

  const one = await serve();
  const two = await serve({
    deps: {
      queryPeers: async (question) => [
        { server: 'member one', answer: await one.server.v1.answerMember(question) },
        { server: 'member old', answer: undefined },
      ],
    },
  });
  const shop = await calling(one.server, 'shop');
  shop.ack(shop.rev);
  const found = await two.observers('?wait=10s');
  assert.deepEqual(names(found), ['shop: true']);
  assert.deepEqual(
    [found.allSeen, found.unknown],
    [false, ['the clients of member old, which did not report']],
  );

  const stop = new AbortController();
  const path = `http://127.0.0.1:${one.server.port}/v1/watch?service=orders&calls=true`;
  const stream = await fetch(path, { signal: stop.signal });
  assert.match(
    (await one.observers()).unknown.join(),
    /^1 over event streams or gRPC, which acknowledge nothing$/,
  );
  stop.abort();
  await stream.text().catch(() => {});
});

test('many questions go to the other members in few messages, one at a time', async () => {
  const other = await serve();
  let messages = 0;
  let underWay = 0;
  const { server } = await serve({
    deps: {
      queryPeers: async (question) => {
        messages++;
        assert.equal(++underWay, 1);
        await nextTurn();
        underWay--;
        return [{ server: 'member other', answer: await other.server.v1.answerMember(question) }];
      },
    },
  });
  await calling(other.server, 'shop', { name: 's7' });
  const asked = Array.from({ length: 100 }, (_, i) =>
    json<ObserverList>(server.ask(`/v1/services/s${i}/observers`)),
  );
  const lists = await Promise.all(asked);
  assert.deepEqual(
    lists.flatMap(({ service, observers }) => observers.map(({ client }) => `${client} ${service}`)),
    ['shop s7'],
  );
  assert.ok(messages <= 10, `${messages} messages`);
});

test('a question that this version does not know is not answered', async () => {
  const { server } = await serve();
  assert.equal(await server.v1.answerMember(new TextEncoder().encode('{"somethingNew":1}')), undefined);
});

test('a caller that moves, gives up on the member or is closed by it still counts', async () => {
  const { server, observers } = await serve({ clock: new StandingClock() });
  const ends: Record<string, (watcher: Watcher) => void> = {
    moved: ({ ws }) => ws.close(1000, 'moved'),
    silent: ({ ws }) => ws.close(CloseCode.SILENT),
    closed: (watcher) => watcher.send('no frame'),
    finished: ({ ws }) => ws.close(1000, 'closed'),
  };
  for (const [name, end] of Object.entries(ends)) end((await calling(server, name)).watcher);
  await until(() => server.v1.stats().sockets === 0);
  assert.deepEqual(names(await observers()), ['moved: false', 'silent: false', 'closed: false']);
});

test('what several members do not know is said once, with the sum of their counts', async () => {
  const one = await serve();
  const queryPeers: V1Deps['queryPeers'] = async (question) => [
    { server: 'member one', answer: await one.server.v1.answerMember(question) },
  ];
  const two = await serve({ deps: { queryPeers } });
  const streams = [];
  for (const { server } of [one, two]) {
    server.registry.observers.expectCallers();
    streams.push((await server.ask('/v1/watch?service=orders&calls=true&snapshot=true')).body?.getReader());
    await streams.at(-1)?.read();
  }
  assert.deepEqual((await two.observers()).unknown, [
    '2 over event streams or gRPC, which acknowledge nothing',
    'callers that may still be reconnecting',
  ]);
  await Promise.all(streams.map((stream) => stream?.cancel()));
});

test('a caller that was sent away, or whose stream has ended, still counts', async () => {
  const { server, observers } = await serve({ clock: new StandingClock() });
  const { watcher } = await calling(server, 'shop');
  await (await server.ask('/v1/watch?service=orders&calls=true&snapshot=true')).body
    ?.pipeThrough(new TextDecoderStream())
    .pipeTo(new WritableStream({ write: () => Promise.reject(new Error('enough')) }))
    .catch(() => {});
  const drained = server.v1.drain(60_000);
  watcher.ws.close(1000);
  await drained;
  const { waiting, unknown } = await observers();
  assert.deepEqual([waiting, unknown], [1, ['1 over event streams or gRPC, which acknowledge nothing']]);
});

test('a subscription that ends for lack of a leader still counts, and one without permission does not', async () => {
  for (const [code, waiting] of [
    ['NO_LEADER', 1],
    ['PERMISSION_DENIED', 0],
  ] as const) {
    const { server, observers } = await serve({ clock: new StandingClock() });
    const { range } = server.api;
    server.api.range = () => Promise.reject(new KvError(code));
    const watcher = await Watcher.open(server.port);
    watcher.send({ t: 'sub', id: 'x', sel: { service: { name: 'orders', calls: true } }, snapshot: true });
    await watcher.find('end');
    server.api.range = range;
    assert.equal((await observers()).waiting, waiting, code);
  }
});

/** Subscribes with a token whose watch the store never answers, as if its client put the refusal off. */
async function undecided(server: TestServer, transport: 'socket' | 'stream', read: () => Promise<void>) {
  const api: Pick<EtcdApi, 'range'> = server.api;
  const range = api.range.bind(api);
  const arrived = Promise.withResolvers<void>();
  api.range = async (request, options) => {
    if (options?.token === 'eve') await read();
    return range(request, options);
  };
  server.registry.watch = () => {
    arrived.resolve();
    return { cancel() {}, resume() {}, requestProgress() {}, nextRevision: 0 };
  };
  const headers = { authorization: 'Bearer eve' };
  if (transport === 'stream') {
    await server.v1.app.request('/v1/watch?service=orders&calls=true', { headers });
  } else {
    const ws = new WebSocket(`ws://127.0.0.1:${server.port}/v1/watch`, WATCH_PROTOCOL, { headers });
    await once(ws, 'open');
    ws.send(JSON.stringify({ t: 'hello', v: 1 }));
    ws.send(JSON.stringify({ t: 'sub', id: 'x', sel: { service: { name: 'orders', calls: true } } }));
  }
  await arrived.promise;
}

test('a subscription that has not begun yet counts, unless the store denies its client the service', async () => {
  const fails = (code: ErrorCode) => () => Promise.reject(new KvError(code));
  for (const [name, transport, read, allSeen] of [
    ['denied', 'socket', fails('PERMISSION_DENIED'), true],
    ['denied', 'stream', fails('PERMISSION_DENIED'), true],
    ['logged out', 'socket', fails('INVALID_AUTH_TOKEN'), true],
    ['permitted', 'socket', async () => {}, false],
    ['permitted', 'stream', async () => {}, false],
    ['overloaded', 'socket', fails('TOO_MANY_REQUESTS'), false],
    ['unanswered', 'socket', () => Promise.withResolvers<void>().promise, false],
  ] as const) {
    const { server, observers } = await serve();
    await undecided(server, transport, read);
    assert.equal((await observers()).allSeen, allSeen, `${name} on a ${transport}`);
  }
});

stressTest('neither one service nor one user can take all slots for waiting requests', async () => {
  const floods: Record<string, (i: number) => [service: string, token: string]> = {
    'one service': (i) => ['greedy', `user${i}.1`],
    'one user': (i) => [`s${i}`, `ann.${i}`],
    'tokens that are invented while authentication is off': (i) => [`s${i}`, `invented${i}`],
  };
  for (const [kind, flood] of Object.entries(floods)) {
    const deps = { queryPeers: async () => [], findUser: (token: string) => /^(\w+)\./.exec(token)?.[1] };
    const { server } = await serve({ deps });
    server.registry.observers.expectCallers();
    const ask = async (service: string, token: string, wait = '60s') => {
      const headers = { authorization: `Bearer ${token}` };
      return (await server.v1.app.request(`/v1/services/${service}/observers?wait=${wait}`, { headers }))
        .status;
    };
    const held = Array.from({ length: 1001 }, (_, i) => ask(...flood(i)));
    assert.equal(await Promise.race(held), 429, kind);
    assert.equal(await ask('orders', 'root.1', '1ms'), 200, kind);
    await server.v1.drain();
    assert.equal((await Promise.all(held)).filter((status) => status === 200).length, 900, kind);
  }
});

test('a wait for observers ends if its client has left during the first read', async () => {
  const { server } = await serve();
  await calling(server, 'shop');
  const url = 'http://test/v1/services/orders/observers?wait=10m';
  assert.equal((await server.v1.app.request(url, { signal: AbortSignal.abort() })).status, 200);
});

test('the read of the newest change learns that its clients have gone', async (t) => {
  const { server } = await serve();
  const [asked, answer] = [Promise.withResolvers<EtcdCallOptions>(), Promise.withResolvers<never>()];
  t.after(() => answer.reject(new KvError('CANCELED')));
  t.mock.method(server.api, 'range', (_: unknown, options: EtcdCallOptions) => {
    asked.resolve(options);
    return answer.promise;
  });
  const request = get(`http://127.0.0.1:${server.port}/v1/services/orders/observers`).on('error', () => {});
  const { caller } = await asked.promise;
  assert.equal(caller?.aborted, false);
  request.destroy();
  // A departure is a flag and not an event.
  await until(() => caller?.aborted === true);
});
