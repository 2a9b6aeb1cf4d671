/** Who may read what through Consul's API of a real member. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { base64, post } from '../../support/etcd-json.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';
import { addUser } from '../../support/users.ts';

const ORDERS = 'health/service/orders';
const LISTS = [
  ...['catalog/services', 'catalog/nodes', 'catalog/node/10.0.0.1', 'health/node/10.0.0.1'],
  ...['health/state/any', 'agent/services', 'agent/checks'],
];
const CALLERS = ['', 'nonsense.1', 'root', 'root:wrong', ':', 'powerless:pw', 'orders:pw', 'root:pw'];

/** The paths, and who of the callers may read them. Everybody else gets 403. */
const ROWS: readonly (readonly [paths: readonly string[], readers: readonly string[]])[] = [
  [['agent/self', 'catalog/datacenters', 'status/leader', 'status/peers'], CALLERS],
  [
    [ORDERS, `${ORDERS}?index=1`, 'health/service/ORDERS', 'health/checks/orders', 'catalog/service/orders'],
    ['orders:pw', 'root:pw'],
  ],
  [['health/service/billing', 'health/service/unknown', `${ORDERS}?ns=staging`], ['root:pw']],
  [LISTS, ['orders:pw', 'root:pw']],
  [['catalog/services?ns=staging'], ['root:pw']],
];

describe("permissions in Consul's API", () => {
  let muster: MusterCluster;
  let [url, consul] = ['', ''];
  const rule = `traefik.http.routers.orders.rule=${'Host(`orders.example.com`) || '.repeat(60)}Host(\`a\`)`;
  const get = async (path: string, token: string, headers = {}) => {
    const response = await fetch(`${consul}/v1/${path}`, {
      headers: { 'x-consul-token': token, ...headers },
    });
    return {
      status: response.status,
      index: response.headers.get('x-consul-index'),
      text: await response.text(),
    };
  };
  const streams = async () =>
    /^muster_limiter_admitted\{limiter="streams"\} (\d+)/m.exec(
      await (await fetch(`${url}/metrics`)).text(),
    )?.[1];
  const hold = async (token: string, path = ORDERS) => {
    const { index } = await get(path, token);
    const reply = get(`${path}?index=${index}`, token);
    await until(async () => (await streams()) === '1');
    return { index, reply };
  };

  before(async () => {
    consul = `http://127.0.0.1:${await freePorts(1)}`;
    muster = await startMuster(1, { flags: ['--bcrypt-cost=4', `--listen-consul-urls=${consul}`] });
    url = muster.endpoints[0] as string;
    for (const service of ['orders', 'billing']) {
      const body = JSON.stringify({ url: 'http://10.0.0.1', tags: [rule], ttl: 600 });
      const init = { method: 'PUT', body, headers: { 'content-type': 'application/json' } };
      assert.equal((await fetch(`${url}/v1/services/${service}/instances/a`, init)).status, 201);
    }
  });
  after(() => muster?.close());

  test('while there are no users, any token reads everything, such as a long rule for Traefik', async () => {
    for (const token of [...CALLERS, 'a-master-token', '6a1253d2-1785-24fd-91c2-f8e78c745511'])
      assert.deepEqual(JSON.parse((await get('catalog/services', token)).text), {
        billing: [rule],
        orders: [rule],
      });
  });

  test('enabling users ends the blocking query of a client without a token', async () => {
    for (const name of ['root', 'powerless']) await addUser(url, name, 'pw');
    await addUser(url, 'orders', 'pw', { '/muster/default/services/orders/': 'READ' });
    const { reply } = await hold('');
    await post(url, '/v3/auth/enable', {});
    assert.equal((await reply).status, 403);
  });

  test('each caller reads what its user may read, and a foreign web page nothing', async () => {
    const wrong: object[] = [];
    for (const [paths, readers] of ROWS) {
      for (const path of paths) {
        for (const token of CALLERS) {
          const { status } = await get(path, token);
          if (status !== (readers.includes(token) ? 200 : 403)) wrong.push({ path, token, status });
        }
        assert.match((await get(path, 'root:pw', { origin: 'https://foreign.example' })).text, /--cors/);
      }
    }
    assert.deepEqual(wrong, []);
    assert.match(muster.members[0]?.log() ?? '', /set --consul-user/);
    assert.doesNotMatch(muster.members[0]?.log() ?? '', /:pw|:wrong/);
  });

  test('a list has the services that the user may read, and a wait for it sees them come and go', async () => {
    const logIn = async (name: string) =>
      ((await post(url, '/v3/auth/authenticate', { name, password: 'pw' })) as { token: string }).token;
    for (const token of ['orders:pw', await logIn('orders')]) {
      assert.deepEqual(JSON.parse((await get('catalog/services?consistent', token)).text), {
        orders: [rule],
      });
      for (const path of LISTS) {
        const { status, text } = await get(path, token);
        assert.ok(status === 200 && !text.includes('billing'), text);
      }
    }
    const headers = { authorization: await logIn('root') };
    const change = async (path: string, body: object) =>
      assert.ok(
        (await fetch(`${url}/v3/${path}`, { method: 'POST', headers, body: JSON.stringify(body) })).ok,
      );
    const prefix = '/muster/default/services/team';
    const perm = { permType: 'READ', key: base64(`${prefix}-`), range_end: base64(`${prefix}.`) };
    await change('auth/role/grant', { name: 'orders', perm });
    const key = base64(`${prefix}-a/1`);
    for (const [path, body, names] of [
      ['kv/put', { key, value: base64('{"url":"http://10.0.0.2"}') }, ['orders', 'team-a']],
      ['kv/deleterange', { key }, ['orders']],
    ] as const) {
      const { index, reply } = await hold('orders:pw', 'catalog/services');
      await change(path, body);
      assert.deepEqual(Object.keys(JSON.parse((await reply).text)), names);
      assert.ok(Number((await reply).index) > Number(index));
    }
  });

  test('a member that stops answers the blocking queries', async () => {
    const { reply } = await hold('orders:pw');
    assert.equal(await muster.members[0]?.stop(), 0, muster.members[0]?.log());
    assert.match((await reply).text, /"ID":"a"/);
  });
});
