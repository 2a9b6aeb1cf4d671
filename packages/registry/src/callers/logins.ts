/** Tells who a caller is, and which calls it has declared (docs/reference/access.md#declared-callers). */
import {
  type AccessDocument,
  isPerson,
  isRefusal,
  isTokenRole,
  isUserRole,
  KvError,
  matchesPattern,
  ROOT,
  toClientUser,
} from '@muster/contract';
import { type EtcdApi, type EtcdCallOptions, GrantedPermissions } from '@muster/kv';
import type { Credentials } from '../store/login.ts';

const TIMEOUT_MS = 3000;
/** Whether a role is neither a service's nor one that may do everything. */
const isLimitedRole = (role: string) => (isUserRole(role) && role !== ROOT) || isTokenRole(role);

/** What a server knows of the store's users. `accounts.access` is `undefined` before the first `refresh`. */
export type Users = {
  readonly api: EtcdApi;
  readonly accounts: {
    readonly access: AccessDocument | 'off' | undefined;
    refresh(call: EtcdCallOptions): Promise<unknown>;
  };
  /** Names the user of a call, and rejects if it cannot tell. */
  identify(call: EtcdCallOptions): Promise<{ readonly user?: string }>;
};

/** What a login is, and what it may change. */
type LoginPermissions = {
  /** It belongs to a person or a tool, and not to a service. */
  readonly isPerson: boolean;
  mayWrite(key: Uint8Array): boolean;
};

const UNLIMITED: LoginPermissions = { isPerson: false, mayWrite: () => true };

export class CallerLogin {
  /** It is empty for an anonymous client, and `undefined` while it is unknown or users are off. */
  user: string | undefined;
  /** The credentials are invalid, or this gateway may not ask whose they are. */
  isRefused = false;
  readonly #users: Users | undefined;
  readonly #credentials: { readonly token?: string; readonly user?: string };
  #hasOnlyLimitedRoles = false;
  #loading: Promise<unknown> | undefined;
  /** The user's name in the store, which a gateway's may differ from. */
  #storeUser = '';
  #permissions: Promise<LoginPermissions> | undefined;

  /** It begins at once to find the user, because a subscription outlives its token. */
  constructor(users: Users | undefined, credentials: Credentials | undefined) {
    this.#users = users;
    this.#credentials = credentials ?? {};
    void this.load();
  }

  /** Returns a promise, which never rejects, if the store still has to be asked for the user. */
  load(): Promise<unknown> | undefined {
    if (!this.#users || this.#users.accounts.access === 'off') {
      this.user = undefined;
      return undefined;
    }
    if (this.user !== undefined || this.isRefused) return undefined;

    this.#loading ??= this.#identify(this.#users)
      .catch((error) => (this.isRefused = isRefusal(error) || error.code === 'NOT_CAPABLE'))
      .finally(() => (this.#loading = undefined));
    return this.#loading;
  }

  /** Whether this is a declared caller of every service that the pattern `service` matches. The result is `undefined` if the user is unknown. */
  isCallerOf(ns: string, service: string): boolean | undefined {
    const { user } = this;
    const access = this.#users ? this.#users.accounts.access : 'off';
    if (access === 'off') return true;
    if (this.#hasOnlyLimitedRoles && !access?.calls) return false;
    if (access === undefined || user === undefined)
      return this.isRefused && access?.calls ? false : undefined;
    if (!access.calls) return !isPerson(user, access);

    const called = Object.hasOwn(access.calls, user) ? (access.calls[user] ?? []) : [];
    return called.some((pattern) => matchesPattern(pattern, `${ns}/${service}`));
  }

  /** Reads the login's roles once. Trying a write instead would cost an entry in the log. It rejects if the store cannot be asked. */
  findPermissions(): Promise<LoginPermissions> {
    this.#permissions ??= this.#readPermissions().catch((error) => {
      this.#permissions = undefined;
      throw error;
    });
    return this.#permissions;
  }

  async #readPermissions(): Promise<LoginPermissions> {
    await this.load();
    const users = this.#users;
    const access = users ? users.accounts.access : 'off';
    if (!users || access === 'off') return UNLIMITED;

    const { user } = this;
    if (user === undefined && !this.isRefused) throw new KvError('UNAVAILABLE');
    // A gateway that cannot name the user cannot check its claims either.
    if (!user) return { isPerson: this.#hasOnlyLimitedRoles, mayWrite: () => false };

    const { token } = this.#credentials;
    const call = { ...(token && { token }), timeoutMs: TIMEOUT_MS };
    const { roles } = await users.api.userGet({ name: this.#storeUser }, call);
    if (roles.includes(ROOT)) return UNLIMITED;

    const found = await Promise.all(roles.map((role) => users.api.roleGet({ role }, call)));
    const granted = new GrantedPermissions(found.map(({ permissions }) => permissions));
    return {
      isPerson: roles.every(isLimitedRole) || (access !== undefined && isPerson(user, access)),
      mayWrite: (key) => granted.mayWrite(key),
    };
  }

  async #identify({ api, accounts, identify }: Users): Promise<void> {
    const { token, user: given } = this.#credentials;
    const call = { ...(token && { token }), timeoutMs: TIMEOUT_MS };
    // A gateway without the role root is refused, and then knows of no access file.
    if (!accounts.access)
      await accounts.refresh({}).catch((error) => accounts.access ?? Promise.reject(error));
    if (accounts.access === 'off') return;

    let name = given ?? '';
    try {
      name ||= (await identify(call)).user ?? '';
    } finally {
      if (!given && !accounts.access?.calls)
        this.#hasOnlyLimitedRoles = await hasOnlyLimitedRoles(api, name, call);
    }
    this.#storeUser = name;
    this.user = toClientUser(name);
  }
}

/** `name` is empty if a gateway cannot name the user. It still recognises a viewer or an operator, who may read their own role. */
async function hasOnlyLimitedRoles(api: EtcdApi, name: string, call: EtcdCallOptions): Promise<boolean> {
  if (name) return (await api.userGet({ name }, call)).roles.every(isLimitedRole);
  const reads = await Promise.allSettled(['viewer', 'operator'].map((role) => api.roleGet({ role }, call)));
  return reads.some(({ status }) => status === 'fulfilled');
}
