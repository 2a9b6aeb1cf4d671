/**
 * The checks that stand between a client and a handler. Every request passes them once and in one order, whether it
 * comes by the fast path, `node:http`, HTTP/2, a WebSocket upgrade or gRPC. Tokens and permissions are not among them:
 * the store checks those with each call.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { isForwarded } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { RatePolicy, TightestVerdict } from '../rate/rate-policy.ts';
import type { RawHeaders } from './cors.ts';
import { etcdSocketToken, etcdToken, getCommonName, readBearerToken, socketToken } from './credentials.ts';
import { RecentAttempts } from './duplicate-attempts.ts';
import { firstValue } from './node-bindings.ts';
import type { OriginPolicy } from './origin-policy.ts';

/** The checks that apply to a kind of request, besides those of host and origin, which apply to all. */
type Rules = {
  /** A GET can read the store, so a foreign page must not be able to cause one. */
  readonly foreignReads?: true;
  /** The name in a client certificate is the user. etcd's JSON API ignores it, and refuses it rather than do so silently. */
  readonly certificateName?: 'user' | 'refused';
  readonly duplicates?: true;
  /** Finds the token that the rate limit charges along with the address. Without it there is no limit. */
  readonly rateByToken?: (headers: IncomingHttpHeaders, socket?: Socket) => string | undefined;
  /** Every response reports the remaining quota. */
  readonly rateHeaders?: true;
};

export const RULES = {
  v1: {
    foreignReads: true,
    certificateName: 'user',
    duplicates: true,
    rateByToken: ({ authorization }, socket) => readBearerToken(authorization, socket),
    rateHeaders: true,
  },
  v1Preflight: { foreignReads: true },
  v1Socket: { certificateName: 'user', rateByToken: socketToken },
  v3: { certificateName: 'refused', rateByToken: etcdToken },
  v3Socket: { certificateName: 'refused', rateByToken: etcdSocketToken },
  /** Health, metrics and the dashboard. */
  ops: {},
  /** `admitCall` charges the rate later, because an exemption can depend on the decoded request. */
  grpc: {},
} as const satisfies Record<string, Rules>;

export type RequestRefusal = {
  readonly reason: 'host' | 'origin' | 'certificate' | 'duplicate' | 'rate';
  readonly status: number;
  readonly text: string;
  /** In seconds. */
  readonly retryAfter?: string;
};

/** Each transport renders a refusal in its own format. `headers` go into the response in any case. */
type Verdict = {
  readonly refusal?: RequestRefusal;
  readonly headers?: RawHeaders | undefined;
  /** The token that stands for the client's certificate. A token in the request takes precedence. */
  readonly certificate?: string | undefined;
};

type CheckedRequest = {
  readonly method?: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly socket?: Socket | undefined;
};

/** The part of `Identities` that makes a certificate a login. */
type Identities = { toToken(commonName: string): string; readonly accounts: { has(user: string): boolean } };

const PASSED: Verdict = {};
const NAMED_CERTIFICATE: RequestRefusal = {
  reason: 'certificate',
  status: 400,
  text: 'CommonName of client sending a request against gateway will be ignored and not used as expected\n',
};
const DUPLICATE: RequestRefusal = {
  reason: 'duplicate',
  status: 503,
  text: 'a request with this X-Attempt-Id has arrived before and may have been applied: give each attempt a new id',
};

export class RequestChecks {
  readonly originPolicy: OriginPolicy;
  readonly #rate: RatePolicy | undefined;
  readonly #authEnabled: (() => boolean) | undefined;
  readonly #attempts = new RecentAttempts();
  readonly #identities: Identities | undefined;
  readonly #certificates = new WeakMap<Socket, string>();

  constructor(
    originPolicy: OriginPolicy,
    rate?: RatePolicy,
    authEnabled?: () => boolean,
    identities?: Identities,
  ) {
    this.#identities = identities;
    this.originPolicy = originPolicy;
    this.#rate = rate;
    this.#authEnabled = authEnabled;
  }

  /** Checks host, origin, certificate, duplicates and rate, in this order. It charges and logs, so call it only once. */
  check(rules: Rules, { method, headers, socket }: CheckedRequest, path: string, query = ''): Verdict {
    const policy = this.originPolicy;
    const foreign =
      policy.check(headers, socket) ?? (rules.foreignReads && policy.checkRead(headers, socket, path, query));
    if (foreign !== undefined) {
      policy.report(foreign, headers, socket);
      return { refusal: foreign };
    }
    if (rules.certificateName === 'refused' && this.#authEnabled?.() && getCommonName(socket) !== '')
      return { refusal: NAMED_CERTIFICATE };
    // A refusal by rate promises that nothing has happened, so the SDK would repeat a write that the original has made.
    const attempt = rules.duplicates && method === 'POST' ? firstValue(headers['x-attempt-id']) : undefined;
    if (attempt && !this.#attempts.add(attempt, socket?.remoteAddress)) return { refusal: DUPLICATE };
    const rate = this.#rate;
    const certificate = rules.certificateName === 'user' ? this.#findCertificate(headers, socket) : undefined;
    const passed = certificate === undefined ? PASSED : { certificate };
    if (rate === undefined || rules.rateByToken === undefined) return passed;
    const quota = rate.take(
      { address: socket?.remoteAddress, token: rules.rateByToken(headers, socket) ?? certificate },
      path,
    );
    const reported = rules.rateHeaders && rateHeaders(quota, rate.windowMs);
    if (quota.ok) return reported ? { headers: reported, certificate } : passed;
    const text = `more than ${quota.max} requests in ${seconds(rate.windowMs)} s from this ${quota.by}`;
    return {
      refusal: { reason: 'rate', status: 429, text, retryAfter: seconds(quota.resetMs) },
      headers: reported,
    };
  }

  #findCertificate(headers: IncomingHttpHeaders, socket: Socket | undefined): string | undefined {
    const name = getCommonName(socket);
    if (
      !name ||
      !socket ||
      !this.#identities ||
      isForwarded(headers) ||
      !this.originPolicy.mayUseCertificate(headers)
    )
      return undefined;
    if (!this.#certificates.has(socket)) this.#certificates.set(socket, this.#identities.toToken(name));
    return this.#certificates.get(socket);
  }

  /** Returns the token of a certificate that names a user. Adapters and metrics ignore any other certificate. */
  findUserCertificate({ headers, socket }: CheckedRequest): string | undefined {
    const name = getCommonName(socket);
    return name && this.#identities?.accounts.has(name) ? this.#findCertificate(headers, socket) : undefined;
  }

  /** Returns the check for a further port that only reads the store. It shares the rate limit with this one. */
  forReadsOn(urls: readonly string[]) {
    const checks = new RequestChecks(this.originPolicy.forPort(urls), this.#rate);
    return (request: CheckedRequest, token: string | undefined, waits: boolean): RequestRefusal | undefined =>
      checks.check({ foreignReads: true, rateByToken: () => token }, request, '', waits ? 'wait' : '')
        .refusal;
  }

  /**
   * Returns the reason to refuse a gRPC call, which a proxy may have made of a page's POST. Browsers give every POST an
   * origin. Calls without one pass, because gRPC clients send all sorts of hosts.
   */
  refuseCall(call: IncomingHttpHeaders, socket: Socket | undefined): string | undefined {
    if ((call.origin ?? call['sec-fetch-site']) === undefined) return undefined;
    const headers = { ...call, host: firstValue(call[':authority']) ?? call.host };
    return this.check(RULES.grpc, { headers, socket }, '').refusal?.text.trim();
  }

  /** Charges a gRPC call's rate. Health checks are exempt. So are trusted gateways, which limit their clients themselves. */
  admitCall(caller: EtcdCallOptions, path: string, isTrusted: (address: string) => boolean) {
    if (this.#rate === undefined || path.startsWith('/grpc.health.')) return true;
    return isTrusted(caller.source ?? '') || this.#rate.admit(caller, path);
  }
}

const seconds = (ms: number): string => String(Math.max(1, Math.ceil(ms / 1000)));

/** Follows the IETF httpapi draft on `RateLimit` headers. The policy is named `address`, `token` or `user`. */
function rateHeaders({ by, max, left, resetMs }: TightestVerdict, windowMs: number): RawHeaders {
  const policy = `"${by}";q=${max};w=${seconds(windowMs)}`;
  return ['ratelimit-policy', policy, 'ratelimit', `"${by}";r=${left};t=${seconds(resetMs)}`];
}
