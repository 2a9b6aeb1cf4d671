import { Limiter } from '@muster/admission';
import { binaryString, type Clock, deferred, TextMap } from '@muster/base';
import { KvError } from '@muster/contract';
import { METHODS, type Method } from '@muster/etcd';
import type {
  CallOptions,
  DeleteRangeRequest,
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
/** A member takes heavy writes in the order in which a gateway sends them, and works on at most this many at a time. */
const HEAVY_WRITES_OF_ADDRESS = 16;
const HEAVY_WRITES_AT_MEMBER = 48;
/** From this size on, a member charges a request to the gateway's share of its memory. */
const HEAVY_BYTES = 16 * 1024;
/** So 32 operations make a write heavy, as they do at a member. */
const OPERATION_BYTES = HEAVY_BYTES / 32;
/** Any other call takes one of the gateway's places at a member, and may wait there for the check of its token. */
const CALLS_OF_ADDRESS = 256;
const CALLS_AT_MEMBER = 1024;
/** Streams of watches whose token is not yet known to be valid. They may last, so addresses share no turns for them. */
const NEW_STREAMS_OF_ADDRESS = 64;
/** A transaction that returns more values than this counts as a range. */
const NARROW_VALUES_MAX = 4;
/** Renewals with one token share a stream, whose responses keep their order, so more would delay other addresses. */
const RENEWALS_OF_CLIENT = 16;
/** A renewal cannot be taken off its stream. So it keeps its turn until it is answered, for this long even if its timeout is shorter. */
const ABANDONED_RENEWAL_MS = 10_000;
/** A member checks this many passwords in about a second. */
const LOGINS_OF_ADDRESS = 16;
/** A member still queues a login whose client has given up. So that login keeps its turn for this long. */
const ABANDONED_LOGIN_MS = 1000;
const ABANDONED: ReadonlySet<string> = new Set(['CANCELED', 'DEADLINE', 'TIMEOUT']);
/** This many large keys are remembered, and this many pairs of address and user as having logged in. Longer names are not. */
const KNOWN_MAX = 4096;
const KNOWN_NAME_CHARS_MAX = 256;

type Waiting = { readonly [Name in 'caller' | 'timeoutMs']?: CallOptions[Name] | undefined };
type Call<T, O = CallOptions> = (options: O) => Promise<T>;

/** Returns a function that runs a call when its name has a free turn. The wait counts against the call's timeout. */
export function turnsByName(atOnce: number, clock: Clock) {
  const named = new TextMap<{ readonly turns: Limiter; calls: number }>();
  return async <T, O extends Waiting>(name: string, options: O, call: Call<T, O>): Promise<T> => {
    const { caller, timeoutMs } = options;
    if (caller === undefined) return call(options);
    const giveUp = (): never => {
      throw new KvError(caller.aborted ? 'CANCELED' : 'DEADLINE');
    };
    const begin = (leftMs: number) =>
      call(timeoutMs === undefined ? options : { ...options, timeoutMs: leftMs });
    const own = named.get(name) ?? { turns: new Limiter(atOnce), calls: 0 };
    named.set(name, own);
    own.calls++;
    try {
      return await own.turns.run(caller, begin, { clock, timeoutMs, giveUp });
    } finally {
      if (--own.calls === 0) named.delete(name);
    }
  };
}

export const networkIn = ({ caller }: Waiting): string => caller?.address ?? '';

/**
 * Limits the ranges, renewals and logins that one client has under way at a remote cluster. The cluster sees all clients of a
 * gateway as one, so it cannot be fair to them itself.
 */
export function withUpstreamTurns(api: EtcdApi, clock: Clock): EtcdApi {
  const ofClient = turnsByName(RANGES_OF_CLIENT, clock);
  const ofAddress = turnsByName(RANGES_OF_ADDRESS, clock);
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
    leaseKeepAlive: renewalsInTurn(api, clock),
    leaseLeases: (options = {}) => inTurn(options, (left) => api.leaseLeases(left)),
    leaseTimeToLive: (request, options = {}) =>
      request.keys
        ? inTurn(options, (left) => api.leaseTimeToLive(request, left))
        : api.leaseTimeToLive(request, options),
    authenticate: loginsInTurn(api, clock),
  };
}

/**
 * Returns the turns of one connection to a member, whose queues do not tell a gateway's clients apart. Calls that can
 * have a large response get few. Responses share the connection, and their size is unknown until they have arrived, so only
 * their number can bound the memory that they take and the wait of other calls. A frozen member keeps only its own turns.
 */
export function turnsAtMember(clock: Clock) {
  const ofAddress = turnsByName(READS_OF_ADDRESS, clock);
  const ofAll = turnsByName(READS_AT_MEMBER, clock);
  const ofLarge = turnsByName(LARGE_READS_AT_MEMBER, clock);
  const large = new Set<string>();
  const newStreams = turnsByName(NEW_STREAMS_OF_ADDRESS, clock);
  const heavy = turnsByKind(HEAVY_WRITES_OF_ADDRESS, HEAVY_WRITES_AT_MEMBER, clock);
  const others = turnsByKind(CALLS_OF_ADDRESS, CALLS_AT_MEMBER, clock);
  return async <T, O extends Waiting>(
    method: Method,
    request: unknown,
    options: O,
    call: Call<T, O>,
  ): Promise<T> => {
    const kind = kindOf(method, request);
    if (kind === undefined) {
      // A call for a client that has already left cleans up after it, and would be refused a turn.
      if (method.duration === 'blocking' || options.caller?.aborted) return call(options);
      if (method.path === METHODS.watch.path) return newStreams(networkIn(options), options, call);
      if (weightOf(method, request) >= HEAVY_BYTES) return heavy('write', options, call);
      const isWrite = !method.onlyReads(request) && method.path !== METHODS.authenticate.path;
      return others(isWrite ? 'write' : method.path, options, call);
    }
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

function turnsByKind(ofAddressMax: number, ofAllMax: number, clock: Clock): ReturnType<typeof turnsByName> {
  const ofAddress = turnsByName(ofAddressMax, clock);
  const ofAll = turnsByName(ofAllMax, clock);
  return (kind, options, call) =>
    ofAddress(`${networkIn(options)} ${kind}`, options, (left) => ofAll(kind, left, call));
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

/** The size of a write in bytes, or infinity if it may visit any number of keys. */
function weightOf({ path }: Method, request: unknown): number {
  switch (path) {
    case METHODS.put.path:
      return weightOfPut(request as PutRequest);
    case METHODS.deleteRange.path:
      return weightOfRange(request as DeleteRangeRequest);
    case METHODS.txn.path:
      return weightOfTxn(request as TxnRequest);
    case METHODS.leaseRevoke.path:
      return Number.POSITIVE_INFINITY;
    default:
      return 0;
  }
}

const weightOfPut = ({ key, value, ignoreValue }: PutRequest): number =>
  ignoreValue ? Number.POSITIVE_INFINITY : key.length + (value?.length ?? 0);

const weightOfRange = ({ key, rangeEnd }: DeleteRangeRequest): number =>
  rangeEnd?.length ? Number.POSITIVE_INFINITY : key.length;

function weightOfOp(op: RequestOp): number {
  if (op.type === 'put') return weightOfPut(op.put);
  if (op.type === 'deleteRange') return weightOfRange(op.deleteRange);
  if (op.type === 'range') return weightOfRange(op.range);
  return op.type === 'txn' ? weightOfTxn(op.txn) : 0;
}

function weightOfTxn({ compare, success, failure }: TxnRequest): number {
  let bytes = OPERATION_BYTES * (compare.length + success.length + failure.length);
  for (const each of compare)
    bytes += weightOfRange(each) + (each.operand?.kind === 'value' ? each.operand.bytes.length : 0);
  for (const branch of [success, failure]) for (const op of branch) bytes += weightOfOp(op);
  return bytes;
}

/** A client's timeout ends its own wait with DEADLINE, but not the renewal. A signal ends neither. */
function renewalsInTurn(api: EtcdApi, clock: Clock): EtcdApi['leaseKeepAlive'] {
  const ofClient = turnsByName(RENEWALS_OF_CLIENT, clock);
  const ofAddress = turnsByName(CALLS_OF_ADDRESS, clock);
  return (request, options = {}) => {
    if (options.caller === undefined) return api.leaseKeepAlive(request, options);
    const outcome = deferred<Awaited<ReturnType<EtcdApi['leaseKeepAlive']>>>();
    const renew = async ({ signal: _, ...left }: CallOptions) => {
      const { timeoutMs = Number.POSITIVE_INFINITY } = left;
      if (timeoutMs >= ABANDONED_RENEWAL_MS) return api.leaseKeepAlive(request, left);
      const timer = clock.schedule(timeoutMs, () => outcome.reject(new KvError('DEADLINE')));
      return api
        .leaseKeepAlive(request, { ...left, timeoutMs: ABANDONED_RENEWAL_MS })
        .finally(() => clock.cancel(timer));
    };
    const network = networkIn(options);
    ofClient(`${network} ${options.token ?? ''}`, options, (left) => ofAddress(network, left, renew)).then(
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
function loginsInTurn(api: EtcdApi, clock: Clock): EtcdApi['authenticate'] {
  const ofAddress = turnsByName(LOGINS_OF_ADDRESS, clock);
  const ofName = turnsByName(1, clock);
  const known = new Set<string>();
  return async (request, options = {}) => {
    const network = networkIn(options);
    const pair = request.name.length <= KNOWN_NAME_CHARS_MAX ? `${network} ${request.name}` : undefined;
    const isKnown = () => pair !== undefined && known.has(pair);
    const logIn = async (left: CallOptions) => {
      const result = await api.authenticate(request, left);
      if (pair !== undefined) remember(known, pair);
      return result;
    };
    if (isKnown()) return logIn(options);
    const outcome = deferred<Awaited<ReturnType<typeof logIn>>>();
    const begin = async (left: CallOptions) => {
      // Services that start together wait only for the first of their logins.
      if (isKnown()) return void logIn(left).then(outcome.resolve, outcome.reject);
      const endMs = clock.nowMs() + ABANDONED_LOGIN_MS;
      try {
        outcome.resolve(await ofAddress(network, left, logIn));
      } catch (error) {
        outcome.reject(error);
        if (ABANDONED.has(KvError.from(error).code) && clock.nowMs() < endMs)
          await new Promise<void>((resolve) => void clock.schedule(endMs - clock.nowMs(), resolve));
      }
    };
    ofName(pair ?? network, options, begin).catch(outcome.reject);
    return outcome.promise;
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
