/** A scoped token is a JWT (RFC 7519) that lists the keys and prefixes which it may read. */
import { randomBytes } from 'node:crypto';
import { orElse, utf8 } from '@muster/base';
import { KvError, SCOPED_TOKEN_HEADER } from '@muster/contract';
import { decodeJwt, errors, type JWTPayload, jwtVerify, SignJWT } from 'jose';

export const TOKEN_LIMITS = {
  ttlDefaultSeconds: 600,
  ttlMaxSeconds: 86_400,
  /** The services and prefixes of one token together. */
  prefixes: 64,
  /** Each of 64 configurations may have three layers. */
  keys: 192,
  /** Proxies commonly allow 8 KiB for a line of the request's head, and Consul's API takes this much. */
  chars: 4096,
} as const;

/** The clock of a token's signer may be ahead by this much. */
export const SKEW_SECONDS = 60;

export type Claims = {
  /** The kind of server that can check the token. */
  readonly iss: string;
  /** The issuing user. A token that was made while authentication was off has none. */
  readonly sub?: string;
  readonly prefixes: readonly string[];
  /** Single keys, which may be read at the revision `rev` and later. */
  readonly keys?: readonly string[];
  readonly rev?: number;
  /** See `CreateTokenRequest.login`. */
  readonly login?: readonly string[];
  /** Seconds since 1970. */
  readonly iat: number;
  readonly exp: number;
};

/** The compact serialization (RFC 7515, section 7.1), with a signature of 32 bytes. */
const COMPACT_FORM = /^[\w-]+\.[\w-]+\.[\w-]{43}$/;

/** Without a secret, nobody can ever verify the token. Rejects with BAD_REQUEST if it gets too long. */
export async function signToken(claims: Claims, secret: string | undefined): Promise<string> {
  const token = await new SignJWT({ ...claims, jti: randomBytes(9).toString('base64url') })
    .setProtectedHeader(SCOPED_TOKEN_HEADER)
    .sign(secret === undefined ? randomBytes(32) : utf8(secret));
  if (token.length <= TOKEN_LIMITS.chars) return token;
  const detail =
    `the token would have ${token.length} characters, and at most ${TOKEN_LIMITS.chars} fit into a header: ` +
    'name fewer services, or shorter prefixes that cover several';
  throw new KvError('BAD_REQUEST', { detail });
}

/** Returns what a token claims, which is not to be trusted yet, or `undefined` if it is malformed. */
export function readClaims(token: string): Claims | undefined {
  if (token.length > TOKEN_LIMITS.chars || !COMPACT_FORM.test(token)) return undefined;
  const claims = orElse<JWTPayload>(() => decodeJwt(token), {});
  const { iss, sub = '', prefixes, keys = [], login = [], iat, exp } = claims;
  const hasTexts =
    Array.isArray(prefixes) &&
    Array.isArray(keys) &&
    Array.isArray(login) &&
    [iss, sub, ...prefixes, ...keys, ...login].every((field) => typeof field === 'string');
  return hasTexts && Number.isSafeInteger(iat) && Number.isSafeInteger(exp) ? (claims as Claims) : undefined;
}

/** Whether the token was signed with `secret` and is valid at the time `nowMs`, for no longer than a server would grant. */
export async function verifyToken(token: string, secret: string, nowMs: number): Promise<boolean> {
  try {
    const { alg, typ } = SCOPED_TOKEN_HEADER;
    const { payload } = await jwtVerify(token, utf8(secret), {
      algorithms: [alg],
      typ,
      currentDate: new Date(nowMs),
    });
    return Number(payload.exp) <= nowMs / 1000 + TOKEN_LIMITS.ttlMaxSeconds + SKEW_SECONDS;
  } catch (error) {
    if (error instanceof errors.JOSEError) return false;
    throw error;
  }
}
