/** Finds out whom a client certificate or an OIDC token stands for (docs/internals/decisions/0043-scoped-tokens.md). */
import { createHmac, randomBytes, timingSafeEqual, X509Certificate } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { LIMITS, Limiter } from '@muster/admission';
import { orElse, repeat, setRecent } from '@muster/base';
import {
  type AccessDocument,
  isScopedToken,
  KvError,
  matchRule,
  matchUsers,
  type OidcIssuer,
  toRuleUser,
} from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { decodeJwt, decodeProtectedHeader, errors, type JWTPayload, jwtVerify } from 'jose';
import { queueSignature, withoutCredentials } from '../tokens/token-checker.ts';
import { SKEW_SECONDS } from '../tokens/token-format.ts';
import type { Accounts } from './accounts.ts';
import { explainNoRule, findOtherPurpose, namePerson, quote } from './claims.ts';
import { type IssuerKeyOptions, IssuerKeys, identifyKeys } from './issuer-keys.ts';
import { hasLoginEnded, toKeyId, toRuleId } from './login-ids.ts';

const CERTIFICATE = 'certificate.';
const MAC_CHARS = 43;
/** Neither `none` nor a shared secret, for which a public key could be mistaken (RFC 8725, section 2.1). */
const ALGORITHMS = [
  ...['RS', 'PS', 'ES'].flatMap((kind) => [256, 384, 512].map((bits) => kind + bits)),
  'EdDSA',
  'Ed25519',
];
const TOKEN_CHARS_MAX = 16_384;
const REMEMBERED_MAX = 32_768;
const REVIEW_MS = 1000;

const invalid = (detail: string) => new KvError('INVALID_AUTH_TOKEN', { detail });
const EXPIRED = invalid("the token has expired, or is older than its issuer's maxAge: get a new one");
const WITHDRAWN = invalid(
  "the token's key or rule has changed since it was accepted: send it again, or get a new one",
);

export type ExternalIdentity = {
  /** The user whose permissions apply. */
  readonly user: string;
  /** The person or the service, for events and the log. */
  readonly name: string;
  /** What a token was accepted for. A certificate has none. */
  readonly proof?: Proof;
};

type Proof = {
  readonly claims: JWTPayload;
  readonly kid: string | undefined;
  readonly keys: IssuerKeys;
  readonly fingerprint: string | undefined;
  endsAtMs: number;
  /** The document by which `endsAtMs` and the user were found last. */
  access?: AccessDocument;
  /** The users of all rules that count. A call that is denied to one user is tried as the next. */
  users?: readonly string[];
};

export class Identities {
  readonly accounts: Accounts;
  readonly #options: IssuerKeyOptions;
  readonly #secret = randomBytes(32);
  readonly #signatures: Limiter;
  readonly #known = new Map<string, ExternalIdentity>();
  /** The tokens for which watches may be open. */
  readonly #watched = new Map<ExternalIdentity, AbortController>();
  /** The user of each open watch whose roles a gateway copies to a user of its own in etcd. */
  readonly #watchers = new Set<{ readonly user: string }>();
  #keys = new Map<OidcIssuer, IssuerKeys>();
  #access: Accounts['access'];
  readonly #stopReviews: () => void;

  /** It follows the issuers' keys until it is closed. */
  constructor(accounts: Accounts, options: IssuerKeyOptions) {
    this.accounts = accounts;
    this.#options = options;
    this.#signatures = new Limiter(LIMITS.tokenChecks, options.clock);
    this.#stopReviews = repeat(options.clock, REVIEW_MS, () => this.#review());
  }

  close(): void {
    this.#stopReviews();
  }

  /**
   * Returns a token for the common name of a verified certificate, so that all that keeps clients apart by their tokens does
   * so for certificates too. It is valid in this process only, and is never sent anywhere.
   */
  toToken(commonName: string): string {
    return (
      CERTIFICATE +
      createHmac('sha256', this.#secret).update(commonName).digest('base64url') +
      Buffer.from(commonName).toString('base64url')
    );
  }

  /** Whether a token claims to be a certificate's or an issuer's. All others are for the store to check. */
  covers(token: string | undefined): boolean {
    if (token === undefined) return false;
    return token.startsWith(CERTIFICATE) || (!this.accounts.takesTokens && this.#isIssued(token));
  }

  #isIssued(token: string): boolean {
    if (!token.startsWith('ey') || isScopedToken(token)) return false;
    if (this.#known.has(token)) return true;
    const claims = decodeClaims(token);
    // etcd's own JWTs have these two claims.
    return claims?.iss !== undefined && (claims.username === undefined || claims.revision === undefined);
  }

  /** Returns the identity of a token that was accepted before, and is still valid. */
  recall(token: string): ExternalIdentity | undefined {
    const identity = this.#known.get(token);
    if (identity === undefined || this.#findRefusal(identity) === undefined) return identity;
    this.#known.delete(token);
    return undefined;
  }

  /**
   * Checks a token. The result is `undefined` for an issuer's token while authentication is off. Fails with INVALID_AUTH_TOKEN,
   * with PERMISSION_DENIED if no rule matches, or because the store or the issuer cannot be asked. It waits only at first sight.
   */
  identify(
    token: string,
    options: EtcdCallOptions,
  ): ExternalIdentity | undefined | Promise<ExternalIdentity | undefined> {
    const known = this.recall(token);
    if (known) return known;
    if (!token.startsWith(CERTIFICATE)) return this.#verify(token, options);
    const name = Buffer.from(token.slice(CERTIFICATE.length + MAC_CHARS), 'base64url').toString();
    const given = Buffer.from(token);
    const expected = Buffer.from(this.toToken(name));
    if (given.length !== expected.length || !timingSafeEqual(given, expected))
      throw new KvError('INVALID_AUTH_TOKEN');
    return this.#remember(token, { user: name, name });
  }

  /**
   * Names the client of a call, with the user whose roles it may read. Resolves with `undefined` unless a certificate or an
   * issuer's token makes it a user. Rejects as `identify` does.
   */
  async describe(
    call: EtcdCallOptions,
  ): Promise<{ readonly name: string; readonly user: string } | undefined> {
    const { token = '' } = call;
    if (!this.covers(token) && !this.#isIssued(token)) return undefined;
    const identity = await this.identify(token, withoutCredentials(call));
    if (identity === undefined || !this.accounts.has(identity.user)) return undefined;
    return {
      name: identity.name,
      user: this.covers(token) ? this.accounts.toStoreName(identity.user) : identity.user,
    };
  }

  /** Returns the further users of a token that `describe` has accepted, as the store names them. */
  listOtherUsers(token = ''): string[] {
    const users = this.recall(token)?.proof?.users?.slice(1) ?? [];
    return users.map((user) => (this.covers(token) ? this.accounts.toStoreName(user) : user));
  }

  /** Resolves with when the login of a call expires, and with the ids of its key or rules. Rejects as `identify` does. */
  async findLifetime(call: EtcdCallOptions): Promise<Lifetime> {
    const { token, certificate } = call;
    if (token === undefined ? call.certificateName : token.startsWith(CERTIFICATE)) {
      if (certificate === undefined) throw new KvError('INVALID_AUTH_TOKEN');
      return readLifetime(certificate);
    }
    const identity = this.covers(token)
      ? await this.identify(token as string, withoutCredentials(call))
      : undefined;
    // The store checks the token of a password. Unless that is a JWT, its holder can keep it alive for any time.
    if (!identity?.proof)
      return { endsAtMs: (Number(decodeClaims(token ?? '')?.exp) || Infinity) * 1000, ids: [] };
    const { claims, endsAtMs } = identity.proof;
    const issuer = this.#findIssuer(claims);
    if (issuer === undefined) throw WITHDRAWN;
    const rules = issuer.rules.filter((rule) => matchRule([rule], claims));
    return { endsAtMs, ids: rules.map((rule) => toRuleId(issuer, rule)) };
  }

  /** Whether a key or a rule among the `ids` of `findLifetime` has been withdrawn. */
  hasEnded(ids: readonly string[]): boolean {
    return hasLoginEnded(this.accounts, ids);
  }

  /** Returns a signal that fires with a `KvError` within a second after the identity's token has ended. */
  follow(identity: ExternalIdentity): AbortSignal | undefined {
    if (!identity.proof) return undefined;
    const ended = this.#watched.getOrInsertComputed(identity, () => new AbortController());
    setMaxListeners(0, ended.signal);
    return ended.signal;
  }

  /** Keeps the roles with which etcd sees a watch equal to its user's, until the returned function is called. */
  followRoles(user: string): () => void {
    const watcher = { user };
    if (this.accounts.forget && !this.accounts.takesTokens) this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  /** Resolves with the issuers at which people can sign in. */
  async listSignIns(options: EtcdCallOptions): Promise<readonly OidcIssuer[]> {
    if (this.accounts.access === undefined) await this.accounts.refresh(options);
    const issuers = [...this.#followIssuers()].filter(([{ rules }]) => rules.some((rule) => !rule.service));
    await Promise.all(issuers.map(([, keys]) => keys.hasSignIn ?? keys.fetchIfDue()));
    return issuers.filter(([, keys]) => keys.hasSignIn !== false).map(([issuer]) => issuer);
  }

  async #verify(token: string, options: EtcdCallOptions): Promise<ExternalIdentity | undefined> {
    const claims = decodeClaims(token);
    if (claims === undefined) throw new KvError('INVALID_AUTH_TOKEN');

    // This server may lag behind the one through which the issuer or the rule was added.
    if (this.accounts.access !== 'off' && !this.#findRule(claims)) await this.accounts.refresh(options);
    if (this.accounts.access === 'off') return undefined;
    const issuer = this.#findIssuer(claims);
    if (issuer === undefined) throw this.#explainUnknownIssuer(claims);

    const proof = await this.#prove(token, claims, issuer, options);
    this.#checkClaims(token, claims);

    const rule = this.#findRule(claims);
    if (rule === undefined) throw explainNoRule(issuer, claims);
    const identity = {
      user: toRuleUser(rule),
      name: rule.service ?? namePerson(claims, [...this.#keys.keys()], this.accounts),
      proof,
    };
    const refusal = this.#findRefusal(identity);
    if (refusal) throw refusal;
    return this.#remember(token, this.#known.get(token) ?? identity);
  }

  /** Checks the signature with the issuer's known keys, and then with freshly fetched ones. */
  async #prove(
    token: string,
    claims: JWTPayload,
    issuer: OidcIssuer,
    options: EtcdCallOptions,
  ): Promise<Proof> {
    const keys = this.#keys.get(issuer) as IssuerKeys;
    const check = async () => {
      await keys.load();
      return queueSignature(this.#signatures, options, () => this.#checkSignature(token, claims, keys));
    };
    const proof = (await check()) ?? (await keys.fetchForToken()?.then(check));
    if (proof === undefined)
      throw invalid(`the token is not signed by a key that ${issuer.url} has published: get a new one`);
    return proof;
  }

  /** Throws if a signed token is not meant as a login, or was issued in the future. */
  #checkClaims(token: string, claims: JWTPayload): void {
    const purpose = findOtherPurpose(token, claims);
    if (purpose) throw invalid(`a token with ${purpose} is no login: send an ID token or a bearer token`);
    if (Number(claims.iat) > this.#options.clock.wallMs() / 1000 + SKEW_SECONDS)
      throw invalid("the token's iat lies in the future: check the clocks of its issuer and of this server");
  }

  /** Resolves with `undefined` if no known key has signed the token. Rejects with INVALID_AUTH_TOKEN for its other faults. */
  async #checkSignature(token: string, claims: JWTPayload, keys: IssuerKeys): Promise<Proof | undefined> {
    // An earlier call with the same token may have had its turn meanwhile.
    const known = this.recall(token)?.proof;
    if (known) return known;
    const { kid } = orElse(() => decodeProtectedHeader(token), { kid: undefined });
    const resolver = await keys.load();
    const fingerprint = keys.fingerprint(kid);
    const rules = {
      algorithms: ALGORITHMS,
      requiredClaims: ['exp', 'iat'],
      clockTolerance: SKEW_SECONDS,
      currentDate: new Date(this.#options.clock.wallMs()),
    };
    try {
      await jwtVerify(token, resolver, rules).catch(async (error) => {
        if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
        for await (const key of error)
          if (await jwtVerify(token, key, rules).catch(rethrowUnlessForeign)) return;
        throw new errors.JWKSNoMatchingKey();
      });
    } catch (error) {
      return rethrowUnlessForeign(error);
    }
    return { claims, kid, keys, fingerprint, endsAtMs: 0 };
  }

  #findIssuer({ iss, aud }: JWTPayload): OidcIssuer | undefined {
    const audiences = [aud].flat();
    return [...this.#followIssuers().keys()].find(
      ({ url, audience }) => url === iss && audiences.includes(audience),
    );
  }

  #findRule(claims: JWTPayload) {
    return matchRule(this.#findIssuer(claims)?.rules ?? [], claims);
  }

  #explainUnknownIssuer({ iss, aud }: JWTPayload): KvError {
    const issuer = [...this.#keys.keys()].find(({ url }) => url === iss);
    if (issuer)
      return invalid(`the token's audience is ${quote(aud)}: get one for ${quote(issuer.audience)}`);
    return invalid(
      `the token's issuer is unknown: add to the access file issuers: [{ url: ${quote(iss)}, … }]`,
    );
  }

  /** Returns why a token that was accepted is not valid any more. */
  #findRefusal({ proof }: ExternalIdentity): KvError | undefined {
    const { access } = this.accounts;
    if (proof === undefined || typeof access !== 'object') return undefined;
    if (proof.access !== access) {
      const issuer = this.#findIssuer(proof.claims);
      const users = matchUsers(issuer?.rules ?? [], proof.claims);
      proof.users ??= users;
      if (!issuer || `${users}` !== `${proof.users}` || this.#keys.get(issuer) !== proof.keys)
        return WITHDRAWN;
      const { exp = 0, iat = 0 } = proof.claims;
      proof.endsAtMs = Math.min(exp, iat + issuer.maxAgeSeconds) * 1000;
      proof.access = access;
    }
    if (proof.endsAtMs <= this.#options.clock.wallMs()) return EXPIRED;
    return proof.keys.fingerprint(proof.kid) === proof.fingerprint ? undefined : WITHDRAWN;
  }

  #remember(token: string, identity: ExternalIdentity): ExternalIdentity {
    setRecent(this.#known, token, identity, REMEMBERED_MAX);
    return identity;
  }

  /** Returns the declared issuers with their keys, which outlast a change of their rules. */
  #followIssuers(): ReadonlyMap<OidcIssuer, IssuerKeys> {
    const { access } = this.accounts;
    if (access === this.#access) return this.#keys;
    this.#access = access;
    const kept = new Map([...this.#keys].map(([issuer, keys]) => [identifyKeys(issuer), keys]));
    this.#keys = new Map();
    for (const issuer of typeof access === 'object' ? access.issuers : []) {
      const keys = kept.get(identifyKeys(issuer)) ?? new IssuerKeys(issuer, this.#options);
      kept.set(identifyKeys(issuer), keys);
      this.#keys.set(issuer, keys);
    }
    return this.#keys;
  }

  /** Keys are fetched before they are needed, so that a client can move here while its issuer is away. */
  #review(): void {
    for (const keys of this.#followIssuers().values()) void keys.fetchIfDue();
    for (const [identity, ended] of this.#watched) {
      const refusal = this.#findRefusal(identity);
      if (refusal && this.#watched.delete(identity)) ended.abort(refusal);
    }
    // A gateway copies a user's roles when it acts as that user. If that fails, the next review tries again.
    for (const { user } of this.#watchers) Promise.resolve(this.accounts.actAs(user, {})).catch(() => {});
    // The oldest tokens come first, and usually end first.
    for (const [token, { proof }] of this.#known) if (proof && this.recall(token)) break;
  }
}

type Lifetime = { readonly endsAtMs: number; readonly ids: readonly string[] };

/** The calls of a connection share one certificate, which is parsed once. */
const lifetimes = new WeakMap<Uint8Array, Lifetime>();

function readLifetime(certificate: Uint8Array): Lifetime {
  const known = lifetimes.get(certificate);
  if (known) return known;

  const parsed = new X509Certificate(certificate);
  const lifetime = { endsAtMs: Date.parse(parsed.validTo), ids: [toKeyId(parsed)] };
  lifetimes.set(certificate, lifetime);
  return lifetime;
}

/** Returns what a token claims, which is not to be trusted yet. */
function decodeClaims(token: string): JWTPayload | undefined {
  // Most tokens of passwords are no JWT, and a thrown error would cost much of a registration.
  const mayBeJwt = token.length <= TOKEN_CHARS_MAX && token.split('.', 4).length === 3;
  return mayBeJwt ? orElse(() => decodeJwt(token), undefined) : undefined;
}

/** Returns `undefined` if the error says that another key is needed. */
function rethrowUnlessForeign(error: unknown): undefined {
  if (error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed)
    return undefined;
  if (error instanceof KvError) throw error;
  if (error instanceof errors.JWTExpired) throw EXPIRED;
  throw invalid(
    `the token is not acceptable (${(error as Error).message}): get a signed one from its issuer`,
  );
}
