import { abortedWhen, getClientAddress, LIMITS, Limiter } from '@muster/admission';
import { type Clock, toSpan, utf8TextOrUndefined } from '@muster/base';
import { KvError } from '@muster/contract';
import { type EtcdCallOptions, GrantedPermissions, type KeyPermissions } from '@muster/kv';
import type { Issuers, LoginStatus, TokenIssuer } from './issuers.ts';
import {
  EXPIRED,
  LOGIN_ENDED,
  NO_LONGER_PERMITTED,
  outsideScope,
  REVOKED,
  WITHOUT_ISSUER,
} from './refusals.ts';
import { type Claims, readClaims, verifyToken } from './token-format.ts';

/** The verified tokens that are remembered have this many characters together. A usual one has 300. */
const REMEMBERED_CHARS_MAX = 8 * 1024 * 1024;
const CHECK_TIMEOUT_MS = 10_000;

/** What a range, a comparison or a watch reads. Without a revision, or with 0, it begins at the newest. */
export type ReadSpan = {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
  readonly revision?: number;
  readonly startRevision?: number;
};

/** A token whose signature matches `secret`. */
export type Verified = {
  readonly claims: Claims;
  readonly name: string;
  readonly secret: string;
  readonly scope: KeyPermissions;
};

/**
 * Stands for any token while authentication is off in etcd, whose releases before 3.6 refuse unknown tokens even then. So
 * the call goes on without its token, and a watch ends once authentication is on, since no issuer has this secret.
 */
export const IGNORED: Verified = {
  claims: { iss: '', prefixes: [], iat: 0, exp: 0 },
  name: '',
  secret: '',
  scope: new GrantedPermissions([]),
};

const timeoutError = () =>
  new KvError('TIMEOUT', { detail: "a token's signature had to wait too long: this server is overloaded" });

/** Checks scoped tokens. Each signature is verified once, with a permit, since forging is cheaper than verifying. */
export class TokenChecker {
  readonly #issuers: Issuers;
  readonly #logins: LoginStatus;
  readonly #clock: Clock;
  readonly #signatures: Limiter;
  /** The oldest comes first. */
  readonly #verified = new Map<string, Verified>();
  #chars = 0;

  constructor(issuers: Issuers, logins: LoginStatus, clock: Clock) {
    this.#logins = logins;
    this.#issuers = issuers;
    this.#clock = clock;
    this.#signatures = new Limiter(LIMITS.tokenChecks, clock);
  }

  /** What a token claims, whether or not that is true. */
  readClaims(token: string): Claims | undefined {
    return this.#verified.get(token)?.claims ?? readClaims(token);
  }

  /** A token without an issuer does not expire, because tokens are ignored while authentication is off. */
  hasExpired(claims: Claims | undefined): boolean {
    return claims?.sub !== undefined && claims.exp * 1000 <= this.#clock.wallMs();
  }

  hasLoginEnded({ login }: Claims): boolean {
    return login !== undefined && this.#logins.hasEnded(login);
  }

  /** Returns why a verified token may not read all of `spans`, by the last known state of its issuer. */
  findRefusal(token: Verified, spans: readonly ReadSpan[]): KvError | undefined {
    const issuer = this.#issuers.find(token.name);
    if (issuer === 'off') return undefined;
    if (issuer?.secret !== token.secret) return token === IGNORED ? WITHOUT_ISSUER : REVOKED;
    if (this.hasLoginEnded(token.claims)) return LOGIN_ENDED;
    for (const span of spans) {
      const { key, rangeEnd } = span;
      if (!token.scope.mayRead(key, rangeEnd) && !isAmongKeys(token.claims, span)) return outsideScope(key);
      if (!issuer.permissions.mayRead(key, rangeEnd)) return NO_LONGER_PERMITTED;
    }
    return undefined;
  }

  /**
   * Resolves if the token may read all of `spans`, or with `undefined` if it is for the store to decide, which gets the
   * token as it is. Rejects with INVALID_AUTH_TOKEN or PERMISSION_DENIED, or because the store cannot be asked.
   */
  async admit(
    token: string,
    claims: Claims | undefined,
    spans: readonly ReadSpan[],
    options: EtcdCallOptions,
  ): Promise<Verified | undefined> {
    if (this.hasExpired(claims)) throw EXPIRED;
    const issuers = this.#issuers;
    if (claims?.iss !== issuers.kind) return undefined;

    if (issuers.refresh) {
      await issuers.refresh(claims.sub === undefined ? [] : [claims.sub]);
      if (issuers.find('') === 'off') return IGNORED;
      // This gateway may not know the login's rule yet.
      if (this.hasLoginEnded(claims)) await this.#logins.accounts.refresh(withoutCredentials(options));
    }
    if (claims.sub === undefined) return undefined;

    let verdict = await this.#check(token, claims, spans, options);
    const isAdmitted = verdict !== 'off' && !(verdict instanceof KvError);
    // A member that lags may not know yet of the issuer, of a permission, or that authentication is on.
    if (!isAdmitted && issuers.catchUp) {
      await issuers.catchUp(withoutCredentials(options));
      verdict = await this.#check(token, claims, spans, options);
    }

    if (verdict instanceof KvError) throw verdict;
    return verdict === 'off' ? undefined : verdict;
  }

  /** Checks a token by the last known state of its issuer. It rejects if the token has expired, which no newer state can change. */
  async #check(
    token: string,
    claims: Claims,
    spans: readonly ReadSpan[],
    options: EtcdCallOptions,
  ): Promise<Verified | KvError | 'off'> {
    const issuer = this.#issuers.find(claims.sub as string);
    const verified = typeof issuer === 'object' && (await this.#verify(token, claims, issuer, options));
    if (this.hasExpired(claims)) throw EXPIRED;

    if (issuer === 'off') return 'off';
    if (!verified) return REVOKED;
    return this.findRefusal(verified, spans) ?? verified;
  }

  queued<T>(options: EtcdCallOptions, job: () => Promise<T>): Promise<T> {
    return queueSignature(this.#signatures, options, job);
  }

  #verify(token: string, claims: Claims, { secret }: TokenIssuer, options: EtcdCallOptions) {
    return (
      this.#verified.get(token) ??
      this.queued(options, async () => {
        // An earlier call with the same token may have had its turn meanwhile.
        const known = this.#verified.get(token);
        if (known || !(await verifyToken(token, secret, this.#clock.wallMs()))) return known;
        const granted = claims.prefixes.map((prefix) => ({ type: 'read' as const, ...toSpan(prefix) }));
        const verified = {
          claims,
          name: claims.sub as string,
          secret,
          scope: new GrantedPermissions([granted]),
        };
        this.#remember(token, verified);
        return verified;
      })
    );
  }

  #remember(token: string, verified: Verified): void {
    this.#verified.set(token, verified);
    this.#chars += token.length;
    for (const [oldest, { claims }] of this.#verified) {
      if (this.#chars <= REMEMBERED_CHARS_MAX && !this.hasExpired(claims)) break;
      this.#verified.delete(oldest);
      this.#chars -= oldest.length;
    }
  }
}

/** Whether a span is one of a token's single keys, and reveals no value that was replaced before the token was made. */
function isAmongKeys(
  { keys, rev = 0 }: Claims,
  { key, rangeEnd, revision, startRevision }: ReadSpan,
): boolean {
  if (keys === undefined || rangeEnd?.length) return false;

  // A watch may ask for the previous value of its first event.
  const earliest = startRevision ? startRevision - 1 : revision || rev;
  return earliest >= rev && keys.includes(utf8TextOrUndefined(key) ?? '');
}

/** Runs the making or checking of a signature with a permit. They share their threads with the log's writes. */
export function queueSignature<T>(
  limiter: Limiter,
  options: EtcdCallOptions,
  job: () => Promise<T>,
): Promise<T> {
  const { caller, signal, timeoutMs = CHECK_TIMEOUT_MS } = options;
  const client = abortedWhen(
    { address: getClientAddress(options) ?? '', connection: caller?.connection },
    () => caller?.aborted || signal?.aborted || false,
  );
  return limiter.run(client, job, { timeoutMs, timeoutError });
}

const CREDENTIALS = new Set(['token', 'login', 'certificateName', 'impersonate', 'internal']);

/** Returns the options without anything that names a user or skips the checks. */
export function withoutCredentials(options: EtcdCallOptions): EtcdCallOptions {
  // Every call with a certificate or an issuer's token comes here, and a rest pattern is slow.
  const rest: Record<string, unknown> = {};
  for (const name in options) if (!CREDENTIALS.has(name)) rest[name] = options[name as keyof EtcdCallOptions];
  return rest;
}
