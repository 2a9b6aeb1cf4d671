import type { Instance as RegisteredInstance, Revoked } from '@muster/contract';
import type { Off } from '@muster/contract/client';

/**
 * An instance to choose from. It is `suspect` if its registration has expired although it may still run. A suspect that is `trusted`
 * gets its usual share of calls, and any other suspect is a last resort. An `unconfirmed` suspect gets no call, because another
 * program may have its address. Calls wait a moment for its confirmation.
 */
export type Instance = RegisteredInstance & {
  readonly suspect?: true;
  readonly trusted?: true;
  readonly unconfirmed?: true;
};

/** Applying each change to `all` gives the new `all`. An instance counts the same whether it is `added` or `changed`. */
export type Change = {
  readonly added: readonly Instance[];
  readonly changed: readonly { readonly after: Instance }[];
  /** A `RetainingSource` keeps the instances that have `expired` but confirm that they still run. */
  readonly removed: readonly {
    readonly instance: Instance;
    readonly reason: 'deregistered' | 'expired' | 'filtered';
  }[];
};

/** The first stage of a call says which instances exist. A view of the SDK is a source. */
export type Source = {
  /** The current instances. The list is built again when it is read after a change, so read it once and then follow the changes. */
  readonly all: readonly Instance[];
  on(event: 'change', listener: (change: Change) => void): Off;
  /** Tells the source that the instance's port is closed, or that another server has the port. */
  reportConnectionRefused?(instance: Instance): void;
  /** Tells the source which expired instances it must not keep. */
  setRevoked?(revoked: Revoked | 'all' | undefined): void;
  close(): Promise<void>;
};

export function isRevoked({ id, loginId = '' }: Instance, revoked: Revoked | 'all' | undefined): boolean {
  if (revoked === undefined) return false;
  return revoked === 'all' || revoked.logins.includes(loginId) || revoked.instances.includes(id);
}
