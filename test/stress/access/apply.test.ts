/** `musterctl access apply`. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { openCaller } from '../../suites/conformance/grants.ts';
import { asRoot, call, logIn } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess, runAccessApply } from '../../support/access.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { post } from '../../support/etcd-json.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERCTL } from '../../support/programs.ts';
import { AUDIENCE, startIssuer } from '../../support/token-issuer.ts';
import { until } from '../../support/until.ts';

const ROOT = '--user=root:pw';
const authority = new CertificateAuthority();
let muster: MusterCluster;
let [url, secure] = ['', ''];

before(async () => {
  [url, secure] = (await freePorts(2)).map((port, i) => `${i ? 'https' : 'http'}://127.0.0.1:${port}`) as [
    string,
    string,
  ];
  const { cert, key } = authority.issue({ name: 'server' });
  const tls = [
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    `--trusted-ca-file=${authority.cert}`,
    '--client-cert-auth',
  ];
  const urls = [`--listen-client-urls=${url},${secure}`, `--advertise-client-urls=${url}`];
  muster = await startMuster(1, { flags: ['--bcrypt-cost=4', ...urls, ...tls] });
});
after(() => muster?.close());

const askAuth = async (path: string, body = {}) =>
  call(url, await logIn(url, 'root'), [`POST /v3/auth/${path}`, body]);
const readRevision = async () => (await askAuth('status')).authRevision;

function listCertificateFlags(name: string): string[] {
  const { cert, key } = authority.issue({ name });
  return [`--cacert=${authority.cert}`, `--cert=${cert}`, `--key=${key}`];
}

test("it does not take over a role of somebody's own, and says that users are off", async () => {
  await post(url, '/v3/auth/role/add', { name: 'viewer' });
  await post(url, '/v3/auth/role/grant', { name: 'viewer', perm: { key: btoa('mine') } });
  assert.match(
    (await runAccessApply(url, {})).stderr,
    /nothing was written.* viewer would replace one of yours/,
  );
  await post(url, '/v3/auth/role/delete', { role: 'viewer' });
  assert.match((await applyAccess(url, {})).stderr, /users are off/);
  await post(url, '/v3/auth/user/add', { name: 'root', password: 'pw' });
  await post(url, '/v3/auth/user/grant', { user: 'root', role: 'root' });
  await post(url, '/v3/auth/enable', {});
});

test('while the file lists no service, users made by hand are callers, unless they are only viewers', async (t) => {
  await asRoot(url, 'auth/role/add', { name: 'reader' });
  await asRoot(url, 'auth/role/grant', {
    name: 'reader',
    perm: { key: btoa('/muster/'), range_end: btoa('/muster0') },
  });
  for (const name of ['reader', 'viewer']) {
    await asRoot(url, 'auth/user/add', { name, password: 'pw' });
    t.after(() => asRoot(url, 'auth/user/delete', { name }));
    await asRoot(url, 'auth/user/grant', { user: name, role: name });
    await openCaller(t, { url }, await logIn(url, name), 'orders');
  }
  const root = await logIn(url, 'root');
  await until(async () => {
    const { observers } = await call(url, root, 'GET /v1/services/orders/observers');
    assert.deepEqual(
      (observers as unknown as { client: string }[]).map(({ client }) => client),
      ['reader (billing)'],
    );
  });
  // A gateway without root lends a viewer's login to one client, and cannot name the token of the other.
  const gateway = makeGateway(Number(await freePorts(1)), [url], ['--user=viewer:pw']);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  for (const login of [
    { ca: Buffer.alloc(0) },
    await logIn(url, 'viewer'),
    await logIn(gateway.url, 'reader'),
  ])
    await openCaller(t, gateway, login, 'stock');
  await until(async () =>
    assert.equal((await call(gateway.url, root, 'GET /v1/services/stock/observers')).waiting, 1),
  );
});

for (const page of ['operating/access.md', 'reference/access.md'])
  test(`the file in ${page} is valid, a dry run writes nothing, and neither does a second run`, async () => {
    const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8');
    const file = /^```yaml\n(.*?)^```/ms
      .exec(text)?.[1]
      // The member fetches the keys of each issuer.
      ?.replaceAll(/https:\/\/[^/\s]+/g, secure)
      .replace(/ca: \S+/, `ca: ${authority.cert}`) as string;
    const before = await readRevision();
    const dry = await applyAccess(url, file, ROOT, '--dry-run');
    assert.equal(await readRevision(), before);
    assert.equal((await applyAccess(url, file, ROOT)).stdout, dry.stdout);
    const applied = await readRevision();
    assert.notEqual(applied, before);
    assert.doesNotMatch((await applyAccess(url, file, ROOT)).stdout, /created|, changed|removed/);
    assert.equal(await readRevision(), applied);
    await applyAccess(url, {}, ROOT, '--replace-all');
  });

test('an invalid file gets all its problems with their places, and writes nothing', async () => {
  const before = await readRevision();
  const file = {
    services: { fine: {}, orders: { call: ['a'], config: 'b', keys: ['/'] }, root: {}, 'a b': {} },
    users: {
      ann: { role: 'boss' },
      fine: { role: 'viewer' },
      dev: { lanes: ['a.b'], rollouts: ['*'] },
      idle: {},
      ci: { config: ['*/orders', 'a**'], publish: { '*': ['orders'], prod: 'orders' } },
    },
    issuers: [
      {
        url: 'http://login.example.com',
        ca: 'missing.pem',
        rules: [
          { claim: 'sub', value: 7, service: 'shop' },
          { claim: 'a', value: 'b' },
        ],
      },
    ],
  };
  const { status, stderr } = await runAccessApply(url, file, ROOT);
  assert.equal(status, 3);
  for (const problem of [
    'services.orders: there is no field call; did you mean calls?',
    'services.orders.config: expected a list',
    'services.orders.keys: expected prefixes of keys outside /muster',
    'services.root: expected another name',
    'services.a b: expected a name',
    'users.ann.role: expected one of viewer, operator, admin, got "boss"',
    'users.fine: that is the name of a service too',
    'issuers[0].url: expected an https URL',
    'issuers[0].audience: expected',
    'issuers[0].ca: expected a readable PEM file',
    'issuers[0].rules[0].value: expected a text, got 7: put it in quotes',
    'issuers[0].rules[0].service: shop is not listed',
    'issuers[0].rules[1]: expected either service, or role, lanes, rollouts, config or publish',
    'users.dev.lanes: expected names',
    'users.dev.rollouts: expected names',
    'users.idle: expected role, lanes, rollouts, config or publish',
    'users.ci.config: expected names of configurations, with a star only at the end, as in "tenants/*", got "*/orders"',
    'got "a**"',
    'users.ci.publish: expected a NAMESPACE or a NAMESPACE/LANE, without a star, got "*"',
    'users.ci.publish.prod: expected a list',
  ])
    assert.ok(stderr.includes(problem), `${problem}\n${stderr}`);
  for (const text of ['', '[', '- a'])
    assert.equal((await runAccessApply(url, text, ROOT, '--replace-all')).status, 3);
  assert.equal(await readRevision(), before);
});

test('a line is applied exactly, and what is left out is removed, though nothing made by hand', async () => {
  for (const name of ['legacy', 'manual']) await asRoot(url, 'auth/user/add', { name, password: 'pw' });
  await asRoot(url, 'auth/role/add', { name: 'own' });
  for (const user of ['legacy', 'manual']) await asRoot(url, 'auth/user/grant', { user, role: 'own' });
  const first = {
    services: { legacy: { calls: ['a', 'b'] }, 'staging/gone': { calls: ['a'] } },
    users: { bob: { role: 'admin' } },
  };
  await asRoot(url, 'auth/user/add', { name: 'bob', password: 'pw' });
  await applyAccess(url, first, ROOT);
  const readCode = async (name: string) =>
    (await call(url, await logIn(url, 'legacy'), `GET /v1/services/${name}/instances`)).code;
  assert.deepEqual([await readCode('a'), await readCode('b')], [undefined, undefined]);

  const bob = await logIn(url, 'bob');
  const second = { services: { legacy: { calls: ['a'] } } };
  const dry = await applyAccess(url, second, ROOT, '--dry-run');
  assert.equal((await call(url, bob, 'GET /v1/kv?prefix=a')).code, undefined);
  const { stdout, stderr } = await applyAccess(url, second, ROOT);
  assert.equal((await call(url, bob, 'GET /v1/kv?prefix=a')).code, 'INVALID_AUTH_TOKEN');
  assert.equal(dry.stdout, stdout);
  assert.match(
    stdout,
    /^service, legacy, changed, -calls: \[b\]\nservice, staging\/gone, removed, .*-user staging\/gone\nuser, bob, removed, -user bob\n$/m,
  );
  assert.match(stderr, /drains and rollouts ignore the calls of manual:/);
  assert.match(stderr, /legacy may do more than its line says, by the role own/);
  assert.deepEqual([await readCode('a'), await readCode('b')], [undefined, 'PERMISSION_DENIED']);
  const show = promisify(execFile)(MUSTERCTL, [
    `--endpoints=${secure}`,
    ...listCertificateFlags('legacy'),
    'service',
    'show',
    'b',
  ]);
  await assert.rejects(show, { stderr: /calls: \[.*b\]/ });

  const before = await readRevision();
  for (const wrong of [{}, { users: { eve: { role: 'viewer' } } }]) {
    const refused = await runAccessApply(url, wrong, ROOT, '--prune');
    assert.match(
      `${refused.status} ${refused.stderr}`,
      /^[1-9].*nothing was written.*\(legacy\).*--replace-all/s,
    );
  }
  assert.equal(await readRevision(), before);
  for (const _ of ['first run', 'second run']) {
    const kept = await runAccessApply(url, {}, ROOT, '--replace-all');
    assert.match(`${kept.status} ${kept.stderr}`, /^1 .*legacy stays a user, with the role own/s);
  }
  const { users } = await askAuth('user/list');
  assert.deepEqual(users, ['legacy', 'manual', 'root']);
  assert.deepEqual((await askAuth('user/get', { name: 'legacy' })).roles, ['own']);
  assert.equal(await readCode('a'), 'PERMISSION_DENIED');

  await asRoot(url, 'auth/user/delete', { name: 'legacy' });
  await applyAccess(url, {}, ROOT, '--replace-all');
  assert.ok(!(await askAuth('role/list')).roles?.includes('service:legacy'));
});

test('it fails until a removed user has lost the role that was given by hand', async () => {
  await applyAccess(url, { users: { ann: { role: 'viewer' }, cid: { role: 'admin' } } }, ROOT);
  await asRoot(url, 'auth/role/add', { name: 'extra' });
  await asRoot(url, 'auth/user/grant', { user: 'cid', role: 'extra' });

  const file = { users: { ann: { role: 'operator' } } };
  for (const flags of [['--dry-run'], [], []]) {
    const { status, stdout, stderr } = await runAccessApply(url, file, ROOT, ...flags);
    assert.equal(status, 1);
    assert.match(stdout, /^user, cid, not removed/m);
    assert.match(stderr, /cid stays a user, with the role extra .*user delete cid/);
  }
  assert.deepEqual((await askAuth('user/get', { name: 'ann' })).roles, ['operator']);
  assert.deepEqual((await askAuth('user/get', { name: 'cid' })).roles, ['extra']);

  await asRoot(url, 'auth/user/revoke', { name: 'cid', role: 'extra' });
  assert.match((await applyAccess(url, file, ROOT)).stdout, /^user, cid, removed, -user cid$/m);
  await applyAccess(url, {}, ROOT, '--replace-all');
});

test('root is not reported as removed, because it stays', async () => {
  await applyAccess(
    url,
    { users: { root: { role: 'admin' }, ann: { role: 'viewer' } } },
    ROOT,
    '--replace-all',
  );
  const { stdout, stderr } = await applyAccess(url, { users: { ann: { role: 'viewer' } } }, ROOT);
  assert.doesNotMatch(stdout, /root, removed/);
  assert.match(stderr, /root stays, because no file can remove it/);
  await applyAccess(url, {}, ROOT, '--replace-all');
});

test("a service cannot have an administrator's name", async () => {
  await asRoot(url, 'auth/user/add', { name: 'admin', password: 'pw' });
  await asRoot(url, 'auth/user/grant', { user: 'admin', role: 'root' });
  const before = await readRevision();
  const { stderr } = await runAccessApply(url, { services: { admin: {} } }, ROOT);
  assert.match(stderr, /nothing was written.* admin, who may do everything/);
  assert.equal(await readRevision(), before);
});

test('it refuses to lock out its own user, whether that has a password, a certificate or a token', async () => {
  const issuer = await startIssuer();
  const rule = { claim: 'sub', value: 'eve', role: 'admin' };
  const issuers = [{ url: issuer.url, audience: AUDIENCE, rules: [rule] }];
  const file = { users: { ann: { role: 'admin' } }, issuers };
  await asRoot(url, 'auth/user/add', { name: 'ann', password: 'pw' });
  await applyAccess(url, file, ROOT);
  const [before, eve] = [await readRevision(), `--token=${await issuer.sign({ sub: 'eve' })}`];
  const demoted = { users: { ann: { role: 'operator' } }, issuers };
  for (const [endpoint, changed, ...flags] of [
    [url, demoted, '--user=ann:pw'],
    [url, { issuers }, '--user=ann:pw'],
    [url, { services: { ann: {} } }, `--token=${await logIn(url, 'ann')}`],
    [secure, demoted, '--dry-run', ...listCertificateFlags('ann')],
    [url, { ...file, issuers: [{ ...issuers[0], rules: [{ ...rule, role: 'operator' }] }] }, eve],
    [url, { users: file.users }, eve],
  ] as const)
    assert.match(
      (await runAccessApply(endpoint, changed, ...flags)).stderr,
      /nothing was written.* take the role admin/,
      flags.join(),
    );
  assert.equal(await readRevision(), before);
  await applyAccess(url, demoted, eve);
  assert.match((await runAccessApply(url, file, '--user=ann:pw')).stderr, /takes the role admin/);
});
