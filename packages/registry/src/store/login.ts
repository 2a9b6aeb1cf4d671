import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { RegistryContext } from './context.ts';

/**
 * A read has the permissions of these. A `user` without a password is taken on trust, so it must come from the operator and never
 * from a request. Only a member accepts one.
 */
export type Credentials = { readonly token: string } | { readonly user: string; readonly password?: string };

/** Returns a text that differs for different credentials. */
export function identifyLogin(credentials: Credentials | undefined): string {
  if (credentials === undefined) return '';
  if ('token' in credentials) return `t${credentials.token}`;
  const { user, password } = credentials;
  return password === undefined ? `u${user}` : `p${user.length}:${user}${password}`;
}

const TIMEOUT_MS = 5000;
/** A login that gave no token is not repeated for this long. */
const PAUSE_MS = 1000;

/** Turns credentials into the options of calls. It logs in when it has a password and no valid token. */
export class StoreLogin {
  readonly #context: RegistryContext;
  readonly #credentials: Credentials | undefined;
  #options: Promise<EtcdCallOptions> | undefined;
  #token: string | undefined;
  #expiresAtMs = Number.POSITIVE_INFINITY;

  constructor(context: RegistryContext, credentials: Credentials | undefined) {
    this.#context = context;
    this.#credentials = credentials;
  }

  /** Makes a call, and repeats it once if its token has ended. Wrong passwords count against the address `source`. */
  async call<T>(send: (options: EtcdCallOptions) => Promise<T>, source?: string): Promise<T> {
    const credentials = this.#credentials;
    if (credentials === undefined) return send({});
    if ('token' in credentials) return send({ token: credentials.token });
    const { user: name, password } = credentials;
    if (password === undefined) return send({ certificateName: name });
    const options = await this.#logIn(name, password, source);
    try {
      return await send(options);
    } catch (error) {
      if (KvError.from(error).row.http !== 401) throw error;
      if (options.token === this.#token) this.#options = this.#token = undefined;
      return send(await this.#logIn(name, password, source));
    }
  }

  #logIn(name: string, password: string, source: string | undefined): Promise<EtcdCallOptions> {
    const { api, clock } = this.#context;
    if (this.#options && clock.nowMs() < this.#expiresAtMs) return this.#options;
    this.#expiresAtMs = Number.POSITIVE_INFINITY;
    const call = { timeoutMs: TIMEOUT_MS, requireLeader: 'lasting', ...(source && { source }) } as const;
    this.#options = api.authenticate({ name, password }, { ...call, waitForReady: false }).then(
      ({ token }) => {
        this.#token = token;
        return { token };
      },
      (error) => {
        this.#expiresAtMs = clock.nowMs() + PAUSE_MS;
        if (KvError.from(error).code === 'AUTH_NOT_ENABLED') return {};
        throw error;
      },
    );
    return this.#options;
  }
}
