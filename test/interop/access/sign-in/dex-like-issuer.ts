/**
 * A small issuer that acts as Dex 2.45.1 does. It keeps one refresh token for its one person, revokes nothing, gives `groups` and a
 * refresh token only with their scopes, and accepts only the listed redirect URIs and origins. It asks for no password.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { SignJWT } from 'jose';
import { createKey } from '../../../support/token-issuer.ts';

/** The part of Dex's configuration that this issuer follows. */
type Config = {
  readonly web: { readonly allowedOrigins: readonly string[] };
  readonly expiry: { readonly idTokens: string };
  readonly staticClients: readonly { readonly id: string; readonly redirectURIs: readonly string[] }[];
};
type Query = Readonly<Record<string, string>>;

export async function startDexLikeIssuer(url: string, config: Config) {
  const { privateKey, jwk } = await createKey(null);
  const discovery = {
    issuer: url,
    authorization_endpoint: `${url}/auth`,
    token_endpoint: `${url}/token`,
    jwks_uri: `${url}/keys`,
    scopes_supported: ['openid', 'email', 'groups', 'profile', 'offline_access'],
  };
  /** The authorization requests, by their codes and refresh tokens. */
  const grants = new Map<string, Query>();
  let refreshToken = '';
  const issueTokens = async (grant: Query) => {
    const scopes = String(grant.scope).split(' ');
    const token = await new SignJWT({
      ...{ iss: url, aud: String(grant.client_id), sub: 'CgNhbm4', nonce: grant.nonce },
      ...(scopes.includes('email') && { email: 'ann@example.com', email_verified: true }),
      ...(scopes.includes('groups') && { groups: ['sre'] }),
    })
      .setProtectedHeader({ alg: 'RS256' })
      .setIssuedAt()
      .setExpirationTime(config.expiry.idTokens)
      .sign(privateKey);
    const tokens = { token_type: 'bearer', id_token: token, access_token: token };
    if (!scopes.includes('offline_access')) return tokens;
    grants.delete(refreshToken);
    refreshToken = randomUUID();
    grants.set(refreshToken, grant);
    return { ...tokens, refresh_token: refreshToken };
  };
  const server = createServer(async (request, response) => {
    const { pathname, search } = new URL(request.url ?? '', url);
    const query: Query = Object.fromEntries(new URLSearchParams(search || (await text(request))));
    const { origin = '' } = request.headers;
    if (config.web.allowedOrigins.includes(origin)) response.setHeader('access-control-allow-origin', origin);
    const answer = (body: object, status = 200) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    if (pathname === '/token') {
      const grant = grants.get(String(query.code ?? query.refresh_token));
      return grant ? answer(await issueTokens(grant)) : answer({ error: 'invalid_request' }, 400);
    }
    if (pathname !== '/auth') return answer(pathname === '/keys' ? { keys: [jwk] } : discovery);
    const client = config.staticClients.find(({ id }) => id === query.client_id);
    if (!client?.redirectURIs.includes(String(query.redirect_uri))) return answer({}, 400);
    const code = randomUUID();
    grants.set(code, query);
    return response
      .writeHead(303, { location: `${query.redirect_uri}?code=${code}&state=${query.state}` })
      .end();
  });
  await once(server.listen(Number(new URL(url).port), '127.0.0.1'), 'listening');
  return {
    hasGivenRefreshToken: () => refreshToken !== '',
    close: () => server.close().closeAllConnections(),
  };
}
