import { addressOf, Limiter } from '@muster/admission';
import { type Clock, TextMap } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import type { SignedTokens, TokenClaims } from './auth-ports.ts';

/** An address may hold as many of these places as are still free, so one address gets at most half. */
export const PLACES = 16_384;
/** An address gets this many places even if others have left none, until twice `PLACES` are taken. */
const PLACES_MIN = 8;
/** New tokens are signed in the turns of this made-up address, because several logins share each. */
const LOGINS = { source: 'logins' };
const TOO_LATE = "a token's signature had to wait too long: this member is overloaded, so try another one";

type Claims = TokenClaims | undefined;
type Host = { readonly clock: Clock; timeoutMs(asked?: number): number };
/** The calls that wait with one token. Whichever gets its turn first answers them all. */
type Waiters = Set<(claims: Claims) => void>;

/**
 * Makes and checks the signatures of tokens one at a time. Anybody can send forged tokens much faster than they are
 * checked, and the checks share their threads with the log's writes. So addresses take turns, the queue is bounded, and a
 * call leaves it when its client is gone or its time is up. A token that is known to be valid does not queue at all.
 */
export class TokenGuard {
  readonly #host: Host;
  readonly #tokens: SignedTokens;
  readonly #turns = new Limiter(1);
  readonly #waiters = new TextMap<Waiters>();
  readonly #takenByAddress = new Map<string, number>();
  #taken = 0;

  constructor(host: Host, tokens: SignedTokens) {
    this.#host = host;
    this.#tokens = tokens;
  }

  sign(claims: TokenClaims): Promise<string> {
    return this.#inTurn(LOGINS, () => this.#tokens.sign(claims));
  }

  /** Resolves with `undefined` if the token is not valid. Rejects with `TOO_MANY_REQUESTS`, `TIMEOUT` or `CANCELED`. */
  verify(token: string, options: CallOptions): TokenClaims | Promise<Claims> {
    return this.#tokens.recall(token) ?? this.#check(token, options);
  }

  #check(token: string, options: CallOptions): Promise<Claims> {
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
      this.#inTurn(options, check, () => !waiters.has(resolve)).catch((error) => {
        leave();
        reject(error);
      });
    });
  }

  async #inTurn<T>(options: CallOptions, job: () => Promise<T>, isAnswered = () => false): Promise<T> {
    const { caller, signal } = options;
    const address = addressOf(options) ?? '';
    const owner = {
      address,
      connection: caller?.connection,
      get aborted() {
        return Boolean(caller?.aborted || signal?.aborted) || isAnswered();
      },
    };
    const giveUp = (): never => {
      throw owner.aborted ? new KvError('CANCELED') : new KvError('TIMEOUT', { detail: TOO_LATE });
    };
    const share = Math.max(PLACES_MIN, PLACES - this.#taken);
    if ((this.#takenByAddress.get(address) ?? 0) >= share || this.#taken >= 2 * PLACES) {
      throw new KvError('TOO_MANY_REQUESTS');
    }
    const timeoutMs = this.#host.timeoutMs(options.timeoutMs);
    this.#count(address, 1);
    try {
      return await this.#turns.run(owner, job, { clock: this.#host.clock, timeoutMs, giveUp });
    } finally {
      this.#count(address, -1);
    }
  }

  #count(address: string, change: number): void {
    const own = (this.#takenByAddress.get(address) ?? 0) + change;
    this.#taken += change;
    if (own === 0) this.#takenByAddress.delete(address);
    else this.#takenByAddress.set(address, own);
  }
}
