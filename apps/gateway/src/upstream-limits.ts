/** A cluster sees all clients of a gateway as one, so the gateway limits what each of them has under way there. */
import { LIMITS, type Limit, Limiter } from '@muster/admission';
import { addRecent, binaryString, type Clock, sleep } from '@muster/base';
import { KvError } from '@muster/contract';
import { METHODS, type Method } from '@muster/etcd';
import {
  type Command,
  type DeleteRangeRequest,
  type EtcdApi,
  type EtcdCallOptions,
  type PutRequest,
  type RangeRequest,
  type RangeResult,
  type RequestOp,
  type TxnRequest,
  workOf,
} from '@muster/kv';

/** A read of a key whose value had this size last time counts as large. */
const LARGE_BYTES = 128 * 1024;
/** From this size on, a member charges a request to the gateway's share of its memory. */
const HEAVY_BYTES = 16 * 1024;
/** So 32 operations make a write heavy, as they do at a member. */
const OPERATION_BYTES = HEAVY_BYTES / 32;
/** A transaction that returns more values than this counts as a range. */
const NARROW_VALUES_MAX = 4;
/** A renewal cannot be taken off its stream, so it keeps its permit for this long even if its timeout is shorter. */
const ABANDONED_RENEWAL_MS = 10_000;
/** A member still queues a login whose client has given up, so that login keeps its permit for this long. */
const ABANDONED_LOGIN_MS = 1000;
const ABANDONED: ReadonlySet<string> = new Set(['CANCELED', 'DEADLINE', 'TIMEOUT']);
/** This many large keys are remembered, and this many pairs of address and user as having logged in. Longer names are not. */
const KNOWN_MAX = 4096;
const KNOWN_NAME_CHARS_MAX = 256;

type Waiting = { readonly [Name in 'caller' | 'timeoutMs']?: EtcdCallOptions[Name] | undefined };
type Call<T, O = EtcdCallOptions> = (options: O) => Promise<T>;

const timeoutError = () => new KvError('DEADLINE');

/** Returns a function that runs a call with a permit of `limit`. The wait counts against the call's timeout. */
function limited(limit: Limit, clock: Clock) {
  const limiter = new Limiter(limit, clock);
  /** With `within`, each value of it counts as a client of its own at the caller's address. */
  return <T, O extends Waiting>(options: O, call: Call<T, O>, within?: string): Promise<T> => {
    const { caller, timeoutMs } = options;
    if (caller === undefined) return call(options);
    const key = within === undefined ? (caller.address ?? '') : `${caller.address} ${within}`;
    const begin = (leftMs: number) =>
      call(timeoutMs === undefined ? options : { ...options, timeoutMs: leftMs });
    return limiter.run(caller, begin, { key, timeoutMs, timeoutError });
  };
}

/** Each kind of call has its own permits, because some go on while others wait for a leader or a long range. */
function limitedByKind(limit: Limit, clock: Clock) {
  const kinds = new Map<string, ReturnType<typeof limited>>();
  return (kind: string) => {
    if (!kinds.has(kind)) kinds.set(kind, limited(limit, clock));
    return kinds.get(kind) as ReturnType<typeof limited>;
  };
}

/** Limits the ranges, renewals and logins that one client has under way at the whole cluster. */
export function withClusterLimits(api: EtcdApi, clock: Clock): EtcdApi {
  const ofToken = limited(LIMITS.upstreamTokenRanges, clock);
  const ofAddress = limited(LIMITS.upstreamRanges, clock);
  const asRange = <T>(options: EtcdCallOptions, call: Call<T>): Promise<T> =>
    ofToken(options, (left) => ofAddress(left, call), options.token ?? options.impersonate ?? '');
  const read = <T>(values: number, options: EtcdCallOptions, call: Call<T>): Promise<T> =>
    values > NARROW_VALUES_MAX ? asRange(options, call) : call(options);
  return {
    ...api,
    range: (request, options = {}) =>
      read(valuesOfRange(request), options, (left) => api.range(request, left)),
    txn: (request, options = {}) => read(valuesOfTxn(request), options, (left) => api.txn(request, left)),
    leaseKeepAlive: limitedRenewals(api, clock),
    leaseLeases: (options = {}) => asRange(options, (left) => api.leaseLeases(left)),
    leaseTimeToLive: (request, options = {}) =>
      request.keys
        ? asRange(options, (left) => api.leaseTimeToLive(request, left))
        : api.leaseTimeToLive(request, options),
    authenticate: limitedLogins(api, clock),
  };
}

/**
 * Limits the calls on one connection to a member. Calls that can have a large response get few permits. Responses share
 * the connection, and their size is unknown until they have arrived, so only their number can bound the memory that
 * they take and the wait of other calls. A frozen member keeps only its own permits.
 */
export function memberLimits(clock: Clock) {
  const reads = limitedByKind(LIMITS.upstreamReads, clock);
  const largeReads = limitedByKind(LIMITS.upstreamLargeReads, clock);
  const others = limitedByKind(LIMITS.upstreamCalls, clock);
  const newStreams = limited(LIMITS.upstreamNewStreams, clock);
  const heavyWrites = limited(LIMITS.upstreamHeavyWrites, clock);
  const large = new Set<string>();
  return async <T, O extends Waiting>(
    method: Method,
    request: unknown,
    options: O,
    call: Call<T, O>,
  ): Promise<T> => {
    const kind = classifyRead(method, request);
    if (kind === undefined) {
      // A call for a client that has already left cleans up after it, so it must not be dropped from a queue.
      if (method.duration === 'blocking' || options.caller?.aborted) return call(options);
      if (method.path === METHODS.watch.path) return newStreams(options, call);
      if (isHeavy(method, request)) return heavyWrites(options, call);
      const isWrite = !method.onlyReads(request) && method.path !== METHODS.authenticate.path;
      return others(isWrite ? 'write' : method.path)(options, call);
    }
    const key = getKey(method, request);
    const read = async (left: O): Promise<T> => {
      const response = await call(left);
      if (key === undefined) return response;
      if (((response as RangeResult).kvs[0]?.value.length ?? 0) >= LARGE_BYTES)
        addRecent(large, key, KNOWN_MAX);
      else large.delete(key);
      return response;
    };
    // The size is looked up with the permit, because a flood has arrived before its first response.
    const begin = async (left: O) => ({
      result: key !== undefined && large.has(key) ? largeReads(kind)(left, read) : await read(left),
    });
    return (await reads(kind)(options, begin)).result;
  };
}

/** Returns `undefined` if the response has no stored values. */
function classifyRead(method: Method, request: unknown): string | undefined {
  const values = countValues(method, request);
  if (values === 0) return undefined;
  const kind = values > NARROW_VALUES_MAX ? 'range' : method.path;
  return isLocal(method, request) ? `local ${kind}` : kind;
}

/** Whether a member answers these reads without a leader. */
function isLocal({ path }: Method, request: unknown): boolean {
  if (path === METHODS.txn.path) return isLocalTxn(request as TxnRequest);
  return path === METHODS.range.path && (request as RangeRequest).serializable === true;
}

const isLocalTxn = ({ success, failure }: TxnRequest): boolean =>
  success.every(isLocalOp) && failure.every(isLocalOp);

const isLocalOp = (op: RequestOp): boolean =>
  op.type === 'txn' ? isLocalTxn(op.txn) : op.type === 'range' && op.range.serializable === true;

/** The key whose value the call reads, if it is a plain read of one. */
function getKey({ path }: Method, request: unknown): string | undefined {
  if (path !== METHODS.range.path) return undefined;
  const { key, rangeEnd, keysOnly } = request as RangeRequest;
  return rangeEnd?.length || keysOnly || key.length > KNOWN_NAME_CHARS_MAX ? undefined : binaryString(key);
}

function countValues({ path }: Method, request: unknown): number {
  switch (path) {
    case METHODS.range.path:
      return valuesOfRange(request as RangeRequest);
    case METHODS.txn.path:
      return valuesOfTxn(request as TxnRequest);
    case METHODS.put.path:
      return valuesOfPut(request as PutRequest);
    case METHODS.leader.path:
      return 1;
    case METHODS.leaseTimeToLive.path:
      return (request as { readonly keys?: boolean }).keys ? Number.POSITIVE_INFINITY : 0;
    case METHODS.leaseLeases.path:
      return Number.POSITIVE_INFINITY;
    default:
      return 0;
  }
}

/** Whether a write is large, or may visit any number of keys. */
function isHeavy(method: Method, request: unknown): boolean {
  const command = toCommand(method, request);
  if (command === undefined) return false;
  const { operations, bytes, reads } = workOf(command);
  return bytes + operations * OPERATION_BYTES >= HEAVY_BYTES || reads.some((read) => !('isCompared' in read));
}

function toCommand({ path }: Method, request: unknown): Command | undefined {
  if (path === METHODS.put.path) return { type: 'put', put: request as PutRequest };
  if (path === METHODS.txn.path) return { type: 'txn', txn: request as TxnRequest };
  if (path === METHODS.deleteRange.path)
    return { type: 'deleteRange', deleteRange: request as DeleteRangeRequest };
  return path === METHODS.leaseRevoke.path
    ? { type: 'leaseRevoke', ...(request as { id: bigint }) }
    : undefined;
}

/** A client's timeout ends its own wait with DEADLINE, but not the renewal. A signal ends neither. */
function limitedRenewals(api: EtcdApi, clock: Clock): EtcdApi['leaseKeepAlive'] {
  const ofToken = limited(LIMITS.upstreamTokenRenewals, clock);
  const ofAddress = limited(LIMITS.upstreamRenewals, clock);
  return (request, options = {}) => {
    if (options.caller === undefined) return api.leaseKeepAlive(request, options);
    const outcome = Promise.withResolvers<Awaited<ReturnType<EtcdApi['leaseKeepAlive']>>>();
    const renew = async ({ signal: _, ...left }: EtcdCallOptions) => {
      const { timeoutMs = Number.POSITIVE_INFINITY } = left;
      if (timeoutMs >= ABANDONED_RENEWAL_MS) return api.leaseKeepAlive(request, left);
      const timer = clock.schedule(timeoutMs, () => outcome.reject(new KvError('DEADLINE')));
      return api
        .leaseKeepAlive(request, { ...left, timeoutMs: ABANDONED_RENEWAL_MS })
        .finally(() => clock.cancel(timer));
    };
    ofToken(options, (left) => ofAddress(left, renew), options.token ?? options.impersonate ?? '').then(
      outcome.resolve,
      outcome.reject,
    );
    return outcome.promise;
  };
}

/**
 * A member slows all logins of a name that come through a gateway once somebody guesses at it, so an address tries one
 * password of a name at a time. A user who has logged in from that address before does not wait here, because members
 * protect such logins themselves.
 */
function limitedLogins(api: EtcdApi, clock: Clock): EtcdApi['authenticate'] {
  const ofAddress = limited(LIMITS.upstreamLogins, clock);
  const ofName = limited(LIMITS.upstreamUserLogins, clock);
  const known = new Set<string>();
  return async (request, options = {}) => {
    const name = request.name.length <= KNOWN_NAME_CHARS_MAX ? request.name : undefined;
    const pair = name === undefined ? undefined : `${options.caller?.address} ${name}`;
    const isKnown = () => pair !== undefined && known.has(pair);
    const logIn = async (left: EtcdCallOptions) => {
      const result = await api.authenticate(request, left);
      if (pair !== undefined) addRecent(known, pair, KNOWN_MAX);
      return result;
    };
    if (isKnown()) return logIn(options);
    const outcome = Promise.withResolvers<Awaited<ReturnType<typeof logIn>>>();
    const begin = async (left: EtcdCallOptions) => {
      // Services that start together wait only for the first of their logins.
      if (isKnown()) return void logIn(left).then(outcome.resolve, outcome.reject);
      const endMs = clock.nowMs() + ABANDONED_LOGIN_MS;
      try {
        outcome.resolve(await ofAddress(left, logIn));
      } catch (error) {
        outcome.reject(error);
        if (ABANDONED.has(KvError.from(error).code)) await sleep(clock, endMs - clock.nowMs());
      }
    };
    ofName(options, begin, name).catch(outcome.reject);
    return outcome.promise;
  };
}

/** The most pairs that the response can have. */
function valuesOfRange({ rangeEnd, countOnly, limit }: RangeRequest): number {
  if (countOnly) return 0;
  return rangeEnd?.length && limit !== 1 ? Number.POSITIVE_INFINITY : 1;
}

/** Other writes return a stored value only once, because they replace or delete it. */
const valuesOfPut = ({ prevKv, ignoreValue }: PutRequest): number => (prevKv && ignoreValue ? 1 : 0);

function valuesOfOp(op: RequestOp): number {
  if (op.type === 'range') return valuesOfRange(op.range);
  if (op.type === 'put') return valuesOfPut(op.put);
  return op.type === 'txn' ? valuesOfTxn(op.txn) : 0;
}

function valuesOfTxn({ success, failure }: TxnRequest): number {
  const sum = (ops: TxnRequest['success']) => ops.reduce((all, op) => all + valuesOfOp(op), 0);
  return Math.max(sum(success), sum(failure));
}
