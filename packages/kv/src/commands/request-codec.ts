/** Encodes the requests inside commands. An absent field costs only one bit of a flags byte. */
import type { ByteReader, ByteWriter } from '@muster/base';
import type {
  Compare,
  DeleteRangeRequest,
  KeyWrite,
  LeaseTxnRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  SortOrder,
  SortTarget,
  TxnRequest,
} from '../api/types.ts';

const HAS_VALUE = 1;
const HAS_LEASE = 2;
const PREV_KV = 4;
const IGNORE_VALUE = 8;
const IGNORE_LEASE = 16;
const HAS_RANGE_END = 1;

export function writePut(writer: ByteWriter, put: PutRequest): void {
  let flags = 0;
  if (put.value !== undefined) flags |= HAS_VALUE;
  if (put.lease !== undefined && put.lease !== 0n) flags |= HAS_LEASE;
  if (put.prevKv) flags |= PREV_KV;
  if (put.ignoreValue) flags |= IGNORE_VALUE;
  if (put.ignoreLease) flags |= IGNORE_LEASE;
  writer.u8(flags);
  writer.bytes(put.key);
  if (put.value !== undefined) writer.bytes(put.value);
  if (flags & HAS_LEASE) writer.u64(put.lease as bigint);
}

export function readPut(reader: ByteReader): PutRequest {
  const flags = reader.u8();
  const key = reader.bytes();
  const put: Writable<PutRequest> = { key };
  if (flags & HAS_VALUE) put.value = reader.bytes();
  if (flags & HAS_LEASE) put.lease = reader.i64();
  if (flags & PREV_KV) put.prevKv = true;
  if (flags & IGNORE_VALUE) put.ignoreValue = true;
  if (flags & IGNORE_LEASE) put.ignoreLease = true;
  return put;
}

export function writeDeleteRange(writer: ByteWriter, { key, rangeEnd, prevKv }: DeleteRangeRequest): void {
  writer.u8((rangeEnd === undefined ? 0 : HAS_RANGE_END) | (prevKv ? PREV_KV : 0));
  writer.bytes(key);
  if (rangeEnd !== undefined) writer.bytes(rangeEnd);
}

export function readDeleteRange(reader: ByteReader): DeleteRangeRequest {
  const flags = reader.u8();
  const request: Writable<DeleteRangeRequest> = { key: reader.bytes() };
  if (flags & HAS_RANGE_END) request.rangeEnd = reader.bytes();
  if (flags & PREV_KV) request.prevKv = true;
  return request;
}

export function writeTxn(writer: ByteWriter, txn: TxnRequest): void {
  writer.reserve(putBytes(txn.success) + putBytes(txn.failure));
  writeLists(writer, txn);
}

/** The encoded size of the puts among `ops`. If it were too high, the record would be copied to a smaller buffer. */
function putBytes(ops: readonly RequestOp[]): number {
  let bytes = 0;
  for (const op of ops) {
    if (op.type !== 'put') continue;
    const { key, value, lease } = op.put;
    bytes += 2 + fieldBytes(key) + (value ? fieldBytes(value) : 0) + (lease ? 8 : 0);
  }
  return bytes;
}

function fieldBytes({ length }: Uint8Array): number {
  return length + (length < 128 ? 1 : length < 16_384 ? 2 : 3);
}

function writeLists(writer: ByteWriter, { compare, success, failure }: TxnRequest): void {
  writer.list(compare, (each) => writeCompare(writer, each));
  for (const ops of [success, failure]) writer.list(ops, (op) => writeOp(writer, op));
}

export function readTxn(reader: ByteReader): TxnRequest {
  const compare = reader.list(() => readCompare(reader));
  const success = reader.list(() => readOp(reader));
  return { compare, success, failure: reader.list(() => readOp(reader)) };
}

const OPS = ['none', 'range', 'put', 'deleteRange', 'txn'] as const satisfies readonly RequestOp['type'][];

function writeOp(writer: ByteWriter, op: RequestOp): void {
  writer.u8(OPS.indexOf(op.type));
  if (op.type === 'range') writeRange(writer, op.range);
  else if (op.type === 'put') writePut(writer, op.put);
  else if (op.type === 'deleteRange') writeDeleteRange(writer, op.deleteRange);
  else if (op.type === 'txn') writeLists(writer, op.txn);
}

function readOp(reader: ByteReader): RequestOp {
  const type = readOneOf(reader, OPS);
  switch (type) {
    case 'range':
      return { type, range: readRange(reader) };
    case 'put':
      return { type, put: readPut(reader) };
    case 'deleteRange':
      return { type, deleteRange: readDeleteRange(reader) };
    case 'txn':
      return { type, txn: readTxn(reader) };
    case 'none':
      return { type };
  }
}

// --- lease transactions ---

const HAS_RELEASE = 1;
const HAS_GRANT = 2;
const HAS_DELETION = 4;

/** The lease to release comes first, so that `readRelease` finds it without decoding the rest. */
export function writeLeaseTxn(writer: ByteWriter, leaseTxn: LeaseTxnRequest): void {
  const { compare, grant, writes, thenDelete, release } = leaseTxn;
  writer.u8((release ? HAS_RELEASE : 0) | (grant ? HAS_GRANT : 0) | (thenDelete ? HAS_DELETION : 0));
  if (release) writer.u64(release);
  if (grant) {
    writer.u64(grant.id);
    writer.signedVarint(grant.ttlSeconds);
  }
  if (thenDelete) writer.bytes(thenDelete);
  writer.list(compare, (each) => writeCompare(writer, each));
  writer.list(writes, (write) => writeOp(writer, write));
}

export function readLeaseTxn(reader: ByteReader): LeaseTxnRequest {
  const flags = reader.u8();
  return {
    release: flags & HAS_RELEASE ? reader.i64() : undefined,
    grant: flags & HAS_GRANT ? { id: reader.i64(), ttlSeconds: reader.signedVarint() } : undefined,
    thenDelete: flags & HAS_DELETION ? reader.bytes() : undefined,
    compare: reader.list(() => readCompare(reader)),
    writes: reader.list(() => readKeyWrite(reader)),
  };
}

export function readRelease(reader: ByteReader): bigint | undefined {
  return reader.u8() & HAS_RELEASE ? reader.i64() : undefined;
}

function readKeyWrite(reader: ByteReader): KeyWrite {
  const op = readOp(reader);
  if (op.type === 'put' || op.type === 'deleteRange') return op;
  throw reader.malformed('a lease transaction with an operation that writes no key');
}

// --- compares ---

const RESULTS: readonly unknown[] = ['equal', 'greater', 'less', 'notEqual'];
const TARGETS: readonly unknown[] = ['version', 'create', 'mod', 'value', 'lease'];
const NO_OPERAND = 5;

/** Writes a known name as its index, and a number outside etcd's enum as it is. */
function writeEnum(writer: ByteWriter, words: readonly unknown[], value: string | number): void {
  writer.u8(typeof value === 'number' ? 1 : 0);
  writer.signedVarint(typeof value === 'number' ? value : words.indexOf(value));
}

function readEnum<T>(reader: ByteReader, words: readonly unknown[]): T {
  const known = reader.u8() === 0;
  const number = reader.signedVarint();
  const value = known ? words[number] : number;
  if (value === undefined) throw reader.malformed('a compare of unknown kind');
  return value as T;
}

function writeCompare(writer: ByteWriter, compare: Compare): void {
  const { key, rangeEnd, result, target, operand } = compare;
  writer.u8(rangeEnd === undefined ? 0 : HAS_RANGE_END);
  writer.bytes(key);
  if (rangeEnd !== undefined) writer.bytes(rangeEnd);
  writeEnum(writer, RESULTS, result);
  writeEnum(writer, TARGETS, target);
  writer.u8(operand === undefined ? NO_OPERAND : TARGETS.indexOf(operand.kind));
  if (operand === undefined) return;
  if (operand.kind === 'value') writer.bytes(operand.bytes);
  else if (operand.kind === 'lease') writer.u64(operand.id);
  else writer.signedVarint(operand.number);
}

function readCompare(reader: ByteReader): Compare {
  const hasRangeEnd = reader.u8() === HAS_RANGE_END;
  const compare: Writable<Compare> = {
    key: reader.bytes(),
    ...(hasRangeEnd ? { rangeEnd: reader.bytes() } : {}),
    result: readEnum<Compare['result']>(reader, RESULTS),
    target: readEnum<Compare['target']>(reader, TARGETS),
  };
  const kind = reader.u8();
  if (kind !== NO_OPERAND) compare.operand = readOperand(reader, TARGETS[kind]);
  return compare;
}

function readOperand(reader: ByteReader, kind: unknown): NonNullable<Compare['operand']> {
  switch (kind) {
    case 'value':
      return { kind, bytes: reader.bytes() };
    case 'lease':
      return { kind, id: reader.i64() };
    case 'version':
    case 'create':
    case 'mod':
      return { kind, number: reader.signedVarint() };
    default:
      throw reader.malformed('an operand of unknown kind');
  }
}

// --- ranges ---

const NUMBERS = [
  'limit',
  'revision',
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;
const BOOLEANS = ['serializable', 'keysOnly', 'countOnly'] as const;
const ORDERS: readonly SortOrder[] = ['none', 'ascend', 'descend'];
const SORTS: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];

/** Presence bits: range end, order, target, then the numbers, then the booleans. */
function writeRange(writer: ByteWriter, range: RangeRequest): void {
  let bits = range.rangeEnd === undefined ? 0 : 1;
  if (range.sortOrder !== undefined) bits |= 2;
  if (range.sortTarget !== undefined) bits |= 4;
  NUMBERS.forEach((name, i) => {
    if (range[name] !== undefined) bits |= 8 << i;
  });
  BOOLEANS.forEach((name, i) => {
    if (range[name]) bits |= 8 << (NUMBERS.length + i);
  });
  writer.varint(bits);
  writer.bytes(range.key);
  if (range.rangeEnd !== undefined) writer.bytes(range.rangeEnd);
  if (range.sortOrder !== undefined) writer.u8(ORDERS.indexOf(range.sortOrder));
  if (range.sortTarget !== undefined) writer.u8(SORTS.indexOf(range.sortTarget));
  for (const name of NUMBERS) if (range[name] !== undefined) writer.signedVarint(range[name]);
}

function readRange(reader: ByteReader): RangeRequest {
  const bits = reader.varint();
  const range: Writable<RangeRequest> = { key: reader.bytes() };
  if (bits & 1) range.rangeEnd = reader.bytes();
  if (bits & 2) range.sortOrder = readOneOf(reader, ORDERS);
  if (bits & 4) range.sortTarget = readOneOf(reader, SORTS);
  NUMBERS.forEach((name, i) => {
    if (bits & (8 << i)) range[name] = reader.signedVarint();
  });
  BOOLEANS.forEach((name, i) => {
    if (bits & (8 << (NUMBERS.length + i))) range[name] = true;
  });
  return range;
}

/** Reads one byte, which is a position in `values`. */
export function readOneOf<T>(reader: ByteReader, values: readonly (T | undefined)[]): T {
  const value = values[reader.u8()];
  if (value === undefined) throw reader.malformed('a value of unknown kind');
  return value;
}

type Writable<T> = { -readonly [K in keyof T]: T[K] };
