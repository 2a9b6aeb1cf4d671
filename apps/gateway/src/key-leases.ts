/**
 * `EtcdApi` promises the lease of each key in a range with `keysOnly`. Since 3.7, etcd answers such a range from its index, which has
 * no leases, unless the range is sorted by value. This module gets the leases from such an etcd.
 */
import { binaryString, compareBytes, EMPTY_BYTES, keyAfter } from '@muster/base';
import { KvError } from '@muster/contract';
import type {
  EtcdApi,
  EtcdCallOptions,
  EtcdTxnResult,
  KeyValue,
  RangeRequest,
  RangeResult,
  RequestOp,
  ResponseOp,
  TxnRequest,
} from '@muster/kv';

const BY_VALUE = { sortTarget: 'value', sortOrder: 'ascend' } as const;

/** `omitsLeases` says whether the cluster may be such an etcd. */
export function withKeyLeases(api: EtcdApi, omitsLeases: () => boolean): EtcdApi {
  return {
    ...api,
    range: (request, options) =>
      lacksLeases(request) && omitsLeases() ? readKeys(api, request, options) : api.range(request, options),
    async txn(request, options) {
      if (!omitsLeases()) return api.txn(request, options);
      return dropTxnValues(request, await api.txn(askTxnForLeases(request), options));
    },
  };
}

const lacksLeases = ({ keysOnly, countOnly, sortTarget }: RangeRequest): boolean =>
  keysOnly === true && !countOnly && sortTarget !== 'value';

/** Returns one request that gets the leases. The order of several keys matters, so their values have to come along. */
function askForLeases(request: RangeRequest): RangeRequest {
  return request.rangeEnd?.length ? { ...request, keysOnly: false } : { ...request, ...BY_VALUE };
}

function dropValues<T extends RangeResult>(result: T): T {
  return { ...result, kvs: result.kvs.map((kv) => ({ ...kv, value: EMPTY_BYTES })) };
}

/** Reads the keys, and then the leases in just their part of the range, so that no value travels. */
async function readKeys(api: EtcdApi, request: RangeRequest, options: EtcdCallOptions | undefined) {
  if (!request.rangeEnd?.length) return api.range(askForLeases(request), options);
  const result = await api.range(request, options);
  if (result.kvs.length === 0) return result;

  const revision = Math.max(0, request.revision ?? 0) || (result.header.revision ?? 0);
  try {
    const { kvs } = await api.range(
      { ...request, ...findSpan(result.kvs), ...BY_VALUE, revision, limit: 0 },
      options,
    );
    const byKey = new Map(kvs.map((kv) => [binaryString(kv.key), kv]));
    return { ...result, kvs: result.kvs.map((kv) => byKey.get(binaryString(kv.key)) ?? kv) };
  } catch (error) {
    // A compaction has come between the two reads, or the second has gone to a member that lags.
    if (!['COMPACTED', 'FUTURE_REVISION'].includes(KvError.from(error).code)) throw error;
    return dropValues(await api.range(askForLeases(request), options));
  }
}

function findSpan(kvs: readonly KeyValue[]): Pick<RangeRequest, 'key' | 'rangeEnd'> {
  const keys = kvs.map(({ key }) => key).sort(compareBytes);
  return { key: keys[0] as Uint8Array, rangeEnd: keyAfter(keys.at(-1) as Uint8Array) };
}

/** A transaction sees states that no second read can see. */
function askTxnForLeases(txn: TxnRequest): TxnRequest {
  const ask = (op: RequestOp): RequestOp => {
    if (op.type === 'txn') return { ...op, txn: askTxnForLeases(op.txn) };
    return op.type === 'range' && lacksLeases(op.range) ? { ...op, range: askForLeases(op.range) } : op;
  };
  return { ...txn, success: txn.success.map(ask), failure: txn.failure.map(ask) };
}

function dropTxnValues<T extends EtcdTxnResult>(txn: TxnRequest, result: T): T {
  const ops = result.succeeded ? txn.success : txn.failure;
  const drop = (response: ResponseOp, at: number): ResponseOp => {
    const op = ops[at];
    if (response.type === 'txn' && op?.type === 'txn')
      return { ...response, txn: dropTxnValues(op.txn, response.txn) };
    const isKeysOnly = response.type === 'range' && op?.type === 'range' && op.range.keysOnly;
    return isKeysOnly ? { ...response, range: dropValues(response.range) } : response;
  };
  return { ...result, responses: result.responses.map(drop) };
}
