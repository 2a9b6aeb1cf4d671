/** Three gateways before etcd, with users, answer as one registry. The tests run in order on the same gateways. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, describe, test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import type { LoginResult, ObserverList } from '@muster/contract';
import { connect } from '@muster/sdk';
import { createGatewayClient } from '../../../packages/daemon/src/gateway-port.ts';
import { type EtcdProcess, startEtcd } from '../../support/etcd.ts';
import { ETCD } from '../../support/etcd-releases.ts';
import { makeGateway } from '../../support/gateway.ts';
import { addInstance } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { callRest, countTraffic, readEvents } from '../../support/reports.ts';
import { slowCaller } from '../../support/slow-caller.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

type Gateway = ReturnType<typeof makeGateway>;

const INSTANCE = { url: 'http://10.0.0.1', ttl: '10m' } as const;
const ELECTION = { key: btoa('/muster-secrets/gateways/'), range_end: btoa('/muster-secrets/gateways0') };

let etcd: EtcdProcess;
let gateways: [Gateway, Gateway, Gateway];
let peerPorts: number[];
let [root, shop] = ['', ''];

async function callEtcd<T>(path: string, body: object): Promise<T> {
  const init = { method: 'POST', headers: { authorization: root }, body: JSON.stringify(body) };
  const response = await fetch(`${etcd.url}/v3/${path}`, init);
  assert.ok(response.ok, await response.clone().text());
  return (await response.json()) as T;
}

/** Lists what the gateways have published, beginning with the elected one. */
async function listEntries(): Promise<{ address: string; publicKey: string }[]> {
  const request = { ...ELECTION, sort_target: 'CREATE', sort_order: 'ASCEND' };
  const { kvs = [] } = await callEtcd<{ kvs?: { value: string }[] }>('kv/range', request);
  return kvs.map(({ value }) => JSON.parse(atob(value)));
}

async function startAll(): Promise<void> {
  etcd = await startEtcd(ETCD as string, ['--bcrypt-cost=4']);
  await addUsers(etcd.url, 'READWRITE', '/muster/');
  const ports = await freePorts(6);
  peerPorts = ports.splice(3);
  const listFlags = (at: number) => [
    `--token-user=root:${PASSWORD}`,
    `--listen-peer-address=127.0.0.1:${peerPorts[at]}`,
  ];
  gateways = ports.map((port, at) => makeGateway(port, [etcd.url], listFlags(at))) as typeof gateways;
  await Promise.all(gateways.map((gateway) => gateway.start()));
  const logIn = async (name: string) =>
    (
      await callRest<LoginResult>(`${gateways[0].url}/v1/auth/login`, undefined, 'POST', {
        name,
        password: PASSWORD,
      })
    ).token;
  [root, shop] = [await logIn('root'), await logIn('shop')];
}

async function drainPastSlowCaller(): Promise<void> {
  const [first, second, third] = gateways;
  await using owner = connect({ endpoints: first.url, auth: { token: shop } });
  await using quick = connect({ endpoints: second.url, auth: { token: shop }, clientName: 'quick' });
  const registration = await owner.services.register({ name: 'stock', ...INSTANCE, shutdown: false });
  await quick.services.discover('stock');
  const slow = await slowCaller(third.url, 'stock', 'slow', shop);
  const awaitObservers = (isSeen: boolean) =>
    until(async () => {
      const { observers, allSeen } = await callRest<ObserverList>(
        `${first.url}/v1/services/stock/observers`,
        shop,
      );
      const seen = Object.fromEntries(observers.map(({ client, seen }) => [client, seen]));
      assert.deepEqual([seen, allSeen], [{ 'shop (quick)': true, 'shop (slow)': isSeen }, isSeen]);
    });
  await awaitObservers(true);
  await registration.update({ status: 'draining' });
  const drained = registration.drain({ waitForObservers: true, timeout: '10m' });
  await awaitObservers(false);
  assert.equal(registration.state, 'draining');
  await slow.acknowledge();
  const { allSeen, seen, unknown } = await drained;
  assert.deepEqual({ allSeen, seen, unknown }, { allSeen: true, seen: 2, unknown: [] });
  slow.close();
}

async function callThrough(running: readonly Gateway[], service: string): Promise<void> {
  await using owner = connect({ endpoints: running.map(({ url }) => url), auth: { token: shop } });
  await addInstance(
    owner,
    service,
    createServer((_, response) => response.end()),
  );
  for (const [at, { url }] of running.entries()) {
    await using caller = connect({ endpoints: url, auth: { token: shop }, clientName: `caller-${at}` });
    for (let left = 10 + at; left > 0; left--) await (await caller.fetch(`http://${service}.muster/`)).text();
  }
  const expected = { shop: [running.reduce((sum, _, at) => sum + 10 + at, 0), 0] };
  for (const { url } of running)
    await until(async () => assert.deepEqual(await countTraffic(url, service, 'caller', shop), expected));
}

async function askWithKeys(): Promise<void> {
  const [entry = assert.fail(), other = assert.fail()] = await listEntries();
  const { address } = entry;
  // This process knows all that the store and its backups hold, but has no listed key.
  await assert.rejects(createGatewayClient()(entry, Buffer.from('{}')), /socket hang up/);
  const shakeHands = async (key?: string) => {
    const pskCallback = () => ({ psk: Buffer.from(key ?? '', 'hex'), identity: other.publicKey });
    const options = { host: '127.0.0.1', port: Number(address.split(':')[1]), rejectUnauthorized: false };
    const socket = connectTls({
      ...options,
      ...(key && { pskCallback, ciphers: 'PSK', maxVersion: 'TLSv1.2' }),
    });
    await once(socket, 'secureConnect').finally(() => socket.destroy());
  };
  for (const key of [undefined, entry.publicKey, other.publicKey]) await assert.rejects(shakeHands(key));
  await assert.rejects(fetch(`http://${address}/`, { method: 'POST', body: '{}' }));
  const keys = `${gateways[0].url}/v1/kv?prefix=/muster-secrets/`;
  await assert.rejects(callRest(keys, shop), /: 403 /);
}

async function startWithoutPermission(): Promise<void> {
  const gateway = makeGateway(
    (await freePorts(1))[0] as number,
    [etcd.url],
    [`--token-user=shop:${PASSWORD}`],
  );
  try {
    await gateway.start();
    await assert.rejects(
      readEvents(gateway.url, '', root),
      /start this gateway with --token-user .* write \/muster-events\//,
    );
    const { allSeen, unknown } = await callRest<ObserverList>(
      `${gateway.url}/v1/services/stock/observers`,
      root,
    );
    // The store has the records of logins, so a gateway that has just started also expects former callers.
    const lasting = unknown.filter((sentence) => !sentence.includes('may still be reconnecting'));
    assert.deepEqual([allSeen, lasting.length], [false, 1]);
    await until(() => /cannot find this gateway: start this gateway with --token-user/.test(gateway.log()));
  } finally {
    await gateway.stop('SIGKILL');
  }
}

async function killElected(): Promise<void> {
  const [{ address } = assert.fail()] = await listEntries();
  const elected = gateways[peerPorts.indexOf(Number(address.split(':')[1]))] as Gateway;
  const [second, third] = gateways.filter((gateway) => gateway !== elected) as [Gateway, Gateway];
  const locate = ({ url }: Gateway, id: string) => `${url}/v1/services/orders/instances/${id}`;
  const expected = ['registered a', 'override a shop bad disk'];
  const assertComplete = async (running: readonly Gateway[]) => {
    for (const { url } of running)
      await until(async () => assert.deepEqual(await readEvents(url, 'service=orders', shop), expected));
  };
  await callRest(locate(second, 'a'), shop, 'PUT', INSTANCE);
  await callRest(locate(third, 'a'), shop, 'PATCH', { status: 'draining', reason: 'bad disk' });
  await assertComplete(gateways);

  await callRest(locate(elected, 'b'), shop, 'PUT', INSTANCE);
  await callRest(locate(elected, 'b'), root, 'PATCH', { weight: 5, reason: 'canary' });
  await elected.stop('SIGKILL');
  await callRest(locate(second, 'a'), root, 'DELETE');
  // etcd looks up a previous value when it sends a change, so it must have sent the deletion before it compacts.
  for (const { url } of [second, third]) await callRest(`${url}/v1/services/orders/instances`, shop);
  await callRest(locate(third, 'c'), shop, 'PUT', { ...INSTANCE, ttl: 2 });
  const { header } = await callEtcd<{ header: { revision: string } }>('kv/range', ELECTION);
  await callEtcd('kv/compaction', { revision: header.revision, physical: true });
  await elected.start();
  expected.push('registered b', 'override b root canary', 'deregistered a root', 'registered c', 'expired c');
  await assertComplete(gateways);
  await callThrough(gateways, 'after');
}

describe('three gateways before etcd', { skip: ETCD === undefined }, () => {
  before(startAll);
  after(async () => {
    await Promise.all(gateways?.map((gateway) => gateway.stop('SIGKILL')) ?? []);
    await etcd?.stop();
  });
  test('a drain waits for a slow caller at another gateway, and reports allSeen', drainPastSlowCaller);
  test('each gateway shows the traffic of all', () => callThrough(gateways, 'before'));
  test("only who has a gateway's key can ask its peer port", askWithKeys);
  test('a gateway without the permission says what mends it', startWithoutPermission);
  test(
    'events and traffic are complete after SIGKILL of the elected gateway and a compaction at etcd',
    killElected,
  );
});
