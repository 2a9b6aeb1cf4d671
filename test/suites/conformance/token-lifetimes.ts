/** A scoped token ends with the login that issued it, and with its user. This runs on the set-ups of `testIdentities`. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import type { DescMethod } from '@bufbuild/protobuf';
import { REVOKED_ROLE } from '@muster/contract';
import { METHODS } from '@muster/etcd';
import { fingerprintKey } from '../../../apps/server/src/auth/revoked-keys.ts';
import { applyAccess } from '../../support/access.ts';
import { AUDIENCE } from '../../support/token-issuer.ts';
import { openCaller, type Setup } from './grants.ts';
import { type ClientTls, overGrpc } from './scoped-tokens/protocols.ts';
import { asRoot, call, logIn } from './scoped-tokens/suite.ts';

export function testTokenLifetimes(getSetup: () => Setup): void {
  test("a scoped token ends with its issuer's certificate, OIDC token, rule, key and user", async (t) => {
    const { server, issuer, issue, ask } = getSetup();
    const declare = (...names: string[]) => {
      const rules = names.map((value) => ({ claim: 'sub', value, role: 'viewer' }));
      const users = Object.fromEntries(names.map((name) => [name, { role: 'viewer' }]));
      const issuers = [{ url: issuer.url, audience: AUDIENCE, rules }];
      return applyAccess(server.store, { users, issuers }, '--user=root:pw', '--replace-all');
    };
    const mint = async (login: ClientTls | string) => {
      const { status, text, body } = await ask(login, [
        'POST /v1/auth/tokens',
        { services: ['orders'], ttl: '24h' },
      ]);
      assert.equal(status, 200, text);
      return body;
    };
    await declare('stays', 'leaves');
    const exp = Math.floor(Date.now() / 1000) + 600;
    const [certificate, leaked] = [issue('stays', undefined, new Date(exp * 1000)), issue('stays')];
    const signIn = await issuer.sign({ sub: 'stays', exp });
    await ask(signIn, 'GET /v1/auth/user');
    const lasting = [await mint(signIn), await mint(certificate)];
    for (const { expiresAt, ttl } of lasting)
      assert.deepEqual([Date.parse(expiresAt), ttl <= 600], [exp * 1000, true]);
    if (server.hasGrpc) {
      const { rpc } = METHODS.createToken as unknown as { readonly rpc: DescMethod };
      const asked = { prefixes: ['config/'], TTL: 86_400n, notAfterSeconds: BigInt(exp + 9000) };
      assert.match(await overGrpc(server.url, rpc, asked, '', certificate), RegExp(`"${exp}"`));
    }

    const ending = [
      await mint(await issuer.sign({ sub: 'leaves' })),
      await mint(issue('leaves')),
      await mint(leaked),
    ];
    const pages = await Promise.all(ending.map(({ token }) => openCaller(t, server, token, 'orders')));
    const ends = pages.map(({ send }) => send(/"end","id":"called".*INVALID_AUTH_TOKEN/));
    const key = btoa(fingerprintKey(new X509Certificate(leaked.cert as Buffer).raw));
    await call(server.store, await logIn(server.store, 'root'), [
      'POST /v3/auth/role/add',
      { name: REVOKED_ROLE },
    ]);
    await asRoot(server.store, 'auth/role/grant', { name: REVOKED_ROLE, perm: { key } });
    await Promise.all([declare('stays'), ...ends]);
    const read = async ({ token }: { token: string }) =>
      (await ask(token, 'GET /v1/services/orders/instances')).status;
    assert.deepEqual(await Promise.all([...lasting, ...ending].map(read)), [200, 200, 401, 401, 401]);
  });
}
