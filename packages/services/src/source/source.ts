import type { Revoked } from '@muster/contract';
import type { Off } from '@muster/contract/client';
import type { KnownInstance } from '../instance/instance.ts';

/** Applying each change to `all` gives the new `all`. An instance counts the same whether it is `added` or `changed`. */
export type SourceChange = {
  readonly added: readonly KnownInstance[];
  readonly changed: readonly { readonly after: KnownInstance }[];
  /** A `RetainingSource` keeps the instances that have `expired` but confirm that they still run. */
  readonly removed: readonly {
    readonly instance: KnownInstance;
    readonly reason: 'deregistered' | 'expired' | 'filtered';
  }[];
};

/** The first stage of a call says which instances exist. A view of the SDK is a source. */
export type InstanceSource = {
  /** The current instances. The list is built again when it is read after a change, so read it once and then follow the changes. */
  readonly all: readonly KnownInstance[];
  on(event: 'change', listener: (change: SourceChange) => void): Off;
  /** Tells the source that the instance's port is closed, or that another server has the port. */
  reportConnectionRefused?(instance: KnownInstance): void;
  /** Tells the source which expired instances it must not keep. */
  setRevoked?(revoked: Revoked | 'all' | undefined): void;
  close(): Promise<void>;
};

export function isRevoked(
  { id, loginId = '' }: KnownInstance,
  revoked: Revoked | 'all' | undefined,
): boolean {
  if (revoked === undefined) return false;
  return revoked === 'all' || revoked.logins.includes(loginId) || revoked.instances.includes(id);
}
