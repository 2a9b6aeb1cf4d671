/**
 * A login by password ends with a new password, with its user, or with a logout. A logout is recorded as a permission of
 * `LOGOUTS_ROLE`. That takes no command of its own, and like every change of
 * permissions it keeps a member that lags from serving the token's reads and writes.
 */
import { utf8, utf8Text } from '@muster/base';
import { LOGOUTS_ROLE } from '@muster/contract';
import type { AuthStore, Identity, Permission } from '@muster/kv';

/** The auth revision of a holder who was never identified: a certificate's name while authentication was off. */
export const ANY_USER_OF_THE_NAME = 0;

/** With this many digits, the records sort by their age. */
const REVISION_DIGITS = 16;

/** The tokens that each version of the role lists. */
const loggedOut = new WeakMap<object, ReadonlySet<string>>();

export function toLogoutRecord(token: string, authRevision: number): Permission {
  return { type: 'read', key: utf8(String(authRevision).padStart(REVISION_DIGITS, '0') + token) };
}

export const toLoggedOutToken = ({ key }: Permission): string => utf8Text(key.subarray(REVISION_DIGITS));

/** Whether the holder's user has got a new password or has been deleted, or its token was logged out. Expiry does not count. */
export function hasLoginEnded(auth: AuthStore, holder: Identity): boolean {
  if (isUserGone(auth, holder)) return true;
  const { username, hashedPassword, token } = holder;
  if (hashedPassword !== undefined && hashedPassword !== auth.user(username)?.hashedPassword) return true;
  return token !== undefined && isLoggedOut(auth, token);
}

/**
 * Whether the holder's user was deleted, also if another has the name by now. A member sees no moment without the user if a
 * snapshot stands for the deletion, or if authentication is off at the time.
 */
export function isUserGone(auth: AuthStore, { username, authRevision }: Identity): boolean {
  const user = auth.user(username);
  return user === undefined || (authRevision !== ANY_USER_OF_THE_NAME && user.addedAt > authRevision);
}

function isLoggedOut(auth: AuthStore, token: string): boolean {
  const role = auth.role(LOGOUTS_ROLE);
  if (role === undefined) return false;
  const tokens = loggedOut.getOrInsertComputed(role, () => new Set(role.permissions.map(toLoggedOutToken)));
  return tokens.has(token);
}
