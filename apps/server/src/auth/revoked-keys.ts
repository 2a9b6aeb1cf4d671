/** The keys that `musterd cert revoke` has revoked (apps/server/DESIGN.md). */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { utf8, utf8Text } from '@muster/base';
import { REVOKED_ROLE, unless } from '@muster/contract';
import type { TlsIdentity } from '@muster/http-server';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';
import type { Member } from '@muster/member';

export { fingerprintKey } from '@muster/http-server';

/** This file has one fingerprint a line, in a data directory and in the folders of `musterd init cluster`. */
export const REVOKED_KEYS = 'revoked-keys';
const POLL_MS = 250;

export function readRevokedKeys(directory: string): string[] {
  const file = join(directory, REVOKED_KEYS);
  return (existsSync(file) && readFileSync(file, 'utf8').match(/^[\da-f]{64}$/gm)) || [];
}

/** Adds those of `keys` to the store that it lacks. Rejects with a `KvError`. */
export async function storeRevokedKeys(api: EtcdApi, keys: Iterable<string>, call: EtcdCallOptions) {
  const role = await unless('ROLE_NOT_FOUND', api.roleGet({ role: REVOKED_ROLE }, call));
  if (!role) await unless('ROLE_EXISTS', api.roleAdd({ name: REVOKED_ROLE }, call));
  const stored = new Set(role?.permissions.map(({ key }) => utf8Text(key)));
  for (const key of [...keys].filter((key) => !stored.has(key)))
    await api.roleGrantPermission({ name: REVOKED_ROLE, permission: { type: 'read', key: utf8(key) } }, call);
}

/** Keeps the ports, the data directory's file and the store at the union of their keys, so a restored store gets back what it lacks. */
export async function followRevokedKeys(member: Member, api: EtcdApi, ports: TlsIdentity[], dataDir: string) {
  const known = new Set(readRevokedKeys(dataDir));
  let saved = known.size;
  while (ports.length > 0 && member.phase !== 'stopped') {
    const stored = member.machine.auth.role(REVOKED_ROLE)?.permissions ?? [];
    for (const { key } of stored) known.add(utf8Text(key));
    for (const port of ports) port.revokeKeys(known);
    try {
      const added = [...known].slice(saved).join('\n');
      if (added) appendFileSync(join(dataDir, REVOKED_KEYS), `\n${added}\n`, { flush: true });
      saved = known.size;
      if (known.size > stored.length) await storeRevokedKeys(api, known, { internal: true });
    } catch {
      // The disk is full or there is no leader, which the member reports. The next round tries again.
    }
    await delay(POLL_MS, undefined, { ref: false });
  }
}
