/** The errors of scoped tokens. */
import { utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import { serviceOfPrefix } from '@muster/services';
import type { Claims } from './token-format.ts';

const SHOWN_CHARS = 200;
const RENEW = 'get a new one from POST /v1/auth/tokens';

const invalid = (why: string) => new KvError('INVALID_AUTH_TOKEN', { detail: `${why}: ${RENEW}` });
const denied = (detail: string) => new KvError('PERMISSION_DENIED', { detail });

/** These are built once, because thousands of watches can end with one at the same time. */
export const EXPIRED = invalid('the scoped token has expired');
export const REVOKED = invalid(
  'the issuer of the scoped token has been deleted or has another password, or the token is not from a server with the same --token-secret-file',
);
export const LOGIN_ENDED = invalid(
  'the certificate or the rule by which the issuer of the scoped token logged in has been withdrawn',
);
export const MALFORMED = invalid('the scoped token is malformed');
export const NO_LONGER_PERMITTED = denied(
  'the issuer of the scoped token may not read these keys any more: ask root to grant the permission',
);
export const ONLY_READS = denied(
  'a scoped token can only read and watch its services and prefixes: use the token of a login for this',
);
export const WITHOUT_ISSUER = invalid('the scoped token was made while authentication was off');
const BEYOND = denied(
  'a scoped token can only read and watch its services and prefixes, while its issuer may',
);

/** Explains why a member cannot issue tokens, also at a gateway, which gets no details over gRPC. */
export function explainMissingSecret(thrown: unknown): never {
  const { code, detail } = KvError.from(thrown);
  if (code !== 'NOT_CAPABLE' || detail !== undefined) throw thrown;
  throw new KvError(code, {
    detail:
      'scoped tokens need a secret that all members share: write one with `openssl rand -hex 32`, and start each member with --token-secret-file',
  });
}

/** Names the keys from `key` on as a user would. */
export function described(key: string): string {
  const service = serviceOfPrefix(key);
  if (service === undefined) return JSON.stringify(key.slice(0, SHOWN_CHARS));
  return `${service.name === '*' ? 'all services' : `service ${service.name}`} of namespace ${service.ns}`;
}

export function outsideScope(key: Uint8Array): KvError {
  const what = described(utf8Text(key.subarray(0, SHOWN_CHARS + 100)));
  return denied(
    `the scoped token does not cover ${what}: create one with that among its services or prefixes, or among its configs for the current value`,
  );
}

/** Explains a store's refusal of a token that was passed on to it. gRPC carries no details. */
export function explained(thrown: unknown, claims: Claims | undefined): unknown {
  if (!(thrown instanceof KvError) || thrown.detail !== undefined) return thrown;
  if (thrown.code === 'PERMISSION_DENIED') return BEYOND;
  if (thrown.code !== 'INVALID_AUTH_TOKEN') return thrown;
  if (claims === undefined) return MALFORMED;
  return claims.sub === undefined ? WITHOUT_ISSUER : REVOKED;
}
