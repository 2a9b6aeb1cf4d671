/**
 * Turns a JSON value into the fields of a message and, for the frequent calls, those fields into the API's request. The
 * rules and error texts are those of etcd 3.4 and 3.5.
 */

import { EMPTY_BYTES, runSteps, type Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  WatchRequest,
} from '@muster/kv';
import * as rpc from '../gen/rpc_pb.js';
import {
  COMPARE_RESULTS,
  COMPARE_TARGETS,
  decodeFilters,
  SORT_ORDERS,
  SORT_TARGETS,
} from '../messages/enums.ts';
import {
  type EnumLayout,
  type FieldType,
  getLayout,
  type MessageField,
  type MessageLayout,
  nearestSafe,
} from '../messages/field-layout.ts';
import { ITEM_STEP_BYTES, ItemCount } from '../messages/incremental-decoding.ts';
import { invalidArgument } from '../messages/status.ts';
import type { WatchStreamRequest } from '../protobuf/watch.ts';
import { decodeBase64 } from './base64.ts';
import { parseWhole } from './parse.ts';
import { TOO_DEEP } from './scanner.ts';
import { type JsonValue, RawNumber } from './values.ts';

/** Returns the name that Go's error messages use for a value's type. */
function describeKind(value: JsonValue): string {
  if (value === null) return 'null';
  if (typeof value === 'boolean') return 'bool';
  if (typeof value === 'number' || value instanceof RawNumber) return 'number';
  if (typeof value === 'string') return 'string';
  return Array.isArray(value) ? 'array' : 'object';
}

// ---- From a JSON value to the fields of a message ----

/** Fields by their camel-case names. Those that the request left out are absent. */
type Decoded = { [camel: string]: unknown };

/** Limits nested transactions. A real request reaches etcd's limit on operations long before this one. */
const MAX_MESSAGE_DEPTH = 1000;

/** Throws INVALID_ARGUMENT with Go's error text. `undefined` and null count as an empty message. */
export function decodeMessage(layout: MessageLayout, value: JsonValue | undefined, depth = 0): Decoded {
  const out: Decoded = {};
  if (value === undefined || value === null) return out;
  const object = asMessage(value, depth);
  for (const field of layout) {
    const raw = findMember(object, field);
    if (raw === undefined) continue;
    out[field.camel] = field.repeated
      ? asList(raw).map((item) => decodeField(field.type, asItem(field, item), depth))
      : decodeField(field.type, raw, depth);
  }
  return out;
}

type JsonObject = { readonly [name: string]: JsonValue };

function asMessage(value: JsonValue, depth: number): JsonObject {
  if (depth > MAX_MESSAGE_DEPTH) throw invalidArgument(TOO_DEEP);
  if (typeof value !== 'object' || Array.isArray(value) || value instanceof RawNumber) {
    throw cannot(value, 'map[string]json.RawMessage');
  }
  return value as JsonObject;
}

/** A member that is null counts as absent. */
function findMember(object: JsonObject, { camel, name }: MessageField): JsonValue | undefined {
  const raw = object[camel];
  return (raw === undefined && camel !== name ? object[name] : raw) ?? undefined;
}

function asList(value: JsonValue): readonly JsonValue[] {
  if (!Array.isArray(value)) throw cannot(value, '[]json.RawMessage');
  return value;
}

function asItem({ name, type }: MessageField, item: JsonValue): JsonValue {
  // Muster words this error itself, because etcd sends none here.
  if (item === null && type.kind === 'message') {
    throw invalidArgument(`proto: repeated field ${name} has nil element`);
  }
  return item;
}

function decodeField(type: FieldType, value: JsonValue, depth: number): unknown {
  switch (type.kind) {
    case 'bytes':
      return typeof value === 'string' ? decodeBase64(value) : decodeByteList(value);
    case 'string':
      if (typeof value !== 'string') throw cannot(value, 'string');
      return value;
    case 'bool':
      if (typeof value !== 'boolean') throw cannot(value, 'bool');
      return value;
    case 'count':
      return typeof value === 'number' ? value : nearestSafe(decodeInteger(value, INT64));
    case 'uint32':
      return Number(decodeInteger(value, UINT32));
    case 'int64':
      return decodeInteger(value, INT64);
    case 'uint64':
      return decodeInteger(value, UINT64);
    case 'enum':
      return decodeEnum(type.enum, value);
    case 'message':
      return decodeMessage(type.layout, value, depth + 1);
  }
}

/** Go reads an array of small numbers as bytes too. */
function decodeByteList(value: JsonValue): Uint8Array {
  if (!Array.isArray(value)) throw cannot(value, '[]uint8');
  return Uint8Array.from(value, (item: JsonValue) => Number(decodePlainInteger(item, UINT8)));
}

type IntegerType = { readonly type: string; readonly min: bigint; readonly max: bigint };
const INT64: IntegerType = { type: 'int64', min: -(2n ** 63n), max: 2n ** 63n - 1n };
const UINT64: IntegerType = { type: 'uint64', min: 0n, max: 2n ** 64n - 1n };
const UINT32: IntegerType = { type: 'uint32', min: 0n, max: 2n ** 32n - 1n };
const UINT8: IntegerType = { type: 'uint8', min: 0n, max: 255n };

const INTEGER = /^-?(?:0|[1-9]\d*)$/;
/** Lua and others write whole numbers like this; etcd takes them since 3.6. */
const WHOLE = /^-?\d{1,16}(?:\.\d{1,16})?(?:[eE][+-]?\d{1,2})?$/;

/** Accepts a number, or a string that holds one. Go parses the string's content as JSON again. */
function decodeInteger(value: JsonValue, integer: IntegerType): bigint {
  if (typeof value !== 'string') return decodePlainInteger(value, integer);
  if (INTEGER.test(value)) return inRange(value, integer);
  // Go parses the string as it appeared in the request, including its escapes.
  return decodePlainInteger(parseWhole(JSON.stringify(value).slice(1, -1)), integer);
}

function decodePlainInteger(value: JsonValue, integer: IntegerType): bigint {
  if (value === null) return 0n;
  if (typeof value === 'number') return inRange(String(value), integer);
  if (value instanceof RawNumber) return inRange(value.source, integer);
  throw cannot(value, integer.type);
}

function wholeNumber(source: string): bigint | undefined {
  // No 64-bit number has more than 20 characters, so longer text is not converted.
  if (INTEGER.test(source)) return source.length <= 20 ? BigInt(source) : undefined;
  const number = WHOLE.test(source) ? Number(source) : undefined;
  return Number.isSafeInteger(number) ? BigInt(number as number) : undefined;
}

function inRange(source: string, integer: IntegerType): bigint {
  const number = wholeNumber(source);
  if (number === undefined || number < integer.min || number > integer.max) {
    throw invalidArgument(`json: cannot unmarshal number ${source} into Go value of type ${integer.type}`);
  }
  return number;
}

function decodeEnum({ goType, protoNames }: EnumLayout, value: JsonValue): number {
  if (typeof value === 'string') {
    const number = protoNames.indexOf(value);
    if (number >= 0) return number;
    throw invalidArgument(`unknown value ${JSON.stringify(value)} for enum ${goType}`);
  }
  const int32 = { type: goType, min: -(2n ** 31n), max: 2n ** 31n - 1n };
  return Number(decodePlainInteger(value, int32));
}

function cannot(value: JsonValue, type: string): Error {
  return invalidArgument(`json: cannot unmarshal ${describeKind(value)} into Go value of type ${type}`);
}

// ---- From fields to the requests of the frequent calls ----

const RANGE = getLayout(rpc.RangeRequestSchema);
const PUT = getLayout(rpc.PutRequestSchema);
const DELETE_RANGE = getLayout(rpc.DeleteRangeRequestSchema);
const TXN = getLayout(rpc.TxnRequestSchema);
const COMPARE = getLayout(rpc.CompareSchema);
const OP = getLayout(rpc.RequestOpSchema);
const NESTED_TXN = OP.find(({ camel }) => camel === 'requestTxn') as MessageField;
const FLAT_OP = OP.filter((field) => field !== NESTED_TXN);
const WATCH = getLayout(rpc.WatchRequestSchema);

export function rangeFromJson(value: JsonValue | undefined): RangeRequest {
  return toRange(decodeMessage(RANGE, value));
}

export function putFromJson(value: JsonValue | undefined): PutRequest {
  return withKey(decodeMessage(PUT, value)) as PutRequest;
}

export function deleteRangeFromJson(value: JsonValue | undefined): DeleteRangeRequest {
  return withKey(decodeMessage(DELETE_RANGE, value)) as DeleteRangeRequest;
}

export function txnFromJson(value: JsonValue | undefined): TxnRequest {
  return runSteps(txnFromJsonInSteps(value));
}

export function txnFromJsonInSteps(value: JsonValue | undefined): Steps<TxnRequest> {
  return decodeTxn(value ?? {}, 0, new ItemCount());
}

export function watchFromJson(value: JsonValue | undefined): WatchStreamRequest {
  const { createRequest, cancelRequest, progressRequest } = decodeMessage(WATCH, value);
  if (progressRequest !== undefined) return { type: 'progress' };
  if (cancelRequest !== undefined) {
    return { type: 'cancel', watchId: ((cancelRequest as Decoded).watchId as bigint | undefined) ?? 0n };
  }
  if (createRequest === undefined) return { type: 'none' };
  const { watchId, fragment, filters, ...watch } = createRequest as Decoded;
  return {
    type: 'create',
    watch: {
      ...withKey(watch),
      filters: decodeFilters((filters as number[] | undefined) ?? []),
    } as WatchRequest,
    watchId: (watchId as bigint | undefined) ?? 0n,
    fragment: fragment === true,
  };
}

function withKey(decoded: Decoded): Decoded & { readonly key: Uint8Array } {
  decoded.key ??= EMPTY_BYTES;
  return decoded as Decoded & { key: Uint8Array };
}

function toRange(decoded: Decoded): RangeRequest {
  const { sortOrder, sortTarget } = decoded;
  if (sortOrder === undefined && sortTarget === undefined) return withKey(decoded) as RangeRequest;
  const order = SORT_ORDERS[(sortOrder as number | undefined) ?? 0];
  const target = SORT_TARGETS[(sortTarget as number | undefined) ?? 0];
  if (order === undefined || target === undefined) {
    throw new KvError(decoded.key === undefined ? 'EMPTY_KEY' : 'INVALID_SORT_OPTION');
  }
  return { ...withKey(decoded), sortOrder: order, sortTarget: target };
}

function* decodeTxn(value: JsonValue, depth: number, count: ItemCount): Steps<TxnRequest> {
  const object = asMessage(value, depth);
  const txn = { compare: [] as Compare[], success: [] as RequestOp[], failure: [] as RequestOp[] };
  for (const field of TXN) {
    const list = field.camel as keyof TxnRequest;
    for (const raw of asList(findMember(object, field) ?? [])) {
      if (count.endsStep()) yield ITEM_STEP_BYTES;
      const item = asItem(field, raw);
      const decoded = decodeMessage(list === 'compare' ? COMPARE : FLAT_OP, item, depth + 1);
      const nested = findMember(item as JsonObject, NESTED_TXN);
      if (list === 'compare') txn.compare.push(toCompare(decoded));
      else if (nested === undefined) txn[list].push(toOp(decoded));
      else txn[list].push({ type: 'txn', txn: yield* decodeTxn(nested, depth + 2, count) });
    }
  }
  return txn;
}

/** If several members of the oneof are set, the last one in the proto file wins. etcd picks any of them. */
function toOp(decoded: Decoded): RequestOp {
  const { requestRange, requestPut, requestDeleteRange } = decoded;
  if (requestDeleteRange !== undefined) {
    const deleteRange = withKey(requestDeleteRange as Decoded) as DeleteRangeRequest;
    return { type: 'deleteRange', deleteRange };
  }
  if (requestPut !== undefined)
    return { type: 'put', put: withKey(requestPut as Decoded) as unknown as PutRequest };
  if (requestRange !== undefined) return { type: 'range', range: toRange(requestRange as Decoded) };
  return { type: 'none' };
}

function toCompare(decoded: Decoded): Compare {
  const result = (decoded.result as number | undefined) ?? 0;
  const target = (decoded.target as number | undefined) ?? 0;
  const operand = toOperand(decoded);
  return {
    key: (decoded.key as Uint8Array | undefined) ?? EMPTY_BYTES,
    ...(decoded.rangeEnd === undefined ? {} : { rangeEnd: decoded.rangeEnd as Uint8Array }),
    result: COMPARE_RESULTS[result] ?? result,
    target: COMPARE_TARGETS[target] ?? target,
    ...(operand === undefined ? {} : { operand }),
  };
}

function toOperand(decoded: Decoded): Compare['operand'] {
  const { version, createRevision, modRevision, value, lease } = decoded;
  if (lease !== undefined) return { kind: 'lease', id: lease as bigint };
  if (value !== undefined) return { kind: 'value', bytes: value as Uint8Array };
  if (modRevision !== undefined) return { kind: 'mod', number: modRevision as number };
  if (createRevision !== undefined) return { kind: 'create', number: createRevision as number };
  return version === undefined ? undefined : { kind: 'version', number: version as number };
}
