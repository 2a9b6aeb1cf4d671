/**
 * The issuers of scoped tokens in front of etcd, which knows no such tokens. The gateway checks them itself, as a user
 * with the role root. It signs with `--token-secret-file`, and marks each issuer with a role, which only root can change.
 */

import { randomBytes } from 'node:crypto';
import { type Clock, setRecent, sleep } from '@muster/base';
import {
  isIssuerRole,
  isRefusal,
  KvError,
  permitted,
  ROOT,
  toClientUser,
  toIssuerRole,
  unless,
} from '@muster/contract';
import type { FoundIssuer, Issuers, TokenIssuer } from '@muster/gateway';
import {
  ALL_PERMISSIONS,
  type EtcdApi,
  type EtcdCallOptions,
  GrantedPermissions,
  type KeyPermissions,
  type ResponseHeader,
} from '@muster/kv';

/** etcd answers questions about users through its log, so calls share them, and there is a pause between two. */
const PAUSE_MS = 20;
export const OWN: EtcdCallOptions = { timeoutMs: 5000, requireLeader: 'lasting' };
const LOGINS_MAX = 16_384;

const NEEDS_ROOT =
  'the gateway needs root to check this kind of login: start it with --token-user NAME:PASSWORD or --token-cert, for a user who has the role root';
const NEEDS_SECRET =
  'in front of etcd this kind of login needs a secret that all gateways share: write one with `openssl rand -hex 32`, and start each gateway with --token-secret-file';
const LOGIN_PROBE_EVERY_MS = 10_000;
const NEEDS_LOGIN =
  'etcd does not tell whose token this is: log in at this gateway, or create tokens as a user without the role root';

/** What was read at one auth revision. `issuers` has only the users that were asked for. */
type Users = {
  readonly revision: number;
  readonly names: ReadonlySet<string>;
  readonly issuers: Map<string, TokenIssuer | undefined>;
};

export class EtcdIssuers implements Issuers {
  readonly kind = 'gateway';
  readonly reader: EtcdApi;
  version = 0;
  readonly #clients: EtcdApi;
  readonly #defaultUser: string | undefined;
  readonly #secret: string | undefined;
  readonly #clock: Clock;
  /** Maps the tokens of logins to their users. */
  readonly #logins = new Map<string, string>();
  #users: Users | 'off' | undefined;
  /** The users that tokens have named. They are read again after a change, also if authentication was off meanwhile. */
  #asked = new Set<string>();
  #mayBeReplaced = false;
  #enabledUntilMs = 0;
  #header: ResponseHeader = { clusterId: 0n, memberId: 0n, raftTerm: 0 };
  /** The look that has not begun yet, and the names that it must load. */
  #next: { readonly names: Set<string>; readonly done: Promise<void> } | undefined;
  #idle: Promise<unknown> = Promise.resolve();
  #enrolling: Promise<unknown> = Promise.resolve();

  /** `own` calls as root. `clients` makes the calls of clients, as `defaultUser` if they have no token. */
  constructor(
    own: EtcdApi,
    clients: EtcdApi,
    defaultUser: string | undefined,
    secret: string | undefined,
    clock: Clock,
  ) {
    this.#secret = secret;
    this.reader = own;
    this.#clients = clients;
    this.#defaultUser = defaultUser;
    this.#clock = clock;
  }

  /** Logs a client in, and notes whose token that is. */
  readonly authenticate: EtcdApi['authenticate'] = async (request, options) => {
    const response = await this.#clients.authenticate(request, options);
    setRecent(this.#logins, response.token, request.name, LOGINS_MAX);
    return response;
  };

  /** Call this for each new connection. Another cluster may be at the same auth revision. */
  reconnected(): void {
    this.#mayBeReplaced = true;
  }

  readAs(_: string, options: EtcdCallOptions): EtcdCallOptions {
    return options;
  }

  header(): ResponseHeader {
    return this.#header;
  }

  /** The auth revision of the last look. It is NaN before the first, and for etcd 3.4. */
  get authRevision(): number | 'off' {
    return this.#users === 'off' ? 'off' : (this.#users?.revision ?? Number.NaN);
  }

  find(name: string): FoundIssuer {
    return this.#users === 'off' ? 'off' : this.#users?.issuers.get(name);
  }

  /** Resolves after a look at etcd that began after this call. */
  refresh(names: readonly string[]): Promise<void> {
    if (this.#next === undefined) {
      const wanted = new Set<string>();
      const done = this.#idle.then(() => {
        this.#next = undefined;
        return this.#readUsers(wanted).catch(withSetupAdvice);
      });
      this.#next = { names: wanted, done };
      this.#idle = done.catch(() => {}).then(() => sleep(this.#clock, PAUSE_MS));
    }
    for (const name of names) this.#next.names.add(name);
    return this.#next.done;
  }

  async identify(options: EtcdCallOptions): ReturnType<Issuers['identify']> {
    const { token } = options;
    let name = token ? this.#logins.get(token) : this.#defaultUser;
    await this.refresh(name === undefined ? [] : [name]);
    const users = this.#users;
    if (typeof users !== 'object') return undefined;
    if (name === undefined) {
      name = await this.#whose(users.names, options);
      if (token) setRecent(this.#logins, token, name, LOGINS_MAX);
    }
    // The tokens end with the client's own user, whether or not a gateway is there to delete the second user.
    name = toClientUser(name);
    if (typeof this.find(name) !== 'object') await this.#enrol(name);
    const issuer = this.find(name);
    if (typeof issuer === 'object') return { name, secret: issuer.secret };
    throw new KvError('AUTH_OLD_REVISION');
  }

  /** Names the user of a call for the log and the events. Rejects if etcd does not tell. */
  async findName(options: EtcdCallOptions): Promise<string | undefined> {
    const { token } = options;
    if (!token) return this.#defaultUser;
    let name = this.#logins.get(token);
    name ??= await this.#whose((await this.reader.userList(OWN).catch(withSetupAdvice)).users, options);
    setRecent(this.#logins, token, name, LOGINS_MAX);
    return name;
  }

  async #readUsers(wanted: ReadonlySet<string>): Promise<void> {
    const status = await unless('UNIMPLEMENTED', this.reader.authStatus(OWN));
    const header = status?.header ?? this.#header;
    this.#header = header;
    // etcd 3.4 tells no auth revision. NaN equals nothing, so every look reads the users again.
    const revision = status?.authRevision ?? Number.NaN;
    const before = typeof this.#users === 'object' ? this.#users : undefined;
    const isEnabled = status?.enabled ?? (await this.#isEnabled());

    if (!isEnabled) {
      if (this.#users !== 'off') this.version++;
      this.#users = 'off';
    } else if (header.epoch !== undefined) {
      // Muster's members check their own tokens, so none of the gateway's kind is valid.
      if (before === undefined) this.version++;
      this.#users = { revision, names: new Set(), issuers: new Map() };
    } else if (before?.revision === revision && !this.#mayBeReplaced) {
      await this.#load(before, wanted);
      for (const name of wanted) if (before.issuers.has(name)) this.#asked.add(name);
    } else {
      await this.#replaceUsers(revision, wanted);
    }
  }

  /** Reads the users anew, with the issuers that are still in use. */
  async #replaceUsers(revision: number, wanted: ReadonlySet<string>): Promise<void> {
    // If the reads below fail, the next look must repeat them.
    this.#mayBeReplaced = false;
    const users = await this.#read(revision, [...this.#asked, ...wanted]).catch((error) => {
      this.#mayBeReplaced = true;
      throw error;
    });
    this.#users = users;
    this.#asked = new Set(users.issuers.keys());
    this.version++;
  }

  /** Only a login shows whether etcd 3.4 has authentication on. If it has, it logs the attempt, so this is done seldom. */
  async #isEnabled(): Promise<boolean> {
    if (this.#clock.nowMs() < this.#enabledUntilMs) return true;
    const login = this.reader.authenticate({ name: '', password: '' }, OWN);
    const error = await login.then(() => undefined, KvError.from);
    if (error?.code === 'AUTH_NOT_ENABLED') return false;
    if (error !== undefined && error.code !== 'AUTH_FAILED') throw error;
    this.#enabledUntilMs = this.#clock.nowMs() + LOGIN_PROBE_EVERY_MS;
    return true;
  }

  async #read(revision: number, wanted: readonly string[]): Promise<Users> {
    const { users: names } = await this.reader.userList(OWN);
    const users = { revision, names: new Set(names), issuers: new Map() };
    await this.#load(users, new Set(wanted));
    return users;
  }

  async #load(users: Users, wanted: ReadonlySet<string>): Promise<void> {
    const missing = [...wanted].filter((name) => users.names.has(name) && !users.issuers.has(name));
    await Promise.all(missing.map(async (name) => users.issuers.set(name, await this.#issuer(name))));
  }

  async #issuer(name: string): Promise<TokenIssuer | undefined> {
    const roles = await this.fetchRoles(name);
    const marks = roles.filter(isIssuerRole);
    if (this.#secret === undefined || marks.length === 0) return undefined;
    return {
      secret: JSON.stringify([this.#secret, name, marks.sort()]),
      permissions: await this.fetchPermissions(roles),
    };
  }

  async fetchPermissions(roles: readonly string[]): Promise<KeyPermissions> {
    if (roles.includes(ROOT)) return ALL_PERMISSIONS;
    return new GrantedPermissions(await Promise.all(roles.map((role) => this.fetchGrants(role))));
  }

  /** Returns the secret that all gateways share. Throws NOT_CAPABLE if this gateway has none. */
  requireSecret(): string {
    if (this.#secret === undefined) throw new KvError('NOT_CAPABLE', { detail: NEEDS_SECRET });
    return this.#secret;
  }

  async fetchRoles(name: string): Promise<readonly string[]> {
    return (await unless('USER_NOT_FOUND', this.reader.userGet({ name }, OWN)))?.roles ?? [];
  }

  async fetchGrants(role: string) {
    return (await unless('ROLE_NOT_FOUND', this.reader.roleGet({ role }, OWN)))?.permissions ?? [];
  }

  /** etcd has no call that names a token's user. But it shows a user's roles to that user and to root alone. */
  async #whose(names: Iterable<string>, options: EtcdCallOptions): Promise<string> {
    const isRoot = (await permitted(this.#clients.userList(options))) !== undefined;
    const roots: string[] = [];
    for (const name of names) {
      if (options.caller?.aborted) throw new KvError('CANCELED');
      const user = await unless('USER_NOT_FOUND', permitted(this.#clients.userGet({ name }, options)));
      if (user && !isRoot && !user.roles.includes(ROOT)) return name;
      if (user?.roles.includes(ROOT)) roots.push(name);
    }
    if (isRoot && roots.length === 1) return roots[0] as string;
    throw new KvError('INVALID_AUTH_TOKEN', { detail: NEEDS_LOGIN });
  }

  /** Adds the user's role if it is missing, for one user at a time. */
  #enrol(name: string): Promise<void> {
    const enrol = async () => {
      if (typeof this.find(name) === 'object') return;
      this.requireSecret();
      if (!(await this.fetchRoles(name)).some(isIssuerRole)) {
        const role = toIssuerRole(randomBytes(8).toString('hex'));
        await this.reader.roleAdd({ name: role }, OWN);
        await this.reader.userGrantRole({ user: name, role }, OWN);
      }
      await this.refresh([name]);
    };
    const done = this.#enrolling.then(enrol).catch(withSetupAdvice);
    this.#enrolling = done.catch(() => {});
    return done;
  }
}

/** A refusal of the gateway's own login must not look like one of the client's token. */
export function withSetupAdvice(thrown: unknown): never {
  const { code, message } = KvError.from(thrown);
  if (code === 'AUTH_OLD_REVISION')
    throw new KvError('UNAVAILABLE', { detail: 'the users keep changing: try again' });
  if (!isRefusal(thrown)) throw thrown;
  throw new KvError('NOT_CAPABLE', { detail: `${NEEDS_ROOT} (${message})` });
}
