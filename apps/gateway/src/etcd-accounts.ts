/**
 * The users behind certificates and OIDC tokens at a stand-alone gateway. etcd lets nobody call in another's name, so the gateway,
 * as root, keeps a second user with the same roles and a password that only root can derive. The store then makes all the checks.
 */
import { createHmac } from 'node:crypto';
import type { Clock, Timer } from '@muster/base';
import { ACCESS_ROLE, decodeAccess, GATEWAY_USER_PREFIX, KvError, NO_ACCESS, unless } from '@muster/contract';
import type { Accounts } from '@muster/gateway';
import type { CallOptions, KeyPermissions } from '@muster/kv';
import { type EtcdIssuers, isIssuerRole, OWN, withSetupAdvice } from './etcd-issuers.ts';

const POLL_MS = 1000;
/** etcd logs each refusal. */
const REFUSED_POLL_MS = 10_000;

/** `revision` is the auth revision at which the roles were copied. */
type Session = { readonly token: string; readonly revision: number; readonly permissions: KeyPermissions };

export class EtcdAccounts implements Accounts {
  access: Accounts['access'];
  /** This is awaited whenever users or roles have changed, before the change counts. */
  onChange = async (): Promise<void> => {};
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
      if (this.takesTokens) this.#updateSessions();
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

  findPermissions(user: string): KeyPermissions | undefined {
    return this.#sessions.get(user)?.permissions;
  }

  toStoreName(user: string): string {
    return GATEWAY_USER_PREFIX + user;
  }

  /** A certificate that names no user counts for nothing, so its client is served as one without a login. */
  actAs(user: string, options: CallOptions): CallOptions | Promise<CallOptions> {
    const session = this.#sessions.get(user);
    if (session?.revision === this.#revision) return { ...options, token: session.token };
    if (this.access === 'off') return options;
    if (this.has(user)) return this.#open(user).then(({ token }) => ({ ...options, token }));
    const recheck = () => (this.has(user) ? this.actAs(user, options) : options);
    // Until the next poll, a new user's certificate counts for nothing.
    return this.access ? options : unless('NOT_CAPABLE', this.refresh()).then(recheck);
  }

  forget(user: string, token: string | undefined): void {
    if (this.#sessions.get(user)?.token === token) this.#sessions.delete(user);
  }

  #poll(): void {
    if (this.#isClosed) return;
    this.#timer = this.#clock.schedule(this.#isRefused ? REFUSED_POLL_MS : POLL_MS, () => {
      // The last known state stays while the cluster is away.
      void this.refresh()
        .catch(() => {})
        .then(() => this.#poll());
    });
  }

  async #read(): Promise<void> {
    const { reader, authRevision } = this.#issuers;
    if (authRevision === 'off') {
      [this.access, this.#users, this.#readAt] = ['off', new Set(), Number.NaN];
      return this.#sessions.clear();
    }
    if (authRevision === this.#readAt) return;
    const [{ users }, grants] = await Promise.all([
      reader.userList(OWN),
      this.#issuers.fetchGrants(ACCESS_ROLE),
      this.onChange(),
    ]);
    [this.access, this.#users, this.#readAt] = [decodeAccess(grants), new Set(users), authRevision];
    this.#revision++;
    for (const user of this.#sessions.keys()) if (!this.has(user)) this.#sessions.delete(user);
    for (const name of users)
      if (name.startsWith(GATEWAY_USER_PREFIX) && !this.has(name.slice(GATEWAY_USER_PREFIX.length)))
        await unless('USER_NOT_FOUND', reader.userDelete({ name }, OWN));
  }

  /** A member ends a watch when its user loses the permission, so the roles are copied also for users who make no more calls. */
  #updateSessions(): void {
    for (const [user, { revision }] of this.#sessions)
      if (revision !== this.#revision && this.has(user)) this.#open(user).catch(() => {});
  }

  /** Concurrent calls of one user share a login. */
  #open(user: string): Promise<Session> {
    const opening =
      this.#opening.get(user) ??
      this.#logIn(user)
        .catch(withSetupAdvice)
        .finally(() => this.#opening.delete(user));
    this.#opening.set(user, opening);
    return opening;
  }

  async #logIn(user: string): Promise<Session> {
    const issuers = this.#issuers;
    const { reader } = issuers;
    const [name, revision] = [this.toStoreName(user), this.#revision];
    const fetchRoles = async (whose: string) =>
      (await issuers.fetchRoles(whose)).filter((role) => !isIssuerRole(role));
    const [roles, held] = await Promise.all([fetchRoles(user), fetchRoles(name)]);
    let token = this.#sessions.get(user)?.token;
    const password = token
      ? ''
      : createHmac('sha256', await issuers.ensureKey())
          .update(name)
          .digest('base64url');
    if (!token && held.length === 0) await unless('USER_EXISTS', reader.userAdd({ name, password }, OWN));
    for (const role of held)
      if (!roles.includes(role)) await unless('ROLE_NOT_GRANTED', reader.userRevokeRole({ name, role }, OWN));
    for (const role of roles)
      if (!held.includes(role))
        await unless('USER_NOT_FOUND', reader.userGrantRole({ user: name, role }, OWN));
    token ??= await issuers.authenticate({ name, password }, OWN).then(
      (login) => login.token,
      async (error) => {
        // The key has been replaced since the password was set.
        if (KvError.from(error).code !== 'AUTH_FAILED') throw error;
        await reader.userChangePassword({ name, password }, OWN);
        return (await issuers.authenticate({ name, password }, OWN)).token;
      },
    );
    const session = { token, revision, permissions: await issuers.fetchPermissions(roles) };
    this.#sessions.set(user, session);
    return session;
  }
}
