/** Finds an OIDC issuer's public keys (OpenID Connect Discovery 1.0, RFC 7517), and keeps them through its outages. */
import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { type Clock, type Log, orElse, readAtMost, trustListed, utf8Text } from '@muster/base';
import { isLoopback, KvError, type OidcIssuer } from '@muster/contract';
import { readTextFile } from '@muster/files';
import { createLocalJWKSet, type JSONWebKeySet } from 'jose';

/** A key that the issuer withdraws is accepted for this long. */
const REFRESH_MS = 60_000;
/** However many tokens name unknown keys, they cause one fetch in this time. A failed fetch is repeated after it too. */
const COOLDOWN_MS = 3000;
const TIMEOUT_MS = 3000;
const DOCUMENT_BYTES_MAX = 1024 * 1024;

export type IssuerKeyOptions = {
  readonly clock: Clock;
  readonly log: Log<'info' | 'warn'>;
  /** By an issuer's URL, the file of the bearer token without which it does not show its keys. */
  readonly tokenFiles: ReadonlyMap<string, string>;
  /** Keeps keys across restarts. */
  readonly keyStore?: {
    get(id: string): JSONWebKeySet | undefined;
    set(id: string, keys: JSONWebKeySet): void;
  };
};

type Location = Pick<OidcIssuer, 'url' | 'ca' | 'jwksUrl'>;

/** Returns a text that differs for issuers whose keys may differ. */
export const identifyKeys = ({ url, ca, jwksUrl }: Location): string => JSON.stringify([url, jwksUrl, ca]);

export class IssuerKeys {
  /** Whether people can sign in there. It is absent until the discovery document has been read. */
  hasSignIn: boolean | undefined;
  readonly #issuer: Location;
  readonly #options: IssuerKeyOptions;
  #resolver: ReturnType<typeof createLocalJWKSet> | undefined;
  #fingerprints = new Map<string | undefined, string>();
  #fetching: Promise<void> | undefined;
  #failure: string | undefined;
  #dueAtMs = Number.NEGATIVE_INFINITY;
  #cooledAtMs = Number.NEGATIVE_INFINITY;

  constructor(issuer: Location, options: IssuerKeyOptions) {
    this.#issuer = issuer;
    this.#options = options;
    const stored = options.keyStore?.get(identifyKeys(issuer));
    if (stored) orElse(() => this.#use(stored), undefined);
  }

  /** Resolves with the known keys, for `jwtVerify`. Rejects with UNAVAILABLE if none could be fetched yet. */
  async load(): Promise<ReturnType<typeof createLocalJWKSet>> {
    if (!this.#resolver) await this.fetchIfDue();
    if (this.#resolver) return this.#resolver;
    const detail = `this server cannot fetch the keys of ${this.#issuer.url}: its log says why`;
    throw new KvError('UNAVAILABLE', { detail });
  }

  /** Returns a text that changes when the key with this id does, or `undefined` if there is none. No id stands for all keys. */
  fingerprint(kid: string | undefined): string | undefined {
    return this.#fingerprints.get(kid);
  }

  /** Never rejects. */
  fetchIfDue(): Promise<void> | undefined {
    return this.#options.clock.nowMs() < this.#dueAtMs ? this.#fetching : this.#fetch();
  }

  /** Looks for a key that a token needs. Returns `undefined` if other tokens have just caused that. Never rejects. */
  fetchForToken(): Promise<void> | undefined {
    const nowMs = this.#options.clock.nowMs();
    if (nowMs < this.#cooledAtMs) return this.#fetching;
    this.#cooledAtMs = nowMs + COOLDOWN_MS;
    // A fetch that is under way may be older than the key.
    return Promise.resolve(this.#fetching).then(() => this.#fetch());
  }

  #fetch(): Promise<void> {
    const { clock, log } = this.#options;
    const issuer = this.#issuer.url;
    const settle = (failure: string | undefined) => {
      if (failure === undefined && this.#failure !== undefined)
        log.info({ issuer }, 'an issuer answers again');
      else if (failure !== this.#failure)
        log.warn({ issuer, error: failure }, "an issuer's keys cannot be fetched, the known ones stay");
      this.#failure = failure;
      this.#dueAtMs = clock.nowMs() + (this.#resolver ? REFRESH_MS : COOLDOWN_MS);
      this.#fetching = undefined;
    };
    this.#fetching ??= this.#download().then(
      () => settle(undefined),
      (error) => settle(error.cause?.message ?? (error.message || error.code)),
    );
    return this.#fetching;
  }

  async #download(): Promise<void> {
    const keys = await this.#getJson(this.#issuer.jwksUrl ?? (await this.#discover()));
    // An issuer that is starting may list no keys yet.
    if (!Array.isArray(keys.keys) || keys.keys.length === 0) throw new Error('its key set has no keys');
    if (JSON.stringify(keys.keys) === this.fingerprint(undefined)) return;
    this.#use({ keys: keys.keys });
    this.#options.keyStore?.set(identifyKeys(this.#issuer), { keys: keys.keys });
  }

  async #discover(): Promise<string> {
    const { url } = this.#issuer;
    const found = await this.#getJson(`${url.replace(/\/$/, '')}/.well-known/openid-configuration`);
    if (found.issuer !== url) throw new Error(`it calls itself ${found.issuer}: give that as its url`);
    this.hasSignIn = typeof found.authorization_endpoint === 'string';
    return String(found.jwks_uri);
  }

  #use(set: JSONWebKeySet): void {
    this.#resolver = createLocalJWKSet(set);
    this.#fingerprints = new Map(set.keys.map((key) => [key.kid, JSON.stringify(key)]));
    this.#fingerprints.set(undefined, JSON.stringify(set.keys));
  }

  async #getJson(url: string): Promise<Readonly<Record<string, unknown>>> {
    const isSecure = url.startsWith('https://');
    if (!isSecure && !(isLoopback(url) && this.#issuer.url.startsWith('http://')))
      throw new Error(`${url} has no TLS: set jwksUrl to an https URL`);
    const tokenFile = this.#options.tokenFiles.get(this.#issuer.url);
    const token = tokenFile && readTextFile(tokenFile).trim();
    // kube-apiserver answers 406 unless the type of a key set is accepted.
    const accept = 'application/json, application/jwk-set+json';
    const request = (isSecure ? getSecure : getPlain)(url, {
      headers: { accept, 'user-agent': 'muster', ...(token && { authorization: `Bearer ${token}` }) },
      ...(this.#issuer.ca && trustListed({ ca: this.#issuer.ca })),
      agent: false,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    }).on('error', () => {});
    try {
      const [response] = (await once(request, 'response')) as [IncomingMessage];
      const status = response.statusCode;
      const remedy = status === 401 || status === 403 ? ': give a token with --issuer-token-file' : '';
      if (status !== 200) throw new Error(`${url} answers ${status}${remedy}`);
      const refuse = () => new Error(`${url} answers with too much`);
      return JSON.parse(utf8Text(await readAtMost(response, DOCUMENT_BYTES_MAX, refuse)));
    } finally {
      request.destroy();
    }
  }
}
