/**
 * The users behind certificates and OIDC tokens at a stand-alone gateway, whose own user has the role root. Muster's members let
 * that user impersonate others. etcd does not, so there the gateway keeps a second user with the same roles, and derives its password
 * from `--token-secret-file`. Either way the store makes all the checks.
 */
import { createHmac } from 'node:crypto';
import { type Clock, type Timer, utf8Text } from '@muster/base';
import {
  ACCESS_ROLE,
  decodeAccess,
  isIssuerRole,
  KvError,
  NO_ACCESS,
  REVOKED_ROLE,
  toClientUser,
  toGatewayUser,
  unless,
} from '@muster/contract';
import type { Accounts } from '@muster/gateway';
import type { EtcdCallOptions, KeyPermissions } from '@muster/kv';
import { type EtcdIssuers, OWN, withSetupAdvice } from './etcd-issuers.ts';

const POLL_MS = 1000;
/** etcd logs each refusal. */
const REFUSED_POLL_MS = 10_000;

/** `revision` is the auth revision at which the roles were read. A user who is impersonated has no `token`. */
type Session = { readonly token?: string; readonly revision: number; readonly permissions: KeyPermissions };

export class EtcdAccounts implements Accounts {
  access: Accounts['access'];
  /** Called with the fingerprints of all revoked keys, whenever they have been read. */
  onRevoked = (_: ReadonlySet<string>): void => {};
  /** Called after each poll that the store has refused, because the gateway's own user is not root. It must not reject. */
  onRefused = async (): Promise<void> => {};
  readonly #revoked = new Set<string>();
  readonly #issuers: EtcdIssuers;
  readonly #clock: Clock;
  readonly #isMuster: () => boolean;
  #users: ReadonlySet<string> = new Set();
  /** It counts the reads that found a change, because etcd 3.4 tells no auth revision. */
  #revision = 0;
  #readAt = Number.NaN;
  readonly #sessions = new Map<string, Session>();
  readonly #opening = new Map<string, Promise<Session>>();
  #reading: Promise<unknown> = Promise.resolve();
  #timer: Timer | undefined;
  #isRefused = false;
  #isClosed = false;

  constructor(issuers: EtcdIssuers, clock: Clock, isMuster: () => boolean) {
    this.#issuers = issuers;
    this.#clock = clock;
    this.#isMuster = isMuster;
  }

  get takesTokens(): boolean {
    return this.#isMuster() || this.#issuers.header().epoch !== undefined;
  }

  /** From its first use on, it is repeated. Rejects with NOT_CAPABLE if the gateway's own user is not root. */
  async refresh(): Promise<void> {
    if (this.#timer === undefined) this.#poll();
    try {
      await this.#issuers.refresh([]);
      const read = this.#reading.then(() => this.#read());
      this.#reading = read.catch(() => {});
      await read.catch(withSetupAdvice);
      this.#isRefused = false;
    } catch (error) {
      this.#isRefused = KvError.from(error).code === 'NOT_CAPABLE';
      // Calls with a certificate then go on as if they had none, without asking again.
      if (this.#isRefused && typeof this.access !== 'object') this.access = NO_ACCESS;
      throw error;
    }
  }

  /** Call this for each new connection. Another cluster may be at the same auth revision. */
  reconnected(): void {
    this.#readAt = Number.NaN;
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer) this.#clock.cancel(this.#timer);
  }

  has(user: string): boolean {
    return this.#users.has(user);
  }

  isRevoked(fingerprint: string): boolean {
    return this.#revoked.has(fingerprint);
  }

  async readRevokedKeys(): Promise<void> {
    for (const { key } of await this.#issuers.fetchGrants(REVOKED_ROLE)) this.#revoked.add(utf8Text(key));
    this.onRevoked(this.#revoked);
  }

  findPermissions(user: string): KeyPermissions | undefined {
    return this.#sessions.get(user)?.permissions;
  }

  toStoreName(user: string): string {
    return this.takesTokens ? user : toGatewayUser(user);
  }

  /** A certificate that names no user counts for nothing, so its client is served as one without a login. */
  actAs(user: string, options: EtcdCallOptions): EtcdCallOptions | Promise<EtcdCallOptions> {
    const session = this.#sessions.get(user);
    const toCall = ({ token }: Session) => ({ ...options, ...(token ? { token } : { impersonate: user }) });
    if (session?.revision === this.#revision) return toCall(session);
    if (this.access === 'off') return options;
    if (this.has(user)) return this.#open(user).then(toCall);
    const recheck = () => (this.has(user) ? this.actAs(user, options) : options);
    // Until the next poll, a new user's certificate counts for nothing.
    return this.access ? options : unless('NOT_CAPABLE', this.refresh()).then(recheck);
  }

  forget(user: string, token: string | undefined): void {
    if (this.#sessions.get(user)?.token === token) this.#sessions.delete(user);
  }

  #poll(): void {
    if (this.#isClosed) return;
    const pauseMs = this.#isRefused && !this.takesTokens ? REFUSED_POLL_MS : POLL_MS;
    this.#timer = this.#clock.schedule(pauseMs, () => {
      // The last known state stays while the cluster is away.
      void this.refresh()
        .catch(() => (this.#isRefused ? this.onRefused() : undefined))
        .then(() => this.#poll());
    });
  }

  async #read(): Promise<void> {
    const { reader, authRevision } = this.#issuers;
    if (authRevision === 'off') {
      this.access = 'off';
      this.#users = new Set();
      this.#readAt = Number.NaN;
      return this.#sessions.clear();
    }
    if (authRevision === this.#readAt) return;
    // A member tells this also to a gateway without the role root.
    await this.readRevokedKeys();
    const [{ users }, grants] = await Promise.all([
      reader.userList(OWN),
      this.#issuers.fetchGrants(ACCESS_ROLE),
    ]);
    this.access = decodeAccess(grants);
    this.#users = new Set(users);
    this.#readAt = authRevision;
    this.#revision++;
    for (const user of this.#sessions.keys()) if (!this.has(user)) this.#sessions.delete(user);
    for (const name of users)
      if (!this.has(toClientUser(name))) await unless('USER_NOT_FOUND', reader.userDelete({ name }, OWN));
  }

  /** Concurrent calls of one user share a login. */
  #open(user: string): Promise<Session> {
    const opening =
      this.#opening.get(user) ??
      this.#startSession(user)
        .catch(withSetupAdvice)
        .finally(() => this.#opening.delete(user));
    this.#opening.set(user, opening);
    return opening;
  }

  async #startSession(user: string): Promise<Session> {
    const revision = this.#revision;
    const roles = (await this.#issuers.fetchRoles(user)).filter((role) => !isIssuerRole(role));
    const login = this.takesTokens ? {} : { token: await this.#logIn(user, roles) };
    const session = { ...login, revision, permissions: await this.#issuers.fetchPermissions(roles) };
    this.#sessions.set(user, session);
    return session;
  }

  /** Gives the second user these roles, and resolves with its token. */
  async #logIn(user: string, roles: readonly string[]): Promise<string> {
    const issuers = this.#issuers;
    const { reader } = issuers;
    const name = this.toStoreName(user);
    const password = createHmac('sha256', issuers.requireSecret()).update(name).digest('base64url');
    const held = await issuers.fetchRoles(name);
    const token = this.#sessions.get(user)?.token;
    if (!token && held.length === 0) await unless('USER_EXISTS', reader.userAdd({ name, password }, OWN));
    for (const role of held)
      if (!roles.includes(role)) await unless('ROLE_NOT_GRANTED', reader.userRevokeRole({ name, role }, OWN));
    for (const role of roles)
      if (!held.includes(role))
        await unless('USER_NOT_FOUND', reader.userGrantRole({ user: name, role }, OWN));
    if (token) return token;
    return issuers.authenticate({ name, password }, OWN).then(
      (login) => login.token,
      async (error) => {
        // The secret has been replaced since the password was set.
        if (KvError.from(error).code !== 'AUTH_FAILED') throw error;
        await reader.userChangePassword({ name, password }, OWN);
        return (await issuers.authenticate({ name, password }, OWN)).token;
      },
    );
  }
}
