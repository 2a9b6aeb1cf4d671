import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { refreshSignIn } from './index.ts';

const ANSWERS: [status: number, body: unknown, outcome: 'ended' | 'passing'][] = [
  [400, { error: 'invalid_grant' }, 'ended'],
  [401, '', 'ended'],
  [403, { error: 'invalid_grant' }, 'ended'],
  [403, { error: 'access_denied' }, 'ended'],
  [200, { error: 'bad_refresh_token' }, 'ended'],
  [403, '<h1>Blocked by the firewall</h1>', 'passing'],
  [400, { error: 'temporarily_unavailable' }, 'passing'],
  [429, { error: 'too_many_requests' }, 'passing'],
  [503, '', 'passing'],
];

test('a refused refresh token ends the sign-in whatever the status, and a passing failure does not', async (t) => {
  let answer = ANSWERS[0] as (typeof ANSWERS)[number];
  const issuer = createServer(({ method }, response) => {
    const [status, body] =
      method === 'POST' ? answer : [200, { issuer: url, token_endpoint: `${url}/token` }];
    if (typeof body === 'string') response.writeHead(status, { 'content-type': 'text/html' }).end(body);
    else response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  });
  await once(issuer.listen(0, '127.0.0.1'), 'listening');
  t.after(() => issuer.close().closeAllConnections());
  const url: string = `http://127.0.0.1:${(issuer.address() as AddressInfo).port}`;
  const signIn = {
    issuer: { url, audience: 'muster' },
    token: 'old',
    refreshToken: 'old',
    askedAtMs: 0,
    lifetimeMs: 1,
  };

  for (answer of ANSWERS) {
    const outcome = await refreshSignIn(signIn).then(
      (next) => next ?? 'ended',
      () => 'passing',
    );
    assert.equal(outcome, answer[2], JSON.stringify(answer));
  }
});
