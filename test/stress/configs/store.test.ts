/** The store of configurations with logins, on a member and behind a gateway in front of each kind of cluster. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { toSpan, utf8Text } from '@muster/base';
import type { ConfigHistory, ConfigRollout } from '@muster/contract';
import { connectEtcd } from '@muster/etcd-client';
import type { WatchResponse } from '@muster/kv';
import { startEtcd } from '../../support/etcd.ts';
import { base64, putKey } from '../../support/etcd-json.ts';
import { ETCD, ETCD_RELEASE } from '../../support/etcd-releases.ts';
import { makeGateway } from '../../support/gateway.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { callRest, readEvents } from '../../support/reports.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth } from '../../support/users.ts';

const FLAGS = ['--bcrypt-cost=4'];
const FILES = IS_STRESS ? 2000 : 400;
const FORMER_GATEWAY = {
  '/muster/': 'READWRITE',
  'config/': 'READ',
  '/muster-events/': 'READWRITE',
  '/muster-secrets/gateways/': 'READWRITE',
} as const;
const USERS = {
  operator: { '/muster/': 'READWRITE', 'config/': 'READWRITE' },
  former: FORMER_GATEWAY,
  gateway: { ...FORMER_GATEWAY, 'config/': 'READWRITE', '/muster-configs/': 'READWRITE' },
} as const;

async function startStore(program: string | undefined) {
  if (program) return startEtcd(program, FLAGS);
  const muster = await startMuster(1, { flags: FLAGS });
  return { url: muster.endpoints[0] as string, stop: () => muster.close() };
}

async function startGateway(store: string, user: keyof typeof USERS) {
  const [port] = (await freePorts(1)) as [number];
  const gateway = makeGateway(port, [store], [`--token-user=${user}:pw`]);
  await gateway.start();
  return gateway;
}

async function logIn(url: string, name: string) {
  const { token } = await callRest<{ token: string }>(`${url}/v3/auth/authenticate`, undefined, 'POST', {
    name,
    password: 'pw',
  });
  const send = async (method: string, path: string, body?: string) => {
    const headers = { authorization: token, 'content-type': 'application/json' };
    const response = await fetch(`${url}${path}`, { method, headers, body: body ?? null });
    return { status: response.status, text: await response.text() };
  };
  const call = async <T>(method: string, path: string, body?: object): Promise<T> => {
    const { status, text } = await send(method, path, body && JSON.stringify(body));
    assert.equal(status, 200, `${method} ${path}: ${text}`);
    return JSON.parse(text);
  };
  return {
    token,
    send,
    call,
    put: (key: string, value: string) =>
      call<{ header: { revision: string } }>('POST', '/v3/kv/put', {
        key: base64(key),
        value: base64(value),
      }),
  };
}

type Login = Awaited<ReturnType<typeof logIn>>;
type Setup = { url: string; store: string; operator: Login; root: Login; direct: Login };

async function testImport({ operator }: Setup): Promise<void> {
  const { versions } = await operator.call<ConfigHistory>('GET', '/v1/configs/old/versions');
  assert.deepEqual(
    versions.map(({ version, by }) => [version, by]),
    [
      [5, undefined],
      [4, 'alice'],
    ],
  );
  assert.deepEqual(await operator.call('GET', '/v1/configs/old'), { rate: 5 });
}

async function testCopy({ operator, direct }: Setup, isEtcd: boolean): Promise<void> {
  await operator.call('PUT', '/v1/configs/orders', { db: 'good' });
  const put = JSON.stringify({ key: base64('config/orders'), value: base64('{"db":"straight"}') });
  for (const { status, text } of [
    await operator.send('POST', '/v3/kv/put', put),
    await operator.send('DELETE', '/v1/kv?prefix=config/'),
  ])
    assert.deepEqual([status, /musterd ctl config set/.test(text)], [409, true], text);
  assert.equal((await direct.send('POST', '/v3/kv/put', put)).status, isEtcd ? 200 : 409);
  if (!isEtcd) return;

  assert.deepEqual(await operator.call('GET', '/v1/configs/orders'), { db: 'good' });
  await until(async () => (await operator.send('GET', '/v1/kv/config/orders')).text.includes('good'));
  const { versions } = await operator.call<ConfigHistory>('GET', '/v1/configs/orders/versions');
  assert.deepEqual(
    versions.map(({ state }) => state),
    ['refused', 'promoted'],
  );
  assert.deepEqual(await operator.call('GET', '/v1/configs/orders?version=2'), { db: 'straight' });
}

async function testLargeChanges({ operator }: Setup): Promise<void> {
  const large = { text: 'x'.repeat(900_000) };
  await operator.call('PUT', '/v1/configs/large', large);
  assert.ok((await operator.send('GET', '/v1/kv/config/large')).text.includes(large.text));

  const toFiles = (rate: string) =>
    Array.from({ length: FILES }, (_, at) => ({
      name: `tenants/${at}`,
      format: 'yaml',
      text: `pad: ${'x'.repeat(4000)}\nrate: ${at === FILES - 1 ? rate : 1}`,
    }));
  assert.equal(
    (await operator.send('POST', '/v1/configs', JSON.stringify({ files: toFiles('[') }))).status,
    400,
  );
  assert.equal((await operator.send('GET', '/v1/configs/tenants%2F0')).status, 404);

  const { state, layers } = await operator.call<ConfigRollout>('POST', '/v1/configs', {
    files: toFiles('1'),
  });
  assert.deepEqual([state, layers.length], ['promoted', FILES]);
  const span = { key: base64('config/tenants/'), range_end: base64('config/tenants0'), count_only: true };
  assert.equal((await operator.call<{ count: string }>('POST', '/v3/kv/range', span)).count, `${FILES}`);
}

async function testSecrets({ url, store, operator, root }: Setup): Promise<void> {
  const { revision } = (await operator.put('config/start', 'a plain string')).header;
  for (const password of ['hunter1', 'hunter2'])
    await root.call('PUT', '/v1/configs/db?secret=true', { password });
  await operator.put('config/end', 'a plain string');
  assert.deepEqual(await root.call('GET', '/v1/configs/db'), { password: 'hunter2' });

  const all = { key: base64('\0'), range_end: base64('\0') };
  const own = { key: base64('/muster-configs/'), range_end: base64('/muster-configs0') };
  const paths = [
    'configs/db',
    'configs/db?source=true',
    'configs/db?version=1',
    'kv?prefix=/muster-configs/',
    'watch?config=db',
    'watch?prefix=/muster-configs/',
  ];
  for (const path of paths) {
    const { text } = await operator.send('GET', `/v1/${path}`);
    assert.ok(text.includes('PERMISSION_DENIED') && !text.includes('hunter'), `${path}: ${text}`);
  }
  for (const span of [all, own])
    assert.equal((await operator.send('POST', '/v3/kv/range', JSON.stringify(span))).status, 403);

  for (const path of [
    'configs',
    'configs/db/versions',
    'configs/db/diff',
    'configs/db/layers',
    'events',
    'kv?prefix=config/d',
  ]) {
    const { status, text } = await operator.send('GET', `/v1/${path}`);
    assert.equal(status, 200, `${path}: ${text}`);
    assert.doesNotMatch(text, /hunter/, path);
  }
  assert.ok((await readEvents(url, 'service=db', operator.token)).includes('config db root'));

  const remote = connectEtcd({ endpoints: [store] });
  try {
    const { kvs } = await remote.api.range(toSpan('/'), { token: root.token });
    const stored = Buffer.concat(kvs.map(({ value }) => value));
    assert.ok(stored.includes('muster:aes-256-gcm') && !stored.includes('hunter'));

    const call = { token: operator.token };
    await assert.rejects(remote.api.range(toSpan('/muster-configs/'), call), { code: 'PERMISSION_DENIED' });
    const responses: WatchResponse[] = [];
    for (const prefix of ['/muster-configs/', 'config/'])
      remote.api.watch(
        { ...toSpan(prefix), startRevision: Number(revision) },
        (response) => responses.push(response) > 0,
        call,
      );
    const listKeys = () =>
      responses.flatMap((response) =>
        response.type === 'events' ? response.batch.events.map(({ kv }) => kv.key) : [],
      );
    await until(() => listKeys().length >= 2 && responses.some(({ type }) => type === 'canceled'));
    assert.deepEqual(listKeys().map(utf8Text), ['config/start', 'config/end']);
  } finally {
    await remote.close();
  }
}

async function testFormerLogin(store: string): Promise<void> {
  const gateway = await startGateway(store, 'former');
  try {
    const operator = await logIn(gateway.url, 'operator');
    const { status, text } = await operator.send('GET', '/v1/configs/old');
    assert.deepEqual(
      [status, /NOT_CAPABLE/.test(text), /--token-user.*muster-configs/.test(text)],
      [409, true, true],
      text,
    );

    await callRest(`${gateway.url}/v1/services/shop/instances/a`, operator.token, 'PUT', {
      url: 'http://192.0.2.1',
      ttl: 60,
    });
    assert.deepEqual(await readEvents(gateway.url, 'service=shop', operator.token), ['registered a']);
  } finally {
    await gateway.stop('SIGKILL');
  }
}

for (const { title, program, hasGateway, isEtcd } of [
  { title: 'on a member', hasGateway: false },
  { title: 'in front of a member', hasGateway: true },
  { title: `in front of etcd ${ETCD_RELEASE}`, hasGateway: true, isEtcd: true, program: ETCD },
])
  describe(`configurations ${title}`, { skip: isEtcd && program === undefined }, () => {
    let store: Awaited<ReturnType<typeof startStore>>;
    let gateway: Awaited<ReturnType<typeof startGateway>> | undefined;
    let setup: Setup;

    before(async () => {
      store = await startStore(program);
      const success = [
        ['config/old', '{"rate":4}'],
        ['config/old@4', JSON.stringify({ text: '{"rate":4}', by: 'alice' })],
      ].map(([key = '', value = '']) => ({ request_put: { key: base64(key), value: base64(value) } }));
      if (isEtcd) await callRest(`${store.url}/v3/kv/txn`, undefined, 'POST', { success });
      if (isEtcd) await putKey(store.url, 'config/old', '{"rate":5}');
      for (const [name, grants] of Object.entries(USERS)) await addUser(store.url, name, 'pw', grants);
      await enableAuth(store.url, 'pw');

      gateway = hasGateway ? await startGateway(store.url, 'gateway') : undefined;
      const { url } = gateway ?? store;
      const [operator, root] = [await logIn(url, 'operator'), await logIn(url, 'root')];
      setup = { url, store: store.url, operator, root, direct: await logIn(store.url, 'operator') };
    });
    after(() => Promise.all([gateway?.stop('SIGKILL'), store?.stop()]));

    if (isEtcd)
      test("a gateway whose login lacks the servers' prefix names the remedy, and still lists events", () =>
        testFormerLogin(store.url));
    if (isEtcd) test('the history of an earlier release is imported', () => testImport(setup));
    test("a write of a configuration's key is refused, or undone if it passes no server", () =>
      testCopy(setup, isEtcd === true));
    test('a secret is hidden on every way to it', () => testSecrets(setup));
    test(`900 kB are stored, and ${FILES} files of 4 kB all or not at all`, () => testLargeChanges(setup));
  });
