/** What the user may do. This only decides what the page offers: the server checks every request itself. */
import { ROOT } from '@muster/contract';
import { signal } from '@preact/signals';
import { getErrorStatus } from './errors.ts';
import { type ByteRange, INFINITY, keyRange, prefixRange, within } from './key-ranges.ts';
import { forgetSession, json, loadUser, session } from './session.ts';
import { readStored, store } from './tab-storage.ts';

type Access = 'read' | 'write';

type RangeAccess = ByteRange & { readonly access: readonly Access[] };

type Role = {
  readonly perm?: readonly {
    readonly permType?: keyof typeof ACCESS;
    readonly key?: string;
    readonly range_end?: string;
  }[];
};

const ACCESS = { READ: ['read'], WRITE: ['write'], READWRITE: ['read', 'write'] } as const;
const EVERYTHING: readonly RangeAccess[] = [{ start: '', end: INFINITY, access: ACCESS.READWRITE }];

/** The value of `permissions` until the roles of a user have been read. */
export const UNKNOWN: readonly RangeAccess[] = [];

/**
 * Sorted by `start`. Without a login everything is offered, and with one nothing is until the roles are known. They outlast a reload,
 * because only a majority of the members can tell them.
 */
export const permissions = signal(
  session.peek() ? (readStored<RangeAccess[]>('permissions') ?? UNKNOWN) : EVERYTHING,
);

let readFor = session.peek()?.name;

/** Reads the user's roles again, which every user may do. */
export async function loadPermissions(signal?: AbortSignal): Promise<void> {
  const name = session.peek()?.name;
  if (name !== undefined && readFor !== name) permissions.value = UNKNOWN;
  readFor = name;
  const { permissions: perm } = await loadUser(signal);
  let found = EVERYTHING;
  if (perm) found = decodePermissions([{ perm }]);
  // A gateway does not always know whom a password's token names.
  else if (name !== undefined) found = await permissionsOfUser(name, signal).catch(offerEverything);
  store('permissions', found);
  const before = permissions.peek();
  if (before === UNKNOWN || JSON.stringify(found) !== JSON.stringify(before)) permissions.value = found;
}

async function permissionsOfUser(name: string, signal?: AbortSignal): Promise<readonly RangeAccess[]> {
  const ask = <T>(path: string, body = {}) =>
    json<T>({ method: 'POST', path: `/v3/auth/${path}`, body }, signal);
  // etcd 3.4 lacks this call.
  const { enabled } = await ask<{ enabled?: boolean }>('status').catch(() => ({ enabled: true }));
  if (!enabled) {
    forgetSession();
    return EVERYTHING;
  }
  const { roles = [] } = await ask<{ roles?: string[] }>('user/get', { name });
  if (roles.includes(ROOT)) return EVERYTHING;
  const found = await Promise.all(roles.map((role) => ask<Role>('role/get', { role })));
  return decodePermissions(found);
}

/** `/v3` can be closed to a browser that may use `/v1`, for example by a proxy. */
function offerEverything(error: unknown): readonly RangeAccess[] {
  if ([400, 403, 404].includes(getErrorStatus(error) ?? 0)) return EVERYTHING;
  throw error;
}

function decodePermissions(roles: readonly Role[]): RangeAccess[] {
  const all = roles
    .flatMap(({ perm = [] }) => perm)
    .map(({ permType = 'READ', key = '', range_end = '' }) => {
      const start = atob(key);
      const end = atob(range_end);
      if (end === '\0')
        return { start: start === '\0' ? '' : start, end: INFINITY, access: ACCESS[permType] };
      return { start, end: end === '' ? `${start}\0` : end, access: ACCESS[permType] };
    });
  return all.sort((a, b) => (a.start < b.start ? -1 : 1));
}

/** Whether the user has this access to a key, or to all keys with a prefix. A component that asks is kept up to date. */
export function may(access: Access, what: { readonly key: string } | { readonly prefix: string }): boolean {
  const range = 'key' in what ? keyRange(what.key) : prefixRange(what.prefix);
  const [part] = permitted(access, range);
  return part?.start === range.start && part.end === range.end;
}

/** Whether the user has this access to any key with the prefix. */
export const maySome = (access: Access, prefix: string): boolean =>
  permitted(access, prefixRange(prefix)).length > 0;

/** Returns the parts of a range to which the user has this access. */
export function permitted(access: Access, range: ByteRange): readonly ByteRange[] {
  return within(
    permissions.value.filter((permission) => permission.access.includes(access)),
    range,
  );
}
