/** The part of `identities.ts` about genuine tokens and certificates that must not count, or not under the name that they claim. */
import assert from 'node:assert/strict';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { GrpcCode, WATCH_PROTOCOL } from '@muster/contract';
import { METHODS } from '@muster/etcd';
import { RawCall } from '../../../packages/etcd/test/grpc-harness.ts';
import type { TokenIssuer } from '../../support/token-issuer.ts';
import { until } from '../../support/until.ts';
import { type ClientTls, overHttp, overSocket, overXds } from './scoped-tokens/protocols.ts';
import type { Server } from './scoped-tokens/suite.ts';
import type { HttpRequest } from './scoped-tokens/table.ts';

/** `operator` is a certificate. The issuer has rules on `sub`, `groups` and `email`, and `dan@example.com` is a user. */
type World = { readonly server: Server; readonly issuer: TokenIssuer; readonly operator: ClientTls };

const ORDERS = 'GET /v1/services/orders/instances';
const USER = 'GET /v1/auth/user';

export function testFalseLogins(getWorld: () => World): void {
  const sign = (claims: object, typ?: string) =>
    getWorld().issuer.sign({ sub: '7', ...claims }, undefined, typ);
  const ask = (token: string, asked: HttpRequest) => {
    const { url, tls } = getWorld().server;
    return overHttp(url, asked, { authorization: `Bearer ${token}` }, tls);
  };

  test('of all that an issuer signs, only ID tokens and access tokens are logins', async () => {
    const askWith = async (claims: object, typ?: string) =>
      ask(await sign({ groups: 'viewer', ...claims }, typ), ORDERS);
    for (const typ of ['JWT', 'at+jwt', 'application/AT+JWT'])
      for (const claims of [{ typ: 'ID' }, { typ: 'Bearer' }, { token_use: 'access' }])
        assert.doesNotMatch(await askWith(claims, typ), /^failed/);
    for (const typ of ['logout+jwt', 'application/secevent+jwt', 'token-introspection+jwt'])
      assert.match(await askWith({}, typ), /^failed 401 .*ID token/, typ);
    for (const claims of [
      { events: { 'http://schemas.openid.net/event/backchannel-logout': {} } },
      { typ: 'Refresh' },
      { token_use: 'refresh' },
      { cnf: { jkt: 'thumbprint' } },
    ])
      assert.match(await askWith(claims), /^failed 401 .*ID token/, JSON.stringify(claims));
  });

  test("a token from the future is invalid, unless its issuer's clock is only a little ahead", async () => {
    const now = Math.floor(Date.now() / 1000);
    assert.doesNotMatch(await ask(await sign({ groups: 'viewer', iat: now + 30 }), ORDERS), /^failed/);
    assert.match(await ask(await sign({ groups: 'viewer', iat: now + 3000 }), ORDERS), /^failed 401 .*clock/);
  });

  test('an address matches a rule only if the issuer has verified it', async () => {
    for (const isVerified of [true, 'true', undefined, null, false, 'false']) {
      const text = await ask(await sign({ email: 'eve@example.com', email_verified: isVerified }), ORDERS);
      assert.equal(text.startsWith('failed 403'), String(isVerified) !== 'true', text);
    }
  });

  test('a token that matches no rule is told what it has for the claims of the rules', async () => {
    const { url, tls } = getWorld().server;
    const token = await sign({ groups: ['/sre', '/dev'], email: 'eve@example.com' });
    const frames = [
      { t: 'hello', v: 1 },
      { t: 'sub', id: 'a', sel: { service: { name: 'orders' } } },
    ];
    for (const text of [
      await ask(token, USER),
      await ask(token, ORDERS),
      await overSocket(`${url}/v1/watch`, [WATCH_PROTOCOL, `bearer.${token}`], frames, undefined, tls),
    ]) {
      assert.match(
        text.replaceAll('\\"', '"'),
        /sub is "7"; groups is "\/sre", "\/dev"; email is "eve@example.com", but email_verified is missing/,
      );
      assert.doesNotMatch(text, /operator|nobody/);
    }
    const groups = Array.from({ length: 200 }, (_, i) => `group-${i}`);
    assert.match(await ask(await sign({ groups }), ORDERS), /group-0.*group-199.*; email is missing/);
  });

  test("a person's name cannot pass for that of a user, a service or another person", async () => {
    const { url } = getWorld().issuer;
    for (const [claims, name] of [
      [{ preferred_username: 'root' }, '7'],
      [{ preferred_username: 'bob@example.com', email: 'bob@example.com' }, '7'],
      [{ sub: 'shop' }, 'shop'],
      [{ sub: 'a\nb' }, 'a\\u000ab'],
      [{ email: 'admin', email_verified: true }, '7'],
      [{ email: 'b\u043eb@example.com', email_verified: true }, '7'],
      [{ email: 'dan@example.com', email_verified: true }, 'dan@example.com'],
    ] as const) {
      const text = await ask(await sign({ groups: 'operator', ...claims }), USER);
      assert.equal(JSON.parse(text).name, `${url}#${name}`);
    }
    const token = await sign({ groups: 'operator', preferred_username: 'root' });
    await ask(token, ['PUT /v1/services/named/instances/a', { url: 'http://10.0.0.2', permanent: true }]);
    const event = await until(
      async () => JSON.parse(await ask(token, 'GET /v1/events?service=named')).events[0] ?? false,
    );
    assert.equal(event.user, `${url}#7`);
    await ask(token, 'DELETE /v1/services/named/instances/a');
  });

  test("a proxy's certificate is no login for what the proxy forwards, in any protocol", async (t) => {
    const { server, operator } = getWorld();
    const session = server.hasGrpc ? connect(server.url, operator) : undefined;
    t.after(() => session?.destroy());
    const listServing = async (headers: Record<string, string>) => {
      const answers = {
        rest: await overHttp(server.url, ORDERS, headers, operator),
        consul: await overHttp(server.consul, 'GET /v1/health/service/orders', headers, operator),
        xds: await overXds(server.xds, 'orders', '', operator, headers),
        grpc: 'failed',
      };
      if (session) {
        const call = new RawCall(session, METHODS.range.path, headers);
        call.send(METHODS.range.request, { key: Buffer.from('config/shop') });
        call.stream.end();
        if ((await call.answer).status === GrpcCode.OK) answers.grpc = '';
      }
      return Object.entries(answers).flatMap(([name, text]) => (text.startsWith('failed') ? [] : name));
    };
    const all = ['rest', 'consul', 'xds', ...(server.hasGrpc ? ['grpc'] : [])];
    assert.deepEqual(await listServing({}), all);
    const forwarded = ['for', 'host', 'port', 'proto', 'client-cert'].map((name) => `x-forwarded-${name}`);
    await Promise.all(
      [...forwarded, 'forwarded', 'x-real-ip', 'via'].map(async (name) =>
        assert.deepEqual({ [name]: await listServing({ [name]: 'a' }) }, { [name]: [] }),
      ),
    );
    const authorization = `Bearer ${await sign({ groups: 'viewer' })}`;
    assert.deepEqual(await listServing({ 'x-forwarded-for': '10.0.0.9', authorization }), all);
  });
}
