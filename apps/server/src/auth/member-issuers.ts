import { formatEpoch, KvError } from '@muster/contract';
import type { FoundIssuer, Issuer, Issuers } from '@muster/gateway';
import { type AuthStore, ROOT } from '@muster/kv';
import type { LocalApi, Member } from '@muster/member';

/**
 * The issuers of scoped tokens at a member. A user's secret is the hash of the password, whose random salt no call
 * reveals, and which all members have already. The store's epoch and the revision that added the user are part of it, in
 * case the same hash is set again. A user without a password borrows the hash of root.
 */
export function memberIssuers(member: Member, api: LocalApi): Issuers {
  const issuers = new Map<string, Issuer>();
  let known: {
    readonly auth?: AuthStore;
    readonly generation?: number;
    readonly epoch?: string | undefined;
  } = {};
  let version = 0;

  /** A snapshot replaces the whole state. */
  function current(): AuthStore {
    const { auth, epoch } = member.machine;
    if (auth === known.auth && auth.generation === known.generation && epoch === known.epoch) return auth;
    known = { auth, generation: auth.generation, epoch };
    version++;
    issuers.clear();
    return auth;
  }

  function find(name: string): FoundIssuer {
    const auth = current();
    if (!auth.enabled) return 'off';
    if (issuers.has(name)) return issuers.get(name);
    const [user, permissions] = [auth.user(name), auth.permissionsOf(name)];
    const hash = (user?.noPassword ? auth.user(ROOT) : user)?.hashedPassword;
    if (!user || !permissions || !hash) return undefined;
    const secret = JSON.stringify([hash, formatEpoch(member.header(undefined)), user.addedAt, name]);
    return issuers.set(name, { secret, permissions }).get(name);
  }

  return {
    kind: 'member',
    reader: api,
    // The member then checks the issuer's permissions too, and ends the watches when those are revoked.
    readAs: (certificateName, options) => ({ ...options, certificateName }),
    find,
    get version() {
      current();
      return version;
    },
    catchUp: (options) => api.authStatus(options),
    identify: (options) =>
      api.asUser(options, (name) => {
        if (name === undefined) return undefined;
        const issuer = find(name);
        if (typeof issuer === 'object') return { name, secret: issuer.secret };
        const detail =
          'scoped tokens are signed with the hash of a password: create them as a user who has one';
        throw new KvError('PERMISSION_DENIED', { detail });
      }),
    header: () => member.header(member.machine.currentRevision),
  };
}
