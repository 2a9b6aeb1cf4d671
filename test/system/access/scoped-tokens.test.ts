/** Scoped tokens at members, and through a gateway in front of them. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { bcryptHasher } from '../../../apps/server/src/auth/auth-ports.ts';
import {
  addUser,
  asRoot,
  call,
  logIn,
  mint,
  prepare,
  requestTests,
  type Server,
  tableTests,
  watchTests,
} from '../../suites/conformance/scoped-tokens/suite.ts';
import { SCOPE } from '../../suites/conformance/scoped-tokens/table.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, makeMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';

const READ = 'GET /v1/entry?key=flags/a';
const urls = async (count: number) => (await freePorts(count)).map((port) => `http://127.0.0.1:${port}`);

describe('scoped tokens', { concurrency: true }, () => {
  describe('on every endpoint', { concurrency: false }, () => {
    let muster: MusterCluster;
    let gateway: ReturnType<typeof makeGateway>;
    const servers = {} as Record<'member' | 'gateway', Server>;

    before(async () => {
      const [consul, xds, url, consul2, xds2] = (await urls(5)) as [string, string, string, string, string];
      // A refused token must not fall back on the users that the adapters and the gateway have for other clients.
      const adapters = (consul: string, xds: string) => [
        `--listen-consul-urls=${consul}`,
        `--listen-xds-urls=${xds}`,
      ];
      const flags = ['--bcrypt-cost=4', '--consul-user=root', '--xds-user=root', ...adapters(consul, xds)];
      muster = await startMuster(1, { flags });
      const store = muster.endpoints[0] as string;
      await prepare(store);
      gateway = makeGateway(
        Number(new URL(url).port),
        [store],
        ['--user=root:pw', '--allow-anonymous-admin', ...adapters(consul2, xds2)],
      );
      await gateway.start();
      servers.member = { url: store, consul, xds, hasGrpc: true, store };
      servers.gateway = { url, consul: consul2, xds: xds2, hasGrpc: false, store };
    });
    after(() => Promise.all([gateway?.stop('SIGKILL'), muster?.close()]));

    // The interop tier runs these suites through a gateway in front of etcd.
    for (const name of IS_STRESS ? (['member', 'gateway'] as const) : (['member'] as const)) {
      describe(`at a ${name}`, () => {
        for (const tests of [requestTests, watchTests, tableTests]) tests(() => servers[name], `-${name}`);
      });
    }

    test('a token from a gateway is valid at a member, and making it writes nothing to the log', async () => {
      const { url, store } = servers.gateway;
      const root = await logIn(url, 'root');
      const before = await call(store, root, 'GET /v1/status');
      const { token } = await call(url, root, ['POST /v1/auth/tokens', SCOPE]);
      assert.equal((await call(store, token, READ)).value, 'on');
      assert.equal((await call(store, root, 'GET /v1/status')).raftIndex, before.raftIndex);
    });

    test('a new password of the issuer ends its tokens', async () => {
      const { url } = servers.member;
      await addUser(url, 'leaked');
      const { token } = await mint(url, 'leaked');
      assert.equal((await call(url, token, READ)).value, 'on');
      await asRoot(url, 'auth/user/changepw', { name: 'leaked', password: 'pw' });
      assert.equal((await call(url, token, READ)).status, 401);
    });
  });

  test('with JWTs for logins, a token is valid at a new member and after a restart, but not after a wipe', async (t) => {
    const dir = temporaryDirectory('scoped-tokens');
    const key = join(dir, 'key.pem');
    writeFileSync(key, generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
    const flags = [
      '--bcrypt-cost=4',
      `--auth-token=jwt,priv-key=${key},sign-method=EdDSA`,
      createTokenSecretFlag(),
    ];
    const muster = await startMuster(1, { flags });
    t.after(() => muster.close());
    const [first] = muster.members as [MusterCluster['members'][0]];
    const url = first.clientUrl;
    const early = await call(url, undefined, ['POST /v1/auth/tokens', SCOPE]);
    assert.equal((await call(url, early.token, 'GET /v1/kv?prefix=flags/')).code, undefined);
    const starred = await call(url, undefined, ['POST /v1/auth/tokens', { prefixes: ['flags/*'] }]);
    assert.match(starred.detail, /without a star/);
    // The same hash at the same auth revision leaves only the epoch to tell the two stores apart.
    const hashedPassword = await bcryptHasher(4).hash('pw');
    const setUp = async () => {
      await prepare(url);
      await asRoot(url, 'auth/user/add', { name: 'issuer', hashedPassword });
      await asRoot(url, 'auth/user/grant', { user: 'issuer', role: 'root' });
    };
    await setUp();
    assert.match((await call(url, early.token, READ)).detail, /made while authentication was off/);
    const { token, ttl } = await mint(url, 'issuer', { ...SCOPE, ttl: '1h' });
    assert.ok(ttl <= 301, 'the token ends with the JWT of its login, whose five minutes are rounded up');
    await addUser(url, 'unrelated');

    const [clientUrl, peerUrl] = (await urls(2)) as [string, string];
    await asRoot(url, 'cluster/member/add', { peerURLs: [peerUrl], isLearner: true });
    const initialCluster = `m1=${first.peerUrl},m2=${peerUrl}`;
    const joining = [...flags, '--initial-cluster-state=existing'];
    const second = makeMember({
      name: 'm2',
      clientUrl,
      peerUrl,
      dataDir: join(dir, 'm2'),
      initialCluster,
      flags: joining,
      env: {},
    });
    t.after(() => second.stop('SIGKILL'));
    await second.start();
    assert.equal((await call(clientUrl, token, `${READ}&consistency=serializable`)).value, 'on');

    await Promise.all([first.stop('SIGKILL'), second.stop('SIGKILL')]);
    await first.start();
    assert.equal((await call(url, token, READ)).value, 'on');

    await first.stop('SIGKILL');
    rmSync(first.dataDir, { recursive: true });
    await first.start();
    await setUp();
    assert.equal((await call(url, token, READ)).status, 401);
  });
});
