/** A certified OpenID provider in this process, with HTTPS and a page on which a person only picks an account. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';
import { CertificateAuthority } from './certificates.ts';
import { freePorts } from './ports.ts';

/** The groups of each account. Its address is `NAME@example.com`. */
const ACCOUNTS: Readonly<Record<string, readonly string[]>> = { ann: ['dev', 'sre'], bob: ['dev'], eve: [] };
const PAGE = `<!doctype html><title>Issuer</title>${[...Object.keys(ACCOUNTS), 'cancel'].map((name) => `<p><a href="?as=${name}">${name}</a>`).join('')}`;
const HOUR = 3600;

export type OidcIssuer = Awaited<ReturnType<typeof startOidcProvider>>;

/** It knows the public client `muster`, with the redirect URIs of `musterd login` and of the consoles at `servers`. */
export async function startOidcProvider(servers: readonly string[]) {
  const [port = 0] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const authority = new CertificateAuthority('issuer');
  const settings = { idTokenSeconds: HOUR, isDown: false };
  const key = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' });
  const provider = new Provider(url, {
    clients: [
      {
        client_id: 'muster',
        application_type: 'native',
        token_endpoint_auth_method: 'none',
        grant_types: ['authorization_code', 'refresh_token'],
        redirect_uris: ['http://127.0.0.1/callback', ...servers.map((server) => `${server}/ui/`)],
      },
    ],
    jwks: { keys: [key] },
    cookies: { keys: [randomUUID()] },
    claims: { email: ['email', 'email_verified'], groups: ['groups'] },
    // Otherwise only its userinfo endpoint has the claims of the scopes.
    conformIdTokenClaims: false,
    features: { devInteractions: { enabled: false }, revocation: { enabled: true } },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, email: `${sub}@example.com`, email_verified: true, groups: ACCOUNTS[sub] }),
    }),
    ttl: {
      IdToken: () => settings.idTokenSeconds,
      ...Object.fromEntries(
        ['AccessToken', 'Grant', 'Interaction', 'RefreshToken', 'Session'].map((name) => [name, HOUR]),
      ),
    },
  });
  const grants: string[] = [];
  const interact = async (request: IncomingMessage, response: ServerResponse) => {
    const accountId = new URL(request.url ?? '', url).searchParams.get('as');
    if (accountId === null) return void response.setHeader('content-type', 'text/html').end(PAGE);
    if (accountId === 'cancel')
      return provider.interactionFinished(request, response, {
        error: 'access_denied',
        error_description: 'The person said no.',
      });
    const { params } = await provider.interactionDetails(request, response);
    const grant = new provider.Grant({ accountId, clientId: 'muster' });
    grant.addOIDCScope(String(params.scope));
    const grantId = await grant.save();
    grants.push(grantId);
    await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId } });
  };
  const counts = { refreshed: 0, refused: 0, revoked: 0 };
  provider.on(
    'grant.success',
    ({ oidc }) => void (oidc.params?.grant_type === 'refresh_token' && counts.refreshed++),
  );
  provider.on('grant.error', () => void counts.refused++);
  provider.on('refresh_token.destroyed', () => void counts.revoked++);
  const serve = provider.callback();
  const pair = authority.issue({ name: 'issuer' });
  const server = createServer(
    { cert: readFileSync(pair.cert), key: readFileSync(pair.key) },
    (request, response) => {
      if (settings.isDown) request.socket.destroy();
      else void (request.url?.startsWith('/interaction/') ? interact : serve)(request, response);
    },
  );
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    url,
    /** The file of the authority that signed its certificate. */
    ca: authority.cert,
    /** A test may change these at any time. */
    settings,
    /** What has happened at the endpoints for tokens and their revocation. */
    counts,
    /** Ends all sign-ins, as an administrator of the issuer can. */
    async endSignIns(): Promise<void> {
      for (const id of grants.splice(0)) await (await provider.Grant.find(id))?.destroy();
    },
    close(): void {
      server.close();
      server.closeAllConnections();
    },
  };
}
