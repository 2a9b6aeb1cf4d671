/** The consumers that see no requests follow the catch-all route, fall back on other clusters, and are shown no instance in a lane. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { connect as connectHttp2 } from 'node:http2';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import type { RouteRule } from '@muster/contract';
import { ASSIGNMENT } from '../../../packages/adapters/src/xds/resources.ts';
import {
  ADS,
  listPriorities,
  localitiesIn,
  REQUEST,
  RESPONSE,
  summaryOf,
} from '../../../packages/adapters/test/xds-messages.ts';
import { RawCall } from '../../../packages/etcd/test/grpc-harness.ts';
import { putImported, putOrigin } from '../../support/imported.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERCTL, MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth } from '../../support/users.ts';

const resolver = new Resolver();
let cluster: MusterCluster;
let [rest, consul, xds] = ['', '', ''];

before(async () => {
  const [dns, ...others] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  [consul = '', xds = ''] = others.map((address) => `http://${address}`);
  const listeners = [`--listen-dns=${dns}`, `--listen-consul-urls=${consul}`, `--listen-xds-urls=${xds}`];
  cluster = await startMuster(1, { flags: [...listeners, '--allow-lanes', '--bcrypt-cost=4'] });
  rest = cluster.endpoints[0] as string;
  resolver.setServers([dns as string]);
});
after(() => cluster?.close());

async function put(path: string, body: object): Promise<void> {
  const init = { method: 'PUT', body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
  const response = await fetch(`${rest}/v1/services/${path}`, init);
  assert.ok(response.ok, await response.text());
}
const register = (path: string, host: number, more = {}) =>
  put(path, { url: `http://10.0.0.${host}:80`, ttl: '1h', ...more });
const putRules = (service: string, ...routes: RouteRule[]) => put(`${service}/rules`, { routes });
const getText = async (url: string) => (await fetch(url)).text();
const run = async (program: string, ...args: string[]) =>
  (
    await promisify(execFile)(program, args, {
      env: { ...process.env, MUSTER_ENDPOINTS: rest, ETCDCTL_ENDPOINTS: rest },
    })
  ).stdout;

type ConsulEntry = { Service: { Address: string; Weights: { Passing: number } } };

/** Returns the percentage of the weights that the instance at 10.0.0.1 has, and the number of instances. */
function summarize(weights: readonly (readonly [host: string, weight: number])[]): string {
  const own = weights.find(([host]) => /^10.0.0.1\b/.test(host))?.[1] ?? 0;
  return `${Math.round((100 * own) / weights.reduce((sum, [, weight]) => sum + weight, 0))} % of ${weights.length}`;
}

async function readWeights(service: string, tag?: string) {
  const records = await resolver.resolveSrv(`${service}${tag ? `.${tag}.tag` : ''}.muster`);
  const url = `${consul}/v1/health/service/${service}?passing${tag ? `&tag=${tag}` : ''}`;
  const entries = JSON.parse(await getText(url)) as ConsulEntry[];
  return [
    summarize(records.map(({ name, weight }) => [name, weight])),
    summarize(entries.map(({ Service }) => [Service.Address, Service.Weights.Passing])),
  ];
}

test("SRV records, Consul's weights and picks follow the shares, and leave out an instance without one", async () => {
  await register('orders/instances/one', 1, { version: 'one', tags: ['alone'] });
  for (let i = 0; i < 9; i++) await register(`orders/instances/nine${i}`, 20 + i, { version: 'nine' });
  const untilWeights = (said: string, tag?: string) =>
    until(async () => assert.deepEqual(await readWeights('orders', tag), [said, said]));
  const countPicks = async (count: number, query = '') => {
    let own = 0;
    while (count-- > 0)
      own += Number((await getText(`${rest}/v1/services/orders/pick${query}`)).includes('"one"'));
    return own;
  };
  const share = (weight: number) =>
    putRules(
      'orders',
      { headers: { 'x-beta': '1' }, to: [{ version: 'one' }] },
      {
        to: [
          { version: 'one', weight },
          { version: 'nine', weight: 100 - weight },
        ],
      },
    );
  await untilWeights('10 % of 10');
  const health = `${consul}/v1/health/service/orders`;
  const index = Number((await fetch(health)).headers.get('x-consul-index'));
  const blocked = fetch(`${health}?index=${index}`);
  await share(5);
  assert.ok(Number((await blocked).headers.get('x-consul-index')) > index);
  await untilWeights('5 % of 10');
  await share(95);
  await untilWeights('95 % of 10');
  // 190 are expected, and 20 without the rules.
  const picks = await countPicks(200);
  assert.ok(picks > 160, `${picks} of 200`);

  await share(0);
  await untilWeights('0 % of 9');
  assert.ok(!(await resolver.resolve4('orders.muster')).includes('10.0.0.1'));
  assert.equal(await countPicks(200), 0);
  // Filters apply first, and a rule never causes an outage.
  await untilWeights('100 % of 1', 'alone');
  assert.equal(await countPicks(1, '?version=one'), 1);
  await putRules('orders', { to: [{ version: 'absent' }] });
  await untilWeights('10 % of 10');
});

test('remote instances are a fallback, unless a name or a rule asks for their cluster', async (t) => {
  const session = connectHttp2(xds).on('error', () => {});
  t.after(() => session.destroy());
  const readFirstPriority = async (name: string) => {
    const call = new RawCall(session, `${ADS}/StreamAggregatedResources`);
    call.send(REQUEST, { typeUrl: ASSIGNMENT, resourceNames: [name] });
    const assignment = (await call.next(RESPONSE)).resources[0]?.value as Uint8Array;
    return localitiesIn(assignment).filter((_, i) => listPriorities(assignment)[i] === 0);
  };
  const listHosts = (said: unknown) =>
    [...new Set(JSON.stringify(said).match(/(?<=10\.0\.0\.)\d+/g))].sort().join();
  const untilHosts = (hosts: string, cluster = '') =>
    until(async () => {
      const name = `mail${cluster && `.${cluster}.cluster.default.ns`}.muster`;
      const pick = () => getText(`${rest}/v1/services/mail/pick${cluster && `?cluster=${cluster}`}`);
      const answers = await Promise.all([
        resolver.resolve4(name).catch(String),
        readFirstPriority(name),
        getText(`${consul}/v1/health/service/mail?passing&dc=${cluster}`),
        getText(`${consul}/v1/catalog/service/mail?dc=${cluster}`),
        Promise.all(Array.from({ length: 20 }, pick)),
      ]);
      assert.deepEqual(answers.map(listHosts), Array(5).fill(hosts));
    });
  await putOrigin(rest, 'eu');
  const putPod = (status: string) => putImported(rest, 'mail/a@kubernetes', 'http://10.0.0.1', { status });
  await putPod('up');
  for (const id of 'abc') await putImported(rest, `mail/${id}@eu`, 'http://10.0.0.2', { health: 'warning' });
  await untilHosts('2', 'eu');
  await untilHosts('1');

  await putRules('mail', { to: [{ weight: 70 }, { cluster: 'eu', weight: 30 }] });
  await untilHosts('1,2');
  await untilHosts('1', 'local');
  assert.deepEqual(await readWeights('mail'), ['70 % of 2', '70 % of 4']);
  assert.deepEqual(
    (await readFirstPriority('mail')).map(({ weight }) => weight),
    [700_000, 300_000],
  );
  await putRules('mail', { to: [{ weight: 1 }] });
  await untilHosts('1');

  await putPod('draining');
  await untilHosts('2');
  await putPod('down');
  await untilHosts('', 'local');
  await putPod('up');
  await untilHosts('1');
});

test("Consul's datacenters are the imported clusters", async () => {
  for (const name of ['eu', 'kubernetes']) await putOrigin(rest, name);
  await register('search/instances/a', 1);
  await until(async () => assert.equal(await getText(`${consul}/v1/catalog/datacenters`), '["dc1","eu"]'));
  const health = `${consul}/v1/health/service/search`;
  const index = (await fetch(`${health}?dc=eu`)).headers.get('x-consul-index');
  const blocked = getText(`${health}?dc=default.eu&index=${index}`);
  await putImported(rest, 'search/a@eu', 'http://10.0.0.3');
  assert.match(await blocked, /"Datacenter":"eu".*"ID":"a@eu"/);
  for (const path of ['catalog/nodes', 'catalog/node/10.0.0.3', 'catalog/service/search']) {
    await until(async () =>
      assert.match(await getText(`${consul}/v1/${path}?dc=eu`), /"10.0.0.3","Datacenter":"eu"/),
    );
    assert.doesNotMatch(await getText(`${consul}/v1/${path}?dc=dc1`), /"10.0.0.3"/);
  }
  for (const dc of ['us', 'kubernetes', 'staging.eu']) {
    const response = await fetch(`${health}?dc=${dc}`);
    assert.match(`${response.status} ${await response.text()}`, /^500 No path to datacenter/);
  }
});

test('remote instances are not scraped, and hide no local outage in the counts', async () => {
  await putImported(rest, 'ledger/a@eu', 'http://10.0.0.4');
  const targets = `${rest}/v1/sd/prometheus?service=ledger`;
  assert.equal(await getText(targets), '[]');
  assert.match(await getText(`${targets}&cluster=eu`), /"__meta_muster_origin":"eu"/);
  const headers = { 'user-agent': 'Prometheus/3.0.0' };
  assert.equal(await (await fetch(`${consul}/v1/health/service/ledger`, { headers })).text(), '[]');
  assert.match(
    await getText(`${rest}/v1/services`),
    /"ledger","instances":0,"serving":0,"status":{},"health":{},"remote":{"instances":1,"serving":1}/,
  );
  assert.match(await run(MUSTERCTL, 'service', 'list'), /ledger\W+0\W+0\W+0\W+1/);
  const untilAboveZero = (...gauges: string[]) =>
    until(async () =>
      assert.deepEqual(
        (await getText(`${rest}/metrics`)).match(/(?<=^muster_service_)\w+(?=.*"ledger".* [1-9])/gm),
        gauges,
      ),
    );
  await untilAboveZero('remote_instances');
  await register('ledger/instances/a', 1);
  await untilAboveZero('instances', 'healthy_instances', 'remote_instances');
  await fetch(`${rest}/v1/services/ledger/instances/a`, { method: 'DELETE' });
  await untilAboveZero('remote_instances', 'drained');
});

test('no adapter, list or watch shows an instance in a lane', async (t) => {
  const watch = await fetch(`${rest}/v1/watch?service=stock`, { headers: { accept: 'text/event-stream' } });
  for (const service of ['stock', 'private']) await register(`${service}/instances/secret?lane=alice`, 99);
  await register('stock/instances/plain', 2);
  await putRules('stock', { to: [{ version: 'absent' }] });
  assert.match(await getText(`${rest}/v1/lanes`), /10\.0\.0\.99/);

  const session = connectHttp2(xds).on('error', () => {});
  t.after(() => session.destroy());
  const askXds = (name: string) => {
    const call = new RawCall(session, `${ADS}/StreamAggregatedResources`);
    call.send(REQUEST, { typeUrl: ASSIGNMENT, resourceNames: [name] });
    return call.next(RESPONSE).then(summaryOf);
  };
  const askAll = (service: string, ns: string) =>
    Promise.all([
      resolver.resolve4(`${service}.${ns.replaceAll('.', '.ns.')}.ns.muster`).then(String, String),
      askXds(`${service}.${ns.replaceAll('.', '.ns.')}.ns.muster`),
      ...[`health/service/${service}`, `catalog/service/${service}`, 'agent/services', 'catalog/nodes'].map(
        (path) => getText(`${consul}/v1/${path}?ns=${ns}`),
      ),
      ...['sd/prometheus', `services/${service}/pick`, `services/${service}/instances`].map((path) =>
        getText(`${rest}/v1/${path}?ns=${ns}`),
      ),
    ]);
  await until(async () => {
    for (const answer of await askAll('stock', 'default')) assert.match(answer, /10\.0\.0\.2\b/);
  });
  // The second is the namespace in the keys of the lane.
  for (const ns of ['default', '~alice.default'])
    for (const service of ['stock', 'private'])
      for (const answer of await askAll(service, ns)) assert.doesNotMatch(answer, /10\.0\.0\.99/);
  for (const url of [`${rest}/metrics`, `${rest}/v1/services`, `${consul}/v1/catalog/services`])
    assert.doesNotMatch(await getText(url), /"private"|alice/);

  let events = '';
  for await (const text of (watch.body as ReadableStream).pipeThrough(new TextDecoderStream()))
    if ((events += text).includes('plain')) break;
  assert.match(events, /10\.0\.0\.2\b/);
  assert.doesNotMatch(events, /10\.0\.0\.99/);
});

// This comes last, since it turns authentication on.
test('the commands follow the rules, also for a user who may read only the service', async () => {
  await register('billing/instances/old', 3, { version: '1', weight: 0.001 });
  await register('billing/instances/new', 4, { version: '2', weight: 100 });
  await putRules('billing', { to: [{ version: '1' }] });
  assert.equal(await run(process.execPath, MUSTERD, 'url', 'billing'), 'http://10.0.0.3:80\n');
  assert.match(
    await run(MUSTERCTL, 'service', 'explain', 'billing'),
    /^new, no, no route leads to it.*\nold, yes, .*route 1/m,
  );
  await addUser(rest, 'ann', 'ann', { '/muster/default/services/billing/': 'READ' });
  await enableAuth(rest, 'root');
  assert.equal(await run(MUSTERCTL, 'service', 'pick', 'billing', '--user=ann:ann'), 'http://10.0.0.3:80\n');
});
