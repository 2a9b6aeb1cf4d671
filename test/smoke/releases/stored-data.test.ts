/** What earlier releases have stored opens whole. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import type { Instance, Rules } from '@muster/contract';
import { connect } from '@muster/sdk';
import { base64, fromBase64 } from '../../support/etcd-json.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { callRest } from '../../support/reports.ts';
import {
  CONFIGS,
  INSTANCES,
  KEYS,
  LEASE,
  PASSWORDS,
  RELEASES,
  RULES,
  RUN,
  unpackStoredData,
  writeNote,
} from './stored-data.ts';

const ctl = (...args: string[]) => promisify(execFile)(process.execPath, [MUSTERD, 'ctl', ...args]);

async function start(t: TestContext, prepare: (member: MusterMember, cluster: string) => Promise<void>) {
  const cluster = await startMuster(1, { prepare, flags: ['--auto-compaction-retention=0'] });
  t.after(() => cluster.close());
  return cluster.members[0] as MusterMember;
}

/** Returns functions that call `/v3` and `/v1` as the user. */
async function logIn(url: string, name: keyof typeof PASSWORDS) {
  const login = { name, password: PASSWORDS[name] };
  const { token } = await callRest<{ token: string }>(
    `${url}/v3/auth/authenticate`,
    undefined,
    'POST',
    login,
  );
  return {
    call: <T>(path: string, body: object) => callRest<T>(`${url}/v3/${path}`, token, 'POST', body),
    read: <T>(path: string) => callRest<T>(`${url}/v1/${path}`, token),
  };
}

type Login = Awaited<ReturnType<typeof logIn>>;

async function assertKeysAndUsers(url: string): Promise<void> {
  const alice = await logIn(url, 'alice');
  const range = { key: base64('f/'), range_end: base64('f0') };
  const { kvs } = await alice.call<{ kvs: { key: string; value?: string }[] }>('kv/range', range);
  const texts = kvs.map(({ key, value = '' }) => [fromBase64(key), fromBase64(value)]);
  assert.deepEqual(Object.fromEntries(texts), KEYS);

  await assert.rejects(alice.call('kv/put', { key: base64('f/new') }), /permission denied/);
  await assert.rejects(callRest(`${url}/v3/kv/range`, undefined, 'POST', range), /user name is empty/);
}

async function assertLeasesAndServices(root: Login): Promise<void> {
  const { leases } = await root.call<{ leases: { ID: string }[] }>('lease/leases', {});
  const leased = [];
  for (const { ID } of leases) {
    const lease = await root.call<{ grantedTTL: string; keys: string[] }>('lease/timetolive', {
      ID,
      keys: true,
    });
    leased.push([lease.keys.map(fromBase64).join(), Number(lease.grantedTTL)]);
  }
  assert.deepEqual(Object.fromEntries(leased), {
    [LEASE.key]: LEASE.ttlSeconds,
    '/muster/default/services/orders/leased': INSTANCES.leased.ttl,
  });

  const { instances } = await root.read<{ instances: Instance[] }>('services/orders/instances');
  assert.deepEqual(
    instances.map(({ id }) => id),
    Object.keys(INSTANCES),
  );
  assert.partialDeepStrictEqual(instances, Object.values(INSTANCES));
  assert.deepEqual((await root.read<Rules>('services/orders/rules')).routes, RULES.routes);
}

async function assertConfiguration(url: string, root: Login): Promise<void> {
  const login = [`--endpoints=${url}`, `--user=root:${PASSWORDS.root}`, '--command-timeout=30s'];
  const { stdout } = await ctl(...login, 'config', 'history', 'orders', '-w', 'json');
  const versions = JSON.parse(stdout) as { text: string; by: string; note: string }[];
  const history = versions.map(({ text, by, note }) => ({ value: JSON.parse(text), by, note }));
  assert.deepEqual(history.toReversed(), CONFIGS);
  const { kvs } = await root.call<{ kvs: { value: string }[] }>('kv/range', { key: base64('config/orders') });
  assert.deepEqual(
    kvs.map(({ value }) => JSON.parse(fromBase64(value))),
    [CONFIGS.at(-1)?.value],
  );
}

async function assertLayersAndSecrets(url: string, root: Login): Promise<void> {
  const paths = ['shop', 'shop?ns=prod', 'shop?ns=prod&lane=eva', 'db'];
  assert.deepEqual(await Promise.all(paths.map((path) => root.read(`configs/${path}`))), [
    { db: { host: 'main', pool: 5 } },
    { db: { host: 'prod', pool: 5 } },
    { db: { host: 'prod', pool: 1 } },
    { PASSWORD: 'new' },
  ]);
  await assert.rejects((await logIn(url, 'alice')).read('configs/db'), /PERMISSION_DENIED/);
}

/** Resolves with the URL of a registry that is away: it drops each connection. */
async function listenWithoutAnswers(t: TestContext): Promise<string> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Resolves with the login of root. */
async function assertAllIsThere({ clientUrl }: MusterMember, release: string): Promise<Login> {
  const root = await logIn(clientUrl, 'root');
  await assertKeysAndUsers(clientUrl);
  await assertLeasesAndServices(root);
  await assertConfiguration(clientUrl, root);
  if (release !== RELEASES[0]) await assertLayersAndSecrets(clientUrl, root);
  return root;
}

describe('the data of earlier releases', { concurrency: true }, () => {
  for (const release of RELEASES) {
    test(`the data directory of ${release} opens with all its history`, async (t) => {
      const { dataDir, revision, hash } = unpackStoredData(release);
      const member = await start(t, async (member) => renameSync(dataDir, member.dataDir));
      const root = await assertAllIsThere(member, release);
      assert.equal((await root.call<{ hash: number }>('maintenance/hashkv', { revision })).hash, hash);
    });

    test(`the backup of ${release} is restored, at a higher revision`, async (t) => {
      const { backup, revision } = unpackStoredData(release);
      const member = await start(t, async ({ name, dataDir, peerUrl }, cluster) => {
        const place = [
          `--name=${name}`,
          `--initial-cluster=${cluster}`,
          `--initial-advertise-peer-urls=${peerUrl}`,
        ];
        await ctl('snapshot', 'restore', backup, '--keep-users', `--data-dir=${dataDir}`, ...place);
      });
      const root = await assertAllIsThere(member, release);
      const { header } = await root.call<{ header: { revision: string } }>('maintenance/status', {});
      assert.ok(Number(header.revision) > revision + 1_000_000, header.revision);
    });
  }

  test("the SDK's cache of 28890b87 serves while the registry is away", async (t) => {
    const cacheFile = join(unpackStoredData('28890b87').project, 'cache.json');
    const endpoints = await listenWithoutAnswers(t);
    writeFileSync(
      cacheFile,
      readFileSync(cacheFile, 'utf8').replaceAll(/http:\/\/127\.0\.0\.1:\d+/g, endpoints),
    );
    const options = { endpoints, cacheFile, logger: { info() {}, warn() {} } };
    await using muster = connect(options);
    await using inProd = connect({ ...options, namespace: 'prod' });

    const [view, orders, shop] = await Promise.all([
      muster.services.discover('orders'),
      muster.config('orders'),
      inProd.config('shop'),
    ]);
    assert.deepEqual(
      view.all.map(({ id }) => id),
      Object.keys(INSTANCES),
    );
    assert.deepEqual(view.routes, RULES.routes);
    assert.deepEqual([orders.value, shop.value], [CONFIGS.at(-1)?.value, { db: { host: 'prod', pool: 5 } }]);
  });

  test('the cache of musterd run of 28890b87 starts its program while the registry is away', async (t) => {
    const { project } = unpackStoredData('28890b87');
    writeNote(project, await listenWithoutAnswers(t));
    const program =
      'const { env } = process; console.log(JSON.stringify([require(env.MUSTER_CONFIG_FILE), env.PASSWORD]))';
    const options = { cwd: project, env: { ...process.env, MUSTER_NAMESPACE: 'prod' }, timeout: 40_000 };
    const { stdout } = await promisify(execFile)(process.execPath, [MUSTERD, ...RUN, program], options);
    assert.deepEqual(JSON.parse(stdout), [{ db: { host: 'prod', pool: 5 } }, 'new']);
  });
});
