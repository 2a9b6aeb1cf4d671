/** Scoped tokens through gateways in front of etcd, which knows no such tokens. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Watcher } from '../../../packages/gateway/test/v1-harness.ts';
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
import { debianProgram } from '../../support/debian.ts';
import { type EtcdProcess, startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';

const program = goProgram('etcd-3.7.5');
const READ = 'GET /v1/entry?key=flags/a';
const SECRET_FLAG = createTokenSecretFlag();
const MINT = ['POST /v1/auth/tokens', SCOPE] as const;

describe('scoped tokens in front of etcd 3.7.5', { skip: program === undefined }, () => {
  let etcd: EtcdProcess;
  let server: Server;
  let gateways: ReturnType<typeof makeGateway>[] = [];
  /** The first serves requests without a token as root, and the second has no user. */
  let [asUser, bare] = ['', ''];
  let early = '';

  before(async () => {
    etcd = await startEtcd(program as string, ['--bcrypt-cost=4']);
    const ports = await freePorts(5);
    const [url, second, third, consul, xds] = ports.map((port) => `http://127.0.0.1:${port}`) as [
      string,
      string,
      string,
      string,
      string,
    ];
    gateways = [
      ['--token-user=root:pw', `--listen-consul-urls=${consul}`, `--listen-xds-urls=${xds}`],
      ['--user=root:pw', '--allow-anonymous-admin'],
      [],
    ].map((flags, i) => makeGateway(ports[i] as number, [etcd.url], [SECRET_FLAG, ...flags]));
    await Promise.all(gateways.map((gateway) => gateway.start()));
    [asUser, bare] = [second, third];
    server = { url, consul, xds, hasGrpc: false, store: etcd.url };
    early = (await call(bare, undefined, MINT)).token;
    assert.equal((await call(bare, early, 'GET /v1/kv?prefix=flags/')).code, undefined);
    await prepare(etcd.url, url);
  });
  after(() => Promise.all([...gateways.map((gateway) => gateway.stop('SIGKILL')), etcd?.stop()]));

  test('the gateway finds out whose login it did not see, and says so if it cannot', async () => {
    const mintAs = async (name: string) => call(server.url, await logIn(etcd.url, name), MINT);
    const issuerOf = ({ token }: { token: string }) =>
      JSON.parse(Buffer.from(token.split('.')[1] as string, 'base64url').toString()).sub;
    await addUser(etcd.url, 'backend', ['flags/', '/muster/']);
    for (const name of ['backend', 'root']) assert.equal(issuerOf(await mintAs(name)), name);
    await addUser(etcd.url, 'admin');
    assert.match((await mintAs('admin')).detail, /log in at this gateway/);
  });

  for (const tests of [requestTests, watchTests, tableTests]) describe(tests.name, () => tests(() => server));

  test("a token is valid at another gateway, and never has the rights of that one's user", async () => {
    const { token } = await mint(server.url, 'backend');
    assert.equal((await call(asUser, token, READ)).value, 'on');
    assert.equal((await call(asUser, token, 'GET /v1/kv/flags')).status, 403);
    assert.equal((await call(asUser, token, 'DELETE /v1/kv/flags/a')).status, 403);
    assert.match((await call(asUser, early, READ)).detail, /made while authentication was off/);
    assert.equal(
      (await call(server.url, undefined, READ)).status,
      401,
      '--token-user serves no other request',
    );
  });

  test('a gateway without a user names the flag that it lacks', async () => {
    const { token } = await mint(server.url, 'backend');
    for (const { status, detail } of [
      await call(bare, token, READ),
      await call(bare, await logIn(bare, 'root'), MINT),
    ]) {
      assert.equal(status, 409);
      assert.match(detail, /--token-user .* role root/);
    }
  });

  test('whoever can read all of etcd, as from a backup, but lacks the secret, can make no token', async (t) => {
    const ports = await freePorts(2);
    const [forged, refused] = await Promise.all(
      [[createTokenSecretFlag()], []].map(async (flags, i) => {
        const gateway = makeGateway(ports[i] as number, [etcd.url], ['--token-user=root:pw', ...flags]);
        t.after(() => gateway.stop('SIGKILL'));
        await gateway.start();
        return call(gateway.url, await logIn(gateway.url, 'backend'), MINT);
      }),
    );
    assert.match((await call(server.url, forged.token, READ)).detail, /the same --token-secret-file/);
    assert.match(refused.detail, /start each gateway with --token-secret-file/);
  });
});

const old = debianProgram('etcd');

// Debian's etcd 3.4.23 has no AuthStatus, and refuses unknown tokens even while authentication is off.
test("in front of Debian's etcd, before and after users are enabled", {
  skip: old === undefined,
}, async (t) => {
  const etcd = await startEtcd(old as string, ['--bcrypt-cost=4']);
  const [port] = (await freePorts(1)) as [number];
  const gateway = makeGateway(port, [etcd.url], ['--token-user=root:pw', SECRET_FLAG]);
  t.after(() => Promise.all([gateway.stop('SIGKILL'), etcd.stop()]));
  await gateway.start();
  const { url } = gateway;
  const early = (await call(url, undefined, MINT)).token;
  const watcher = await Watcher.open(port, [`bearer.${early}`]);
  t.after(() => watcher.ws.terminate());
  watcher.send({ t: 'sub', id: 'a', sel: { kv: { prefix: 'flags/' } } });
  await watcher.next('subd');
  await prepare(etcd.url, url);
  assert.equal((await watcher.find('end')).problem?.code, 'INVALID_AUTH_TOKEN');
  assert.equal((await call(url, early, READ)).status, 401);

  await addUser(etcd.url, 'backend', ['flags/']);
  const { token } = await mint(url, 'backend', { prefixes: ['flags/a'] });
  assert.equal((await call(url, token, READ)).value, 'on');
  assert.equal((await call(url, token, 'GET /v1/entry?key=flags/e/7')).status, 403);
  await asRoot(etcd.url, 'auth/user/delete', { name: 'backend' });
  assert.equal((await call(url, token, READ)).status, 401);
});
