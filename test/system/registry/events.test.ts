/** Events on real members. `packages/registry/test/events-model.ts` tries many more orders of faults. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import type { LoginResult, Traffic } from '@muster/contract';
import { connect } from '@muster/sdk';
import { Child } from '../../support/child.ts';
import { type MusterMember, startMuster, statusOf } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { callRest, formatEvent, readEvents } from '../../support/reports.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

const INSTANCE = { url: 'http://10.0.0.1', ttl: '10m' } as const;

const logIn = async (server: string, name: string) =>
  (await callRest<LoginResult>(`${server}/v1/auth/login`, undefined, 'POST', { name, password: PASSWORD }))
    .token;

test('events outlast SIGKILL and compaction, and `ctl events --follow` prints each once', async (t) => {
  const cluster = await startMuster(3);
  t.after(() => cluster.close());
  const first = await cluster.leader();
  const [leader, second, third] = [0, 1, 2].map(
    (at) => cluster.members[(first + at) % 3],
  ) as MusterMember[] as [MusterMember, MusterMember, MusterMember];
  const endpoints = [leader, second, third].map(({ clientUrl }) => clientUrl);
  const locate = ({ clientUrl }: MusterMember, id: string) =>
    `${clientUrl}/v1/services/orders/instances/${id}`;
  // These writes may be repeated, as a client does while the members elect a leader.
  const write = (url: string, method: string, body: object) =>
    until(() => callRest(url, undefined, method, body));
  await write(locate(leader, 'a'), 'PUT', INSTANCE);
  const follow = ['ctl', 'events', '--follow', '-w', 'json', `--endpoints=${endpoints}`];
  const follower = new Child(process.execPath, [MUSTERD, ...follow]);
  t.after(() => follower.stop('SIGKILL'));
  const listFollowed = () =>
    (follower.output.match(/^\{.*\}$/gm) ?? []).map((line) => formatEvent(JSON.parse(line)));
  await until(() => listFollowed().length > 0);

  await write(locate(leader, 'b'), 'PUT', INSTANCE);
  await write(locate(leader, 'a'), 'PATCH', { status: 'draining', reason: 'bad disk' });
  await leader.stop('SIGKILL');
  await write(locate(second, 'b'), 'PATCH', { weight: 5, reason: 'canary' });
  await callRest(locate(second, 'b'), undefined, 'DELETE');
  const revision = (await statusOf(second.clientUrl))?.header.revision;
  await callRest(`${second.clientUrl}/v3/kv/compaction`, undefined, 'POST', { revision });
  await Promise.all([second.stop('SIGKILL'), third.stop('SIGKILL')]);
  await Promise.all(cluster.members.map((member) => member.start()));
  await until(() => callRest(locate(third, 'a')));
  await callRest(locate(third, 'c'), undefined, 'PUT', { ...INSTANCE, ttl: 2 });

  await until(() => listFollowed().includes('expired c'));
  const expected = [
    'registered a',
    'registered b',
    'override a bad disk',
    'override b canary',
    'deregistered b',
    'registered c',
    'expired c',
  ];
  assert.deepEqual(listFollowed(), expected);
  for (const server of endpoints) assert.deepEqual(await readEvents(server), expected);
});

test('with users, a change names its author in the event and the log, and readers see only their own', async (t) => {
  const cluster = await startMuster(1);
  t.after(() => cluster.close());
  const [{ clientUrl: server, log }] = cluster.members as [MusterMember];
  await addUsers(server, 'READWRITE', '/muster/default/services/orders/');
  const [root, shop] = [await logIn(server, 'root'), await logIn(server, 'shop')];
  const locate = (service: string, id: string) => `${server}/v1/services/${service}/instances/${id}`;
  await callRest(locate('orders', 'a'), root, 'PUT', INSTANCE);
  await callRest(locate('vault', 'v'), root, 'PUT', INSTANCE);
  await callRest(locate('orders', 'a'), shop, 'PATCH', { weight: 5, reason: 'over REST' });
  // With a token, the command itself does not know who runs it.
  const drain = [
    'ctl',
    'service',
    'drain',
    'orders',
    'a',
    '--reason=by hand',
    `--endpoints=${server}`,
    `--token=${shop}`,
  ];
  await promisify(execFile)(process.execPath, [MUSTERD, ...drain]);

  const own = ['registered a', 'override a shop over REST', 'override a shop by hand'];
  assert.deepEqual(await readEvents(server, '', shop), own);
  assert.deepEqual(
    await readEvents(server, 'type=registered,override', root),
    own.toSpliced(1, 0, 'registered v'),
  );
  await until(() => log().includes('by hand'));
  const lines = log().match(/^.*an operator.*$/gm) ?? [];
  assert.equal(lines.length, 2, log());
  for (const line of lines) assert.match(line, /shop.*127\.0\.0\.1.*orders\/a.*(over REST|by hand)/);

  await using vault = connect({ endpoints: server, auth: { token: root } });
  await vault.services.register({ name: 'vault', ...INSTANCE, shutdown: false });
  await callRest(locate('orders', 'a'), root, 'DELETE');
  for (const name of ['orders', 'hidden']) await assert.rejects(vault.fetch(`http://${name}.muster/`));
  const listCalls = async (token: string) =>
    (await callRest<Traffic>(`${server}/v1/traffic?by=caller`, token)).rows
      .map((row) => `${row.caller} ${row.service}`)
      .sort();
  await until(async () => assert.deepEqual(await listCalls(root), ['root hidden', 'root orders']));
  assert.deepEqual(await listCalls(shop), ['null orders']);
  const read = (path: string, token?: string) =>
    fetch(server + path, { headers: token ? { authorization: `Bearer ${token}` } : {} });
  for (const path of ['/v1/events', '/v1/traffic', '/v1/services/orders/traffic'])
    assert.equal((await read(path)).status, 401, path);
  for (const path of ['/v1/events?service=vault', '/v1/services/hidden/traffic'])
    assert.equal((await read(path, shop)).status, 403, path);
  const scrape = async (token?: string) => (await read('/metrics', token)).text();
  await until(async () => /^muster_traffic_no_instance_total\{.*"hidden".*\} 1$/m.test(await scrape(root)));
  for (const token of [shop, undefined]) assert.doesNotMatch(await scrape(token), /hidden|vault/);
});

test('flags bound the events and turn reports off, and a lost service stays in /metrics as 0', async (t) => {
  const cluster = await startMuster(1, { flags: ['--event-limit=10', '--traffic-rows=0'] });
  t.after(() => cluster.close());
  const [server] = cluster.endpoints as [string];
  const instance = `${server}/v1/services/orders/instances/a`;
  const awaitHealthy = (count: number) =>
    until(async () => {
      const text = await (await fetch(`${server}/metrics`)).text();
      return (
        text.includes(`muster_service_healthy_instances{ns="default",service="orders"} ${count}\n`) && text
      );
    });
  await callRest(instance, undefined, 'PUT', INSTANCE);
  await awaitHealthy(1);
  await callRest(instance, undefined, 'DELETE');
  await awaitHealthy(0);

  const client = connect({ endpoints: server });
  await assert.rejects(client.fetch('http://orders.muster/'));
  await client.close();
  assert.doesNotMatch(await awaitHealthy(0), /^muster_traffic_.* [1-9]\d*$/m);

  for (let at = 0; at < 20; at++) await callRest(instance + at, undefined, 'PUT', INSTANCE);
  await until(async () => {
    const events = await readEvents(server);
    return events.length <= 10 && events.at(-1) === 'registered a19';
  });
});
