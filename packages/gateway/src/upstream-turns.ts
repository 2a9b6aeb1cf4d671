import { binaryString, type Clock, FairTurns, networkOf, TextMap } from '@muster/base';
import { KvError } from '@muster/contract';
import { METHODS, type Method } from '@muster/etcd';
import type {
  CallOptions,
  EtcdApi,
  PutRequest,
  RangeRequest,
  RangeResult,
  RequestOp,
  TxnRequest,
} from '@muster/kv';

const RANGES_OF_CLIENT = 8;
/** Tokens can be invented while authentication is off, and had for a login otherwise, so an address has a limit too. */
const RANGES_OF_ADDRESS = 16;
/** Any read may return a value of megabytes. This many still keep a gateway busy if the cluster is near. */
const READS_OF_ADDRESS = 32;
/** This many calls of one kind are under way at a member for all addresses together. No one address can have all. */
const READS_AT_MEMBER = 48;
/** Reads of a key whose value had this size last time have fewer turns, and leave the others to small reads. */
const LARGE_BYTES = 128 * 1024;
const LARGE_READS_AT_MEMBER = 8;
/** A transaction that returns more values than this counts as a range. */
const NARROW_VALUES_MAX = 4;
/** Renewals with one token share a stream, which a member answers one by one, so more would only delay other addresses. */
const RENEWALS_OF_CLIENT = 16;
/** A member checks this many passwords in about a second. */
const LOGINS_OF_ADDRESS = 16;
/** This many large keys are remembered, and this many pairs of address and user as having logged in. Longer names are not. */
const KNOWN_MAX = 4096;
const KNOWN_NAME_CHARS_MAX = 256;

type Waiting = { readonly [Name in 'caller' | 'timeoutMs']?: CallOptions[Name] | undefined };
type Call<T, O = CallOptions> = (options: O) => Promise<T>;

/** Returns a function that runs a call when its name has a free turn. The wait counts against the call's timeout. */
export function turnsByName(atOnce: number, clock: Clock) {
  const named = new TextMap<{ readonly turns: FairTurns; calls: number }>();
  return async <T, O extends Waiting>(name: string, options: O, call: Call<T, O>): Promise<T> => {
    const { caller, timeoutMs } = options;
    if (caller === undefined) return call(options);
    const giveUp = (): never => {
      throw new KvError(caller.over ? 'CANCELED' : 'DEADLINE');
    };
    const begin = (leftMs: number) =>
      call(timeoutMs === undefined ? options : { ...options, timeoutMs: leftMs });
    const own = named.get(name) ?? { turns: new FairTurns(atOnce), calls: 0 };
    named.set(name, own);
    own.calls++;
    try {
      return await own.turns.run(caller, begin, { clock, timeoutMs, giveUp });
    } finally {
      if (--own.calls === 0) named.delete(name);
    }
  };
}

export const networkIn = ({ caller }: Waiting): string => networkOf(caller?.address ?? '');

/**
 * Limits the ranges, renewals and logins that one client has under way at a remote cluster. The cluster sees all clients of a
 * gateway as one, so it cannot be fair to them itself.
 */
export function withUpstreamTurns(api: EtcdApi, clock: Clock): EtcdApi {
  const ofClient = turnsByName(RANGES_OF_CLIENT, clock);
  const ofAddress = turnsByName(RANGES_OF_ADDRESS, clock);
  const renewals = turnsByName(RENEWALS_OF_CLIENT, clock);
  const inTurn = <T>(options: CallOptions, call: Call<T>): Promise<T> => {
    const network = networkIn(options);
    return ofClient(`${network} ${options.token ?? ''}`, options, (left) => ofAddress(network, left, call));
  };
  const read = <T>(values: number, options: CallOptions, call: Call<T>): Promise<T> =>
    values > NARROW_VALUES_MAX ? inTurn(options, call) : call(options);
  return {
    ...api,
    range: (request, options = {}) =>
      read(valuesOfRange(request), options, (left) => api.range(request, left)),
    txn: (request, options = {}) => read(valuesOfTxn(request), options, (left) => api.txn(request, left)),
    leaseKeepAlive: (request, options = {}) =>
      renewals(`${networkIn(options)} ${options.token ?? ''}`, options, (left) =>
        api.leaseKeepAlive(request, left),
      ),
    leaseLeases: (options = {}) => inTurn(options, (left) => api.leaseLeases(left)),
    leaseTimeToLive: (request, options = {}) =>
      request.keys
        ? inTurn(options, (left) => api.leaseTimeToLive(request, left))
        : api.leaseTimeToLive(request, options),
    authenticate: loginsInTurn(api, clock),
  };
}

/**
 * Returns the turns of one connection to a member, for calls that can have a large response. Responses share the
 * connection, and their size is unknown until they have arrived, so only their number can bound the memory that they take
 * and the wait of other calls. A frozen member keeps only its own turns.
 */
export function turnsAtMember(clock: Clock) {
  const ofAddress = turnsByName(READS_OF_ADDRESS, clock);
  const ofAll = turnsByName(READS_AT_MEMBER, clock);
  const ofLarge = turnsByName(LARGE_READS_AT_MEMBER, clock);
  const large = new Set<string>();
  return async <T, O extends Waiting>(
    method: Method,
    request: unknown,
    options: O,
    call: Call<T, O>,
  ): Promise<T> => {
    const kind = kindOf(method, request);
    if (kind === undefined) return call(options);
    const key = keyOf(method, request);
    const read = async (left: O): Promise<T> => {
      const response = await call(left);
      if (key === undefined) return response;
      if (((response as RangeResult).kvs[0]?.value.length ?? 0) >= LARGE_BYTES) remember(large, key);
      else large.delete(key);
      return response;
    };
    // The size is looked up when the turn comes, because a flood has arrived before its first response.
    const begin = async (left: O) => ({
      result: key !== undefined && large.has(key) ? ofLarge(kind, left, read) : await read(left),
    });
    return (await ofAddress(`${networkIn(options)} ${kind}`, options, (left) => ofAll(kind, left, begin)))
      .result;
  };
}

/** Each kind has its own turns, because some go on while others wait for a leader, a slow write or a long range. */
function kindOf(method: Method, request: unknown): string | undefined {
  const values = valuesOf(method, request);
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
function keyOf({ path }: Method, request: unknown): string | undefined {
  if (path !== METHODS.range.path) return undefined;
  const { key, rangeEnd, keysOnly } = request as RangeRequest;
  return rangeEnd?.length || keysOnly || key.length > KNOWN_NAME_CHARS_MAX ? undefined : binaryString(key);
}

function valuesOf({ path }: Method, request: unknown): number {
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

/** A user who has logged in from an address before does not wait here, because members protect such logins themselves. */
function loginsInTurn(api: EtcdApi, clock: Clock): EtcdApi['authenticate'] {
  const ofAddress = turnsByName(LOGINS_OF_ADDRESS, clock);
  const known = new Set<string>();
  return async (request, options = {}) => {
    const network = networkIn(options);
    const pair = request.name.length <= KNOWN_NAME_CHARS_MAX ? `${network} ${request.name}` : undefined;
    const logIn = (left: CallOptions) => api.authenticate(request, left);
    const result = await (pair !== undefined && known.has(pair)
      ? logIn(options)
      : ofAddress(network, options, logIn));
    if (pair !== undefined) remember(known, pair);
    return result;
  };
}

function remember(known: Set<string>, name: string): void {
  known.delete(name);
  known.add(name);
  const [oldest] = known;
  if (known.size > KNOWN_MAX) known.delete(oldest as string);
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
