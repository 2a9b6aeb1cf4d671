import { prefixEnd, utf8 } from '@muster/base';
import { base64, post } from './etcd-json.ts';

export const PASSWORD = 'secret';

/** The permission for each prefix of keys. The empty prefix stands for all keys. */
type Grants = Readonly<Record<string, 'READ' | 'WRITE' | 'READWRITE'>>;

/** Adds a user with a role of the same name, while authentication is off. */
export async function addUser(url: string, name: string, password: string, grants: Grants = {}) {
  await post(url, '/v3/auth/user/add', { name, password });
  await post(url, '/v3/auth/role/add', { name });
  await post(url, '/v3/auth/user/grant', { user: name, role: name });
  for (const [prefix, permType] of Object.entries(grants)) {
    const [key, range_end] = (prefix ? [prefix, prefixEnd(utf8(prefix))] : ['\0', '\0']).map(base64);
    await post(url, '/v3/auth/role/grant', { name, perm: { permType, key, range_end } });
  }
}

/** Adds `root`, and turns authentication on. */
export async function enableAuth(url: string, rootPassword: string): Promise<void> {
  await addUser(url, 'root', rootPassword);
  await post(url, '/v3/auth/enable', {});
}

/** Turns authentication on, with `root` and the user `shop`, who may read all keys or those below `folder`, or also write them. */
export async function addUsers(url: string, permType: Grants[string] = 'READ', folder = ''): Promise<void> {
  await addUser(url, 'shop', PASSWORD, { [folder]: permType });
  await enableAuth(url, PASSWORD);
}
