import type { EtcdApi, EtcdCallOptions, KeyPermissions, ResponseHeader } from '@muster/kv';

/** A user who can issue scoped tokens, with the user's present permissions. */
export type TokenIssuer = {
  /** The key of the user's tokens. It is never empty, and differs for another user of the same name or another store. */
  readonly secret: string;
  readonly permissions: Pick<KeyPermissions, 'mayRead'>;
};

/** `off` means that authentication is off, and `undefined` that no token in this name is valid. */
export type FoundIssuer = TokenIssuer | 'off' | undefined;

/** What scoped tokens need to know of a store's users. A member has it in memory, and a gateway asks etcd for it. */
export interface Issuers {
  /** The claim `iss` of the tokens that are checked here. Others are passed on to the store. */
  readonly kind: 'member' | 'gateway';
  /** Makes the reads of tokens that have passed their check. */
  readonly reader: Pick<EtcdApi, 'range' | 'txn' | 'watch' | 'status' | 'authStatus'>;
  /** Returns the options for such a read. `options` has no credentials. */
  readAs(name: string, options: EtcdCallOptions): EtcdCallOptions;
  /** Returns the last known state of an issuer, or `off` while authentication is off. Every call asks, so it must be quick. */
  find(name: string): FoundIssuer;
  /** Changes whenever a result of `find` may have. */
  readonly version: number;
  /** Brings `find` up to date for these names and all earlier ones. It is absent at a member, which follows the log. */
  refresh?(names: readonly string[]): Promise<void>;
  /** Resolves when a member has applied all changes so far. */
  catchUp?(options: EtcdCallOptions): Promise<unknown>;
  /** Identifies the caller as an issuer. Resolves with `undefined` while authentication is off. */
  identify(options: EtcdCallOptions): Promise<{ readonly name: string; readonly secret: string } | undefined>;
  /** The header for responses that do not come from the store. */
  header(): ResponseHeader;
}

/** Tells whether the login that issued a token has ended, by the ids in its claim `login`. */
export type LoginStatus = {
  hasEnded(ids: readonly string[]): boolean;
  readonly accounts: { refresh(options: EtcdCallOptions): Promise<unknown> };
};
