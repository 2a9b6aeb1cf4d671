import { KvError, watchReason } from '@muster/contract';
import type { AuthStore, Identity, Principal } from '@muster/kv';
import type { MemberState } from '../state/member-state.ts';
import type { Applying } from './effects.ts';
import { hasLoginEnded, isUserGone } from './ended-logins.ts';

/** One change of permissions can end all watches at once, which would take over a second with an error for each. */
const LOGIN_ENDED = new KvError('INVALID_AUTH_TOKEN');
const ENDED = watchReason(LOGIN_ENDED);
const DENIED = watchReason(new KvError('PERMISSION_DENIED'));
const NO_USER = watchReason(new KvError('USER_EMPTY'));

/** Cancels every watch whose login has ended, or whose user has lost permission to read its range, for example with a role. */
export function revokeWatches({ hub, machine: { auth }, loginListeners }: MemberState): void {
  hub.revoke((holder, range) => reasonAgainstWatch(auth, holder, range));
  for (const [listener, holder] of loginListeners) {
    if (auth.enabled && hasLoginEnded(auth, holder) && loginListeners.delete(listener)) listener(LOGIN_ENDED);
  }
}

/** Calls `listener` when the holder's login ends, or at once if it has. Returns a function that stops listening. */
export function onLoginEnded(
  { machine: { auth }, loginListeners }: MemberState,
  holder: Identity,
  listener: (reason: KvError) => void,
): () => void {
  if (auth.enabled && hasLoginEnded(auth, holder)) listener(LOGIN_ENDED);
  else loginListeners.set(listener, holder);
  return () => loginListeners.delete(listener);
}

/** Whether this member would accept the token, or serves a watch that was opened with it. */
export function holdsToken(member: Applying, token: string): boolean {
  const matches = (holder: Principal) => typeof holder === 'object' && holder.token === token;
  if (member.tokens.whose(token) !== undefined || member.hub.hasHolder(matches)) return true;
  return [...member.loginListeners.values()].some(matches);
}

/** Returns the cancel reason if the current users and permissions forbid the watch. An expired token does not end a watch. */
export function reasonAgainstWatch(
  auth: AuthStore,
  holder: Principal,
  range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
): string | undefined {
  if (!auth.enabled || holder === 'internal') return undefined;
  if (holder === 'anonymous') return NO_USER;
  const permissions = isUserGone(auth, holder) ? undefined : auth.permissionsOf(holder.username);
  if (!permissions?.mayRead(range.key, range.rangeEnd)) return DENIED;
  // Clients log in again after this reason, and then resume.
  return hasLoginEnded(auth, holder) ? ENDED : undefined;
}
