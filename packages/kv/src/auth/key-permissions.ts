import { binaryString, fromBinaryString } from '@muster/base';
import type { Permission } from '../api/auth-api.ts';
import { AFTER_ALL_KEYS, IntervalSet } from '../intervals/interval-set.ts';
import { keyRange } from '../intervals/key-range.ts';
import { watchRange } from '../watch/watch-filter.ts';

/** What one user may do with keys. */
export interface KeyPermissions {
  /** All keys that share their first this many bytes have the same permissions. It exceeds the length of every bound. */
  readonly keyBytes: number;
  /** Whether there are so many permissions that the check of a lease's keys can take milliseconds. */
  readonly areMany: boolean;
  /** Whether every key of the range may be read. An empty range is treated as its start key. */
  mayRead(key: Uint8Array, rangeEnd?: Uint8Array): boolean;
  mayWrite(key: Uint8Array, rangeEnd?: Uint8Array): boolean;
  /** Returns the lowest key from `key` on that must not be written, or `undefined` if there is none. */
  nextUnwritable(key: Uint8Array): Uint8Array | undefined;
}

/** The permissions of a user with the root role. */
export const ALL_PERMISSIONS: KeyPermissions = {
  keyBytes: 1,
  areMany: false,
  mayRead: () => true,
  mayWrite: () => true,
  nextUnwritable: () => undefined,
};

/** A role is large if it has more permissions than this, or if they have more bytes than that. */
const SMALL_ROLE_PERMISSIONS = 32;
const SMALL_ROLE_BYTES = 8192;
const FEW_PERMISSIONS = 64;

/** The keys that a list of permissions covers. */
type Grants = { readonly read: IntervalSet; readonly write: IntervalSet; readonly keyBytes: number };

/**
 * After a change, the permissions of all watching users are built anew at once, so they share the grants of large
 * roles. A role that changes gets a new list of permissions, which makes its entry here unreachable.
 */
const ofLargeRoles = new WeakMap<readonly Permission[], Grants>();

/** The union of the intervals granted: a range that no single permission covers may still be covered by several. */
export class GrantedPermissions implements KeyPermissions {
  readonly keyBytes: number;
  readonly areMany: boolean;
  readonly #read: readonly IntervalSet[];
  readonly #write: readonly IntervalSet[];

  /** Takes the permissions of each role. Those of small roles are merged, so that a check visits few sets. */
  constructor(roles: readonly (readonly Permission[])[]) {
    const small: Permission[] = [];
    const parts: Grants[] = [];
    for (const permissions of roles) {
      if (isSmall(permissions)) small.push(...permissions);
      else {
        const grants = ofLargeRoles.get(permissions) ?? grantsOf(permissions);
        ofLargeRoles.set(permissions, grants);
        parts.push(grants);
      }
    }
    parts.push(grantsOf(small));
    this.keyBytes = parts.reduce((most, { keyBytes }) => Math.max(most, keyBytes), 0);
    this.areMany = roles.reduce((count, { length }) => count + length, 0) > FEW_PERMISSIONS;
    this.#read = parts.map(({ read }) => read);
    this.#write = parts.map(({ write }) => write);
  }

  mayRead(key: Uint8Array, rangeEnd?: Uint8Array): boolean {
    return covers(this.#read, ...interval(key, rangeEnd));
  }

  mayWrite(key: Uint8Array, rangeEnd?: Uint8Array): boolean {
    return covers(this.#write, ...interval(key, rangeEnd));
  }

  nextUnwritable(key: Uint8Array): Uint8Array | undefined {
    const gap = nextGap(this.#write, binaryString(key));
    return gap === AFTER_ALL_KEYS ? undefined : fromBinaryString(gap);
  }
}

function isSmall(permissions: readonly Permission[]): boolean {
  if (permissions.length > SMALL_ROLE_PERMISSIONS) return false;
  const bytes = permissions.reduce((sum, { key, rangeEnd }) => sum + key.length + (rangeEnd?.length ?? 0), 0);
  return bytes <= SMALL_ROLE_BYTES;
}

function grantsOf(permissions: readonly Permission[]): Grants {
  const grants = { read: new IntervalSet(), write: new IntervalSet(), keyBytes: 2 };
  for (const permission of permissions) {
    const [start, end] = intervalOf(permission);
    grants.keyBytes = Math.max(grants.keyBytes, start.length + 1, end.length + 1);
    if (permission.type !== 'write') grants.read.add(start, end);
    if (permission.type !== 'read') grants.write.add(start, end);
  }
  return grants;
}

function covers(sets: readonly IntervalSet[], start: string, end: string): boolean {
  if (sets.some((set) => set.covers(start, end))) return true;
  return sets.length > 1 && nextGap(sets, start) >= end;
}

/**
 * Returns the lowest string from `start` on that no set covers. Roles may cover a range in many alternating pieces, so
 * what was crossed is added to the last set, which is the user's own, and is crossed in one move from then on.
 */
function nextGap(sets: readonly IntervalSet[], start: string): string {
  const pass = (from: string) => sets.reduce((at, set) => set.nextGap(at), from);
  const first = pass(start);
  if (first === start || sets.length === 1) return first;
  let gap = first;
  for (let next = pass(gap); next !== gap; next = pass(gap)) gap = next;
  sets.at(-1)?.add(first, gap);
  return gap;
}

/** Converting a long bound takes milliseconds, and must not be repeated whenever its role changes. */
const ofLongPermissions = new WeakMap<Permission, [start: string, end: string]>();

function intervalOf(permission: Permission): [start: string, end: string] {
  const { key, rangeEnd } = permission;
  if (isSmall([permission])) return interval(key, rangeEnd);
  const bounds = ofLongPermissions.get(permission) ?? interval(key, rangeEnd);
  ofLongPermissions.set(permission, bounds);
  return bounds;
}

function interval(key: Uint8Array, rangeEnd?: Uint8Array): [start: string, end: string] {
  const { kind, start, end } = watchRange(key, rangeEnd);
  // An empty key is where the keyspace begins, in a permission as in a request.
  if (kind === 'empty') return [start, `${start}\0`];
  return [start, end];
}

/** Whether a permission may be granted on this range: newer etcd refuses those that hold no key. */
export function isPermissionRange(key: Uint8Array, rangeEnd?: Uint8Array): boolean {
  return key.length > 0 && keyRange(key, rangeEnd).kind !== 'empty';
}
