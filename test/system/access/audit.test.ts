/** Who has read a secret, changed access, or taken a backup: the events, on a real member. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { EventList, LoginResult } from '@muster/contract';
import { connect } from '@muster/sdk';
import { applyAccess } from '../../support/access.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { runMusterd } from '../../support/doctor.ts';
import { post } from '../../support/etcd-json.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { callRest } from '../../support/reports.ts';
import { until } from '../../support/until.ts';
import { enableAuth, PASSWORD } from '../../support/users.ts';
import { startReceiver } from '../../support/webhook-receiver.ts';

const VALUE = 'hunter2-of-the-database';
const BACKUP = join(temporaryDirectory('audit'), 'backup.db');

let receiver: Awaited<ReturnType<typeof startReceiver>>;
let cluster: MusterCluster;
let url: string;
let root: string;

const logIn = async (name: string, server = url) =>
  (await callRest<LoginResult>(`${server}/v1/auth/login`, undefined, 'POST', { name, password: PASSWORD }))
    .token;

async function ctl(...args: string[]): Promise<string> {
  const { status, stdout, stderr } = await runMusterd(
    ['ctl', `--endpoints=${url}`, `--user=root:${PASSWORD}`, '--command-timeout=60s', ...args],
    {},
  );
  assert.equal(status, 0, stderr);
  return stdout;
}

/** Lists events, the oldest first. */
async function list(query: string, token = root, server = url): Promise<string[]> {
  const { events } = await callRest<EventList>(`${server}/v1/events?limit=1000&${query}`, token);
  return events
    .toReversed()
    .map(({ type, action, subject, layer, to, user }) =>
      [
        action ?? type,
        subject ?? (layer && `${layer.name}@${layer.version}`),
        type === 'access' && to,
        user && `by ${user}`,
      ]
        .filter(Boolean)
        .join(' '),
    );
}

const publish = (password: string) =>
  callRest(`${url}/v1/configs/db?secret=true&now=true`, root, 'PUT', { password });

before(async () => {
  receiver = await startReceiver();
  cluster = await startMuster(1, { flags: [...receiver.flags, '--bcrypt-cost=4'] });
  [url = ''] = cluster.endpoints;
  for (const name of ['orders', 'vera']) await post(url, '/v3/auth/user/add', { name, password: PASSWORD });
  await enableAuth(url, PASSWORD);
  root = await logIn('root');
});

after(async () => {
  await cluster?.close();
  receiver?.[Symbol.dispose]();
});

test('a change of access is an event with its author, through gRPC and through JSON', async () => {
  const file = {
    services: { orders: { calls: ['a', 'b'], config: ['db'] } },
    users: { vera: { role: 'viewer' } },
  };
  await applyAccess(url, file, `--user=root:${PASSWORD}`);
  await callRest(`${url}/v3/auth/role/add`, root, 'POST', { name: '<!channel> @all' });
  await callRest(`${url}/v3/auth/role/grant`, root, 'POST', {
    name: '<!channel> @all',
    perm: { key: btoa('a') },
  });
  await assert.rejects(callRest(`${url}/v3/auth/role/add`, await logIn('vera'), 'POST', { name: 'refused' }));

  // Whether the writes for one role count as one event depends on their speed.
  assert.deepEqual(
    [...new Set(await list('type=access'))],
    [
      'user-added orders',
      'user-added vera',
      'user-added root',
      'role-added root',
      'role-granted root root',
      'logins-enabled',
      'role-changed viewer by root',
      'role-changed operator by root',
      'role-changed service:orders by root',
      'role-granted orders service:orders by root',
      'role-granted vera viewer by root',
      'file-applied by root',
      'role-added <!channel> @all by root',
      'permission-granted <!channel> @all read a by root',
    ],
  );
});

test("a service's reads of a secret are one event for each version, however it reads", async () => {
  await publish(VALUE);
  const token = await logIn('orders');
  await using service = connect({ endpoints: url, auth: { token } });
  const db = await service.config<{ password: string }>('db');
  assert.deepEqual(await list('type=secret'), ['first-read db@1 by orders']);
  for (const query of ['', '?source=true', '?wait=1s'])
    await callRest(`${url}/v1/configs/db${query}`, await logIn('orders'));

  await publish(`${VALUE}-2`);
  await until(() => db.value.password.endsWith('-2'));
  await service.close();
  await cluster.members[0]?.stop('SIGKILL');
  await cluster.members[0]?.start();
  root = await logIn('root');
  await callRest(`${url}/v1/configs/db`, await logIn('orders'));

  const expected = ['first-read db@1 by orders', 'first-read db@2 by orders'];
  assert.deepEqual(await list('type=secret'), expected);
  assert.deepEqual(await list('type=secret&service=orders'), expected);
  assert.deepEqual(await list('type=secret&byOperator=true'), []);
});

test("every way by which a person sees a secret's value is an event, and so is a refusal", async () => {
  for (const [at, path] of ['', '?source=true', '?version=1', '?wait=1s', '/diff', '/layers'].entries()) {
    const name = `way${at}`;
    await callRest(`${url}/v1/configs/${name}?secret=true`, root, 'PUT', { password: VALUE });
    assert.match(JSON.stringify(await callRest(`${url}/v1/configs/${name}${path}`, root)), new RegExp(VALUE));
    assert.equal((await list('type=secret')).at(-1), `read ${name}@1 by root`, path);
  }

  const vera = await logIn('vera');
  const known = (await list('type=secret')).length;
  await callRest(`${url}/v1/configs/db/diff`, vera);
  await callRest(`${url}/v1/configs/open`, root, 'PUT', { a: 1 });
  await callRest(`${url}/v1/configs/open`, vera);
  await assert.rejects(callRest(`${url}/v1/configs/db`, vera));
  assert.deepEqual((await list('type=secret')).slice(known), ['refused db@2 by vera']);
  assert.deepEqual(await list('type=secret,access,backup', vera), []);
});

test('a backup has its own event, and a restore is an event and no gap', async (t) => {
  await ctl('snapshot', 'save', BACKUP);
  const restored = await startMuster(1, {
    async prepare({ name, dataDir, peerUrl }, initialCluster) {
      const place = [`--name=${name}`, `--data-dir=${dataDir}`, `--initial-cluster=${initialCluster}`];
      await ctl(
        'snapshot',
        'restore',
        BACKUP,
        '--keep-users',
        ...place,
        `--initial-advertise-peer-urls=${peerUrl}`,
      );
    },
  });
  t.after(() => restored.close());
  const [server = ''] = restored.endpoints;

  const query = 'type=backup,restore,gap';
  const token = await logIn('root', server);
  await until(async () => assert.deepEqual(await list(query, token, server), ['backup by root', 'restore']));
  await restored.members[0]?.stop();
  await restored.members[0]?.start();
  assert.deepEqual(await list(query, await logIn('vera', server), server), ['restore']);
});

test('the webhook and ctl tell in words what people have done, and no value', async () => {
  await until(() => receiver.list().at(-1)?.data.type === 'backup');
  const texts = receiver.list().map(({ text }) => text);
  for (const text of [
    'The user vera was given the role viewer by root at 127.0.0.1.',
    'The role &lt;!channel&gt; @\u200ball was added by root at 127.0.0.1.',
    'db was configured: version 2 by root.',
    'The secret way0 was read as version 1 by root at 127.0.0.1.',
    'The secret db was asked for without permission by vera at 127.0.0.1.',
    'A backup was requested by root at 127.0.0.1.',
  ])
    assert.ok(texts.includes(text), `${text} is not among:\n${texts.join('\n')}`);
  assert.doesNotMatch(JSON.stringify(receiver.list()), new RegExp(`${VALUE}|first-read|"password"`));

  const printed = await ctl('events');
  assert.match(printed, /^\S+, secret, db, , The secret db was first read as version 2, orders, $/m);
  assert.match(printed, /^\S+, access, , , The user vera was added, 127.0.0.1, $/m);
});
