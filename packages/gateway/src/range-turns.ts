import { type Clock, FairTurns } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions, EtcdApi, RangeRequest, TxnRequest } from '@muster/kv';

const RANGES_AT_ONCE = 8;

/**
 * Limits the ranges that one client has under way at a remote cluster. The cluster sees all clients of a gateway as one,
 * and their responses share a connection, so it cannot be fair to them itself. A client is an address with a token.
 */
export function withRangeTurns(api: EtcdApi, clock: Clock): EtcdApi {
  const clients = new Map<string, { readonly turns: FairTurns; calls: number }>();
  const inTurn = async <T>(options: CallOptions, call: (options: CallOptions) => Promise<T>): Promise<T> => {
    const { caller, token = '', timeoutMs } = options;
    if (caller === undefined) return call(options);
    const name = `${caller.address} ${token}`;
    const client = clients.get(name) ?? { turns: new FairTurns(RANGES_AT_ONCE), calls: 0 };
    clients.set(name, client);
    client.calls++;
    const askedMs = clock.nowMs();
    try {
      return await client.turns.run(caller, () => {
        if (caller.over) throw new KvError('CANCELED');
        if (timeoutMs === undefined) return call(options);
        const leftMs = Math.ceil(timeoutMs - (clock.nowMs() - askedMs));
        if (leftMs <= 0) throw new KvError('DEADLINE');
        return call({ ...options, timeoutMs: leftMs });
      });
    } finally {
      if (--client.calls === 0) clients.delete(name);
    }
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
