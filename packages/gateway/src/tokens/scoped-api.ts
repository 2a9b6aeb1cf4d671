/** Scoped tokens, as an interceptor around `EtcdApi` that every protocol passes (docs/internals/decisions/0043-scoped-tokens.md). */
import { type Clock, toSpan, utf8, utf8Text } from '@muster/base';
import { CONFIG_STORE_PREFIX, isScopedToken, KvError } from '@muster/contract';
import { METHOD_ROWS } from '@muster/etcd';
import type {
  ConcurrencyApi,
  CreateTokenRequest,
  EtcdApi,
  EtcdCallOptions,
  RangeRequest,
  TxnRequest,
} from '@muster/kv';
import { badRequest } from '../http/problem-details.ts';
import type { Issuers, LoginStatus } from './issuers.ts';
import { described, explained, explainMissingSecret, ONLY_READS } from './refusals.ts';
import { ScopedWatches } from './scoped-watches.ts';
import { IGNORED, type ReadSpan, TokenChecker, withoutCredentials } from './token-checker.ts';
import { signToken, TOKEN_LIMITS } from './token-format.ts';

export type ApiFunction = (...args: unknown[]) => Promise<unknown>;
type InterceptorParts = { readonly api: EtcdApi; readonly issuers: Issuers; readonly checker: TokenChecker };

/**
 * The calls that a scoped token may make, with the keys that each one reads, or `undefined` if the request does more than
 * read. All other methods are denied, also those that are added later. Every socket begins by asking for the status,
 * which tells no more than `/metrics` tells anybody.
 */
const READS: Readonly<Record<string, (request: never) => readonly ReadSpan[] | undefined>> = {
  range: (request: RangeRequest) => (request.renewLease === undefined ? [request] : undefined),
  txn: (request: TxnRequest) => collectSpans(request, []),
  status: () => [],
  authStatus: () => [],
};

/** Returns two interceptors. `issue` has `createToken`, and `check`, which belongs outside it, has the calls that accept its tokens. */
export function createScopedTokens(issuers: Issuers, logins: LoginStatus, clock: Clock) {
  const checker = new TokenChecker(issuers, logins, clock);
  return {
    issue: (api: EtcdApi) => ({ createToken: makeCreateToken({ api, issuers, checker }, clock) }),
    check: (api: EtcdApi) => checkScopes({ api, issuers, checker }, clock),
  };
}

/** Other credentials than scoped tokens pass through untouched. */
function checkScopes(parts: InterceptorParts, clock: Clock): Partial<EtcdApi> {
  const { api, issuers, checker } = parts;
  const watches = new ScopedWatches(api, issuers, checker, clock);
  const calls = interceptCalls(() => api, isScopedToken, callScoped.bind(undefined, parts));
  const streams: Pick<EtcdApi, 'watch' | 'snapshot'> = {
    watch: (request, sink, options) =>
      isScopedToken(options?.token)
        ? watches.open(options.token, request, sink, options)
        : api.watch(request, sink, options),
    snapshot: (options) =>
      isScopedToken(options?.token) ? scopedSnapshot(parts, options) : api.snapshot(options),
  };
  return { ...calls, ...streams };
}

/** No protocol serves `leaseTxn`, so the table of methods lacks it. */
const LEASE_TXN_ROW = ['leaseTxn', { servedBy: 'api', takesRequest: true }] as const;

/** Returns the unary calls of the API that `chooseApi` returns. A call whose token is covered goes to `intercept` instead. */
export function interceptCalls(
  chooseApi: (options: EtcdCallOptions) => EtcdApi,
  covers: (token: string | undefined) => boolean,
  intercept: (
    name: string,
    request: [unknown?],
    options: EtcdCallOptions,
    passOn: ApiFunction,
  ) => Promise<unknown>,
) {
  const calls: Record<string, unknown> = {};
  for (const [name, { servedBy, takesRequest }] of [...METHOD_ROWS, LEASE_TXN_ROW]) {
    // A login is decided by its password, and clients send their old token with it.
    if (servedBy !== 'api' || !(name in chooseApi({})) || name === 'authenticate') continue;
    // Calls are looked up when they are made, because the test kit replaces one.
    const call: ApiFunction = (...args) =>
      (chooseApi(args.at(-1) ?? {})[name as keyof EtcdApi] as ApiFunction)(...args);
    calls[name] = takesRequest
      ? (request: unknown, options?: EtcdCallOptions) =>
          options && covers(options.token)
            ? intercept(name, [request], options, call)
            : call(request, options)
      : (options?: EtcdCallOptions) =>
          options && covers(options.token) ? intercept(name, [], options, call) : call(options);
  }
  return calls;
}

/**
 * etcd's own locks and elections know only its own tokens. So calls with a scoped one, or one that `isOther`, go to `recipes`,
 * which are built on the interceptors.
 */
export function withScopedRecipes(
  remote: ConcurrencyApi,
  recipes: ConcurrencyApi,
  isOther: (token: string | undefined) => boolean,
): ConcurrencyApi {
  const calls = METHOD_ROWS.filter(([, { servedBy }]) => servedBy === 'concurrency').map(([name]) => [
    name,
    (request: never, options?: EtcdCallOptions) =>
      (isScopedToken(options?.token) || isOther(options?.token) ? recipes : remote)[
        name as keyof ConcurrencyApi
      ](request, options),
  ]);
  return Object.fromEntries(calls);
}

async function callScoped(
  { issuers, checker }: InterceptorParts,
  name: string,
  request: [unknown?],
  options: EtcdCallOptions,
  passOn: ApiFunction,
): Promise<unknown> {
  const token = options.token as string;
  const claims = checker.readClaims(token);
  const spans = READS[name]?.(request[0] as never);
  const verified = await checker.admit(token, claims, spans ?? [], options);
  if (verified === undefined)
    return passOn(...request, options).catch((error) => Promise.reject(explained(error, claims)));
  if (verified === IGNORED) return passOn(...request, withoutCredentials(options));
  if (spans === undefined) throw ONLY_READS;
  const read = issuers.reader[name as keyof Issuers['reader']] as ApiFunction;
  return read(...request, issuers.readAs(verified.name, withoutCredentials(options))).finally(() => {
    // A member catches up for a read, and may learn only then that the issuer has changed.
    const refusal = checker.findRefusal(verified, spans);
    if (refusal) throw refusal;
  });
}

async function* scopedSnapshot(
  parts: InterceptorParts,
  options: EtcdCallOptions,
): ReturnType<EtcdApi['snapshot']> {
  const passedOn = await callScoped(parts, 'snapshot', [], options, async (passed) => passed);
  yield* parts.api.snapshot(passedOn as EtcdCallOptions);
}

/** Covers all compares and both branches, since the outcome of a compare reveals something about its keys. */
function collectSpans({ compare, success, failure }: TxnRequest, spans: ReadSpan[]): ReadSpan[] | undefined {
  for (const comparison of compare) spans.push(comparison);
  for (const op of [...success, ...failure]) {
    if (op.type === 'range') spans.push(op.range);
    else if (op.type !== 'txn' || collectSpans(op.txn, spans) === undefined) return undefined;
  }
  return spans;
}

function makeCreateToken({ api, issuers, checker }: InterceptorParts, clock: Clock): EtcdApi['createToken'] {
  return async (request, options = {}) => {
    const { prefixes, keys, ttlSeconds } = checkTokenRequest(request);
    const spans = [...prefixes.map(toSpan), ...keys.map((key) => ({ key: utf8(key) }))];
    const header = await requireReadable(api, spans, options);
    // Only Muster's members send an epoch. They make their tokens themselves, so that those are valid everywhere.
    if (issuers.kind === 'gateway' && header.epoch !== undefined)
      return api.createToken(request, options).catch(explainMissingSecret);
    const issuer = await issuers.identify(options).catch(explainMissingSecret);
    const nowSeconds = Math.round(clock.wallMs() / 1000);
    const exp = Math.min(nowSeconds + ttlSeconds, (issuer && request.notAfterSeconds) || Infinity);
    const claims = {
      iss: issuers.kind,
      ...(issuer && { sub: issuer.name }),
      prefixes,
      ...(keys.length > 0 && { keys, rev: header.revision ?? 0 }),
      ...(request.login?.length && { login: request.login }),
      iat: Math.min(nowSeconds, exp - 1),
      exp,
    };
    const token = await checker.queued(options, () => signToken(claims, issuer?.secret));
    return { header, token, expiresAtSeconds: claims.exp };
  };
}

function checkTokenRequest({ prefixes, keys = [], ttlSeconds }: CreateTokenRequest) {
  const { prefixes: most, ttlMaxSeconds } = TOKEN_LIMITS;
  const distinct = [...new Set(prefixes)];
  if (distinct.length + keys.length === 0 || distinct.includes('') || keys.includes(''))
    throw badRequest(
      'the token would allow nothing, or everything: name at least one service, configuration or prefix, and no empty one',
    );
  if ([...distinct, ...keys].some(reachesSecrets))
    throw badRequest(
      `the token would read secrets, which are stored under ${CONFIG_STORE_PREFIX}: use narrower prefixes, and name configurations under configs`,
    );
  if (distinct.length > most)
    throw badRequest(
      `${distinct.length} services and prefixes given, at most ${most} fit into a token: use wider prefixes`,
    );
  if (keys.length > TOKEN_LIMITS.keys)
    throw badRequest(
      `${keys.length} keys given, at most ${TOKEN_LIMITS.keys} fit into a token: use prefixes`,
    );
  if (ttlSeconds < 1 || ttlSeconds > ttlMaxSeconds)
    throw badRequest(
      `ttl: ${ttlSeconds} s given, expected 1 s to ${ttlMaxSeconds / 3600} h: renew the token before it ends`,
    );
  return { prefixes: distinct, keys: [...new Set(keys)], ttlSeconds };
}

function reachesSecrets(prefix: string): boolean {
  return CONFIG_STORE_PREFIX.startsWith(prefix) || prefix.startsWith(CONFIG_STORE_PREFIX);
}

/** Reads each span as the caller, without getting any keys. Resolves with the header of a response. */
async function requireReadable(api: EtcdApi, spans: readonly ReadSpan[], options: EtcdCallOptions) {
  const reads = await Promise.allSettled(
    spans.map((span) => api.range({ ...span, countOnly: true, uncounted: true }, options)),
  );
  const denied = spans.filter((_, i) => {
    const read = reads[i];
    if (read?.status !== 'rejected') return false;
    if (KvError.from(read.reason).code !== 'PERMISSION_DENIED') throw read.reason;
    return true;
  });
  const [first] = reads;
  if (first?.status === 'fulfilled' && denied.length === 0) return first.value.header;
  const detail =
    `this user may not read all of ${denied.map(({ key }) => described(utf8Text(key))).join(', ')}, and a token allows no more than its issuer ` +
    'may: ask for less, or ask root to grant a role with that permission';
  throw new KvError('PERMISSION_DENIED', { detail });
}
