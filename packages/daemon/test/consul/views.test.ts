import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startConsul } from './harness.ts';

test('an instance has the fields and headers that clients read, on both ways through the port', async (t) => {
  const { get, put } = await startConsul(t);
  const fields = {
    url: 'https://10.0.0.7/api',
    version: '1.2.0',
    zone: 'a',
    tags: ['Blue'],
    metadata: { team: 'é' },
  };
  await put('orders/a', fields);
  for (const connection of ['keep-alive', 'close']) {
    const { json, headers } = await get('health/service/orders', { connection });
    const indexes = { CreateIndex: 2, ModifyIndex: 2 };
    const [{ Node, Service, Checks }] = json;
    assert.match(Node.ID, /^[\da-f-]{36}$/);
    assert.deepEqual([Node.Node, Node.Address, Node.Datacenter], ['10.0.0.7', '10.0.0.7', 'dc1']);
    assert.deepEqual(Service, {
      ID: 'a',
      Service: 'orders',
      Tags: ['Blue'],
      Address: '10.0.0.7',
      Meta: { url: 'https://10.0.0.7/api', version: '1.2.0', zone: 'a', secure: 'true', team: 'é' },
      Port: 443,
      Weights: { Passing: 1, Warning: 1 },
      ...indexes,
    });
    const check = {
      Node: '10.0.0.7',
      CheckID: 'service:a',
      Name: "Service 'orders' check",
      Status: 'passing',
      Notes: '',
      Output: '',
    };
    assert.deepEqual(Checks, [
      { ...check, ServiceID: 'a', ServiceName: 'orders', ServiceTags: ['Blue'], ...indexes },
    ]);
    const names = ['x-consul-index', 'x-consul-knownleader', 'x-consul-lastcontact'];
    assert.deepEqual(
      names.map((name) => headers[name]),
      ['2', 'true', '0'],
    );
  }
});

test('instances that must not be called are omitted, odd ones spoil nothing, and passing excludes warning', async (t) => {
  const { get, ids, put } = await startConsul(t);
  for (const status of ['starting', 'draining', 'maintenance', 'down'])
    await put(`orders/${status}`, { status });
  for (const health of ['critical', 'warning', 'passing', 'unknown'])
    await put(`orders/${health}`, { health });
  await put('orders/weightless', { weight: 0 });
  await put('orders/overridden', { override: { status: 'maintenance' } });
  await put('orders/portless', { url: 'postgres://db' });
  await put('orders/nowhere', { url: undefined });
  await put('orders/malformed', 'not JSON');
  await put('orders/named', { url: 'grpc://Host.example:9', tags: ['"\\\n\ud800'], metadata: { '': '"' } });
  await put('orders/six', { url: 'http://[::1]:81' });
  for (const query of ['', '?passing=false', '?stale=&near=_agent&filter=&dc=dc1', '?cached', '?consistent'])
    assert.equal(await ids(`health/service/orders${query}`), 'critical,named,passing,six,unknown,warning');
  for (const query of ['passing', 'passing=1', 'passing=true'])
    assert.equal(await ids(`health/service/orders?${query}`), 'named,passing,six,unknown');
  const { json } = await get('catalog/service/orders?passing');
  assert.deepEqual(
    json.map((one: Record<string, unknown>) => `${one.ServiceAddress} ${one.ServicePort}`),
    ['host.example 9', '10.0.0.1 80', '::1 81', '10.0.0.1 80'],
  );
});

test('a lookup falls back on instances that warn, are critical or drain, and the states stay true', async (t) => {
  const { get, ids, put } = await startConsul(t);
  const lookUp = async (query: string) => {
    const { json } = await get(`health/checks/orders?${query}`);
    return json.map((one: Record<string, string>) => `${one.ServiceID} ${one.Status}`).join();
  };
  await put('orders/new', { status: 'starting' });
  await put('orders/old', { status: 'draining', tags: ['old'] });
  assert.deepEqual([await lookUp(''), await lookUp('passing')], ['old passing', 'old passing']);
  assert.deepEqual((await get('catalog/services')).json, { orders: ['old'] });
  await put('orders/sick', { health: 'critical' });
  assert.deepEqual([await lookUp(''), await lookUp('passing')], ['sick critical', 'sick passing']);
  assert.deepEqual((await get('health/state/passing')).json, []);
  await put('orders/busy', { health: 'warning' });
  assert.equal(await ids('health/service/orders?passing'), 'busy');
  assert.equal(await ids('health/service/orders?passing&tag=old'), 'old');
});

test('names and tags ignore case, all tags must match, and an unknown service is empty at a positive index', async (t) => {
  const { get, ids, put } = await startConsul(t);
  const unknown = await get('health/service/orders');
  assert.deepEqual([unknown.json, unknown.index], [[], 1]);
  await put('Orders/a', { tags: ['Blue', 'v1'] });
  assert.equal(await ids('health/service/orders'), 'a');
  await put('orders/b', { tags: ['blue'] });
  assert.equal(await ids('health/service/ORDERS?tag=BLUE'), 'a,b');
  assert.equal(await ids('health/service/orders?tag=blue&tag=V1'), 'a');
  assert.equal(await ids('health/service/orders?tag=green'), '');
});

test('weights are positive integers in their proportions', async (t) => {
  const { get, put } = await startConsul(t);
  for (const [id, weight] of Object.entries({ a: 0.5, b: 2, c: 1e-9 })) await put(`orders/${id}`, { weight });
  const { json } = await get('catalog/service/orders');
  assert.deepEqual(
    json.map((one: { ServiceWeights: { Passing: number } }) => one.ServiceWeights.Passing),
    [500, 2000, 1],
  );
});

test('the lists of a namespace cover all its services, also where they share ids and hosts', async (t) => {
  const { get, put } = await startConsul(t);
  const json = async (path: string) => (await get(path)).json;
  const checked = async (path: string) =>
    (await json(path)).map((one: Record<string, string>) => `${one.ServiceName}/${one.ServiceID}`).join();
  assert.deepEqual([await json('catalog/services'), await json('health/state/any')], [{}, []]);
  await put('away/1', { status: 'down' });
  await put('billing/1');
  await put('orders/1', { tags: ['b', 'a'], health: 'critical' });
  await put('orders/2', { tags: ['c', 'a'], url: 'http://10.0.0.2' });
  await put('staging/other/1');
  assert.deepEqual(await json('catalog/services'), { billing: [], orders: ['a', 'b', 'c'] });
  assert.equal(await checked('health/state/any'), 'billing/1,orders/1,orders/2');
  assert.equal(await checked('health/state/critical'), 'orders/1');
  assert.equal(await checked('health/checks/orders'), 'orders/1,orders/2');
  assert.equal(await checked('health/node/10.0.0.2'), 'orders/2');
  assert.deepEqual(Object.keys(await json('agent/services')), ['1', '2', 'orders/1']);
  assert.deepEqual(Object.keys(await json('agent/checks')), ['service:1', 'service:orders/1', 'service:2']);
  const [first, second, ...more] = await json('catalog/nodes');
  assert.deepEqual([first.Node, second.Node, more], ['10.0.0.1', '10.0.0.2', []]);
  assert.notEqual(first.ID, second.ID);
  assert.deepEqual(Object.keys((await json('catalog/node/10.0.0.2')).Services), ['2']);
  assert.equal(await json('catalog/node/10.0.0.3'), null);
  assert.equal('other' in (await json('catalog/services?')), false);
  for (const [query, headers] of [
    ['ns=staging'],
    ['dc=staging.dc1'],
    ['', { 'x-consul-namespace': 'staging' }],
  ] as const)
    assert.deepEqual((await get(`catalog/services?${query}`, headers)).json, { other: [] });
});

test("a check's output is the reason of the registry's verdict", async (t) => {
  const { get, put } = await startConsul(t);
  const verdict = { health: 'critical', reason: 'connection refused', hasPassed: true };
  await put('redis/main', { check: { tcp: true }, verdict });
  const [{ Status, Output }] = (await get('health/checks/redis')).json;
  assert.deepEqual([Status, Output], ['critical', 'connection refused']);
});

test('a filter selects instances by their tags and metadata', async (t) => {
  const { ids, put } = await startConsul(t);
  await put('orders/a', { tags: ['blue', 'x and "y"'], metadata: { team: 'red', 'a.b c': '1' }, zone: 'eu' });
  await put('orders/b', { tags: ['Blue'], metadata: { team: 'dark-red' }, health: 'warning' });
  await put('orders/c', { url: 'http://10.0.0.2:81' });
  for (const [filter, expected] of Object.entries({
    'Service.Meta.team == "red"': 'a',
    'Service.Meta.team!=red': 'b,c',
    'Service.Meta["a.b c"] == 1': 'a',
    'Service.Meta.zone == `eu`': 'a',
    'red in Service.Meta.team': 'a,b',
    '"team" in Service.Meta': 'a,b',
    'zone not in Service.Meta': 'b,c',
    'Service.Meta.constructor is not empty': '',
    '"blue" in Service.Tags': 'a',
    '"blu" in Service.Tags': '',
    'Service.Tags contains "x and \\"y\\""': 'a',
    'Service.Tags not contains blue': 'b,c',
    'Service.Tags is empty': 'c',
    'team in Service.Meta and blue not in Service.Tags': 'b',
    'Service.Port == 81 or Service.ID == a and Checks.Status == warning': 'c',
    '(Service.Port == 81 or Service.ID == b) and not Checks.Status == passing': 'b',
  }))
    assert.equal(await ids(`health/service/orders?filter=${encodeURIComponent(filter)}`), expected, filter);
});

test('a filter narrows every list of instances, in any spelling, and a wait ends when its result changes', async (t) => {
  const { get, put, block } = await startConsul(t);
  await put('billing/dropped', { tags: ['dropped'] });
  await put('orders/dropped', { tags: ['dropped'] });
  await put('orders/kept', { tags: ['kept'], metadata: { team: 'red' } });
  const ofService = ['health/service/orders', 'health/checks/orders', 'catalog/service/orders'];
  const ofNode = ['catalog/node/10.0.0.1', 'health/node/10.0.0.1'];
  const ofAll = ['catalog/services', 'health/state/any', 'agent/services', 'agent/checks'];
  for (const path of [...ofService, ...ofNode, ...ofAll]) {
    assert.match((await get(path)).text, /dropped/);
    for (const filter of ['kept+in+ServiceTags', 'ServiceMeta.team==red', 'Service.Meta.team==red']) {
      const { text } = await get(`${path}?filter=${filter}`);
      assert.ok(text.includes('kept') && !/dropped|billing/.test(text), `${path} ${filter} ${text}`);
    }
  }
  const { index, reply } = await block('catalog/services?filter=ServiceMeta.team==red');
  await put('users/a');
  await put('billing/b', { metadata: { team: 'red' } });
  assert.deepEqual((await reply).json, { billing: [], orders: ['kept'] });
  assert.ok((await reply).index > index);
});
