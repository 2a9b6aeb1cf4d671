import { assert, compareBytes, EMPTY_BYTES, mark } from '@muster/base';
import { KvError, ROOT } from '@muster/contract';
import type { Permission } from '../api/auth-api.ts';
import type { AuthCommand } from '../commands/commands.ts';
import {
  AUTH_META_KEY,
  type AuthRole,
  type AuthUser,
  authKey,
  decodeAuthMeta,
  decodeAuthRole,
  decodeAuthUser,
  encodeAuthMeta,
  encodeAuthRole,
  encodeAuthUser,
  roleKey,
  userKey,
} from '../storage/auth-records.ts';
import type { Engine } from '../storage/engine.ts';
import {
  ALL_PERMISSIONS,
  GrantedPermissions,
  isPermissionRange,
  type KeyPermissions,
} from './key-permissions.ts';

/** As in etcd, a cluster without users is at auth revision 1. */
const FIRST_AUTH_REVISION = 1;

export type AuthResult =
  | { readonly type: Exclude<AuthCommand['type'], 'authenticate'> }
  /** The client's token: `<random half>.<log index>`. */
  | { readonly type: 'authenticate'; readonly token: string };

/**
 * The replicated users and roles (docs/internals/etcd-behaviour.md#authentication), kept in memory and in table `auth`. As in
 * etcd, every change but `authEnable` increments the auth revision. Each user's permissions are cached until the next change.
 */
export class AuthStore {
  readonly #engine: Engine;
  readonly #users = new Map<string, AuthUser>();
  readonly #roles = new Map<string, AuthRole>();
  readonly #permissions = new Map<string, KeyPermissions>();
  #enabled = false;
  #revision = FIRST_AUTH_REVISION;

  constructor(engine: Engine) {
    this.#engine = engine;
    for (const [key, record] of engine.iterate('auth')) {
      const { kind, name } = authKey(key);
      if (kind === 'user') this.#users.set(name, decodeAuthUser(name, record));
      else if (kind === 'role') this.#roles.set(name, decodeAuthRole(name, record));
      else ({ enabled: this.#enabled, revision: this.#revision } = decodeAuthMeta(record));
    }
  }

  get enabled(): boolean {
    return this.#enabled;
  }

  get revision(): number {
    return this.#revision;
  }

  /** This number grows with every change of permissions. Unlike the revision, it also does when authentication is enabled. */
  get generation(): number {
    return 2 * this.#revision + Number(this.#enabled);
  }

  user(name: string): AuthUser | undefined {
    return this.#users.get(name);
  }

  /** Ascending by name. */
  users(): AuthUser[] {
    return [...this.#users.values()].sort(byName);
  }

  role(name: string): AuthRole | undefined {
    return this.#roles.get(name);
  }

  /** Ascending by name. */
  roles(): AuthRole[] {
    return [...this.#roles.values()].sort(byName);
  }

  isRoot(username: string): boolean {
    return this.#users.get(username)?.roles.includes(ROOT) === true;
  }

  /** Returns the user's current permissions on keys, or `undefined` if there is no such user. */
  permissionsOf(username: string): KeyPermissions | undefined {
    const known = this.#permissions.get(username);
    if (known !== undefined) return known;
    const user = this.#users.get(username);
    if (user === undefined) return undefined;
    const granted = user.roles.map((role) => this.#roles.get(role)?.permissions ?? []);
    const permissions = user.roles.includes(ROOT) ? ALL_PERMISSIONS : new GrantedPermissions(granted);
    this.#permissions.set(username, permissions);
    return permissions;
  }

  /** Applies the command at log `index`, whose permissions are already checked. A `KvError` changes nothing. */
  apply(command: AuthCommand, index: number): AuthResult {
    if (command.type === 'authenticate') return this.#authenticate(command, index);
    if (this.#change(command)) this.#record(command);
    return { type: command.type };
  }

  #authenticate(
    { name, token, authRevision }: Extract<AuthCommand, { readonly type: 'authenticate' }>,
    index: number,
  ): AuthResult {
    if (!this.#enabled) throw new KvError('AUTH_NOT_ENABLED');
    // The password may have changed since it was verified, so the proposer has to verify it again.
    if (authRevision !== this.#revision) {
      mark('kv: login-of-an-older-revision');
      throw new KvError('AUTH_OLD_REVISION');
    }
    assert(this.#users.has(name), () => `a token for a user that revision ${authRevision} does not have`);
    return { type: 'authenticate', token: `${token}.${index}` };
  }

  /** True when something changed. */
  #change(command: Exclude<AuthCommand, { readonly type: 'authenticate' }>): boolean {
    switch (command.type) {
      case 'authEnable':
        return this.#enable();
      case 'authDisable':
        return this.#disable();
      case 'userAdd':
        return this.#addUser(command);
      case 'userDelete':
        return this.#deleteUser(command.name);
      case 'userChangePassword':
        return this.#changePassword(command.name, command.hashedPassword);
      case 'userGrantRole':
        return this.#grantRole(command.user, command.role);
      case 'userRevokeRole':
        return this.#revokeRole(command.name, command.role);
      case 'roleAdd':
        return this.#addRole(command.name);
      case 'roleDelete':
        return this.#deleteRole(command.role);
      case 'roleGrantPermission':
        return this.#grantPermission(command.name, command.permission);
      case 'roleRevokePermission':
        return this.#revokePermission(command.role, command.key, command.rangeEnd);
    }
  }

  #enable(): boolean {
    if (this.#enabled) return false;
    const root = this.#users.get(ROOT);
    if (root === undefined) throw new KvError('ROOT_USER_MISSING');
    if (!root.roles.includes(ROOT)) throw new KvError('ROOT_ROLE_MISSING');
    this.#enabled = true;
    return true;
  }

  #disable(): boolean {
    if (!this.#enabled) return false;
    this.#enabled = false;
    return true;
  }

  #addUser(command: Extract<AuthCommand, { readonly type: 'userAdd' }>): boolean {
    const { name, hashedPassword, noPassword } = command;
    if (name === '') throw new KvError('USER_EMPTY');
    if (this.#users.has(name)) throw new KvError('USER_EXISTS');
    const addedAt = this.#revision + 1;
    this.#putUser({ name, hashedPassword: noPassword ? '' : hashedPassword, noPassword, roles: [], addedAt });
    return true;
  }

  #deleteUser(name: string): boolean {
    if (this.#enabled && name === ROOT) throw rootProtected('user root cannot be deleted');
    this.#existingUser(name);
    this.#users.delete(name);
    this.#engine.delete('auth', userKey(name));
    return true;
  }

  /** A user created without a password never gets one, as in etcd. */
  #changePassword(name: string, hashedPassword: string): boolean {
    const user = this.#existingUser(name);
    this.#putUser({ ...user, hashedPassword: user.noPassword ? '' : hashedPassword });
    return true;
  }

  #grantRole(name: string, role: string): boolean {
    const user = this.#existingUser(name);
    if (role !== ROOT) this.#existingRole(role);
    if (user.roles.includes(role)) return false;
    this.#putUser({ ...user, roles: [...user.roles, role].sort(byText) });
    return true;
  }

  #revokeRole(name: string, role: string): boolean {
    if (this.#enabled && name === ROOT && role === ROOT) {
      throw rootProtected('role root cannot be taken from user root');
    }
    const user = this.#existingUser(name);
    if (!user.roles.includes(role)) throw new KvError('ROLE_NOT_GRANTED');
    this.#putUser({ ...user, roles: user.roles.filter((each) => each !== role) });
    return true;
  }

  #addRole(name: string): boolean {
    if (name === '') throw new KvError('ROLE_EMPTY');
    if (this.#roles.has(name)) throw new KvError('ROLE_EXISTS');
    this.#putRole({ name, permissions: [] });
    return true;
  }

  #deleteRole(name: string): boolean {
    if (this.#enabled && name === ROOT) throw rootProtected('role root cannot be deleted');
    this.#existingRole(name);
    this.#roles.delete(name);
    this.#engine.delete('auth', roleKey(name));
    for (const user of [...this.#users.values()]) {
      if (!user.roles.includes(name)) continue;
      mark('kv: deleted-role-taken-from-a-user');
      this.#putUser({ ...user, roles: user.roles.filter((role) => role !== name) });
    }
    return true;
  }

  #grantPermission(name: string, permission: Permission): boolean {
    if (!isPermissionRange(permission.key, permission.rangeEnd)) {
      const detail =
        'the permission covers no key: expected a key, and a range end above it or one zero byte';
      throw new KvError('INVALID_AUTH_MANAGEMENT', { detail });
    }
    const role = this.#existingRole(name);
    const others = role.permissions.filter((each) => compareRanges(each, permission) !== 0);
    this.#putRole({ name, permissions: [...others, kept(permission)].sort(compareRanges) });
    return true;
  }

  #revokePermission(name: string, key: Uint8Array, rangeEnd: Uint8Array): boolean {
    const role = this.#existingRole(name);
    const left = role.permissions.filter((each) => compareRanges(each, { key, rangeEnd }) !== 0);
    if (left.length === role.permissions.length) throw new KvError('PERMISSION_NOT_GRANTED');
    this.#putRole({ name, permissions: left });
    return true;
  }

  #existingUser(name: string): AuthUser {
    const user = this.#users.get(name);
    if (user === undefined) throw new KvError('USER_NOT_FOUND');
    return user;
  }

  #existingRole(name: string): AuthRole {
    const role = this.#roles.get(name);
    if (role === undefined) throw new KvError('ROLE_NOT_FOUND');
    return role;
  }

  #putUser(user: AuthUser): void {
    this.#users.set(user.name, user);
    this.#engine.put('auth', userKey(user.name), encodeAuthUser(user));
  }

  #putRole(role: AuthRole): void {
    this.#roles.set(role.name, role);
    this.#engine.put('auth', roleKey(role.name), encodeAuthRole(role));
  }

  #record(change: AuthCommand): void {
    // As in etcd, enabling keeps the revision. Outside issuers of signed tokens rely on that count.
    if (change.type !== 'authEnable') this.#revision++;
    this.#permissions.clear();
    const meta = { enabled: this.#enabled, revision: this.#revision };
    this.#engine.put('auth', AUTH_META_KEY, encodeAuthMeta(meta));
  }
}

function rootProtected(detail: string): KvError {
  return new KvError('INVALID_AUTH_MANAGEMENT', { detail: `${detail} while authentication is on` });
}

/** Copies a permission, whose bytes are views into a larger message, and drops an empty range end. */
function kept({ type, key, rangeEnd }: Permission): Permission {
  if (rangeEnd === undefined || rangeEnd.length === 0) return { type, key: key.slice() };
  return { type, key: key.slice(), rangeEnd: rangeEnd.slice() };
}

type Range = { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array };

function compareRanges(a: Range, b: Range): number {
  return compareBytes(a.key, b.key) || compareBytes(a.rangeEnd ?? EMPTY_BYTES, b.rangeEnd ?? EMPTY_BYTES);
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return byText(a.name, b.name);
}

/** Compares by code unit, so that the order does not depend on the machine's locale. */
function byText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
