import type { Refusals } from '@muster/admission';
import type { AuthStore } from '@muster/kv';
import type { MemberLog } from '../host/ports.ts';

/** A token's signed content. */
export type TokenClaims = {
  readonly username: string;
  /** The auth revision at which the token was issued. */
  readonly revision: number;
  /** The epoch of the store that this revision belongs to. Tokens from etcd or another issuer have none. */
  readonly epoch?: string;
};

/** Signed tokens, which every member can check by itself. */
export interface SignedTokens {
  sign(claims: TokenClaims): Promise<string>;
  /** Returns the claims if the token was signed or verified here lately and has not expired. It checks no signature. */
  recall(token: string): TokenClaims | undefined;
  /** Resolves with `undefined` if the token was altered, is signed with another key, or has expired. */
  verify(token: string): Promise<TokenClaims | undefined>;
}

/** Computes and verifies bcrypt hashes off the main thread. */
export interface PasswordHasher {
  /** The number of hashes that may run concurrently. */
  readonly atOnce: number;
  hash(password: string): Promise<string>;
  verify(password: string, hashed: string): Promise<boolean>;
  /** Returns a fast digest keyed with a secret of this process. It only serves to recognise equal texts. */
  digest(text: string): string;
}

/** The ports and settings that authentication needs. */
export type AuthPorts = {
  readonly passwords: PasswordHasher;
  /** Returns the given number of cryptographically random letters. */
  readonly randomText: (letters: number) => string;
  /** If this is set, logins get signed tokens instead of simple ones, which go through the log. */
  readonly signedTokens?: SignedTokens;
  readonly log?: MemberLog;
  /** Lets clients without a login list members and renew leases, as etcd did before 3.6. The default is false. */
  readonly legacy?: boolean;
  /** Whether this member is about to enable authentication itself. Until it has, clients are told to try again. */
  readonly isAboutToEnable?: ((auth: AuthStore) => boolean) | undefined;
  /** Counts logins that were refused before their password was checked. */
  readonly refusals?: Pick<Refusals, 'add'>;
};
