/** An OIDC issuer that signs whatever a test asks for, including what no real one would. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { exportJWK, generateKeyPair, type JWK, type JWTPayload, SignJWT } from 'jose';

export const AUDIENCE = 'muster';

type Key = Awaited<ReturnType<typeof createKey>>;

export type TokenIssuer = {
  readonly url: string;
  /** The published keys. The first signs. */
  keys: Key[];
  /** The number of requests for the keys so far. */
  fetches: number;
  isAway: boolean;
  /** `typ` goes into the token's header. */
  sign(claims: JWTPayload, key?: Key, typ?: string): Promise<string>;
  close(): void;
};

export async function createKey(kid: string | null = randomUUID()) {
  const { privateKey, publicKey } = await generateKeyPair('RS256');
  const jwk: JWK = { ...(await exportJWK(publicKey)), ...(kid && { kid }) };
  return { privateKey, jwk };
}

export async function startIssuer(): Promise<TokenIssuer> {
  const server = createServer((request, response) => {
    if (issuer.isAway) return void request.socket.destroy();
    if (request.url !== '/keys')
      return void response.end(
        JSON.stringify({ issuer: url, jwks_uri: `${url}/keys`, authorization_endpoint: `${url}/auth` }),
      );
    issuer.fetches++;
    response.end(JSON.stringify({ keys: issuer.keys.map(({ jwk }) => jwk) }));
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const issuer: TokenIssuer = {
    url,
    keys: [await createKey()],
    fetches: 0,
    isAway: false,
    sign(claims: JWTPayload, key = issuer.keys[0] as Key, typ?: string): Promise<string> {
      const iat = Math.floor(Date.now() / 1000);
      const { kid } = key.jwk;
      return new SignJWT({ iss: url, aud: AUDIENCE, iat, exp: iat + 3600, jti: randomUUID(), ...claims })
        .setProtectedHeader({ alg: 'RS256', ...(kid && { kid }), ...(typ && { typ }) })
        .sign(key.privateKey);
    },
    close: () => void server.close(),
  };
  return issuer;
}
