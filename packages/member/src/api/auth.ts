import { EMPTY_BYTES, utf8, utf8Text } from '@muster/base';
import { KvError, REVOKED_ROLE, ROOT } from '@muster/contract';
import {
  type Command,
  checkRoot,
  checkUser,
  type EtcdApi,
  type EtcdCallOptions,
  type Permission,
  type Principal,
  type WithHeader,
} from '@muster/kv';
import type { Calls, PermissionCheck } from './calls.ts';
import { Logins } from './logins.ts';
import { Logouts } from './logouts.ts';

/** Names become keys in backups, and this is bbolt's limit for a key. */
const NAME_BYTES_MAX = 32_768;

/** Newer versions of etcd report that the role root may do everything, whatever was granted to it. */
const ROOT_PERMISSIONS: readonly Permission[] = [
  { type: 'readwrite', key: new Uint8Array(0), rangeEnd: new Uint8Array(1) },
];

/** Names and keys are cut to this length in log messages. */
const LOGGED_CHARS_MAX = 256;

type ChangeCommand = Extract<
  Command,
  { type: 'authEnable' | 'authDisable' | `user${string}` | `role${string}` }
>;

/** etcd's Auth service. Every call that goes through `change` needs the role root. */
export function authService(calls: Calls) {
  const logins = new Logins(calls);
  const logouts = new Logouts(calls);
  return {
    ...userCalls(calls, logins),
    ...roleCalls(calls),

    async authEnable(options = {}) {
      return change(calls, { type: 'authEnable' }, options, 'authentication was enabled');
    },

    async authDisable(options = {}) {
      return change(calls, { type: 'authDisable' }, options, 'authentication was disabled');
    },

    /** Needs no login, as in etcd since 3.6, because clients ask whether they must log in. A token must be valid. */
    async authStatus(options = {}) {
      if (options.token !== undefined) await calls.gate.identify(options);
      await calls.barrier(options);
      const { enabled, revision } = calls.member.machine.auth;
      return calls.withHeader({ enabled, authRevision: revision });
    },

    async authenticate(credentials, options = {}) {
      return calls.withHeader({ token: await logins.logIn(credentials, options) });
    },

    async logout(options = {}) {
      await logouts.logOut(options);
      return calls.withHeader({});
    },

    /** A member has no cryptography of its own. The server adds this call, with `createScopedTokens`. */
    async createToken() {
      throw new KvError('UNIMPLEMENTED');
    },

    /** A member knows no callers either. */
    async askMembers() {
      throw new KvError('UNIMPLEMENTED');
    },
  } satisfies Partial<EtcdApi>;
}

function userCalls(calls: Calls, logins: Logins) {
  return {
    async userAdd(request, options = {}) {
      const endMs = logins.deadlineMs(options);
      await calls.permit(options, checkRoot);
      const { name, noPassword = false } = request;
      if (name === '') throw new KvError('USER_EMPTY');
      checkLength(name);
      const hashedPassword = noPassword ? '' : await logins.hashOf(request, endMs);
      const command = { type: 'userAdd', name, hashedPassword, noPassword } as const;
      return change(calls, command, logins.until(endMs, options), 'a user was added', { user: name });
    },

    async userGet({ name }, options = {}) {
      const check: PermissionCheck = (auth, origin) => {
        if (usernameOf(origin) === name) checkUser(auth, origin);
        else checkRoot(auth, origin);
      };
      return calls.permitRead(options, false, check, () => {
        const user = calls.member.machine.auth.user(name);
        if (!user) throw new KvError('USER_NOT_FOUND');
        return calls.withHeader({ roles: user.roles });
      });
    },

    async userList(options = {}) {
      return calls.permitRead(options, false, checkRoot, () =>
        calls.withHeader({ users: calls.member.machine.auth.users().map((user) => user.name) }),
      );
    },

    async userDelete({ name }, options = {}) {
      return change(calls, { type: 'userDelete', name }, options, 'a user was deleted', { user: name });
    },

    async userChangePassword(request, options = {}) {
      const endMs = logins.deadlineMs(options);
      const { name } = request;
      const user = await calls.permitRead(options, false, checkRoot, () =>
        calls.member.machine.auth.user(name),
      );
      // As in etcd, an empty password locks the account: an unset variable in a script must not open it.
      const isLocked = request.password === '' && !request.hashedPassword;
      // etcd reports success for such a user, and stores no password.
      if (user?.noPassword && !isLocked)
        throw new KvError('INVALID_AUTH_MANAGEMENT', { detail: 'this user cannot have a password' });

      const hashedPassword = isLocked ? '' : await logins.hashOf(request, endMs);
      const command = { type: 'userChangePassword', name, hashedPassword } as const;
      return change(calls, command, logins.until(endMs, options), 'a password was changed', { user: name });
    },

    async userGrantRole({ user, role }, options = {}) {
      const command = { type: 'userGrantRole', user, role } as const;
      return change(calls, command, options, 'a role was granted to a user', { user, role });
    },

    async userRevokeRole({ name, role }, options = {}) {
      const command = { type: 'userRevokeRole', name, role } as const;
      return change(calls, command, options, 'a role was revoked from a user', { user: name, role });
    },
  } satisfies Partial<EtcdApi>;
}

function roleCalls(calls: Calls) {
  return {
    async roleAdd({ name }, options = {}) {
      checkLength(name);
      return change(calls, { type: 'roleAdd', name }, options, 'a role was added', { role: name });
    },

    async roleGet({ role: name }, options = {}) {
      const check: PermissionCheck = (auth, origin) => {
        const user = auth.user(usernameOf(origin) ?? '');
        if (user && (name === REVOKED_ROLE || user.roles.includes(name))) checkUser(auth, origin);
        else checkRoot(auth, origin);
      };
      return calls.permitRead(options, false, check, () => {
        const role = calls.member.machine.auth.role(name);
        if (!role) throw new KvError('ROLE_NOT_FOUND');
        return calls.withHeader({ permissions: name === ROOT ? ROOT_PERMISSIONS : role.permissions });
      });
    },

    async roleList(options = {}) {
      return calls.permitRead(options, false, checkRoot, () =>
        calls.withHeader({ roles: calls.member.machine.auth.roles().map((role) => role.name) }),
      );
    },

    async roleDelete({ role }, options = {}) {
      return change(calls, { type: 'roleDelete', role }, options, 'a role was deleted', { role });
    },

    async roleGrantPermission({ name, permission }, options = {}) {
      if (permission === undefined) throw new KvError('PERMISSION_NOT_GIVEN');
      const command = { type: 'roleGrantPermission', name, permission } as const;
      const about = { role: name, permission: permission.type, ...rangeFields(permission) };
      return change(calls, command, options, 'a permission was granted to a role', about);
    },

    async roleRevokePermission({ role, key, rangeEnd = EMPTY_BYTES }, options = {}) {
      const command = { type: 'roleRevokePermission', role, key, rangeEnd } as const;
      const about = { role, ...rangeFields(command) };
      return change(calls, command, options, 'a permission was revoked from a role', about);
    },
  } satisfies Partial<EtcdApi>;
}

/** Replicates a change of users, roles or authentication, and logs who made it and from which address. */
async function change(
  calls: Calls,
  command: ChangeCommand,
  options: EtcdCallOptions,
  text: string,
  about: Readonly<Record<string, string>> = {},
): Promise<WithHeader<unknown>> {
  // The change may invalidate the token, so the lookup starts first. Awaiting it here would reorder the client's calls.
  const name = nameOf(calls, options);
  await calls.write(command, options, command.type);
  const by = await name;
  const { source } = options;
  const fields = { ...about, ...(by !== undefined && { by }), ...(source !== undefined && { source }) };
  const shown = Object.entries(fields).map(([name, value]) => [name, shortened(value)]);
  calls.ports.log?.('info', text, Object.fromEntries(shown));
  return calls.withHeader({});
}

/** Resolves with the client's user name, if it has one. Bad credentials are reported by the change itself. */
async function nameOf(calls: Calls, options: EtcdCallOptions): Promise<string | undefined> {
  try {
    return usernameOf(await calls.gate.identify(options));
  } catch {
    return undefined;
  }
}

function checkLength(name: string): void {
  if (utf8(name).length <= NAME_BYTES_MAX) return;
  throw new KvError('INVALID_AUTH_MANAGEMENT', { detail: `the name is longer than ${NAME_BYTES_MAX} bytes` });
}

/** Decodes a key range as UTF-8 for a log message. */
function rangeFields(range: Pick<Permission, 'key' | 'rangeEnd'>): Record<string, string> {
  const key = utf8Text(range.key);
  const { rangeEnd = EMPTY_BYTES } = range;
  return rangeEnd.length === 0 ? { key } : { key, rangeEnd: utf8Text(rangeEnd) };
}

function shortened(text: string): string {
  return text.length <= LOGGED_CHARS_MAX ? text : `${text.slice(0, LOGGED_CHARS_MAX)}…`;
}

function usernameOf(origin: Principal): string | undefined {
  return typeof origin === 'object' ? origin.username : undefined;
}
