import { type Clock, FairTurns, networkOf } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions, EtcdApi, RangeRequest, TxnRequest } from '@muster/kv';

const RANGES_OF_CLIENT = 8;
/** Tokens can be invented while authentication is off, and had for a login otherwise, so an address has a limit too. */
const RANGES_OF_ADDRESS = 16;
/** A member checks this many passwords in about a second. */
const LOGINS_OF_ADDRESS = 16;
/** This many pairs of address and user are remembered as having logged in. Longer names are not. */
const KNOWN_MAX = 4096;
const KNOWN_NAME_CHARS_MAX = 256;

type Call<T> = (options: CallOptions) => Promise<T>;

/** Returns a function that runs a call when its name has a free turn. The wait counts against the call's timeout. */
function turnsByName(atOnce: number, clock: Clock) {
  const named = new Map<string, { readonly turns: FairTurns; calls: number }>();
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
 * Limits the ranges and logins that one client has under way at a remote cluster. The cluster sees all clients of a
 * gateway as one, and their responses share a connection, so it cannot be fair to them itself.
 */
export function withUpstreamTurns(api: EtcdApi, clock: Clock): EtcdApi {
  const ofClient = turnsByName(RANGES_OF_CLIENT, clock);
  const ofAddress = turnsByName(RANGES_OF_ADDRESS, clock);
  const inTurn = <T>(options: CallOptions, call: Call<T>): Promise<T> => {
    const network = networkIn(options);
    return ofClient(`${network} ${options.token ?? ''}`, options, (left) => ofAddress(network, left, call));
  };
  return {
    ...api,
    range: (request, options = {}) =>
      isWide(request) ? inTurn(options, (left) => api.range(request, left)) : api.range(request, options),
    txn: (request, options = {}) =>
      hasWide(request) ? inTurn(options, (left) => api.txn(request, left)) : api.txn(request, options),
    authenticate: loginsInTurn(api, clock),
  };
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

const isWide = ({ rangeEnd, countOnly, limit }: RangeRequest): boolean =>
  Boolean(rangeEnd?.length) && !countOnly && limit !== 1;

const hasWide = ({ success, failure }: TxnRequest): boolean =>
  [success, failure].some((ops) =>
    ops.some((op) => (op.type === 'range' ? isWide(op.range) : op.type === 'txn' && hasWide(op.txn))),
  );
