import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { utf8Text } from '@muster/base';
import { type CallList, KvError, type ObserverList } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { observeWatches } from '@muster/registry';
import { serviceSpan, servicesPrefix } from '@muster/services';
import { json, serveV1, type TestOptions, type TestServer, Watcher } from '../../test/v1-harness.ts';

const servers: TestServer[] = [];
after(() => Promise.all(servers.map((server) => server.stop())));

async function serve(options: TestOptions = { deps: { queryPeers: async () => [] } }) {
  const server = await serveV1(options);
  servers.push(server);
  return server;
}

type Client = {
  readonly name?: string;
  readonly registers?: string[];
  readonly calls: string[];
  readonly ns?: string;
};

async function connect({ port }: TestServer, { name = '', registers = [], calls, ns = 'default' }: Client) {
  const watcher = new Watcher(port);
  await once(watcher.ws, 'open');
  watcher.send({ t: 'hello', v: 1, client: name });
  const selections = [
    ...registers.map((service) => ({ kv: { key: `${servicesPrefix(ns, service)}a` } })),
    ...calls.map((service) => ({ service: { name: service, ns, calls: true } })),
  ];
  for (const [at, sel] of selections.entries()) {
    watcher.send({ t: 'sub', id: `s${at}`, sel });
    await watcher.find('subd');
  }
  return watcher;
}

const lines = ({ calls }: CallList) =>
  calls.map(({ from, program, to, clients }) => `${from ?? `(${program ?? ''})`} > ${to}: ${clients}`);
const callsAt = async (server: TestServer, query = '', init?: RequestInit) =>
  lines(await json<CallList>(server.ask(`/v1/calls${query}`, init)));

test('clients are counted by the services that they register, and the others by their program', async () => {
  const server = await serve();
  await connect(server, { registers: ['orders'], calls: ['payments', 'orders', 'payments'] });
  const both = await connect(server, { registers: ['orders', 'mail', 'orders'], calls: ['payments'] });
  await connect(server, { name: 'api.js on host-1, process 7', calls: ['orders'] });
  await connect(server, { name: 'api.js on host-2, process 8', calls: ['orders', '*'] });
  await connect(server, { calls: ['orders'] });
  await connect(server, { ns: 'staging', registers: ['web'], calls: ['orders'] });
  assert.deepEqual(await callsAt(server), [
    '(api.js) > *: 1',
    '() > orders: 1',
    '(api.js) > orders: 2',
    'orders > orders: 1',
    'mail > payments: 1',
    'orders > payments: 2',
  ]);
  assert.deepEqual(await callsAt(server, '?ns=staging'), ['web > orders: 1']);
  assert.deepEqual(await callsAt(server, '?service=mail'), ['(api.js) > *: 1', 'mail > payments: 1']);

  both.send({ t: 'unsub', id: 's1' });
  await both.find('end');
  assert.deepEqual(await callsAt(server, '?service=mail'), ['(api.js) > *: 1']);
});

test('the reports of members are added up, and what is not known is said', async () => {
  const other = await serve();
  const server = await serve({
    deps: {
      queryPeers: async (question) => [
        { server: 'member m2', answer: await other.v1.answerMember(question) },
        { server: 'member m3', answer: undefined },
      ],
    },
  });
  for (const at of [server, other]) {
    await connect(at, { registers: ['orders'], calls: ['payments'] });
    const { watch } = observeWatches(at.registry.context.api, () => at.registry.observers);
    await new Promise((created) =>
      watch(serviceSpan('default', 'payments'), (first) => {
        created(first);
        return true;
      }),
    );
  }
  const list = await json<CallList>(server.ask('/v1/calls'));
  assert.deepEqual(lines(list), ['orders > payments: 2']);
  assert.deepEqual(list.unknown, [
    'the clients of member m3, which did not report',
    '2 over gRPC, which do not say who calls',
  ]);
  const alone = await json<CallList>((await serve({})).ask('/v1/calls'));
  assert.deepEqual(alone.unknown, ['the clients of other gateways, and of the cluster itself']);
});

test('a user learns no name of a service that it may not read', async () => {
  const wrap = (api: EtcdApi): EtcdApi => {
    const range: EtcdApi['range'] = (request, call) =>
      call?.token === undefined || /\/(orders|web)\/$/.test(utf8Text(request.key))
        ? api.range(request, call)
        : Promise.reject(new KvError('PERMISSION_DENIED'));
    return new Proxy(api, {
      get: (_, name) => (name === 'range' ? range : Reflect.get(api, name)?.bind(api)),
    });
  };
  const server = await serve({ wrap, deps: { queryPeers: async () => [] } });
  await connect(server, { registers: ['secret', 'web'], calls: ['orders'] });
  await connect(server, { registers: ['orders'], calls: ['secret', 'web'] });
  const init = { headers: { authorization: 'Bearer limited' } };
  for (const query of ['', '?service=secret', '?service=orders&service=secret'])
    assert.equal((await server.ask(`/v1/calls${query}`, init)).status, 403);
  assert.deepEqual(await callsAt(server, '?service=orders', init), [
    '() > orders: 1',
    'web > orders: 1',
    'orders > web: 1',
  ]);
  const servicesFor = async (how?: RequestInit) =>
    (await json<ObserverList>(server.ask('/v1/services/orders/observers', how))).observers.map(
      (one) => one.services,
    );
  assert.deepEqual(await servicesFor(), [['secret', 'web']]);
  assert.deepEqual(await servicesFor(init), [['web']]);
});
