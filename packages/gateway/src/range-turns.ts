import { type Clock, FairTurns } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions, EtcdApi, RangeRequest, TxnRequest } from '@muster/kv';

const RANGES_OF_CLIENT = 8;
/** Tokens can be invented while authentication is off, and had for a login otherwise, so an address has a limit too. */
const RANGES_OF_ADDRESS = 16;

/** Returns a function that lends out the turns of a name. They are forgotten when nobody uses them. */
function turnsByName(atOnce: number) {
  const named = new Map<unknown, { readonly turns: FairTurns; calls: number }>();
  return async <T>(name: unknown, use: (turns: FairTurns) => Promise<T>): Promise<T> => {
    const own = named.get(name) ?? { turns: new FairTurns(atOnce), calls: 0 };
    named.set(name, own);
    own.calls++;
    try {
      return await use(own.turns);
    } finally {
      if (--own.calls === 0) named.delete(name);
    }
  };
}

/**
 * Limits the ranges that one client has under way at a remote cluster. The cluster sees all clients of a gateway as one,
 * and their responses share a connection, so it cannot be fair to them itself. A client is an address with a token.
 */
export function withRangeTurns(api: EtcdApi, clock: Clock): EtcdApi {
  const ofClient = turnsByName(RANGES_OF_CLIENT);
  const ofAddress = turnsByName(RANGES_OF_ADDRESS);
  const inTurn = <T>(options: CallOptions, call: (options: CallOptions) => Promise<T>): Promise<T> => {
    const { caller, token = '', timeoutMs } = options;
    if (caller === undefined) return call(options);
    const deadlineMs = clock.nowMs() + (timeoutMs ?? Number.POSITIVE_INFINITY);
    const giveUp = (): never => {
      throw new KvError(caller.over ? 'CANCELED' : 'DEADLINE');
    };
    const patience = { clock, deadlineMs, giveUp };
    const begin = () => {
      const leftMs = Math.ceil(deadlineMs - clock.nowMs());
      if (caller.over || leftMs <= 0) return giveUp();
      return call(timeoutMs === undefined ? options : { ...options, timeoutMs: leftMs });
    };
    const asAddress = () => ofAddress(caller.address, (turns) => turns.run(caller, begin, patience));
    return ofClient(`${caller.address} ${token}`, (turns) => turns.run(caller, asAddress, patience));
  };
  return {
    ...api,
    range: (request, options = {}) =>
      isWide(request) ? inTurn(options, (left) => api.range(request, left)) : api.range(request, options),
    txn: (request, options = {}) =>
      hasWide(request) ? inTurn(options, (left) => api.txn(request, left)) : api.txn(request, options),
  };
}

const isWide = ({ rangeEnd, countOnly, limit }: RangeRequest): boolean =>
  Boolean(rangeEnd?.length) && !countOnly && limit !== 1;

const hasWide = ({ success, failure }: TxnRequest): boolean =>
  [success, failure].some((ops) =>
    ops.some((op) => (op.type === 'range' ? isWide(op.range) : op.type === 'txn' && hasWide(op.txn))),
  );
