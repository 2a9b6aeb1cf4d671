import { backoffDelayMs, type Chance, type Clock, type Timer } from '@muster/base';
import { MusterError, type MusterErrorCode, toMusterError } from '../core/errors.ts';
import { Listeners, type Logger, type Off } from '../core/events.ts';
import { TOKEN_BACKOFF, TOKEN_PATIENCE, TOKEN_WAIT_MS, TOKEN_YOUNG_MS } from '../core/limits.ts';

/**
 * Returns a new token, usually from the application's backend. The client calls it on first use, before a scoped token
 * expires, and when a token is refused. If it fails, the client calls it again with backoff. If it takes longer than
 * 5 s, the client calls it again too, and takes whichever token comes first.
 */
export type TokenFunction = () => string | Promise<string>;

/** A function that supplies tokens, or one token, which the client cannot renew. */
export type TokenAuth = {
  /** A token, or a function that the client calls whenever it needs a new one. */
  readonly token: string | TokenFunction;
};

/** Supplies calls and sockets with tokens. */
export interface Tokens {
  /**
   * Resolves with a token, or with `undefined` if none is needed. Rejects if there is none to be had. A login for a socket
   * that reconnects asks only one member, because the socket's own attempts repeat it.
   */
  token(isForSocket?: boolean): Promise<string | undefined>;
  /** Reports that a request with `token` failed with the HTTP `status`, if it had one. Returns whether another token may mend that. */
  refused(token: string | undefined, status: unknown): boolean;
  /** Renews the token ahead of need, and calls `listener` after each renewal, until the returned function is called. */
  keepFresh?(listener: () => void): Off;
  /** The result of the last renewal. */
  readonly latest?: string | undefined;
  close?(): void;
}

type RenewalOptions = { readonly clock: Clock; readonly prng: Chance; readonly logger: Logger };

/** Throws `BAD_REQUEST` unless `auth.token` is a string or a function. */
export function createTokens(auth: TokenAuth, options: RenewalOptions): Tokens {
  const { token: given } = auth;
  if (typeof given === 'function') return new TokenRenewer(() => (auth.token as TokenFunction)(), options);
  if (given && typeof given !== 'string')
    throw new MusterError('BAD_REQUEST', 'auth.token: expected a string, or a function that returns one');
  let current: unknown = given;
  return {
    token: async () => (current ??= auth.token) as string,
    // A getter may have another token by now.
    refused: (token, status) => {
      if (!needsLogin(token, status)) return false;
      current = auth.token;
      return current !== token;
    },
  };
}

/** Once authentication is enabled, a gateway with a user of its own runs calls without a token as that user. */
export function needsLogin(token: string | undefined, status: unknown): boolean {
  return status === 401 || (status === 403 && token === undefined);
}

/** The characters of a bearer token (RFC 6750). With others, `fetch` would quote the header in its error. */
const BEARER_TOKEN = /^[\w.~+/=-]{1,32768}$/;
const DAY_MS = 86_400_000;

/** Holds the token of a `TokenFunction`. It calls the function only while a call or a socket needs a token. */
class TokenRenewer implements Tokens {
  latest: string | undefined;
  readonly #supply: TokenFunction;
  readonly #options: RenewalOptions;
  readonly #listeners = new Listeners<void>();
  #followers = 0;
  #receivedMs = 0;
  /** When `latest` expires, or when it was refused. */
  #endMs = 0;
  #isRefused = false;
  /** Whether the last refusal was of a token that had only just come. */
  #wasYoung = false;
  /** When the function is to be called next. */
  #dueMs = 0;
  #timer: Timer | undefined;
  /** The newest call of the function, until it has answered. */
  #call: PromiseWithResolvers<string> | undefined;
  #callTimer: Timer | undefined;
  #calls = 0;
  /** Why the last call brought no token. */
  #error: MusterError | undefined;
  /** The number of failures in a row, and what it was when `latest` came. */
  #failures = 0;
  #failuresBefore = 0;

  constructor(supply: TokenFunction, options: RenewalOptions) {
    this.#supply = supply;
    this.#options = options;
  }

  async token(): Promise<string | undefined> {
    const nowMs = this.#options.clock.nowMs();
    if (nowMs >= this.#dueMs) this.#ask();
    if (nowMs < this.#endMs) return this.latest;
    if (this.#call) return this.#call.promise;
    throw this.#error;
  }

  refused(token: string | undefined, status: unknown): boolean {
    if (status !== 401) return false;
    if (token !== this.latest || this.#isRefused) return true;
    this.#isRefused = true;
    this.#endMs = this.#options.clock.nowMs();
    if (this.#call || this.#error) return true;
    const isYoung = this.#endMs - this.#receivedMs < TOKEN_YOUNG_MS;
    if (isYoung) this.#failures = this.#failuresBefore;
    // One such refusal is ordinary, because a page may have kept a token from its last visit.
    if (isYoung && this.#wasYoung)
      this.#fail('returns tokens that the registry refuses', 'INVALID_AUTH_TOKEN');
    else this.#askIn(0);
    this.#wasYoung = isYoung;
    return true;
  }

  keepFresh(listener: () => void): Off {
    const off = this.#listeners.add(listener);
    const count = (change: number) => {
      this.#followers += change;
      this.#askIn(this.#dueMs - this.#options.clock.nowMs());
    };
    count(1);
    return () => {
      off();
      count(-1);
    };
  }

  close(): void {
    this.#calls++;
    this.#endCall();
  }

  #askIn(delayMs: number): void {
    const { clock } = this.#options;
    this.#dueMs = clock.nowMs() + delayMs;
    if (this.#timer) clock.cancel(this.#timer);
    const isWanted = this.#followers > 0 && delayMs < Number.POSITIVE_INFINITY;
    this.#timer = isWanted ? clock.schedule(Math.max(0, delayMs), () => this.#ask()) : undefined;
  }

  #ask(): void {
    const { firstMs, maxMs } = TOKEN_PATIENCE;
    // In a page that was frozen, the previous call may still have waiters.
    const call = this.#call ?? Promise.withResolvers<string>();
    this.#endCall();
    call.promise.catch(() => {});
    this.#call = call;
    this.#askIn(Math.min(maxMs, firstMs * 2 ** this.#failures));
    this.#callTimer = this.#options.clock.schedule(TOKEN_WAIT_MS, () =>
      this.#report(`has not answered within ${TOKEN_WAIT_MS / 1000} s`),
    );
    const number = ++this.#calls;
    const before = this.latest;
    // A late answer still counts, unless another call has brought a token. A late failure counts if nothing has followed.
    const fail = (what: string, code?: MusterErrorCode, cause?: unknown) =>
      number === this.#calls && this.#fail(what, code, cause);
    (async () => this.#supply())().then(
      (answer: unknown) => {
        const token = typeof answer === 'string' ? answer.trim() : '';
        if (before !== this.latest && !this.#isRefused) return;
        if (!BEARER_TOKEN.test(token))
          fail(`must return the token as a string, but returned ${describeKind(answer)}`);
        else if (!this.#accept(token))
          fail('must renew the token: expected a new one, got the refused one', 'INVALID_AUTH_TOKEN');
      },
      (thrown) => fail(`failed: ${toMusterError(thrown).message}`, undefined, thrown),
    );
  }

  /** Returns false if the token was just refused. It gets another chance later, since a member may have been behind. */
  #accept(token: string): boolean {
    const nowMs = this.#options.clock.nowMs();
    const leftMs = this.#endMs - nowMs;
    const isSame = token === this.latest;
    if (isSame && this.#isRefused && -leftMs < TOKEN_BACKOFF.maxMs) return false;
    this.#call?.resolve(token);
    this.#calls++;
    this.#endCall();
    this.#error = undefined;
    this.#failuresBefore = this.#failures;
    this.#failures = 0;
    if (isSame && leftMs > 0) {
      // The function keeps a copy, and may have a new token nearer to the end.
      this.#askIn(Math.min(leftMs, Math.max(leftMs / 2, TOKEN_YOUNG_MS)));
      return true;
    }
    const lifeMs = readLifetimeMs(token);
    this.latest = token;
    this.#isRefused = false;
    this.#receivedMs = nowMs;
    this.#endMs = nowMs + lifeMs;
    // The claims are whole seconds, so up to a second of the lifetime is gone already.
    this.#askIn(Math.max(lifeMs / 3, (lifeMs - 1000) * 0.75));
    this.#listeners.emit();
    return true;
  }

  #fail(what: string, code?: MusterErrorCode, cause?: unknown): void {
    this.#askIn(backoffDelayMs(TOKEN_BACKOFF, this.#failures, this.#options.prng));
    this.#report(what, code, cause);
  }

  /** The error has no status, so that watches wait for a token instead of ending. */
  #report(what: string, code: MusterErrorCode = 'TOKEN_FAILED', cause?: unknown): void {
    const title = `the function in auth.token ${what}`;
    this.#error = new MusterError(code, title, { retryable: true, problem: { code, title }, cause });
    this.#call?.reject(this.#error);
    this.#endCall();
    if (this.#failures++ === 0) this.#options.logger.warn(`Muster: ${title}. The client keeps trying.`);
  }

  #endCall(): void {
    if (this.#callTimer) this.#options.clock.cancel(this.#callTimer);
    this.#call = this.#callTimer = undefined;
  }
}

/** Describes a value without quoting it, because it may contain a token. */
function describeKind(value: unknown): string {
  if (typeof value === 'string') return value ? 'other text' : 'an empty one';
  return value && typeof value === 'object' ? 'an object' : value === null ? 'null' : typeof value;
}

/** Returns `exp - iat` of a JWT, which needs no correct clock here. Other tokens are used until they are refused. */
function readLifetimeMs(token: string): number {
  try {
    const { exp, iat } = JSON.parse(atob((token.split('.')[1] ?? '').replace(/-/g, '+').replace(/_/g, '/')));
    // A longer time would exceed the range of `setTimeout`.
    if (exp - iat >= 1) return Math.min((exp - iat) * 1000, 24 * DAY_MS);
  } catch {
    // It is not a JWT.
  }
  return Number.POSITIVE_INFINITY;
}
