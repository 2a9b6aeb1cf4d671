import { EMPTY_BYTES, runSteps, type Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type {
  Compare,
  EtcdTxnResult,
  RequestOp,
  ResponseHeader,
  ResponseOp,
  TxnRequest,
  WithHeader,
} from '@muster/kv';
import { COMPARE_RESULTS, COMPARE_TARGETS, numberOfName } from '../messages/enums.ts';
import { ITEM_STEP_BYTES, ItemCount } from '../messages/incremental-decoding.ts';
import type { ProtoCodec } from './codec.ts';
import { NO_HEADER, readHeader, writeRevisionHeader } from './header.ts';
import {
  readDeleteRange,
  readPut,
  readRange,
  writeDeleteRange,
  writePut,
  writeRange,
} from './kv-requests.ts';
import {
  readDeleteRangeResult,
  readPutResult,
  readRangeResult,
  responseCodec,
  writeDeleteRangeResult,
  writePutResult,
  writeRangeResult,
} from './kv-responses.ts';
import { ProtoError, ProtoReader } from './reader.ts';
import type { ProtoWriter } from './writer.ts';

/** Limits the depth of recursion. Each level uses up one of `--max-txn-ops`, so its default admits no more. */
const DEPTH_MAX = 128;
/** A gateway passes on up to 500 levels of JSON, and an etcd may have executed them. */
const RESPONSE_DEPTH_MAX = 512;

function writeCompare(writer: ProtoWriter, compare: Compare): void {
  writer.integer(1, numberOfName(COMPARE_RESULTS, compare.result));
  writer.integer(2, numberOfName(COMPARE_TARGETS, compare.target));
  writer.bytes(3, compare.key);
  writeOperand(writer, compare.operand);
  writer.bytes(64, compare.rangeEnd);
}

function writeOperand(writer: ProtoWriter, operand: Compare['operand']): void {
  switch (operand?.kind) {
    case undefined:
      return;
    case 'version':
      return writer.setInteger(4, operand.number);
    case 'create':
      return writer.setInteger(5, operand.number);
    case 'mod':
      return writer.setInteger(6, operand.number);
    case 'value':
      return writer.setBytes(7, operand.bytes);
    case 'lease':
      return writer.setId(8, operand.id);
  }
}

function readCompare(reader: ProtoReader): Compare {
  const end = reader.message();
  let key = EMPTY_BYTES;
  let rangeEnd: Uint8Array | undefined;
  let result = 0;
  let target = 0;
  let operand: Compare['operand'];
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x08) result = reader.enum();
    else if (tag === 0x10) target = reader.enum();
    else if (tag === 0x1a) key = reader.bytes();
    else if (tag === RANGE_END_TAG) rangeEnd = reader.bytes();
    else operand = readOperand(reader, tag) ?? operand;
  }
  reader.leave(end);
  return {
    key,
    ...(rangeEnd === undefined ? {} : { rangeEnd }),
    result: COMPARE_RESULTS[result] ?? result,
    target: COMPARE_TARGETS[target] ?? target,
    ...(operand === undefined ? {} : { operand }),
  };
}
const RANGE_END_TAG = 64 * 8 + 2;

function readOperand(reader: ProtoReader, tag: number): Compare['operand'] {
  switch (tag) {
    case 0x20:
      return { kind: 'version', number: reader.integer() };
    case 0x28:
      return { kind: 'create', number: reader.integer() };
    case 0x30:
      return { kind: 'mod', number: reader.integer() };
    case 0x3a:
      return { kind: 'value', bytes: reader.bytes() };
    case 0x40:
      return { kind: 'lease', id: reader.signed() };
  }
  reader.unknown(tag, 8);
  return undefined;
}

function writeRequestOp(writer: ProtoWriter, op: RequestOp): void {
  switch (op.type) {
    case 'range':
      return writer.message(1, () => writeRange(writer, op.range));
    case 'put':
      return writer.message(2, () => writePut(writer, op.put));
    case 'deleteRange':
      return writer.message(3, () => writeDeleteRange(writer, op.deleteRange));
    case 'txn':
      return writer.message(4, () => writeTxn(writer, op.txn));
    case 'none':
      return;
  }
}

function* readRequestOp(reader: ProtoReader, depth: number, count: ItemCount): Steps<RequestOp> {
  const end = reader.message();
  let op: RequestOp = { type: 'none' };
  while (reader.more(end)) {
    if (count.endsStep()) yield ITEM_STEP_BYTES;
    const tag = reader.tag();
    if (tag !== 0x0a && tag !== 0x12 && tag !== 0x1a && tag !== 0x22) {
      reader.unknown(tag, 4);
      continue;
    }
    const inner = reader.message();
    if (tag === 0x0a) op = { type: 'range', range: readRange(reader, inner) };
    else if (tag === 0x12) op = { type: 'put', put: readPut(reader, inner) };
    else if (tag === 0x1a) op = { type: 'deleteRange', deleteRange: readDeleteRange(reader, inner) };
    else op = { type: 'txn', txn: yield* readTxn(reader, inner, depth + 1, count) };
    reader.leave(inner);
  }
  reader.leave(end);
  return op;
}

function writeTxn(writer: ProtoWriter, request: TxnRequest): void {
  for (const compare of request.compare) writer.message(1, () => writeCompare(writer, compare));
  for (const op of request.success) writer.message(2, () => writeRequestOp(writer, op));
  for (const op of request.failure) writer.message(3, () => writeRequestOp(writer, op));
}

function* readTxn(reader: ProtoReader, end: number, depth: number, count: ItemCount): Steps<TxnRequest> {
  if (depth > DEPTH_MAX) throw new KvError('TOO_MANY_OPS');
  const compare: Compare[] = [];
  const success: RequestOp[] = [];
  const failure: RequestOp[] = [];
  while (reader.more(end)) {
    if (count.endsStep()) yield ITEM_STEP_BYTES;
    const tag = reader.tag();
    if (tag === 0x0a || tag === 0x12 || tag === 0x1a) reader.limitFields();
    if (tag === 0x0a) compare.push(count.keep(readCompare(reader)));
    else if (tag === 0x12) success.push(count.keep(yield* readRequestOp(reader, depth, count)));
    else if (tag === 0x1a) failure.push(count.keep(yield* readRequestOp(reader, depth, count)));
    else reader.unknown(tag, 3);
  }
  return { compare, success, failure };
}

function* readInSteps(bytes: Uint8Array, itemsMax?: number): Steps<TxnRequest> {
  const reader = new ProtoReader(bytes);
  reader.limitFields();
  const request = yield* readTxn(reader, reader.end, 0, new ItemCount(itemsMax));
  reader.leave(reader.end);
  return request;
}

export const txnRequest: ProtoCodec<TxnRequest> = {
  write: writeTxn,
  read: (bytes) => runSteps(readInSteps(bytes)),
  readInSteps,
};

/** Inside a transaction a header has only the revision, and a nested transaction's is empty. */
function writeResponseOp(writer: ProtoWriter, op: ResponseOp): void {
  const embed = (field: number, revision: number, writeResult: () => void): void =>
    writer.message(field, () => {
      writeRevisionHeader(writer, revision);
      writeResult();
    });
  switch (op.type) {
    case 'range':
      return embed(1, op.range.revision, () => writeRangeResult(writer, op.range));
    case 'put':
      return embed(2, op.put.revision, () => writePutResult(writer, op.put));
    case 'deleteRange':
      return embed(3, op.deleteRange.revision, () => writeDeleteRangeResult(writer, op.deleteRange));
    case 'txn':
      return embed(4, 0, () => writeTxnResult(writer, op.txn));
  }
}

export function readResponseOp(reader: ProtoReader, depth: number): ResponseOp {
  const end = reader.message();
  let op: ResponseOp | undefined;
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag !== 0x0a && tag !== 0x12 && tag !== 0x1a && tag !== 0x22) {
      reader.unknown(tag, 4);
      continue;
    }
    const inner = reader.message();
    if (tag === 0x0a) op = { type: 'range', range: bare(readRangeResult(reader, inner)) };
    else if (tag === 0x12) op = { type: 'put', put: bare(readPutResult(reader, inner)) };
    else if (tag === 0x1a)
      op = { type: 'deleteRange', deleteRange: bare(readDeleteRangeResult(reader, inner)) };
    else op = { type: 'txn', txn: bare(readTxnResult(reader, inner, depth + 1)) };
    reader.leave(inner);
  }
  reader.leave(end);
  if (op === undefined) throw new ProtoError('an answer with nothing set');
  return op;
}

export function bare<T extends object>(result: WithHeader<T>): T {
  const { header: _, ...rest } = result;
  return rest as unknown as T;
}

function writeTxnResult(writer: ProtoWriter, result: EtcdTxnResult): void {
  writer.flag(2, result.succeeded);
  for (const op of result.responses) writer.message(3, () => writeResponseOp(writer, op));
}

export function checkDepth(depth: number): void {
  if (depth > RESPONSE_DEPTH_MAX) throw new ProtoError('transactions nested too deep');
}

function readTxnResult(reader: ProtoReader, end: number, depth: number): WithHeader<EtcdTxnResult> {
  checkDepth(depth);
  const responses: ResponseOp[] = [];
  let header: ResponseHeader = NO_HEADER;
  let succeeded = false;
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x0a) header = readHeader(reader);
    else if (tag === 0x10) succeeded = reader.flag();
    else if (tag === 0x1a) responses.push(readResponseOp(reader, depth));
    else reader.unknown(tag, 3);
  }
  return { header, revision: header.revision ?? 0, succeeded, responses };
}

export const txnResponse = responseCodec<WithHeader<EtcdTxnResult>>(writeTxnResult, (reader, end) =>
  readTxnResult(reader, end, 0),
);
