/** Operations of a history as calls of the store's own interface. */
import { utf8, utf8Text } from '@muster/base';
import type {
  CoreApi,
  EtcdCallOptions,
  KeyValue,
  RequestOp,
  ResponseOp,
  Compare as WireCompare,
} from '@muster/kv';
import type { Action, Answer, Compare, Operation, Seen } from './history.ts';

export type Call = Pick<Operation, 'compare' | 'success' | 'failure' | 'serializable'>;

/** The one action of a call without conditions. */
export function plain({ compare = [], success, failure = [] }: Call): Action | undefined {
  return compare.length === 0 && failure.length === 0 && success.length === 1 ? success[0] : undefined;
}

/** One action without conditions is asked as such, everything else as a transaction. */
export async function ask(api: CoreApi, call: Call, options?: EtcdCallOptions): Promise<Answer> {
  const action = plain(call);
  if (!action) return txn(api, call, options);
  const key = utf8(action.key);
  if (action.type === 'get') {
    const { header, kvs } = await api.range({ key, serializable: call.serializable === true }, options);
    return { revision: header.revision as number, results: [{ type: 'get', seen: seenIn(kvs) }] };
  }
  if (action.type === 'put') {
    const { header } = await api.put({ key, value: utf8(action.value) }, options);
    return { revision: header.revision as number, results: [{ type: 'put' }] };
  }
  const { header, deleted } = await api.deleteRange({ key }, options);
  return { revision: header.revision as number, results: [{ type: 'delete', deleted }] };
}

async function txn(
  api: CoreApi,
  { compare = [], success, failure = [] }: Call,
  options?: EtcdCallOptions,
): Promise<Answer> {
  const request = {
    compare: compare.map(compareOf),
    success: success.map(opOf),
    failure: failure.map(opOf),
  };
  const { header, succeeded, responses } = await api.txn(request, options);
  return { revision: header.revision as number, succeeded, results: responses.map(resultOf) };
}

export function compareOf({ key, target, result, operand }: Compare): WireCompare {
  const about = { key: utf8(key), target, result };
  if (target === 'value') return { ...about, operand: { kind: 'value', bytes: utf8(String(operand)) } };
  if (target === 'lease') return { ...about, operand: { kind: 'lease', id: BigInt(operand) } };
  return { ...about, operand: { kind: target, number: Number(operand) } };
}

function opOf(action: Action): RequestOp {
  const key = utf8(action.key);
  if (action.type === 'get') return { type: 'range', range: { key } };
  if (action.type === 'put') return { type: 'put', put: { key, value: utf8(action.value) } };
  return { type: 'deleteRange', deleteRange: { key } };
}

function resultOf(response: ResponseOp): Answer['results'][number] {
  if (response.type === 'range') return { type: 'get', seen: seenIn(response.range.kvs) };
  if (response.type === 'deleteRange') return { type: 'delete', deleted: response.deleteRange.deleted };
  return { type: 'put' };
}

export function seenIn([kv]: readonly KeyValue[]): Seen {
  if (!kv) return undefined;
  const { modRevision, createRevision, version } = kv;
  return { value: utf8Text(kv.value), modRevision, createRevision, version };
}
