import { mark, utf8, utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import {
  type AuthApi,
  type AuthStore,
  type CallOptions,
  type Command,
  checkRoot,
  checkUser,
  type Origin,
  type Permission,
  ROOT,
  type UserAddRequest,
  type WithHeader,
} from '@muster/kv';
import type { AuthPorts } from './auth-ports.ts';
import type { LocalCalls } from './calls.ts';
import { PasswordGuard } from './password-guard.ts';

const TOKEN_LETTERS = 16;
/** Milliseconds in which logins of one user get the same token. */
const SHARED_MS = 1000;
/** Times that a login starts over because users or roles changed while its password was checked. */
const LOGIN_RETRIES = 8;
/** bcrypt looks at no more; the rest would be left out without a word. */
const PASSWORD_BYTES_MAX = 72;
/** Names are keys in backups, and bbolt takes no longer ones. */
const NAME_BYTES_MAX = 32_768;
const BCRYPT_TEXT = /^\$2[abxy]\$\d\d\$[./A-Za-z0-9]{53}$/;
const NO_RANGE_END = new Uint8Array(0);
const TOO_LATE =
  'a password was not looked at in time: this member has too much to do, or --bcrypt-cost is too high for it';

/** What newer etcd shows of the role root, whatever was granted to it: everything. */
const ROOT_PERMISSIONS: readonly Permission[] = [
  { type: 'readwrite', key: new Uint8Array(0), rangeEnd: new Uint8Array(1) },
];

/** Of one name or key in a line of the log. */
const LOGGED_CHARS_MAX = 256;

type ChangeCommand = Extract<
  Command,
  {
    readonly type:
      | 'authEnable'
      | 'authDisable'
      | 'userAdd'
      | 'userDelete'
      | 'userChangePassword'
      | 'userGrantRole'
      | 'userRevokeRole'
      | 'roleAdd'
      | 'roleDelete'
      | 'roleGrantPermission'
      | 'roleRevokePermission';
  }
>;

type Name = { readonly name: string };
type Credentials = { readonly name: string; readonly password: string };

/** The calls of `LocalApi` about users, roles and credentials. Passwords are hashed and compared on this member. */
export class LocalAuth implements AuthApi {
  readonly #calls: LocalCalls;
  readonly #ports: AuthPorts;
  readonly #guard: PasswordGuard;
  /** The newest token of each user who has logged in just now. */
  readonly #lately = new Map<
    string,
    { readonly token: Promise<string | undefined>; readonly revision: number; readonly untilMs: number }
  >();

  constructor(calls: LocalCalls, ports: AuthPorts) {
    this.#calls = calls;
    this.#ports = ports;
    this.#guard = new PasswordGuard(calls.member.clock, ports.passwords);
  }

  async authEnable(options: CallOptions = {}): Promise<WithHeader<unknown>> {
    return this.#change({ type: 'authEnable' }, options, 'authentication was enabled');
  }

  async authDisable(options: CallOptions = {}): Promise<WithHeader<unknown>> {
    return this.#change({ type: 'authDisable' }, options, 'authentication was disabled');
  }

  async authStatus(
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly enabled: boolean; readonly authRevision: number }>> {
    // For anybody, as in etcd since 3.6: clients ask whether they have to log in. A token that is sent has to be good.
    if (options.token !== undefined) await this.#calls.gate.identify(options);
    await this.#calls.barrier(options);
    const { enabled, revision } = this.#auth;
    return this.#calls.withHeader({ enabled, authRevision: revision });
  }

  async authenticate(
    { name, password }: Credentials,
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly token: string }>> {
    const endMs = this.#endMs(options);
    await this.#calls.barrier(options);
    let right: string | undefined;
    for (let retries = 0; retries <= LOGIN_RETRIES; retries++) {
      const { enabled, revision } = this.#auth;
      if (!enabled) throw new KvError('AUTH_NOT_ENABLED');
      const user = this.#auth.user(name);
      if (user?.noPassword) throw new KvError('AUTH_NO_PASSWORD_USER');
      // What was found right once needs no second look while it is the same.
      if (right === undefined || right !== user?.hashedPassword) {
        await this.#checkPassword({ name, password }, user?.hashedPassword, endMs, options.source);
        right = user?.hashedPassword;
        if (this.#auth.revision !== revision) {
          mark('member: users-changed-during-a-password-check');
          continue;
        }
      }
      const token = await this.#tokenFor(name, revision);
      if (token !== undefined) return this.#calls.withHeader({ token });
    }
    throw new KvError('AUTH_OLD_REVISION');
  }

  async userAdd(request: UserAddRequest, options: CallOptions = {}): Promise<WithHeader<unknown>> {
    const endMs = this.#endMs(options);
    await this.#calls.permit(options, checkRoot);
    const { name, noPassword = false } = request;
    if (name === '') throw new KvError('USER_EMPTY');
    checkLength(name);
    const hashedPassword = noPassword ? '' : await this.#hashOf(request, endMs);
    const command = { type: 'userAdd', name, hashedPassword, noPassword } as const;
    return this.#change(command, this.#until(endMs, options), 'a user was added', { user: name });
  }

  async userGet(
    { name }: Name,
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly roles: readonly string[] }>> {
    const check = (auth: AuthStore, origin: Origin): void => {
      if (usernameOf(origin) === name) checkUser(auth, origin);
      else checkRoot(auth, origin);
    };
    return this.#calls.permitRead(options, false, check, () => {
      const user = this.#auth.user(name);
      if (!user) throw new KvError('USER_NOT_FOUND');
      return this.#calls.withHeader({ roles: user.roles });
    });
  }

  async userList(options: CallOptions = {}): Promise<WithHeader<{ readonly users: readonly string[] }>> {
    return this.#calls.permitRead(options, false, checkRoot, () =>
      this.#calls.withHeader({ users: this.#auth.users().map((user) => user.name) }),
    );
  }

  async userDelete({ name }: Name, options: CallOptions = {}): Promise<WithHeader<unknown>> {
    return this.#change({ type: 'userDelete', name }, options, 'a user was deleted', { user: name });
  }

  async userChangePassword(
    request: { readonly name: string; readonly password: string; readonly hashedPassword?: string },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    const endMs = this.#endMs(options);
    await this.#calls.permit(options, checkRoot);
    const { name } = request;
    const hashedPassword = await this.#hashOf(request, endMs);
    const command = { type: 'userChangePassword', name, hashedPassword } as const;
    return this.#change(command, this.#until(endMs, options), 'a password was changed', { user: name });
  }

  async userGrantRole(
    { user, role }: { readonly user: string; readonly role: string },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    const command = { type: 'userGrantRole', user, role } as const;
    return this.#change(command, options, 'a role was granted to a user', { user, role });
  }

  async userRevokeRole(
    { name, role }: { readonly name: string; readonly role: string },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    const command = { type: 'userRevokeRole', name, role } as const;
    return this.#change(command, options, 'a role was revoked from a user', { user: name, role });
  }

  async roleAdd({ name }: Name, options: CallOptions = {}): Promise<WithHeader<unknown>> {
    checkLength(name);
    return this.#change({ type: 'roleAdd', name }, options, 'a role was added', { role: name });
  }

  async roleGet(
    { role: name }: { readonly role: string },
    options: CallOptions = {},
  ): Promise<WithHeader<{ readonly permissions: readonly Permission[] }>> {
    const check = (auth: AuthStore, origin: Origin): void => {
      const own = auth.user(usernameOf(origin) ?? '')?.roles.includes(name) === true;
      if (own) checkUser(auth, origin);
      else checkRoot(auth, origin);
    };
    return this.#calls.permitRead(options, false, check, () => {
      const role = this.#auth.role(name);
      if (!role) throw new KvError('ROLE_NOT_FOUND');
      return this.#calls.withHeader({ permissions: name === ROOT ? ROOT_PERMISSIONS : role.permissions });
    });
  }

  async roleList(options: CallOptions = {}): Promise<WithHeader<{ readonly roles: readonly string[] }>> {
    return this.#calls.permitRead(options, false, checkRoot, () =>
      this.#calls.withHeader({ roles: this.#auth.roles().map((role) => role.name) }),
    );
  }

  async roleDelete(
    { role }: { readonly role: string },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    return this.#change({ type: 'roleDelete', role }, options, 'a role was deleted', { role });
  }

  async roleGrantPermission(
    { name, permission }: { readonly name: string; readonly permission: Permission | undefined },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    if (permission === undefined) throw new KvError('PERMISSION_NOT_GIVEN');
    const command = { type: 'roleGrantPermission', name, permission } as const;
    const about = { role: name, permission: permission.type, ...rangeFields(permission) };
    return this.#change(command, options, 'a permission was granted to a role', about);
  }

  async roleRevokePermission(
    {
      role,
      key,
      rangeEnd = NO_RANGE_END,
    }: { readonly role: string; readonly key: Uint8Array; readonly rangeEnd?: Uint8Array },
    options: CallOptions = {},
  ): Promise<WithHeader<unknown>> {
    const command = { type: 'roleRevokePermission', role, key, rangeEnd } as const;
    const about = { role, ...rangeFields(command) };
    return this.#change(command, options, 'a permission was revoked from a role', about);
  }

  /** Replicates a change of users, roles or authentication, and logs it with who made it from where. */
  async #change(
    command: ChangeCommand,
    options: CallOptions,
    text: string,
    about: Readonly<Record<string, string>> = {},
  ): Promise<WithHeader<unknown>> {
    // Found out before the change, after which nobody may count as a user, but not waited for: calls keep their order.
    const name = this.#nameOf(options);
    await this.#calls.write(command, options, command.type);
    const [by, { source }] = [await name, options];
    const fields = { ...about, ...(by !== undefined && { by }), ...(source !== undefined && { source }) };
    const shown = Object.entries(fields).map(([name, value]) => [name, shortened(value)]);
    this.#ports.log?.('info', text, Object.fromEntries(shown));
    return this.#calls.withHeader({});
  }

  /** `undefined` while authentication is off. Whoever may do nothing is refused by the change itself. */
  async #nameOf(options: CallOptions): Promise<string | undefined> {
    try {
      return usernameOf(await this.#calls.gate.identify(options));
    } catch {
      return undefined;
    }
  }

  get #auth(): AuthStore {
    return this.#calls.member.machine.auth;
  }

  /** When the time of a call that begins now is over. */
  #endMs({ timeoutMs }: CallOptions): number {
    const { member } = this.#calls;
    return member.clock.nowMs() + member.timeoutMs(timeoutMs);
  }

  /** The same call with what is left of its time. */
  #until(endMs: number, options: CallOptions): CallOptions {
    return { ...options, timeoutMs: Math.max(0, endMs - this.#calls.member.clock.nowMs()) };
  }

  /** Passwords wait for each other and for a processor. The caller gets an answer in time all the same. */
  #inTime<T>(looked: Promise<T>, endMs: number, source?: string): Promise<T> {
    const { clock } = this.#calls.member;
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(Math.max(0, endMs - clock.nowMs()), () => {
        this.#ports.refusals?.add('logins', TOO_LATE, { ...(source !== undefined && { from: source }) });
        reject(new KvError('TIMEOUT', { detail: TOO_LATE }));
      });
      looked.then(resolve, reject).finally(() => clock.cancel(timer));
    });
  }

  async #checkPassword(
    { name, password }: Credentials,
    hashed: string | undefined,
    endMs: number,
    source: string | undefined,
  ): Promise<void> {
    let right: boolean;
    try {
      right = await this.#inTime(this.#guard.check(name, password, hashed, source), endMs, source);
    } catch (error) {
      if (KvError.from(error).code === 'TOO_MANY_LOGINS') {
        const text = 'a login was refused without a look: too many wait, or too many were wrong before it';
        this.#ports.refusals?.add('logins', text, { ...(source !== undefined && { from: source }) });
      }
      throw error;
    }
    if (right) return;
    // The name of somebody who is not there may be a password typed into the wrong field.
    this.#ports.log?.('warn', 'a login was refused', {
      ...(hashed === undefined ? {} : { user: name }),
      ...(source === undefined ? {} : { source }),
    });
    throw new KvError('AUTH_FAILED');
  }

  /** Logins of one user within a moment share a token: each new one is a write, and takes the place of an old one. */
  #tokenFor(name: string, revision: number): Promise<string | undefined> {
    const now = this.#calls.member.clock.nowMs();
    const last = this.#lately;
    const known = last.get(name);
    if (known?.revision === revision && now < known.untilMs) return known.token;
    const token = this.#issue(name, revision);
    const issued = { token, revision, untilMs: now + SHARED_MS };
    last.delete(name);
    last.set(name, issued);
    token.catch(() => last.get(name) === issued && last.delete(name));
    for (const [oldest, { untilMs }] of last) {
      if (untilMs > now) break;
      last.delete(oldest);
    }
    return token;
  }

  /** `undefined` when users or roles have changed since `revision`. */
  async #issue(name: string, revision: number): Promise<string | undefined> {
    const { signedTokens, randomText } = this.#ports;
    if (signedTokens) return signedTokens.sign({ username: name, revision });
    const token = randomText(TOKEN_LETTERS);
    try {
      const command = { type: 'authenticate', name, token, authRevision: revision } as const;
      return (await this.#calls.replicate(command, { internal: true }, 'authenticate')).token;
    } catch (error) {
      if (!(error instanceof KvError) || error.code !== 'AUTH_OLD_REVISION') throw error;
      mark('member: users-changed-while-a-token-was-issued');
      return undefined;
    }
  }

  /** A hash that was made elsewhere counts only where no password is given. */
  async #hashOf(
    request: { readonly password: string; readonly hashedPassword?: string },
    endMs: number,
  ): Promise<string> {
    const { password, hashedPassword = '' } = request;
    if (password === '' && hashedPassword !== '') {
      if (BCRYPT_TEXT.test(hashedPassword)) return hashedPassword;
      throw new KvError('INVALID_AUTH_MANAGEMENT', { detail: "expected a hash as bcrypt's text" });
    }
    if (utf8(password).length > PASSWORD_BYTES_MAX) {
      const detail = `the password is longer than ${PASSWORD_BYTES_MAX} bytes, which is all that bcrypt looks at`;
      throw new KvError('INVALID_AUTH_MANAGEMENT', { detail });
    }
    return this.#inTime(this.#guard.hash(password), endMs);
  }
}

function checkLength(name: string): void {
  if (utf8(name).length <= NAME_BYTES_MAX) return;
  throw new KvError('INVALID_AUTH_MANAGEMENT', { detail: `the name is longer than ${NAME_BYTES_MAX} bytes` });
}

/** A range as keys are mostly written; what is no text shows as such. */
function rangeFields(range: { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array }): {
  readonly key: string;
  readonly rangeEnd?: string;
} {
  const key = utf8Text(range.key);
  const { rangeEnd = NO_RANGE_END } = range;
  return rangeEnd.length === 0 ? { key } : { key, rangeEnd: utf8Text(rangeEnd) };
}

function shortened(text: string): string {
  return text.length <= LOGGED_CHARS_MAX ? text : `${text.slice(0, LOGGED_CHARS_MAX)}…`;
}

function usernameOf(origin: Origin): string | undefined {
  return typeof origin === 'object' ? origin.username : undefined;
}
