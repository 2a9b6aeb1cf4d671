import { mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions, Origin } from '@muster/kv';
import type { Member } from '../member.ts';
import type { SignedTokens } from './auth-ports.ts';

const SIMPLE_TOKEN = /^[A-Za-z]{16}\.(\d{1,15})$/;

/** Identifies the client of a request by its token or certificate. */
export class AuthGate {
  readonly #member: Member;
  readonly #signed: SignedTokens | undefined;
  readonly #barrier: (options: CallOptions) => Promise<void>;
  #hasJoined = false;

  constructor(
    member: Member,
    signed: SignedTokens | undefined,
    barrier: (options: CallOptions) => Promise<void>,
  ) {
    this.#member = member;
    this.#signed = signed;
    this.#barrier = barrier;
  }

  get enabled(): boolean {
    return this.#member.machine.auth.enabled;
  }

  /**
   * A token takes precedence over a certificate, and both are ignored while authentication is off. Throws or rejects
   * with `USER_EMPTY`, `INVALID_AUTH_TOKEN` or `AUTH_OLD_REVISION`. It returns a promise only if it has to wait, so
   * that the requests of one client keep their order. A joining member waits until it has the state.
   */
  identify(options: CallOptions): Origin | Promise<Origin> {
    if (options.internal) return 'internal';
    if (!this.#isJoining()) return this.#ofCredentials(options);
    // The wait is internal, because a learner refuses a client's linearizable read.
    return this.#barrier({ ...options, internal: true }).then(() => this.#ofCredentials(options));
  }

  /** Until a new member has applied its own addition, its state says nothing about the cluster's data or rights. */
  #isJoining(): boolean {
    const member = this.#member;
    this.#hasJoined ||= member.removed || member.machine.members().some(({ id }) => id === member.id);
    return !this.#hasJoined;
  }

  #ofCredentials(options: CallOptions): Origin | Promise<Origin> {
    if (!this.enabled) return 'anonymous';
    if (options.token !== undefined) return this.#ofToken(options.token, options);
    if (options.certificateName !== undefined) return this.#user(options.certificateName);
    throw new KvError('USER_EMPTY');
  }

  /** Identifies the client again if users or roles have changed since `origin` was found. Throws as `identify` does. */
  again(origin: Origin, options: CallOptions): Origin | Promise<Origin> {
    if (origin === 'internal') return origin;
    if (!this.enabled) return 'anonymous';
    if (typeof origin === 'object') {
      if (origin.authRevision === this.#member.machine.auth.revision) return origin;
      if (this.#signed !== undefined && options.token !== undefined) throw new KvError('AUTH_OLD_REVISION');
    }
    return this.identify(options);
  }

  #ofToken(token: string, options: CallOptions): Origin | Promise<Origin> {
    if (this.#signed !== undefined) return this.#ofSigned(this.#signed, token, options);
    const known = this.#ofKnownToken(token);
    if (known !== undefined) return known;
    // A token ends in the index of the entry that issued it, which this member may not have applied yet.
    const index = SIMPLE_TOKEN.exec(token)?.[1];
    if (index === undefined || Number(index) <= this.#member.applied) return invalidToken();
    mark('member: token-of-an-entry-not-applied-yet');
    return this.#barrier(options).then(() => this.#ofKnownToken(token) ?? invalidToken());
  }

  #ofKnownToken(token: string): Origin | undefined {
    const username = this.#member.tokens.use(token);
    return username === undefined ? undefined : this.#user(username);
  }

  /** As in etcd, a signed token is valid only for the auth revision at which it was issued. */
  #ofSigned(signed: SignedTokens, token: string, options: CallOptions): Origin | Promise<Origin> {
    const finish = (claims: Awaited<ReturnType<SignedTokens['verify']>>): Origin | Promise<Origin> => {
      if (claims === undefined) return invalidToken();
      const settle = (): Origin => {
        if (claims.revision !== this.#member.machine.auth.revision) throw new KvError('AUTH_OLD_REVISION');
        return { username: claims.username, authRevision: claims.revision };
      };
      if (claims.revision <= this.#member.machine.auth.revision) return settle();
      mark('member: signed-token-of-a-revision-not-applied-yet');
      return this.#barrier(options).then(settle);
    };
    const claims = signed.verify(token);
    return claims instanceof Promise ? claims.then(finish) : finish(claims);
  }

  #user(username: string): Origin {
    return { username, authRevision: this.#member.machine.auth.revision };
  }
}

function invalidToken(): never {
  throw new KvError('INVALID_AUTH_TOKEN');
}
