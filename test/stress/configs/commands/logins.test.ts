/** `ctl config` while users are on. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { asRoot, call, logIn } from '../../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../../support/access.ts';
import { createCommands, writeFiles } from '../../../support/config-commands.ts';
import { runDoctor } from '../../../support/doctor.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { enableAuth } from '../../../support/users.ts';

const FILE = {
  services: { 'prod/shop': { config: ['db'] } },
  users: { bob: { role: 'operator' }, vera: { role: 'viewer' }, ci: { publish: { staging: ['*'] } } },
};

describe('ctl config with logins', () => {
  let muster: MusterCluster;
  let url: string;
  const as = (user: string) => createCommands(muster.endpoints, `--user=${user}:pw`);
  const apply = (file: object) => applyAccess(url, file, '--user=root:pw');

  before(async () => {
    muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
    url = muster.endpoints[0] as string;
    await enableAuth(url, 'pw');
    for (const name of ['prod/shop', ...Object.keys(FILE.users)])
      await asRoot(url, 'auth/user/add', { name, password: 'pw' });
    await apply(FILE);
  });
  after(() => muster?.close());

  test('the author is the login, and --by only says for whom', async () => {
    await as('bob').config('set', 'orders', '{"rate":1,"size":1}', '--by=alice');

    assert.match(await as('vera').config('history', 'orders'), /^1, \S+, bob for alice, /m);
  });

  test("a viewer's diff of a secret has no field and no value, and its service reads it", async () => {
    for (const password of ['hunter1', 'hunter2'])
      await as('bob').succeed(['set', 'db', '--format=env', '--secret'], { input: `PASSWORD=${password}` });

    assert.equal(await as('vera').config('diff', 'db'), '- (hidden)\n+ (hidden)\n');
    assert.doesNotMatch(await as('vera').fail(1, ['get', 'db']), /hunter/);
    assert.doesNotMatch(await as('bob').fail(3, ['set', 'db'], { input: '{"PASSWORD": hunter3}' }), /hunter/);
    assert.doesNotMatch(await as('root').config('history', 'db', '-w', 'json'), /hunter/);
    assert.equal(await as('prod/shop').config('get', 'db', '--namespace=prod'), '{"PASSWORD":"hunter2"}\n');
  });

  test('a deleted secret becomes public only with --secret=false', async () => {
    await as('bob').config('set', 'former', '1', '--secret');
    await as('bob').config('delete', 'former');
    await as('bob').config('set', 'former', '2');
    assert.match(await as('vera').fail(1, ['get', 'former']), /is a secret/);

    await as('bob').config('delete', 'former');
    await as('bob').config('set', 'former', '3', '--secret=false');
    assert.equal(await as('vera').config('get', 'former'), '3\n');
  });

  test('CI publishes only to staging, until the file takes that away', async () => {
    const folder = writeFiles({ 'orders.yaml': 'rate: 2' });
    await as('ci').config('apply', folder, '--namespace=staging');
    assert.deepEqual(JSON.parse(await as('ci').config('get', 'orders', '--namespace=staging')), {
      rate: 2,
      size: 1,
    });

    assert.match(await as('ci').fail(1, ['set', 'orders', '{}']), /publish: \{ default: \["orders"\] \}/);
    assert.match(
      await as('ci').fail(1, ['apply', folder, '--namespace=prod']),
      /publish: \{ prod: \["orders"\] \}/,
    );

    const { stdout } = await apply({ ...FILE, users: { ...FILE.users, ci: { config: { staging: ['*'] } } } });
    assert.match(stdout, /^role, publish:staging\/\*, removed/m);
    await as('ci').fail(1, ['set', 'orders', '{}', '--namespace=staging']);
  });

  test('doctor finds a role that predates secrets, until the file is applied again', async () => {
    const check = async () => {
      const { findings, passed } = await runDoctor(
        { MUSTER_ENDPOINTS: url, MUSTER_USER: 'root:pw' },
        '--development',
      );
      return passed.includes('configs') ? 'passed' : JSON.stringify(findings);
    };
    const role = 'service:prod/shop';
    const { perm } = await call(url, await logIn(url, 'root'), ['POST /v3/auth/role/get', { role }]);
    for (const { key, range_end } of perm as unknown as { key: string; range_end?: string }[])
      if (/^config\/@|^\/muster-secrets/.test(atob(key)))
        await asRoot(url, 'auth/role/revoke', { role, key, range_end });

    assert.match(
      await check(),
      /role of prod\/shop predates layers and secrets, so that service cannot read db.*access apply/,
    );
    await apply(FILE);
    assert.equal(await check(), 'passed');
  });
});
