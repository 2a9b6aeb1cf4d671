import { mark, orElse } from '@muster/base';
import { formatEpoch, KvError } from '@muster/contract';
import { changesPermissions, type EtcdCallOptions, type Principal } from '@muster/kv';
import { hasLoginEnded } from '../apply/ended-logins.ts';
import { SIMPLE_TOKEN } from '../apply/simple-tokens.ts';
import { onLoginEnded } from '../apply/watch-permissions.ts';
import type { Member } from '../main-loop/member.ts';
import { entriesAfter } from '../replication/recovery.ts';
import type { AuthPorts, SignedTokens, TokenClaims } from './auth-ports.ts';
import { SignedTokenVerifier } from './signed-token-verifier.ts';

/** Identifies the client of a request by its token or certificate. */
export class Authenticator {
  /** Absent if tokens are simple ones. */
  readonly signed: SignedTokenVerifier | undefined;
  readonly #member: Member;
  readonly #barrier: (options: EtcdCallOptions) => Promise<void>;
  readonly #isAboutToEnable: AuthPorts['isAboutToEnable'];
  /** The last entry about permissions that was in the log at the start. A client may have had a response for it. */
  readonly #authChangeIndex: number;
  #knowsPermissions = false;

  constructor(
    member: Member,
    signed: SignedTokens | undefined,
    barrier: (options: EtcdCallOptions) => Promise<void>,
    isAboutToEnable?: AuthPorts['isAboutToEnable'],
  ) {
    this.#member = member;
    this.signed = signed && new SignedTokenVerifier(member, signed);
    this.#barrier = barrier;
    this.#isAboutToEnable = isAboutToEnable;
    this.#authChangeIndex = lastAuthChange(member);
  }

  get enabled(): boolean {
    return this.#member.machine.auth.enabled;
  }

  /** Whether clients are refused because authentication is about to be enabled. */
  get isEnabling(): boolean {
    return !this.enabled && this.#isAboutToEnable?.(this.#member.machine.auth) === true;
  }

  /**
   * A token takes precedence over a certificate, and both are ignored while authentication is off. Throws or rejects
   * with `USER_EMPTY`, `INVALID_AUTH_TOKEN` or `AUTH_OLD_REVISION`, and with `PERMISSION_DENIED` if a user without the
   * role root impersonates another. It returns a promise only if it has to wait, so
   * that the requests of one client keep their order. A member that has just joined or restarted may have to catch up first.
   */
  identify(options: EtcdCallOptions): Principal | Promise<Principal> {
    if (options.internal) return 'internal';
    this.#knowsPermissions ||= this.#hasCaughtUp();
    if (this.#knowsPermissions) return this.#ofCredentials(options);
    // The wait is internal, because a learner refuses a client's linearizable read.
    return this.#barrier({ ...options, internal: true }).then(() => {
      this.#knowsPermissions = true;
      return this.#ofCredentials(options);
    });
  }

  /** Returns `undefined` where `identify` would wait or refuse the client. */
  identifyAtOnce(options: EtcdCallOptions): Principal | undefined {
    const origin = orElse(() => this.identify(options), undefined);
    if (!(origin instanceof Promise)) return origin;
    origin.catch(() => {});
    return undefined;
  }

  /** Until a new member has applied its own addition, its state says nothing about the cluster's data or permissions. */
  #hasCaughtUp(): boolean {
    const { id, removed, applied, machine } = this.#member;
    return (
      applied >= this.#authChangeIndex && (removed || machine.members().some((member) => member.id === id))
    );
  }

  #ofCredentials(options: EtcdCallOptions): Principal | Promise<Principal> {
    if (!this.enabled) return this.#anonymous();
    const own = this.#ofOwnLogin(options);
    const { impersonate } = options;
    if (impersonate === undefined) return own;
    const actAs = (origin: Principal): Principal => {
      if (typeof origin === 'object' && this.#member.machine.auth.isRoot(origin.username))
        return this.#user(impersonate);
      throw new KvError('PERMISSION_DENIED');
    };
    return own instanceof Promise ? own.then(actAs) : actAs(own);
  }

  #ofOwnLogin(options: EtcdCallOptions): Principal | Promise<Principal> {
    if (options.token !== undefined) return this.#proven(options) ?? this.#ofToken(options.token, options);
    if (options.certificateName !== undefined) return this.#user(options.certificateName);
    throw new KvError('USER_EMPTY');
  }

  #anonymous(): Principal {
    if (!this.isEnabling) return 'anonymous';
    throw new KvError('UNAVAILABLE', { detail: 'authentication is being enabled: try again, with a login' });
  }

  /** Identifies the client again if users or roles have changed since `origin` was found. Throws as `identify` does. */
  again(origin: Principal, options: EtcdCallOptions): Principal | Promise<Principal> {
    if (origin === 'internal') return origin;
    if (!this.enabled) return 'anonymous';
    if (typeof origin === 'object') {
      if (origin.authRevision === this.#member.machine.auth.revision) return origin;
      const isSigned = this.signed !== undefined && options.token !== undefined;
      if (isSigned && !this.#proven(options)) throw new KvError('AUTH_OLD_REVISION');
    }
    return this.identify(options);
  }

  /** Returns the user of an earlier call of the same request, unless its login has ended since. */
  #proven({ login }: EtcdCallOptions): Principal | undefined {
    if (!login?.isProven || login.user === undefined) return undefined;
    const { auth } = this.#member.machine;
    return hasLoginEnded(auth, login.user) ? undefined : { ...login.user, authRevision: auth.revision };
  }

  #ofToken(token: string, options: EtcdCallOptions): Principal | Promise<Principal> {
    if (this.signed !== undefined) return this.#ofSigned(this.signed, token, options);
    const known = this.#ofKnownToken(token, options);
    if (known !== undefined) return known;
    // This member may not have applied the entry that issued the token yet.
    const index = SIMPLE_TOKEN.exec(token)?.[1];
    if (index === undefined || Number(index) <= this.#member.applied) return invalidToken();
    mark('member: token-of-an-entry-not-applied-yet');
    return this.#barrier(options).then(() => this.#ofKnownToken(token, options) ?? invalidToken());
  }

  #ofKnownToken(token: string, options: EtcdCallOptions): Principal | undefined {
    const username = this.#member.tokens.use(token);
    return username === undefined ? undefined : this.#noted(username, options);
  }

  /**
   * As in etcd, a signed token is valid only for the auth revision at which it was issued. A wiped or restored store
   * reaches the same revisions with other users and passwords, so the epoch must match too, if the token names one.
   */
  #ofSigned(
    signed: SignedTokenVerifier,
    token: string,
    options: EtcdCallOptions,
  ): Principal | Promise<Principal> {
    const finish = (claims: TokenClaims | undefined): Principal | Promise<Principal> => {
      if (claims === undefined) return invalidToken();
      const isOfThisStore = () =>
        claims.epoch === undefined || claims.epoch === formatEpoch(this.#member.header(undefined));
      const settle = (): Principal => {
        if (!isOfThisStore()) return invalidToken();
        if (claims.revision !== this.#member.machine.auth.revision) throw new KvError('AUTH_OLD_REVISION');
        return this.#noted(claims.username, options);
      };
      if (claims.revision <= this.#member.machine.auth.revision && isOfThisStore()) return settle();
      mark('member: signed-token-of-a-revision-not-applied-yet');
      return this.#barrier(options).then(settle);
    };
    const claims = signed.verify(token, options);
    return claims instanceof Promise ? claims.then(finish) : finish(claims);
  }

  /** Returns the user of a valid token, with what ends that login. */
  #noted(username: string, { token, login }: EtcdCallOptions): Principal {
    const { auth } = this.#member.machine;
    const hashedPassword = auth.user(username)?.hashedPassword ?? '';
    const user = { username, authRevision: auth.revision, hashedPassword, token };
    if (login) {
      login.user = user;
      login.onEnded = (listener) => onLoginEnded(this.#member, user, listener);
    }
    return user;
  }

  #user(username: string): Exclude<Principal, string> {
    return { username, authRevision: this.#member.machine.auth.revision };
  }
}

function lastAuthChange({ memoryLog, applied }: Member): number {
  const entries = entriesAfter(memoryLog, applied);
  return entries.findLast(({ type, data }) => type !== 'config' && changesPermissions(data))?.index ?? 0;
}

function invalidToken(): never {
  throw new KvError('INVALID_AUTH_TOKEN');
}
