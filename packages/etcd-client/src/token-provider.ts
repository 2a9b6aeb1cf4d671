import type { Clock } from '@muster/base';
import { ERRORS, GrpcCode, type KvError } from '@muster/contract';
import { METHODS } from '@muster/etcd';
import type { EtcdCallOptions } from '@muster/kv';
import type { EndpointBalancer } from './balancer.ts';
import type { EndpointChannel } from './channel.ts';
import { CallFailure } from './grpc/call-failure.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { ClientCredentials, EtcdConnectOptions } from './options.ts';

/** These errors mean that the client needs a new token. */
const RENEW = new Set<string>([
  ERRORS.INVALID_AUTH_TOKEN.text,
  ERRORS.AUTH_OLD_REVISION.text,
  ERRORS.USER_EMPTY.text,
  // The maintenance calls of etcd 3.4 use this wording.
  'auth: user name is empty',
]);

/** An immediate retry of a login would fail with these errors again. */
const REFUSED = new Set<string>([
  ERRORS.AUTH_FAILED.text,
  ERRORS.AUTH_NO_PASSWORD_USER.text,
  ERRORS.TOO_MANY_REQUESTS.text,
  ERRORS.TOO_MANY_LOGINS.text,
]);

/** HTTP/2 silently drops a header with a space at either end, and gRPC allows only printable ASCII. */
const SENDABLE = /^[!-~](?:[ -~]*[!-~])?$/;

/**
 * A server ignores this token while authentication is off, and refuses it otherwise. A call without any token would run
 * as the user in the client's certificate instead.
 */
const INVALID_TOKEN = 'invalid';

const sendable = (token: string) => (SENDABLE.test(token) ? token : INVALID_TOKEN);

type UserCredentials = Extract<ClientCredentials, { readonly password: string }>;

/** Chooses each call's token: the caller's own, or else that of the configured user, who logs in when needed. */
export class TokenProvider {
  readonly #balancer: EndpointBalancer;
  readonly #credentials: ClientCredentials | undefined;
  readonly #clock: Clock;
  readonly #hasCertificate: boolean;
  readonly #checkOwnLogin: EtcdConnectOptions['checkOwnLogin'];
  #token: string | undefined;
  /** The last refused login. Until `untilMs` its error is rethrown instead of trying again. */
  #refusal: { readonly failure: CallFailure; readonly untilMs: number } | undefined;
  #getting: Promise<string> | undefined;

  constructor(
    balancer: EndpointBalancer,
    { credentials, tls, checkOwnLogin }: EtcdConnectOptions,
    clock: Clock,
  ) {
    this.#checkOwnLogin = checkOwnLogin;
    this.#hasCertificate = tls?.cert !== undefined;
    this.#clock = clock;
    this.#balancer = balancer;
    this.#credentials = credentials;
  }

  /** Returns the token to send, if any. Rejects with a `CallFailure`. */
  async get(options: EtcdCallOptions | undefined): Promise<string | undefined> {
    if (options?.token) {
      const refusal = this.#balancer.channels.find((channel) => channel.cleartextRefusal)?.cleartextRefusal;
      if (refusal) throw new CallFailure(GrpcCode.INVALID_ARGUMENT, refusal, true);
      return sendable(options.token);
    }

    await this.#checkOwnLogin?.(options).catch(({ row, message }: KvError) => {
      throw new CallFailure(row.grpc, message, true);
    });
    if (this.#credentials === undefined) return undefined;
    if ('token' in this.#credentials) return sendable(this.#credentials.token);
    if (this.#token !== undefined) return this.#token;
    if (this.#refusal !== undefined && this.#clock.nowMs() < this.#refusal.untilMs)
      throw this.#refusal.failure;
    this.#getting ??= this.#fetchToken(this.#credentials).finally(() => {
      this.#getting = undefined;
    });
    return this.#getting;
  }

  /** Returns whether a new token could help after `token` has failed. It cannot if the caller supplied the token. */
  renewable(
    options: EtcdCallOptions | undefined,
    failure: { readonly message: string },
    token: string | undefined,
  ): boolean {
    const credentials = this.#credentials;
    if (credentials === undefined || options?.token || !RENEW.has(failure.message)) return false;
    return 'password' in credentials || sendable(credentials.token) !== token;
  }

  /** Drops a token that a server has refused. */
  forget(token: string | undefined): void {
    if (this.#token === token) this.#token = undefined;
  }

  /** Logs in, trying other members while one is unavailable. */
  async #fetchToken(credentials: UserCredentials): Promise<string> {
    for (let tries = 1; ; tries++) {
      const channel = await this.#balancer.ready(undefined, undefined);
      try {
        this.#token = await this.#logIn(channel, credentials);
        return this.#token;
      } catch (thrown) {
        if (!(thrown instanceof CallFailure)) throw thrown;
        if (REFUSED.has(thrown.message)) {
          const untilMs = this.#clock.nowMs() + CLIENT_LIMITS.loginPauseMs;
          this.#refusal = { failure: thrown, untilMs };
          throw thrown;
        }
        if (!(thrown.unavailable || thrown.byUnfitMember) || tries >= this.#balancer.size + 1) throw thrown;
        channel.failed();
      }
    }
  }

  /** While authentication is off, returns a token, possibly empty, that the server will refuse once it is on. */
  async #logIn(channel: EndpointChannel, credentials: UserCredentials): Promise<string> {
    const sending = { timeoutMs: CLIENT_LIMITS.dialTimeoutMs };
    try {
      return (await channel.unary(METHODS.authenticate, credentials, sending)).token;
    } catch (thrown) {
      if (!(thrown instanceof CallFailure) || thrown.message !== ERRORS.AUTH_NOT_ENABLED.text) throw thrown;
    }
    if (!this.#hasCertificate) return '';
    const { version } = await channel.unary(METHODS.status, {}, sending);
    // Older releases of etcd may refuse a token even while authentication is off.
    return /^3\.[0-5]\./.test(version) ? '' : INVALID_TOKEN;
  }
}
