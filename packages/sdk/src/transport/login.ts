import type { LoginRequest, LoginResult } from '@muster/contract';
import { toMusterError } from '../core/errors.ts';
import { parseJsonBody, type RestClient } from './rest-client.ts';
import { needsLogin, type TokenAuth, type Tokens } from './tokens.ts';

/**
 * A user name and password, with which the client logs in as needed, or a token, or a function that supplies tokens. The
 * client reads them again after a refusal, so a getter can supply a rotated secret.
 */
export type Auth =
  | {
      /** The name of the user. */
      readonly name: string;
      /** The password of the user. */
      readonly password: string;
    }
  | TokenAuth;

/**
 * Holds the client's token. It logs in on first use and again when a server rejects the token. Concurrent requests
 * share one login.
 */
export class Login implements Tokens {
  readonly #restClient: RestClient;
  readonly #auth: LoginRequest;
  #token: string | undefined;
  #known = false;
  /** The password of the last successful login. */
  #accepted: string | undefined;
  #running: Promise<string | undefined> | undefined;

  /** `restClient` makes calls without a token. */
  constructor(auth: LoginRequest, restClient: RestClient) {
    this.#auth = auth;
    this.#restClient = restClient;
  }

  async token(isForSocket = false): Promise<string | undefined> {
    if (this.#known) return this.#token;
    this.#running ??= this.#login(this.#auth, isForSocket && this.#accepted !== undefined).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  refused(token: string | undefined, status: unknown): boolean {
    if (!needsLogin(token, status)) return false;
    if (token === this.#token) this.#known = false;
    return true;
  }

  async #login({ name, password }: LoginRequest, isSingleAttempt: boolean): Promise<string | undefined> {
    try {
      const response = await this.#restClient.call({
        method: 'POST',
        path: '/v1/auth/login',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ name, password }),
        repeat: 'safe',
        lacksRevision: true,
        isSingleAttempt,
      });
      this.#token = parseJsonBody<LoginResult>(response).token;
      this.#accepted = password;
    } catch (error) {
      const { code } = toMusterError(error);
      // A new password may reach the client before it reaches the registry.
      if (code === 'AUTH_FAILED' && this.#accepted && this.#accepted !== password)
        return this.#login({ name, password: this.#accepted }, isSingleAttempt);
      if (code !== 'AUTH_NOT_ENABLED') throw error;
      this.#token = undefined;
    }
    this.#known = true;
    return this.#token;
  }
}
