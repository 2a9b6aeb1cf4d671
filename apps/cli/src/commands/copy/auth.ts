import { randomBytes } from 'node:crypto';
import { unless } from '@muster/contract';
import type { EtcdClient } from '../../client/connect.ts';

const PASSWORD_BYTES = 24;
/** This role needs no explicit permissions. */
const ROOT = 'root';

/**
 * Copies roles with their permissions and users with their roles. The API does not reveal passwords, so new users get
 * random ones: a user created without a password could never be given one. Existing users keep theirs.
 */
export async function copyAuth(
  source: EtcdClient,
  target: EtcdClient,
  signal: AbortSignal,
): Promise<{ readonly roles: number; readonly users: readonly string[] }> {
  const from = source.options(signal);
  const to = target.options(signal);
  const { roles } = await source.api.roleList(from);
  for (const name of roles) {
    await unless('ROLE_EXISTS', target.api.roleAdd({ name }, to));
    if (name === ROOT) continue;
    const { permissions } = await source.api.roleGet({ role: name }, from);
    for (const permission of permissions) await target.api.roleGrantPermission({ name, permission }, to);
  }
  const { users } = await source.api.userList(from);
  const added: string[] = [];
  for (const name of users) {
    const password = randomBytes(PASSWORD_BYTES).toString('base64url');
    if (await unless('USER_EXISTS', target.api.userAdd({ name, password }, to))) added.push(name);
    for (const role of (await source.api.userGet({ name }, from)).roles)
      await target.api.userGrantRole({ user: name, role }, to);
  }
  return { roles: roles.length, users: added };
}
