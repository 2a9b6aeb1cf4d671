/** `/v1/sd/prometheus` and the instance counts of `/metrics`, on a simulated cluster. */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { Prng, prefixEnd, utf8, utf8Text } from '@muster/base';
import type { EtcdApi } from '@muster/kv';
import { Registry } from '@muster/registry';
import { servicesPrefix } from '@muster/services';
import { login, permissionOf, withUsers } from '../../../member/test/auth-harness.ts';
import { SimCluster, type SimMember } from '../../../member/test/sim-cluster.ts';
import { testGateway } from '../../test/gateway-harness.ts';
import { toResources } from '../../test/resources.ts';
import { gatewayLimits } from '../limits/gateway-limits.ts';
import { createV1 } from '../v1/index.ts';
import type { Metrics } from './metrics.ts';

type Group = { readonly targets: string[]; readonly labels: Record<string, string> };
type Headers = Record<string, string>;

const SD = '/v1/sd/prometheus';
const basic = (text: string): Headers => ({ authorization: `Basic ${btoa(text)}` });
const spanOf = (ns: string, service?: string) => {
  const prefix = servicesPrefix(ns, service);
  return ['read', prefix, utf8Text(prefixEnd(utf8(prefix)))] as const;
};
/** The server's own metrics need real time, which would race with the simulated one. */
const metrics = { scrape: async () => '', registry: { contentType: 'text/plain' } } as unknown as Metrics;

async function setup(apiOf = (member: SimMember): EtcdApi => member.api, budget = new MemoryBudget()) {
  const cluster = new SimCluster(3, 1);
  const member = await cluster.elect();
  const { clock } = cluster;
  const api = apiOf(member);
  const log = { debug() {}, info() {}, warn() {} };
  const deps = { api, clock, prng: new Prng(1), limits: gatewayLimits(), log, budget };
  const registry = new Registry(deps);
  const v1 = createV1({ ...deps, ...toResources(registry) });
  const { gateway } = testGateway({ api, clock, registry, v1, metrics });
  const ask = (path: string, headers: Headers = {}) =>
    cluster.wait(
      Promise.resolve(gateway.app.request(path, { headers })).then(async (response) => ({
        status: response.status,
        headers: response.headers,
        text: await response.text(),
      })),
    );
  const groups = async (query = '', headers?: Headers): Promise<Group[]> => {
    const { status, text } = await ask(`${SD}${query}`, headers);
    assert.equal(status, 200, text);
    return JSON.parse(text);
  };
  const keyOf = (path: string) => utf8(`/muster/${path.replace('/', '/services/')}`);
  return {
    cluster,
    member,
    registry,
    v1,
    ask,
    groups,
    targets: async (query?: string, headers?: Headers) =>
      (await groups(query, headers)).flatMap((group) => group.targets).join(' '),
    /** The samples that are not 0, and the healthy instances and the catalog's state in any case. */
    counts: async (query = '', headers?: Headers) => {
      const { status, text } = await ask(`/metrics${query}`, headers);
      assert.equal(status, 200);
      const lines = text
        .split('\n')
        .filter((line) => /^muster(?!.*health=.* 0$|.*(omitted|drained).* 0$)/.test(line));
      return lines.map((line) => line.replace(/^muster_(service|catalog)_|\w+=|"/g, ''));
    },
    /** `path` is namespace, service and id. */
    put: (path: string, document: object | string = { url: 'http://a:1' }) => {
      const value = utf8(typeof document === 'string' ? document : JSON.stringify(document));
      return cluster.wait(member.api.put({ key: keyOf(path), value }, { internal: true }));
    },
    remove: (path: string) => cluster.wait(member.api.deleteRange({ key: keyOf(path) }, { internal: true })),
    crashOthers() {
      for (const other of cluster.members) if (other !== member) cluster.crash(other);
    },
  };
}

describe('targets', () => {
  // The rules of Prometheus 2.42.0, whose discovery/http refuses the whole answer for one wrong field or label.
  test('are host:port, with nothing but labels that are strings under safe names', async () => {
    const { put, ask, groups } = await setup();
    const empty = await ask(SD);
    assert.deepEqual(
      [empty.status, empty.headers.get('content-type'), empty.text],
      [200, 'application/json', '[]'],
    );
    const metadata = { 'a.b': 'lost', a_b: 'kept', 'größe-1': 'x', '': 'y', job: 'z', count: 5 };
    await put('default/orders/a', {
      url: 'HTTPS://A.example/p',
      zone: 'z1',
      version: '2',
      tags: ['x', 'y'],
      metadata,
    });
    const [{ targets, labels, ...rest }] = (await groups()) as [Group];
    const short = Object.entries(labels).map(([name, value]) => [name.split('__meta_muster_')[1], value]);
    assert.deepEqual([targets, rest], [['a.example:443'], {}]);
    assert.deepEqual(Object.fromEntries(short), {
      namespace: 'default',
      service: 'orders',
      id: 'a',
      status: 'up',
      health: 'unknown',
      scheme: 'https',
      host: 'a.example',
      port: '443',
      zone: 'z1',
      version: '2',
      tags: ',x,y,',
      metadata_a_b: 'kept',
      metadata_gr__e_1: 'x',
      metadata_: 'y',
      metadata_job: 'z',
    });
  });

  test('include instances that get no calls, and an odd one spoils nothing', async () => {
    const { put, targets } = await setup();
    const documents = [
      'not JSON',
      {},
      { address: 'no-port' },
      { url: 'redis://no-port' },
      { url: 'http://a:1', health: 'critical' },
      { url: 'grpc://b:2', status: 'draining', weight: 0 },
      { address: '::1', port: 3 },
      { address: 'a', port: 70_000 },
    ];
    for (const [i, document] of documents.entries()) await put(`default/orders/${i}`, document);
    assert.equal(await targets(), 'a:1 b:2 [::1]:3');
  });

  test('are selected by service, namespace and the usual filters', async () => {
    const { put, remove, ask, targets } = await setup();
    await put('default/billing/a', { url: 'http://a:1', tags: ['t'], metadata: { team: 'red' } });
    await put('default/orders/b', { url: 'http://b:1', zone: 'z', version: '2.1.0', health: 'passing' });
    await put('default/users/c', { url: 'http://c:1', status: 'draining' });
    await put('staging/orders/d', { url: 'http://d:1' });
    for (const [query, expected] of Object.entries({
      '': 'a:1 b:1 c:1',
      'service=orders,users&service=orders': 'b:1 c:1',
      'service=unknown': '',
      'ns=staging': 'd:1',
      'status=up': 'a:1 b:1',
      'health=passing&zone=z&version=^2': 'b:1',
      'tag=t&meta.team=red': 'a:1',
    }))
      assert.equal(await targets(`?${query}`), expected, query);
    assert.equal(await targets('', { 'x-namespace': 'staging' }), 'd:1');
    for (const query of ['service=*', 'service=a/b', 'service=', 'ns=a/b', 'version=~2', 'services=a'])
      assert.equal((await ask(`${SD}?${query}`)).status, 400, query);
    await remove('staging/orders/d');
    assert.equal(await targets('?ns=staging'), '');
  });

  test('are the last known ones without a quorum, or 503', async () => {
    const { cluster, put, ask, targets, crashOthers } = await setup();
    await put('default/orders/a');
    await targets();
    crashOthers();
    for (const ms of [0, 10_000]) {
      await cluster.run(ms);
      assert.deepEqual([await targets(), await targets('?service=orders')], ['a:1', 'a:1']);
      for (const query of ['service=orders,unknown', 'ns=other'])
        assert.equal((await ask(`${SD}?${query}`)).status, 503, query);
    }
  });

  test('take a password or a token, and never a name alone', async () => {
    const { cluster, member, put, ask, targets } = await setup();
    await put('default/orders/a');
    assert.equal(await targets('?service=orders', basic('ann:early')), 'a:1');
    await cluster.wait(member.api.userAdd({ name: 'certified', password: '', noPassword: true }));
    await withUsers(cluster, [spanOf('default', 'orders')]);
    const root = await login(cluster, member, 'root');
    for (const headers of [basic('ann:ann'), { authorization: `Bearer ${root.token}` }])
      assert.equal(await targets('?service=orders', headers), 'a:1');
    await cluster.run(1000);
    for (const text of ['ann:early', 'root', 'root:', ':root', 'certified:', '', undefined]) {
      const { status, headers } = await ask(`${SD}?service=orders`, text === undefined ? {} : basic(text));
      assert.deepEqual([status, headers.get('www-authenticate')], [401, 'Bearer'], text);
    }
    for (const query of ['?ns=staging', '?service=orders,billing'])
      assert.equal((await ask(`${SD}${query}`, basic('ann:ann'))).status, 403, query);
    const page = { ...basic('root:root'), origin: 'https://foreign.example' };
    assert.equal((await ask(SD, page)).status, 403);
    await cluster.wait(member.api.authDisable(root));
    await cluster.wait(member.api.authEnable());
    assert.equal(await targets('?service=orders', basic('ann:ann')), 'a:1', 'after all tokens have ended');
    await cluster.wait(member.api.userChangePassword({ name: 'ann', password: 'new' }, { internal: true }));
    assert.equal((await ask(`${SD}?service=orders`, basic('ann:ann'))).status, 401);
  });

  test('are those of the services that the user may read, as roles change and in an outage', async () => {
    const { cluster, member, put, ask, targets, crashOthers } = await setup();
    const all = servicesPrefix('default');
    for (const name of ['billing', 'orders', 'orders2', 'team-a', 'team-b', 'users', 'zoo'])
      await put(`default/${name}/a`, { url: `http://${name}:1` });
    await put('default/team-no-service');
    await withUsers(cluster, [
      spanOf('default', 'orders'),
      ['readwrite', `${all}team-`, `${all}team.`],
      ['write', `${all}billing/`, `${all}billing0`],
      ['read', `${all}users/a`, `${all}users/b`],
      ['read', `${all}z`, '\0'],
    ]);
    const seen = () => cluster.run(2000).then(() => targets('', basic('ann:ann')));
    assert.equal(await seen(), 'orders:1 team-a:1 team-b:1 zoo:1');
    const [root, permission] = [await login(cluster, member, 'root'), permissionOf(...spanOf('default'))];
    await cluster.wait(member.api.roleGrantPermission({ name: 'r', permission }, root));
    assert.equal((await seen()).split(' ').length, 7);
    await cluster.wait(member.api.roleRevokePermission({ role: 'r', ...permission }, root));
    await put('default/team-c/a', { url: 'http://team-c:1' });
    assert.equal(await seen(), 'orders:1 team-a:1 team-b:1 team-c:1 zoo:1');
    assert.equal((await ask(SD, basic('ann:wrong'))).status, 401);
    crashOthers();
    for (let i = 0; i < 5; i++) assert.equal(await seen(), 'orders:1 team-a:1 team-b:1 team-c:1 zoo:1');
  });

  test('are encoded once, and charged while a long answer is read', async (t) => {
    const budget = new MemoryBudget(4_000_000);
    const { cluster, v1, put, ask, groups } = await setup(undefined, budget);
    const large = { url: 'http://a:1', metadata: { text: 'x'.repeat(1000) } };
    await Promise.all(Array.from({ length: 500 }, (_, i) => put(`default/s${i % 7}/${i}`, large)));
    assert.equal((await groups()).length, 500);
    await put('default/s0/new', large);
    const stringify = t.mock.method(JSON, 'stringify');
    const response = await cluster.wait(Promise.resolve(v1.app.request(SD)));
    const reader = (response.body as ReadableStream<Uint8Array>).getReader();
    const first = await cluster.wait(reader.read());
    assert.ok((first.value as Uint8Array).length < 100_000 && budget.used > 500_000);
    while (!(await cluster.wait(reader.read())).done);
    const encoded = stringify.mock.calls.filter((call) => call.arguments[0]?.targets);
    assert.deepEqual([encoded.length, budget.used], [1, 0]);
    t.mock.method(budget, 'isCrowdedBy', () => true);
    assert.equal((await ask(SD)).status, 429);
  });
});

describe('instance counts', () => {
  const ORDERS = ['instances{default,orders,unknown} 1', 'healthy_instances{default,orders} 1'];

  test('cover all namespaces, and a service stays when its last instance has gone', async () => {
    const { cluster, member, put, remove, ask, counts } = await setup();
    for (const key of [
      '/muster/',
      '/muster/a b/services/s/i',
      '/muster/staging/a',
      '/muster/x/z',
      '/muster/y',
    ])
      await cluster.wait(member.api.put({ key: utf8(key), value: utf8('{}') }));
    await put('default/orders/a', {});
    await put('default/gone/a/override', { status: 'down' });
    await put('staging/orders/a', { health: 'critical' });
    await put('staging/orders/b', { health: 'passing', status: 'draining' });
    const staging = [
      'instances{staging,orders,passing} 1',
      'instances{staging,orders,critical} 1',
      'healthy_instances{staging,orders} 0',
      'current{staging} 1',
    ];
    const usual = [...ORDERS, 'healthy_instances{default,gone} 0', 'current{default} 1'];
    assert.deepEqual((await counts()).sort(), [...usual, ...staging, 'complete 1'].sort());
    assert.deepEqual(await counts('?ns=staging,unknown'), [...staging, 'complete 0']);
    assert.deepEqual(await counts('?ns='), ['complete 0']);
    assert.equal((await ask('/metrics?ns=a"b')).status, 400);
    for (const id of 'ab') await remove(`staging/orders/${id}`);
    await cluster.run(2000);
    assert.deepEqual(
      (await counts()).sort(),
      [...usual, 'healthy_instances{staging,orders} 0', 'current{staging} 1', 'complete 1'].sort(),
    );
  });

  test('say that a service is drained only if its last instance went on purpose', async () => {
    const { cluster, put, remove, counts } = await setup();
    const documents: Record<string, object> = {
      up: {},
      draining: { status: 'draining' },
      maintenance: { override: { status: 'maintenance' }, health: 'critical' },
      down: { status: 'down' },
      failing: { status: 'draining', health: 'critical' },
      starting: { status: 'starting' },
    };
    const cases = {
      'a:up a:draining': true,
      'a:up a:draining a:failing a:gone': true,
      'a:up a:maintenance a/override:maintenance a:gone': true,
      'a:up b:up a:gone b:draining b:gone': true,
      'a:up a:gone': false,
      'a:up a:failing a:gone': false,
      'a:up a:down a:draining a:gone': false,
      'a:up b:up a:draining': false,
      'a:up b:up a:maintenance b:gone a:maintenance': false,
      'a:up a:draining a:gone b:starting': false,
      'a:up a:draining a:gone a:up a:gone': false,
    };
    await put('default/other/a');
    await counts();
    for (const [i, [steps, expected]] of Object.entries(cases).entries()) {
      await put(`default/s${i}/a`);
      await counts();
      for (const [id, name = ''] of steps.split(' ').map((step) => step.split(':')))
        await (name === 'gone' ? remove(`default/s${i}/${id}`) : put(`default/s${i}/${id}`, documents[name]));
      await cluster.run(2000);
      assert.equal((await counts()).includes(`drained{default,s${i}} 1`), expected, steps);
    }
  });

  test('cost a server that holds only keys one small read', async (t) => {
    const { member, registry, counts } = await setup();
    const [range, watch] = [t.mock.method(member.api, 'range'), t.mock.method(member.api, 'watch')];
    assert.deepEqual(await counts(), ['complete 1']);
    assert.deepEqual([range.mock.callCount(), watch.mock.callCount(), registry.catalog.bytes], [1, 0, 0]);
  });

  test('are marked as old without a quorum, and do not hold up the scrape', async () => {
    const { cluster, member, put, counts, crashOthers } = await setup();
    await put('default/orders/a');
    await counts();
    crashOthers();
    for (const [pauseMs, waitMs] of [
      [0, 250],
      [10_000, 250],
      [3000, 50],
    ] as const) {
      await cluster.run(pauseMs);
      const beganMs = cluster.clock.nowMs();
      const lines = await counts();
      assert.ok(cluster.clock.nowMs() - beganMs <= waitMs, `${cluster.clock.nowMs() - beganMs} simulated ms`);
      assert.deepEqual([lines.slice(0, 2), lines.at(-1)], [ORDERS, 'complete 0']);
      if (pauseMs > 0) assert.equal(lines[2], 'current{default} 0');
    }
    for (const other of cluster.members) if (other !== member) cluster.start(other);
    await cluster.run(10_000);
    await counts();
    await cluster.run(100);
    assert.deepEqual(await counts(), [...ORDERS, 'current{default} 1', 'complete 1']);
  });

  test('are absent and incomplete on a member that has no quorum and knows of no service', async () => {
    const { cluster, counts, crashOthers } = await setup();
    crashOthers();
    for (let i = 0; i < 3; i++) {
      assert.deepEqual(await counts(), ['complete 0']);
      await cluster.run(5000);
    }
  });

  test('name only what the scraper may read, from the moment that changes', async () => {
    const { cluster, member, put, counts } = await setup();
    await put('default/orders/a');
    await put('secret/plans/a');
    await counts();
    const page = { 'user-agent': 'Mozilla/5.0', 'accept-language': 'en' };
    assert.deepEqual(await counts('', page), ['complete 0']);
    await withUsers(cluster, [spanOf('default')]);
    for (const headers of [
      {},
      basic('ann:wrong'),
      basic('root'),
      basic('root:'),
      { authorization: 'Bearer x' },
    ])
      for (const query of ['', '?ns=secret', '?ns=unknown'])
        assert.deepEqual(await counts(query, headers), ['complete 0']);
    assert.deepEqual(await counts('', basic('ann:ann')), [...ORDERS, 'current{default} 1', 'complete 0']);
    assert.equal((await counts('', basic('root:root'))).at(-1), 'complete 1');
    const revoked = { role: 'r', ...permissionOf(...spanOf('default')) };
    await cluster.wait(member.api.roleRevokePermission(revoked, await login(cluster, member, 'root')));
    assert.deepEqual(await counts('', basic('ann:ann')), ['complete 0']);
  });

  test('of a gateway without a user are those of the default namespace, or of the named ones', async () => {
    const { cluster, put, counts } = await setup(({ api }) =>
      Object.assign(Object.create(null), {
        range: (request, call) => api.range(request, { ...call, internal: false }),
        watch: (request, sink, call) => api.watch(request, sink, { ...call, internal: false }),
        authenticate: (request, call) => api.authenticate(request, call),
      } satisfies Partial<EtcdApi>),
    );
    await put('default/orders/a');
    await put('staging/orders/a');
    await withUsers(cluster, [spanOf('default'), spanOf('staging')]);
    assert.deepEqual(await counts('', basic('ann:ann')), [...ORDERS, 'current{default} 1', 'complete 0']);
    assert.ok((await counts('?ns=staging', basic('ann:ann'))).includes('current{staging} 1'));
  });

  test('are bounded, say what they omit, and a large namespace displaces no small one', async () => {
    const { cluster, member, put, counts } = await setup();
    for (let batch = 0; batch < 21; batch++) {
      const success = Array.from({ length: 100 }, (_, i) => ({
        type: 'put' as const,
        put: { key: utf8(`${servicesPrefix('big', `s${batch}-${i}`)}a`), value: utf8('{}') },
      }));
      await cluster.wait(member.api.txn({ compare: [], success, failure: [] }));
    }
    await put('default/orders/a');
    await counts();
    await cluster.run(2000);
    const lines = await counts();
    assert.equal(lines.filter((line) => line.startsWith('healthy')).length, 2000);
    for (const line of [...ORDERS, 'omitted_services{big} 101', 'complete 0'])
      assert.ok(lines.includes(line), line);
  });

  test('cover 64 namespaces, and any other that is named', async () => {
    const { cluster, put, counts } = await setup();
    await Promise.all(Array.from({ length: 65 }, (_, i) => put(`n${100 + i}/orders/a`)));
    await counts();
    await cluster.run(2000);
    const lines = await counts();
    assert.deepEqual(
      [lines.filter((line) => line.startsWith('current')).length, lines.at(-1)],
      [64, 'complete 0'],
    );
    await counts('?ns=n164');
    await cluster.run(2000);
    assert.ok((await counts('?ns=n164')).includes('current{n164} 1'));
  });
});
