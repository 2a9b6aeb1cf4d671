/** What the user may do. This only decides what the page offers: the server checks every request itself. */
import { signal } from '@preact/signals';
import { INFINITY, type KeyRange, keyRange, prefixRange, within } from './key-ranges.ts';
import { json, session } from './session.ts';

type Access = 'read' | 'write';

export type Permission = KeyRange & { readonly access: readonly Access[] };

type Role = {
  readonly perm?: readonly {
    readonly permType?: keyof typeof ACCESS;
    readonly key?: string;
    readonly range_end?: string;
  }[];
};

const ACCESS = { READ: ['read'], WRITE: ['write'], READWRITE: ['read', 'write'] } as const;
const EVERYTHING: readonly Permission[] = [{ start: '', end: INFINITY, access: ACCESS.READWRITE }];

/** The value of `permissions` until the roles of a user have been read. */
export const UNKNOWN: readonly Permission[] = [];

/** Sorted by `start`. Without a login everything is offered, and with one nothing is until the roles are known. */
export const permissions = signal(session.peek() ? UNKNOWN : EVERYTHING);

let readFor: string | undefined;

/** Reads the user's roles again, which every user may do. */
export async function loadPermissions(signal?: AbortSignal): Promise<readonly Permission[]> {
  const name = session.peek()?.name;
  if (name === undefined) return permissions.peek();
  if (readFor !== name) permissions.value = UNKNOWN;
  readFor = name;
  const ask = <T>(path: string, body: object) => json<T>({ method: 'POST', path, body }, signal);
  const { roles = [] } = await ask<{ roles?: string[] }>('/v3/auth/user/get', { name });
  const found = roles.includes('root')
    ? EVERYTHING
    : (await Promise.all(roles.map((role) => ask<Role>('/v3/auth/role/get', { role })))).flatMap(
        permissionsOf,
      );
  const sorted = found.toSorted((a, b) => (a.start < b.start ? -1 : 1));
  const before = permissions.peek();
  if (before === UNKNOWN || JSON.stringify(sorted) !== JSON.stringify(before)) permissions.value = sorted;
  return sorted;
}

function permissionsOf({ perm = [] }: Role): Permission[] {
  return perm.map(({ permType = 'READ', key = '', range_end = '' }) => {
    const [start, end] = [atob(key), atob(range_end)];
    if (end === '\0') return { start: start === '\0' ? '' : start, end: INFINITY, access: ACCESS[permType] };
    return { start, end: end === '' ? `${start}\0` : end, access: ACCESS[permType] };
  });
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
export function permitted(access: Access, range: KeyRange): readonly KeyRange[] {
  return within(
    permissions.value.filter((one) => one.access.includes(access)),
    range,
  );
}
