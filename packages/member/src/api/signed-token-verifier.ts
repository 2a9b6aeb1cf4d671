import { abortedWhen, getClientAddress, LIMITS, Limiter } from '@muster/admission';
import { type Clock, TextMap } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { SignedTokens, TokenClaims } from './auth-ports.ts';

/** New tokens are signed for this made-up address, because several logins share each. */
const LOGINS = { source: 'logins' };
const timeoutError = () =>
  new KvError('TIMEOUT', {
    detail: "a token's signature had to wait too long: this member is overloaded, so try another one",
  });

type Claims = TokenClaims | undefined;
type Host = { readonly clock: Clock; timeoutMs(asked?: number): number };
/** The calls that wait with one token. Whichever gets its permit first answers them all. */
type Waiters = Set<(claims: Claims) => void>;

/**
 * Makes and checks the signatures of tokens. Anybody can send forged tokens much faster than they are checked, so each
 * signature needs a permit, and calls with the same token share one. A token that is known to be valid needs none.
 */
export class SignedTokenVerifier {
  readonly #host: Host;
  readonly #tokens: SignedTokens;
  readonly #limiter: Limiter;
  readonly #waiters = new TextMap<Waiters>();

  constructor(host: Host, tokens: SignedTokens) {
    this.#host = host;
    this.#tokens = tokens;
    this.#limiter = new Limiter(LIMITS.tokenChecks, host.clock);
  }

  sign(claims: TokenClaims): Promise<string> {
    return this.#queued(LOGINS, () => this.#tokens.sign(claims));
  }

  /** Resolves with `undefined` if the token is not valid. Rejects with `TOO_MANY_REQUESTS`, `TIMEOUT` or `CANCELED`. */
  verify(token: string, options: EtcdCallOptions): TokenClaims | Promise<Claims> {
    return this.#tokens.recall(token) ?? this.#check(token, options);
  }

  #check(token: string, options: EtcdCallOptions): Promise<Claims> {
    const waiters: Waiters = this.#waiters.get(token) ?? new Set();
    this.#waiters.set(token, waiters);
    return new Promise((resolve, reject) => {
      const leave = () => {
        if (waiters.delete(resolve) && waiters.size === 0) this.#waiters.delete(token);
      };
      const check = async () => {
        const claims = await this.#tokens.verify(token);
        this.#waiters.delete(token);
        for (const answer of waiters) answer(claims);
        waiters.clear();
      };
      waiters.add(resolve);
      this.#queued(options, check, () => !waiters.has(resolve)).catch((error) => {
        leave();
        reject(error);
      });
    });
  }

  #queued<T>(options: EtcdCallOptions, job: () => Promise<T>, isAnswered = () => false): Promise<T> {
    const { caller, signal } = options;
    const client = abortedWhen(
      { address: getClientAddress(options) ?? '', connection: caller?.connection },
      () => caller?.aborted || signal?.aborted || isAnswered(),
    );
    const timeoutMs = this.#host.timeoutMs(options.timeoutMs);
    return this.#limiter.run(client, job, { timeoutMs, timeoutError });
  }
}
