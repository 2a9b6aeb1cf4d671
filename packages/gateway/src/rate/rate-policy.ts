/** Limits requests per second by address, by token and by the token's user. */

import { createHash } from 'node:crypto';
import { clientAddress, type Ledger, RateLimiter, type RateVerdict, type Refusals } from '@muster/admission';
import { type Clock, setRecent } from '@muster/base';
import type { EtcdCallOptions } from '@muster/kv';
import { type LedgerOptions, openLedger } from './ledger.ts';
import { RATE_EXEMPT_CALLS } from './rate-exempt.ts';

type RateCaller = { readonly address: string | undefined; readonly token: string | undefined };

type KnownCaller = RateCaller & { readonly user: string | undefined };

/** The verdict of the caller's tightest budget. */
export type TightestVerdict = RateVerdict & {
  readonly by: 'address' | 'token' | 'user';
  readonly max: number;
};

type RatePolicyOptions = {
  readonly clock: Clock;
  readonly ledger: Ledger;
  /** Requests per window for each address, token and user. */
  readonly max: number;
  readonly windowMs: number;
  /** Returns the token's user if it is known locally. */
  readonly findUser?: (token: string) => string | undefined;
  /** A client certificate names a user only while this returns true. */
  readonly authEnabled?: (() => boolean) | undefined;
  readonly refusals?: Pick<Refusals, 'add'>;
  /** Closes the ledger's connections. */
  readonly close?: () => void;
};

/** A short window lets a refused client continue within a second. */
const WINDOW_MS = 1000;

type OpenOptions = Omit<RatePolicyOptions, 'ledger' | 'max' | 'windowMs' | 'close'> &
  Omit<LedgerOptions, 'max' | 'windowMs'> & { readonly perSecond: number };

/** Returns no policy if `perSecond` is 0. The gateway that is given the result also closes it. */
export async function openRatePolicy(options: OpenOptions): Promise<RatePolicy | undefined> {
  if (options.perSecond === 0) return undefined;
  const all = { ...options, max: options.perSecond, windowMs: WINDOW_MS };
  return new RatePolicy({ ...all, ...(await openLedger(all)) });
}

/** Longer tokens, such as JWTs, are stored as a digest. */
const TOKEN_CHARS_MAX = 64;
/** A client sends the same token with each request, so the digests of recent ones are kept. */
const DIGESTS_MAX = { tokens: 1024, tokenChars: 4096 };
const digests = new Map<string, string>();

/**
 * Lease renewals, heartbeats and the logins that they need are counted but never refused, or a healthy service would
 * appear dead. Members limit logins separately.
 */
export class RatePolicy {
  readonly windowMs: number;
  readonly #limiter: RateLimiter;
  readonly #options: RatePolicyOptions;

  constructor(options: RatePolicyOptions) {
    const { clock, ledger, max, windowMs } = options;
    const hashing: Ledger = { consume: (key, points) => ledger.consume(digestKey(key), points) };
    this.windowMs = windowMs;
    this.#limiter = new RateLimiter(clock, hashing, max, windowMs);
    this.#options = options;
  }

  close(): void {
    this.#options.close?.();
  }

  /** Charges an HTTP request. */
  take(client: RateCaller, path: string): TightestVerdict {
    const caller = this.#identify(client);
    const verdict = this.#charge(caller, path);
    if (!verdict.ok) this.#report(caller, verdict);
    return verdict;
  }

  /** Charges a gRPC call and returns whether it may run. If that depends on its request, the result is a test for it. */
  admit(
    { source: address, token, certificateName }: EtcdCallOptions,
    path: string,
  ): boolean | ((request: unknown) => boolean) {
    const certified = this.#options.authEnabled?.() ? certificateName : undefined;
    const caller = this.#identify({ address, token }, certified);
    const verdict = this.#charge(caller, path);
    if (verdict.ok) return true;
    const refuse = (): false => {
      this.#report(caller, verdict, '. If that is a muster-gateway, list its address in --trusted-gateways');
      return false;
    };
    const isExempt = RATE_EXEMPT_CALLS.get(path);
    return isExempt === undefined ? refuse() : (request) => isExempt(request) || refuse();
  }

  /** Charges a DNS query. The source of a datagram can be forged, so it must not use up the budget of that address's calls. */
  admitQuery(address: string, transport: 'udp' | 'tcp'): boolean {
    const who = `${transport === 'udp' ? 'udp:' : ''}${clientAddress(address)}`;
    const verdict = this.#debit('address', who, false);
    if (!verdict.ok) this.#report({ address, token: undefined, user: undefined }, verdict);
    return verdict.ok;
  }

  #identify({ address, token }: RateCaller, certified?: string) {
    return { address, token, user: token === undefined ? certified : this.#options.findUser?.(token) };
  }

  #charge({ address, token, user }: KnownCaller, path: string): TightestVerdict {
    const exempt = RENEWALS.test(path) || LOGINS.test(path);
    let verdict = this.#debit('address', clientAddress(address), exempt);
    if (token !== undefined) verdict = pickTighter(verdict, this.#debit('token', shorten(token), exempt));
    if (user !== undefined) verdict = pickTighter(verdict, this.#debit('user', user, exempt));
    return verdict;
  }

  #report({ address, user }: KnownCaller, { by }: TightestVerdict, remedy = ''): void {
    const text = `a request was refused: more than --rate-limit from one ${by}${remedy}`;
    this.#options.refusals?.add('rate', text, { from: address, ...(user !== undefined && { user }) });
  }

  #debit(by: TightestVerdict['by'], who: string, exempt: boolean): TightestVerdict {
    const { ok, left, resetMs } = this.#limiter.take(`${by}:${who}`, exempt);
    return { ok, left, resetMs, by, max: this.#limiter.max };
  }
}

/** Matches whole paths, because a key or a service may be named `keepalive`. */
const RENEWALS =
  /^\/(?:etcdserverpb\.Lease\/LeaseKeepAlive|v3(?:beta)?\/lease\/keepalive|v1\/leases\/(?:[^/]+\/)?keepalive|v1\/services\/[^/]+\/instances\/[^/]+\/heartbeat)$/;

const LOGINS = /^\/(?:etcdserverpb\.Auth\/Authenticate|v3(?:beta)?\/auth\/authenticate|v1\/auth\/login)$/;

function pickTighter(a: TightestVerdict, b: TightestVerdict): TightestVerdict {
  if (a.ok !== b.ok) return a.ok ? b : a;
  return b.left < a.left ? b : a;
}

/** Keys are hashed because they may be long or contain credentials. */
const digestKey = (key: string): string => createHash('sha256').update(key).digest('base64url');

function shorten(token: string): string {
  if (token.length <= TOKEN_CHARS_MAX) return token;
  if (token.length > DIGESTS_MAX.tokenChars) return digestKey(token);
  let digest = digests.get(token);
  if (digest === undefined) {
    digest = digestKey(token);
    setRecent(digests, token, digest, DIGESTS_MAX.tokens);
  }
  return digest;
}
