import { randomBytes } from 'node:crypto';
import { formatEpoch, KvError, ROOT } from '@muster/contract';
import type { FoundIssuer, Issuers, TokenIssuer } from '@muster/gateway';
import type { AuthStore } from '@muster/kv';
import type { LocalApi, Member } from '@muster/member';

/**
 * The issuers of scoped tokens at a member. A user's key needs `tokenSecret`, which no backup contains. The hash of the password, the
 * store's epoch and the revision that added the user are part of the key too, so that a change of any of them ends the user's tokens.
 * Without `tokenSecret` only a single member issues tokens, which last until it restarts.
 */
export function memberIssuers(member: Member, api: LocalApi, tokenSecret: string | undefined): Issuers {
  const key = tokenSecret ?? randomBytes(32).toString('hex');
  const issuers = new Map<string, TokenIssuer>();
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
    const user = auth.user(name);
    const permissions = auth.permissionsOf(name);
    if (!user || !permissions) return undefined;
    const epoch = formatEpoch(member.header(undefined));
    // A user without a password borrows root's hash, so that a leaked `tokenSecret` alone signs nothing either.
    const hash = user.hashedPassword || auth.user(ROOT)?.hashedPassword;
    const secret = JSON.stringify([key, hash, epoch, user.addedAt, name]);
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
        if (tokenSecret === undefined && member.machine.members().length > 1)
          throw new KvError('NOT_CAPABLE');
        const issuer = find(name);
        if (typeof issuer === 'object') return { name, secret: issuer.secret };
        throw new KvError('PERMISSION_DENIED');
      }),
    header: () => member.header(member.machine.currentRevision),
  };
}
