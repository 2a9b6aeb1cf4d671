import type { AccessDocument } from '@muster/contract';
import type { EtcdCallOptions, KeyPermissions } from '@muster/kv';

/** What certificates and OIDC tokens need of a store's users. A member has it in memory, and a gateway asks the cluster. */
export interface Accounts {
  /**
   * The last known document, which stays the same object until users or roles change. It is `off` while authentication is
   * off, and `undefined` until it is known. Every call asks, so it must be quick.
   */
  readonly access: AccessDocument | 'off' | undefined;
  /** Whether the store takes OIDC tokens itself, as a member behind a gateway does. */
  readonly takesTokens: boolean;
  /** Resolves when `access` and `has` cover all changes so far. Rejects with a `KvError` if the store cannot be asked. */
  refresh(options: EtcdCallOptions): Promise<unknown>;
  /** It is false for all while authentication is off. */
  has(user: string): boolean;
  /** Whether the public key with this fingerprint has been revoked. It must be quick. */
  isRevoked(fingerprint: string): boolean;
  /** Returns the present permissions of a user whom `actAs` has served. */
  findPermissions(user: string): Pick<KeyPermissions, 'mayRead' | 'mayWrite'> | undefined;
  /** Returns the options of a call in this user's name. `options` has no credentials. It waits only if it has to log in. */
  actAs(user: string, options: EtcdCallOptions): EtcdCallOptions | Promise<EtcdCallOptions>;
  /** Returns the name that the store sees in the calls of `actAs`. */
  toStoreName(user: string): string;
  /** Drops the token of `actAs` that the store has refused. It is absent where there are no such tokens. */
  forget?(user: string, token: string | undefined): void;
}
