/** OpenID Connect's code flow with PKCE for a public client, in browsers and in Node. Errors have messages for people. */
import * as oauth from 'oauth4webapi';

/** An entry of `GET /v1/auth/issuers`. The `audience` is also the client id. */
export type SignInIssuer = {
  readonly url: string;
  readonly audience: string;
  readonly scopes?: readonly string[];
};

/** What must be kept, in secret, while the person is at the issuer. */
export type PendingSignIn = Readonly<Record<'redirectUri' | 'state' | 'nonce' | 'verifier', string>> & {
  readonly issuer: SignInIssuer;
  readonly scopes: readonly string[];
};

/** `token` is the ID token. It is valid for `lifetimeMs` from `askedAtMs`, by this machine's clock and whatever the issuer's says. */
export type SignIn = {
  readonly issuer: SignInIssuer;
  readonly token: string;
  readonly refreshToken?: string | undefined;
  readonly askedAtMs: number;
  readonly lifetimeMs: number;
};

/** With `offline_access`, Keycloak would ask each tab for the password, and at Dex a second sign-in would end the first. */
const USUAL_SCOPES = ['profile', 'email', 'groups'];
const REQUEST_TIMEOUT_MS = 10_000;

/** Resolves with the URL to which the person must go. The issuer then sends them to `redirectUri`. */
export async function beginSignIn(
  issuer: SignInIssuer,
  redirectUri: string,
): Promise<{ readonly url: string; readonly pending: PendingSignIn }> {
  if (!crypto.subtle)
    throw new Error('Browsers allow single sign-on only on pages with HTTPS, or on localhost.');
  return ask(issuer, async (server, client) => {
    const url = new URL(server.authorization_endpoint ?? 'about:blank');
    if (!['https:', new URL(issuer.url).protocol].includes(url.protocol))
      throw new Error('it has no authorization endpoint with HTTPS');
    const scopes = issuer.scopes ?? USUAL_SCOPES.filter((scope) => server.scopes_supported?.includes(scope));
    const state = oauth.generateRandomState();
    const nonce = oauth.generateRandomNonce();
    const verifier = oauth.generateRandomCodeVerifier();
    const query = {
      ...client,
      response_type: 'code',
      redirect_uri: redirectUri,
      scope: [...new Set(['openid', ...scopes])].join(' '),
      state,
      nonce,
      code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
      code_challenge_method: 'S256',
      // Without it an issuer may ignore that scope (OpenID Connect Core, section 11).
      ...(scopes.includes('offline_access') && { prompt: 'consent' }),
    };
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
    return { url: url.href, pending: { issuer, scopes, redirectUri, state, nonce, verifier } };
  });
}

/**
 * Returns the issuer with which to begin again if `query` refuses the default scopes, and otherwise `undefined`. Dex tells groups only
 * with the scope `groups`, whereas Keycloak lists that scope also if only its other clients may ask for it.
 */
export function narrowScopes(pending: PendingSignIn, query: URLSearchParams): SignInIssuer | undefined {
  const { issuer, scopes, state } = pending;
  const isRefused = query.get('state') === state && query.get('error') === 'invalid_scope';
  if (!isRefused || issuer.scopes) return undefined;
  return { ...issuer, scopes: scopes.filter((scope) => scope !== 'groups') };
}

/** Exchanges the code in `query`, which the issuer has added to the redirect URI. Rejects if it holds a refusal instead. */
export function finishSignIn(pending: PendingSignIn, query: URLSearchParams): Promise<SignIn> {
  const { issuer, redirectUri, state, nonce, verifier } = pending;
  return ask(issuer, async (server, client, options) => {
    const askedAtMs = Date.now();
    const code = oauth.validateAuthResponse(server, client, query, state);
    const grant = [code, redirectUri, verifier, options] as const;
    const response = await oauth.authorizationCodeGrantRequest(server, client, oauth.None(), ...grant);
    const expected = { expectedNonce: nonce, requireIdToken: true };
    return readTokens(
      { issuer, askedAtMs },
      await oauth.processAuthorizationCodeResponse(server, client, response, expected),
    );
  });
}

/**
 * Resolves with new tokens, or with `undefined` if the person must sign in again. Rejects if a later try may succeed.
 * An issuer may end a sign-in whose refresh token is used twice, so calls must not overlap.
 */
export async function refreshSignIn({ issuer, refreshToken }: SignIn): Promise<SignIn | undefined> {
  if (refreshToken === undefined) return undefined;
  return ask(issuer, async (server, client, options) => {
    const askedAtMs = Date.now();
    const response = await oauth.refreshTokenGrantRequest(
      server,
      client,
      oauth.None(),
      refreshToken,
      options,
    );
    if (await isRefusal(response)) return undefined;
    const tokens = await oauth.processRefreshTokenResponse(server, client, response);
    return tokens.id_token ? readTokens({ issuer, askedAtMs, refreshToken }, tokens) : undefined;
  });
}

/**
 * RFC 6749 refuses a refresh token with 400 or 401, but Auth0 does so with 403. The `error` tells such a refusal
 * from that of a firewall, and from a passing failure.
 */
async function isRefusal(response: Response): Promise<boolean> {
  const { status } = response;
  const body = await response
    .clone()
    .json()
    .catch(() => undefined);
  const error = (body as { error?: unknown } | undefined)?.error;
  if (status === 429 || status >= 500) return error === 'invalid_grant';
  if (error === 'temporarily_unavailable' || error === 'server_error') return false;
  return status === 400 || status === 401 || typeof error === 'string';
}

/** Tries to revoke the refresh token. It never rejects, and resolves with sentences that tell the person what stays valid. */
export async function revokeSignIn(signIn: SignIn, timeoutMs?: number): Promise<string> {
  const { issuer, refreshToken, askedAtMs, lifetimeMs } = signIn;
  const left = `Any copy of the ID token stays valid until ${new Date(askedAtMs + lifetimeMs).toLocaleString()}, and you may still be signed in at the issuer.`;
  if (refreshToken === undefined) return left;
  const failed = 'The refresh token is deleted, but not revoked.';
  const revoke: Exchange<string> = async (server, client, options) => {
    if (!server.revocation_endpoint) return `${failed} The issuer has no revocation endpoint.`;
    const response = await oauth.revocationRequest(server, client, oauth.None(), refreshToken, options);
    await oauth.processRevocationResponse(response);
    return 'The issuer has revoked the refresh token.';
  };
  const outcome = await ask(issuer, revoke, timeoutMs).catch((error: Error) => `${failed} ${error.message}`);
  return `${outcome} ${left}`;
}

function readTokens(
  known: Omit<SignIn, 'token' | 'lifetimeMs'>,
  response: oauth.TokenEndpointResponse,
): SignIn {
  const { exp, iat } = oauth.getValidatedIdTokenClaims(response) as oauth.IDToken;
  const { id_token: token = '', refresh_token: refreshToken = known.refreshToken } = response;
  // The claims are whole seconds, so up to a second of the lifetime is gone already.
  return { ...known, token, refreshToken, lifetimeMs: (exp - iat - 1) * 1000 };
}

type Exchange<T> = (
  server: oauth.AuthorizationServer,
  client: { client_id: string },
  options: object,
) => Promise<T>;

/** Runs `exchange` with the issuer's discovery document, and words its failures. One time limit covers all requests. */
async function ask<T>(
  { url, audience }: SignInIssuer,
  exchange: Exchange<T>,
  timeoutMs = REQUEST_TIMEOUT_MS,
): Promise<T> {
  const signal = AbortSignal.timeout(timeoutMs);
  const options = { signal, [oauth.allowInsecureRequests]: url.startsWith('http:') };
  try {
    const response = await oauth.discoveryRequest(new URL(url), options);
    const server = await oauth.processDiscoveryResponse(new URL(url), response);
    return await exchange(server, { client_id: audience }, options);
  } catch (cause) {
    throw new Error(`The issuer ${url} ${describeFailure(cause as Error, signal, timeoutMs)}.`, { cause });
  }
}

function describeFailure(error: Error, signal: AbortSignal, timeoutMs: number): string {
  if (error instanceof oauth.AuthorizationResponseError || error instanceof oauth.ResponseBodyError)
    return `has refused the sign-in: ${error.error_description?.replace(/\.$/, '') ?? 'no reason given'} (${error.error})`;
  if (signal.aborted) return `has not answered within ${timeoutMs / 1000} s`;
  // `fetch` fails with a TypeError. Only Node gives it a cause.
  if (!(error instanceof TypeError) || 'code' in error) return `cannot be used: ${error.message}`;
  if (!(error.cause instanceof Error))
    return 'cannot be reached, or does not allow requests from this page (CORS)';
  const { message, code = '' } = error.cause as Error & { code?: string };
  const isUntrusted = /SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)/.test(code);
  return `cannot be reached: ${message || code}${isUntrusted ? '. NODE_EXTRA_CA_CERTS names the file of a private authority' : ''}`;
}
