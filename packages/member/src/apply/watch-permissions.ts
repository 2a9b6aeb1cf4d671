import { KvError } from '@muster/contract';
import { type AuthStore, type Identity, type Origin, watchReason } from '@muster/kv';
import type { MemberState } from '../state/member-state.ts';

/** The auth revision of a holder who was never identified: a certificate's name while authentication was off. */
export const ANY_USER_OF_THE_NAME = 0;

/** Cancels every watch whose user has lost permission to read its range, for example with a role. */
export function revokeWatches({ hub, machine }: MemberState): void {
  hub.revoke((holder, range) => reasonAgainstWatch(machine.auth, holder, range));
}

/** One change of permissions can end all watches at once, which would take over a second with an error for each. */
const DENIED = watchReason(new KvError('PERMISSION_DENIED'));
const NO_USER = watchReason(new KvError('USER_EMPTY'));

/** Returns the cancel reason if the current permissions forbid the watch. A changed password does not end a watch. */
export function reasonAgainstWatch(
  auth: AuthStore,
  holder: Origin,
  range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
): string | undefined {
  if (!auth.enabled || holder === 'internal') return undefined;
  if (holder === 'anonymous') return NO_USER;
  const permissions = isReplaced(auth, holder) ? undefined : auth.permissionsOf(holder.username);
  return permissions?.mayRead(range.key, range.rangeEnd) ? undefined : DENIED;
}

/**
 * Returns whether another user has the holder's name by now. The deletion of a user ends no watch if a snapshot stands for
 * it, or if authentication is off at the time.
 */
function isReplaced(auth: AuthStore, holder: Identity): boolean {
  if (holder.authRevision === ANY_USER_OF_THE_NAME) return false;
  return (auth.user(holder.username)?.addedAt ?? 0) > holder.authRevision;
}
