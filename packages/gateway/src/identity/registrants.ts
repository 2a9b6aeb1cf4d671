/** Tells the registry which login makes a call, and whether that login still exists. */
import { type CurrentUser, isRefusal, toClientUser } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { Registrants } from '@muster/registry';
import type { Identities } from './identities.ts';

export function createRegistrants(
  role: 'member' | 'gateway',
  identities: Identities,
  findUser: (call: EtcdCallOptions) => Promise<CurrentUser>,
): Registrants {
  const { accounts } = identities;
  return {
    covers({ token, impersonate }) {
      if (accounts.access === 'off') return false;
      // Only a gateway sees the certificates of its clients. It leaves all other logins to the members, if those are Muster's.
      if (role === 'member') return impersonate === undefined;
      return accounts.takesTokens ? identities.covers(token) : token !== undefined;
    },

    async identify(call, isLeased) {
      if (accounts.access === undefined) await accounts.refresh(call).catch(() => {});
      const { user } = await findUser(call).catch((error): CurrentUser => {
        // The store refuses the write too, and says why. A gateway may be unable to name the user of etcd's token.
        if (isRefusal(error) || role === 'gateway') return {};
        throw error;
      });
      if (user === undefined) return undefined;

      // Any edit of an issuer ends its rules, and only the owner of a leased instance registers again by itself.
      const needsIds = call.certificate !== undefined || (isLeased && call.token !== undefined);
      return { user: toClientUser(user), ids: needsIds ? (await identities.findLifetime(call)).ids : [] };
    },

    mayWrite: ({ user }, key) => accounts.findPermissions(user)?.mayWrite(key) ?? false,
    hasEnded: ({ user, ids }) =>
      accounts.access !== 'off' && (!accounts.has(user) || identities.hasEnded(ids)),
    refresh: (call) => accounts.refresh(call),
  };
}
