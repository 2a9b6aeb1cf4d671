/** `/v1/txn` and `/v1/batch`. */
import { type Steps, utf8 } from '@muster/base';
import {
  type BatchResultResource,
  leaseIdFromHex,
  type TxnCompareResource,
  type TxnOpResource,
  type TxnOpResultResource,
  type TxnRequestResource,
  type TxnResultResource,
} from '@muster/contract';
import { ITEM_BYTES, txnBytes } from '@muster/etcd';
import type { Compare, EtcdTxnResult, KeyValue, RequestOp, ResponseOp, TxnRequest } from '@muster/kv';
import { coversRegistry } from '@muster/services';
import { badRequest } from '../../http/problem-details.ts';
import type { Reply } from '../../http/reply.ts';
import { getRevision, type V1Context } from '../context/context.ts';
import type { JsonMembers } from '../json/json-text.ts';
import { toEntry, type ValueEncoding } from '../json/kv-entries.ts';
import { namedLease, toKeySpan, valueBytes } from '../params/keys.ts';
import { storeHeaders } from '../responses/json-response.ts';
import { lazy, lazyMap, streamedJson } from '../responses/streamed-json.ts';
import type { V1Request } from '../routing/router.ts';
import { ifExists } from './kv.ts';

const TXN_DEPTH_MAX = 16;

export async function txn(context: V1Context, request: V1Request<'txn'>): Promise<Reply> {
  const { body, asked } = await request.convertedJson(function* (body, texts) {
    return { body, asked: yield* toTxn(body, { pointer: '', depth: 1, texts }) };
  });
  const result = await context.api.txn(asked, request.call);
  const resource = toTxnResult(result, request.query.encoding ?? 'auto', body);
  const headers = storeHeaders(context, result.header);
  return streamedJson(context, request.hono, resource, txnBytes(result), headers);
}

export async function batch(context: V1Context, request: V1Request<'batch'>): Promise<Reply> {
  const { ops, success } = await request.convertedJson(function* ({ ops }, texts) {
    return { ops, success: yield* toOps(ops, { pointer: '/ops', depth: 1, texts }) };
  });
  const result = await context.api.txn({ compare: [], success, failure: [] }, request.call);
  const encoding = request.query.encoding ?? 'auto';
  const body: BatchResultResource = {
    revision: getRevision(result.header),
    results: result.responses.map((response, i) => toOpResult(response, encoding, ops[i], result.revision)),
  };
  const headers = storeHeaders(context, result.header);
  return streamedJson(context, request.hono, body, txnBytes(result), headers);
}

/** A position in the request body. */
type BodyPosition = { readonly pointer: string; readonly depth: number; readonly texts: JsonMembers };

function* toTxn(request: TxnRequestResource, position: BodyPosition): Steps<TxnRequest> {
  const { pointer, depth } = position;
  const at = (steps: string): BodyPosition => ({ ...position, pointer: `${pointer}${steps}` });
  if (depth > TXN_DEPTH_MAX) {
    throw badRequest(`body ${pointer}: at most ${TXN_DEPTH_MAX} levels of nested txns expected`);
  }
  return {
    compare: (request.if ?? []).map((compare) => toCompare(compare)),
    success: yield* toOps(request.then ?? [], at('/then')),
    failure: yield* toOps(request.else ?? [], at('/else')),
  };
}

function* toOps(ops: readonly TxnOpResource[], list: BodyPosition): Steps<RequestOp[]> {
  const converted: RequestOp[] = [];
  for (const [i, op] of ops.entries()) {
    const position = { ...list, pointer: `${list.pointer}/${i}` };
    if (op.txn === undefined) converted.push(toOp(op, position));
    else {
      const within = { ...position, pointer: `${position.pointer}/txn`, depth: position.depth + 1 };
      converted.push({ type: 'txn', txn: yield* toTxn(op.txn as TxnRequestResource, within) });
    }
    yield ITEM_BYTES;
  }
  return converted;
}

const RESULTS = { '=': 'equal', '!=': 'notEqual', '<': 'less', '>': 'greater' } as const;

function toCompare(compare: TxnCompareResource): Compare {
  const span = toKeySpan(compare);
  const result = RESULTS[compare.op ?? '='];
  const number = (kind: 'mod' | 'create' | 'version', value: number): Compare => ({
    ...span,
    result,
    target: kind,
    operand: { kind, number: value },
  });
  if (compare.modRevision !== undefined) return number('mod', compare.modRevision);
  if (compare.createRevision !== undefined) return number('create', compare.createRevision);
  if (compare.version !== undefined) return number('version', compare.version);
  if (compare.lease !== undefined) {
    const id = leaseIdFromHex(compare.lease) as bigint;
    return { ...span, result, target: 'lease', operand: { kind: 'lease', id } };
  }
  if (compare.exists !== undefined)
    return { ...span, ...ifExists(span.key, compare.exists === (result !== 'notEqual')) };
  const bytes = valueBytes(compare) as Uint8Array;
  return { ...span, result, target: 'value', operand: { kind: 'value', bytes } };
}

function toOp(op: TxnOpResource, position: BodyPosition): RequestOp {
  if (op.put) {
    const { lease, keepLease, prev } = op.put;
    const put = {
      ...toKeySpan(op.put),
      value: valueBytes(op.put) ?? utf8(position.texts.at(`${position.pointer}/put/json`)),
      ...(lease === undefined ? {} : { lease: namedLease(lease, `body ${position.pointer}/put/lease`) }),
      ...(keepLease ? { ignoreLease: true } : {}),
      ...(prev ? { prevKv: true } : {}),
    };
    return { type: 'put', put };
  }
  if (op.get) {
    const { limit, keysOnly, countOnly } = op.get;
    if (countOnly && (limit !== undefined || keysOnly)) {
      throw badRequest(`body ${position.pointer}/get: countOnly cannot be used with limit or keysOnly`);
    }
    const range = {
      ...toKeySpan(op.get),
      ...(limit === undefined ? {} : { limit }),
      ...(keysOnly ? { keysOnly } : {}),
      ...(countOnly ? { countOnly } : {}),
    };
    return { type: 'range', range };
  }
  const doomed = op.delete as NonNullable<TxnOpResource['delete']>;
  const deleteRange = { ...toKeySpan(doomed), ...(doomed.prev ? { prevKv: true } : {}) };
  if (coversRegistry(deleteRange)) {
    const remedy = 'give a longer prefix, or use DELETE /v1/kv with all=true';
    throw badRequest(`body ${position.pointer}/delete: this would delete the whole registry: ${remedy}`);
  }
  return { type: 'deleteRange', deleteRange };
}

function toTxnResult(
  result: EtcdTxnResult,
  encoding: ValueEncoding,
  request: TxnRequestResource | undefined,
  // The store, like etcd, gives a nested transaction no revision.
  revision = result.revision,
): TxnResultResource {
  const ops = result.succeeded ? request?.then : request?.else;
  return {
    succeeded: result.succeeded,
    revision,
    results: result.responses.map((response, i) => toOpResult(response, encoding, ops?.[i], revision)),
  };
}

const previous = (kv: KeyValue, encoding: ValueEncoding) => lazy(() => toEntry(kv, encoding));

function toOpResult(
  response: ResponseOp,
  encoding: ValueEncoding,
  op: TxnOpResource | undefined,
  revision: number,
): TxnOpResultResource {
  switch (response.type) {
    case 'put':
      return { put: response.put.prevKv ? { prev: previous(response.put.prevKv, encoding) } : {} };
    case 'range': {
      const { count, kvs, more } = response.range;
      const items = lazyMap(kvs, (kv) => toEntry(kv, encoding, op?.get?.keysOnly === true));
      return { get: { count, items, ...(more ? { more } : {}) } };
    }
    case 'deleteRange': {
      const { deleted, prevKvs } = response.deleteRange;
      const prev = lazyMap(prevKvs, (kv) => toEntry(kv, encoding));
      return { delete: { deleted, ...(prevKvs.length > 0 && { prev }) } };
    }
    case 'txn':
      return { txn: toTxnResult(response.txn, encoding, op?.txn, revision) };
  }
}
