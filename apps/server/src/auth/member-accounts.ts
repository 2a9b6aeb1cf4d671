import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Log, orElse, utf8Text } from '@muster/base';
import { ACCESS_ROLE, decodeAccess, NO_ACCESS, REVOKED_ROLE } from '@muster/contract';
import type { Accounts, IssuerKeyOptions } from '@muster/gateway';
import type { LocalApi, Member } from '@muster/member';

/** A member calls in a user's name as it does for a certificate over gRPC, so the store makes all the checks. */
export function createMemberAccounts(member: Member, api: LocalApi): Accounts {
  let known: { readonly role?: unknown; readonly access: typeof NO_ACCESS } = { access: NO_ACCESS };
  let revoked: { readonly role: unknown; readonly keys: ReadonlySet<string> } | undefined;
  return {
    takesTokens: false,
    get access() {
      const { auth } = member.machine;
      if (!auth.enabled) return 'off';
      const role = auth.role(ACCESS_ROLE);
      if (role !== known.role) known = { role, access: decodeAccess(role?.permissions ?? []) };
      return known.access;
    },
    refresh: (options) => api.authStatus(options),
    has: (user) => member.machine.auth.enabled && member.machine.auth.user(user) !== undefined,
    isRevoked(fingerprint) {
      const role = member.machine.auth.role(REVOKED_ROLE);
      if (role !== revoked?.role)
        revoked = { role, keys: new Set(role?.permissions.map(({ key }) => utf8Text(key))) };
      return revoked?.keys.has(fingerprint) ?? false;
    },
    findPermissions: (user) => member.machine.auth.permissionsOf(user),
    actAs: (certificateName, options) => Object.assign({}, options, { certificateName }),
    toStoreName: (user) => user,
  };
}

/** Keeps the issuers' public keys in the data directory, so that a restart during an issuer's outage ends no login. */
export function openKeyStore(dataDir: string, log: Log<'warn'>): NonNullable<IssuerKeyOptions['keyStore']> {
  const file = join(dataDir, 'issuer-keys.json');
  const read = () => orElse(() => ({ ...JSON.parse(readFileSync(file, 'utf8')) }), {});
  return {
    get: (id) => read()[id],
    set(id, keys) {
      try {
        writeFileSync(`${file}.new`, JSON.stringify({ ...read(), [id]: keys }), { mode: 0o600 });
        renameSync(`${file}.new`, file);
      } catch (error) {
        log.warn(
          { file, error: (error as Error).message },
          "an issuer's keys cannot be kept for the next start",
        );
      }
    },
  };
}
