import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { OriginPolicy, openRatePolicy } from '../../../gateway/src/index.ts';
import { READER, tokenApi } from '../../../gateway/test/token-api.ts';
import { startConsul } from './harness.ts';

const ORDERS = 'health/service/orders';
const CONSUL_TOKEN = '6a1253d2-1785-24fd-91c2-f8e78c745511';

test('the server describes itself to anybody, and ignores an offer of h2c and an empty token', async (t) => {
  const { port, get } = await startConsul(t, { wrap: tokenApi });
  const spring = { upgrade: 'h2c', connection: 'Upgrade', 'x-consul-token': '' };
  assert.equal((await get('status/leader', spring)).json, `127.0.0.1:${port}`);
  assert.deepEqual((await get('status/peers')).json, [`127.0.0.1:${port}`]);
  assert.deepEqual((await get('catalog/datacenters')).json, ['dc1']);
  const { Config, Member } = (await get('agent/self')).json;
  assert.deepEqual(
    [Config.Datacenter, Config.NodeName, Member.Addr, Member.Port],
    ['dc1', 'muster', '127.0.0.1', port],
  );
});

test('what cannot be served as it was asked is refused with its remedy, and never with 404 or a 5xx', async (t) => {
  const { get } = await startConsul(t);
  const refusals: readonly (readonly [string, RegExp])[] = [
    ['kv/config/a?recurse', /use \/v1\/kv on the client port/],
    ['session/list', /leases and locks/],
    ['health/connect/orders', /use GET \/v1\/health\/service\/NAME/],
    ['catalog/services/orders', /does not serve/],
    ['catalog/services?filter=&filter=a', /expected ==, !=, in, contains or is empty, got the end/],
    ['catalog/services?filter=Port==1&filter=Port==2', /one filter/],
    ['catalog/nodes?filter=Meta.a==b', /not to nodes/],
    ...Object.entries({
      'Service.ID matches "a"': /is empty, got matches/,
      'NodeMeta.rack == "a"': /a field such as Service.Tags.*got NodeMeta.rack/,
      'Service.Tags == "a"': /"VALUE" in Service.Tags/,
      'Service.ID == "a': /double quotes/,
      'Service.ID ==': /double quotes, got the end/,
      '(Service.ID == a': /or \), got the end/,
      'Service.ID == a && Port == 1': /or the end, got &/,
      'Service.ID is a': /expected empty/,
      ['('.repeat(300)]: /at most/,
    }).map(([filter, remedy]) => [`${ORDERS}?filter=${encodeURIComponent(filter)}`, remedy] as const),
    ['catalog/nodes?node-meta=a:b', /use tag/],
    [`${ORDERS}?peer=other`, /peering/],
    [`${ORDERS}?partition=other`, /partitions/],
    [`${ORDERS}?dc=a.dc1&ns=b`, /different namespaces/],
    [`${ORDERS}?ns=*`, /namespace "\*"/],
    ['catalog/services?tag=a', /apply to one service/],
    ['health/state/unwell', /expected any, passing/],
    ['health/service/', /service ""/],
    ['health/service/*', /service "\*"/],
    ['health/service/a%2Fb', /service "a\/b"/],
    ['health/service/%zz', /invalid escape/],
    [`${ORDERS}?passing=yes`, /true or false/],
    [`${ORDERS}?index=x`, /X-Consul-Index/],
    [`${ORDERS}?index=1&wait=30`, /such as 30s/],
    [`${ORDERS}?consistent&stale`, /only one/],
    [`${ORDERS}?${'tag=a&'.repeat(17)}`, /at most 16 tags/],
    [`${ORDERS}?token=a%0Ab`, /expected a token/],
    [`${ORDERS}?token=a:${'b'.repeat(4096)}`, /expected a token/],
  ];
  for (const [path, remedy] of refusals) {
    const { status, text } = await get(path);
    assert.equal(status, 400, path);
    assert.match(text, remedy);
  }
  for (const path of [
    'agent/service/register',
    'agent/check/pass/service%3Aa',
    'catalog/deregister',
    'kv/a',
  ]) {
    const { status, text } = await get(path, {}, 'PUT');
    assert.equal(status, 405);
    assert.match(text, path === 'kv/a' ? /\/v1\/kv/ : /musterd run/);
  }
});

test('a token or name:password is taken from either header or the query, and a bare name is no login', async (t) => {
  const { get, logged } = await startConsul(t, { wrap: tokenApi });
  const expected = { [READER]: 200, 'root:pw': 200, root: 403, 'root:': 403, 'root:no': 403, '': 403 };
  for (const [token, status] of Object.entries(expected)) {
    const replies = [
      await get(ORDERS, { 'x-consul-token': token }),
      await get(ORDERS, { authorization: `Bearer ${token}` }),
      await get(`catalog/services?token=${token}`),
    ];
    assert.deepEqual(
      replies.map((reply) => reply.status),
      [status, status, status],
      token,
    );
  }
  assert.match(
    (await get(ORDERS)).text,
    /may read the prefix \/muster\/default\/services\/orders\/ as the token/,
  );
  assert.equal(logged.length, 1);
  assert.match(logged[0] as string, /--consul-user/);
});

test("without a token, or with one of Consul's, a client reads as --consul-user, but not with a wrong one", async (t) => {
  const { get } = await startConsul(t, {
    wrap: tokenApi,
    user: { user: 'root', password: 'pw' },
  });
  for (const [token, status] of Object.entries({ '': 200, [CONSUL_TOKEN]: 200, 'ended.7': 403 }))
    assert.equal((await get(ORDERS, { 'x-consul-token': token })).status, status, token);
});

test("the rule against foreign pages follows this port's addresses, and not those of the client port", async (t) => {
  const browser = { 'user-agent': 'Mozilla/5.0', 'accept-language': 'en' };
  const link = { ...browser, 'upgrade-insecure-requests': '1' };
  const local = await startConsul(t, { originPolicy: new OriginPolicy({ loopbackOnly: false }) });
  assert.equal((await local.get(ORDERS, { host: 'rebound.example' })).status, 421);
  for (const path of [ORDERS, 'agent/self'])
    for (const headers of [{ origin: 'https://evil.example' }, browser])
      assert.equal((await local.get(path, headers)).status, 403);
  assert.equal((await local.get(ORDERS, link)).status, 200);
  assert.equal((await local.get(`${ORDERS}?index=1`, link)).status, 403);
  const open = await startConsul(t, {
    originPolicy: new OriginPolicy({ loopbackOnly: true }),
    url: 'http://0.0.0.0:0',
  });
  assert.equal((await open.get(ORDERS, { host: 'consul.example' })).status, 200);
  assert.equal((await open.get(ORDERS, { origin: 'http://localhost:3000' })).status, 403);
});

test('requests count against the rate limit', async (t) => {
  const clock = Object.assign(new RealClock(), { nowMs: () => 0, wallMs: () => 0 });
  const log = { info() {}, warn() {} };
  const rate = await openRatePolicy({ perSecond: 2, clock, log, role: 'member', redisUrl: '' });
  const { get } = await startConsul(t, { rate });
  const replies = [await get(ORDERS), await get('status/leader'), await get(ORDERS)];
  assert.deepEqual(
    replies.map(({ status }) => status),
    [200, 200, 429],
  );
  assert.equal(replies[2]?.headers['retry-after'], '1');
});
