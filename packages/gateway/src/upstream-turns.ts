import { type Clock, FairTurns, networkOf, TextMap } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions, EtcdApi, RangeRequest, TxnRequest } from '@muster/kv';

const RANGES_OF_CLIENT = 8;
/** Tokens can be invented while authentication is off, and had for a login otherwise, so an address has a limit too. */
const RANGES_OF_ADDRESS = 16;
/** Any read may return a value of megabytes. This many still keep a gateway busy if the cluster is near. */
const KEY_READS_OF_ADDRESS = 32;
/** Such a read gives up its turn after this long, so that those at a frozen member do not stop the others. */
const KEY_TURN_MS = 250;
/** A transaction that returns more values than this counts as a range. */
const NARROW_VALUES_MAX = 4;
/** A member checks this many passwords in about a second. */
const LOGINS_OF_ADDRESS = 16;
/** This many pairs of address and user are remembered as having logged in. Longer names are not. */
const KNOWN_MAX = 4096;
const KNOWN_NAME_CHARS_MAX = 256;

type Call<T> = (options: CallOptions) => Promise<T>;

/** Returns a function that runs a call when its name has a free turn. The wait counts against the call's timeout. */
function turnsByName(atOnce: number, clock: Clock) {
  const named = new TextMap<{ readonly turns: FairTurns; calls: number }>();
  return async <T>(name: string, options: CallOptions, call: Call<T>): Promise<T> => {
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

const networkIn = ({ caller }: CallOptions): string => networkOf(caller?.address ?? '');

/**
 * Limits the reads and logins that one client has under way at a remote cluster. The cluster sees all clients of a
 * gateway as one, and their responses share a connection, so it cannot be fair to them itself.
 */
export function withUpstreamTurns(api: EtcdApi, clock: Clock): EtcdApi {
  const ofClient = turnsByName(RANGES_OF_CLIENT, clock);
  const ofAddress = turnsByName(RANGES_OF_ADDRESS, clock);
  const inTurn = <T>(options: CallOptions, call: Call<T>): Promise<T> => {
    const network = networkIn(options);
    return ofClient(`${network} ${options.token ?? ''}`, options, (left) => ofAddress(network, left, call));
  };
  const ofKeys = turnsByName(KEY_READS_OF_ADDRESS, clock);
  /** Each kind has its own turns, because some go on while others wait for a leader or a slow write. */
  const read = <T>(values: number, kind: string, options: CallOptions, call: Call<T>): Promise<T> => {
    if (values === 0) return call(options);
    if (values > NARROW_VALUES_MAX) return inTurn(options, call);
    const briefly = (left: CallOptions) => awaitAtMost(call(left), KEY_TURN_MS, clock);
    return ofKeys(`${networkIn(options)} ${kind}`, options, briefly).then(({ result }) => result);
  };
  return {
    ...api,
    range: (request, options = {}) =>
      read(valuesOfRange(request), request.serializable ? 'local' : 'linearizable', options, (left) =>
        api.range(request, left),
      ),
    txn: (request, options = {}) =>
      read(valuesOfTxn(request), 'txn', options, (left) => api.txn(request, left)),
    leaseLeases: (options = {}) => inTurn(options, (left) => api.leaseLeases(left)),
    leaseTimeToLive: (request, options = {}) =>
      request.keys
        ? inTurn(options, (left) => api.leaseTimeToLive(request, left))
        : api.leaseTimeToLive(request, options),
    authenticate: loginsInTurn(api, clock),
  };
}

/** Resolves when `result` has settled or `ms` have passed. */
function awaitAtMost<T>(result: Promise<T>, ms: number, clock: Clock): Promise<{ result: Promise<T> }> {
  return new Promise((resolve) => {
    const end = (): void => {
      clock.cancel(timer);
      resolve({ result });
    };
    const timer = clock.schedule(ms, end);
    result.then(end, end);
  });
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
    if (pair !== undefined) {
      known.delete(pair);
      known.add(pair);
    }
    const [oldest] = known;
    if (known.size > KNOWN_MAX) known.delete(oldest as string);
    return result;
  };
}

/** The most pairs that the response can have. */
function valuesOfRange({ rangeEnd, countOnly, limit }: RangeRequest): number {
  if (countOnly) return 0;
  return rangeEnd?.length && limit !== 1 ? Number.POSITIVE_INFINITY : 1;
}

function valuesOfTxn({ success, failure }: TxnRequest): number {
  const sum = (ops: TxnRequest['success']) =>
    ops.reduce(
      (all, op) =>
        all + (op.type === 'range' ? valuesOfRange(op.range) : op.type === 'txn' ? valuesOfTxn(op.txn) : 0),
      0,
    );
  return Math.max(sum(success), sum(failure));
}
