/** A new password and a logout, at a member and through a stand-alone gateway. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { connect } from '@muster/sdk';
import {
  expectChange,
  expectEnded,
  openWatches,
  testNewPassword,
} from '../../suites/conformance/ended-logins.ts';
import { call, logIn, prepare } from '../../suites/conformance/scoped-tokens/suite.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

const READ = 'GET /v1/entry?key=flags/a';
let muster: MusterCluster;
let gateway: ReturnType<typeof makeGateway>;
let store = '';

before(async () => {
  muster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
  store = muster.endpoints[0] as string;
  await prepare(store);
  gateway = makeGateway(Number(await freePorts(1)), [store], ['--user=root:pw', '--allow-anonymous-admin']);
  await gateway.start();
});
after(() => Promise.all([gateway?.stop('SIGKILL'), muster?.close()]));

for (const [server, findUrl] of [
  ['member', () => store],
  ['gateway', () => gateway.url],
] as const) {
  testNewPassword(`ann-at-a-${server}`, () => ({ url: findUrl(), store }));

  test(`a logout at a ${server} ends the watches of its token, also those that opened the user's shared feed`, async (t) => {
    const url = findUrl();
    const [token, other] = [await logIn(url, 'root'), await logIn(url, 'root')];
    const ended = await openWatches(t, url, token);
    const others = await openWatches(t, url, other);
    await using client = connect({ endpoints: url, auth: { token } });
    await client.auth.logout();
    await expectChange(store, `after-logout-${server}`, others);
    await expectEnded(ended);
    for (const read of ended) assert.doesNotMatch(read(), /after-logout/);
    assert.equal((await call(store, token, READ)).status, 401);
    assert.equal((await call(url, other, READ)).value, 'on');
    await client.auth.logout();
  });
}

test("a logout without a token does not end the login of a gateway's user", async () => {
  assert.equal((await call(gateway.url, undefined, 'POST /v1/auth/logout')).code, 'USER_EMPTY');
});

test('musterd logout ends the token in MUSTER_TOKEN', async () => {
  const token = await logIn(store, 'root');
  const env = { ...process.env, MUSTER_ENDPOINTS: store, MUSTER_TOKEN: token };
  const { stderr } = await promisify(execFile)(process.execPath, [MUSTERD, 'logout'], { env });
  assert.match(stderr, /^The token is logged out/);
  assert.equal((await call(store, token, READ)).status, 401);
});
