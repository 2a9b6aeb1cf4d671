/** Finds the services that a user with limited permissions may see. */
import { DEFAULT_NAMESPACE, servicesPrefix } from '@muster/contract';
import type { Login } from './login.ts';

const SERVICES = servicesPrefix(DEFAULT_NAMESPACE);
const TIMEOUT_MS = 3_000;

type User = { readonly roles?: readonly string[] };
type Role = {
  readonly perm?: readonly {
    readonly permType?: 'READ' | 'WRITE' | 'READWRITE';
    readonly key?: string;
    readonly range_end?: string;
  }[];
};

/** Names of the services that a user may read; `undefined` when that is all of them. */
export async function readableServices(server: string, who: Login): Promise<readonly string[] | undefined> {
  const headers = { authorization: `Bearer ${who.token}` };
  const all = await fetch(`${server}/v1/services`, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (all.status !== 403) return undefined;
  // A user may look up itself and its own roles.
  const ask = async <T>(path: string, body: object): Promise<T> => {
    const response = await fetch(`${server}/v3/auth/${path}`, {
      method: 'POST',
      headers: { authorization: who.token },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    return (await response.json()) as T;
  };
  const { roles = [] } = await ask<User>('user/get', { name: who.credentials.name });
  const found = await Promise.all(roles.map((role) => ask<Role>('role/get', { role })));
  return serviceNames(found);
}

/** Returns the services for which the roles grant read permission on the service's prefix. */
function serviceNames(roles: readonly Role[]): string[] {
  const names = roles
    .flatMap(({ perm = [] }) => perm)
    .filter(({ permType = 'READ', range_end }) => permType !== 'WRITE' && range_end !== undefined)
    .map(({ key = '' }) => atob(key))
    .filter((key) => key.startsWith(SERVICES) && key.endsWith('/'))
    .map((key) => key.slice(SERVICES.length, -1));
  return [...new Set(names)].filter((name) => name !== '' && !name.includes('/')).sort();
}
