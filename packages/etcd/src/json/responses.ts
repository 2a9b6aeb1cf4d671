/**
 * Writes the frequent responses as etcd's JSON. Fields have their proto names and order, 64-bit integers are strings,
 * bytes are base64, and zero values are left out. A message that is set but empty becomes `{}`.
 */
import { goString, type Steps } from '@muster/base';
import type {
  DeleteRangeResult,
  EtcdPutResult,
  EtcdTxnResult,
  Event,
  KeyValue,
  RangeResult,
  ResponseHeader,
  ResponseOp,
  WatchBatch,
  WithHeader,
} from '@muster/kv';
import { partEncoder } from '../messages/event-batches.ts';
import { sameHeader, splitBatch, type WatchMessage } from '../protobuf/watch.ts';
import { encodeBase64 } from './base64.ts';

/** Returns `{"header":{...}` without the closing brace, so that more members can follow. */
export function openWithHeader(header: ResponseHeader): string {
  return `{"header":${headerJson(header)}`;
}

let lastIds: { readonly clusterId: bigint; readonly memberId: bigint; readonly text: string } | undefined;

/** Caches the ids: they hardly ever change, and printing a bigint costs as much as the rest of a small response. */
function idsJson(header: ResponseHeader): string {
  if (lastIds?.clusterId === header.clusterId && lastIds.memberId === header.memberId) return lastIds.text;
  let text = '';
  if (header.clusterId !== 0n) text += `,"cluster_id":"${header.clusterId}"`;
  if (header.memberId !== 0n) text += `,"member_id":"${header.memberId}"`;
  lastIds = { clusterId: header.clusterId, memberId: header.memberId, text };
  return text;
}

function headerJson(header: ResponseHeader): string {
  let text = idsJson(header);
  if (header.revision) text += `,"revision":"${header.revision}"`;
  if (header.raftTerm) text += `,"raft_term":"${header.raftTerm}"`;
  return `{${text.slice(1)}}`;
}

export function keyValueJson(kv: KeyValue): string {
  const hasKey = kv.key.length > 0;
  let text = hasKey ? `{"key":"${encodeBase64(kv.key)}"` : '';
  if (kv.createRevision !== 0) text += `,"create_revision":"${kv.createRevision}"`;
  if (kv.modRevision !== 0) text += `,"mod_revision":"${kv.modRevision}"`;
  if (kv.version !== 0) text += `,"version":"${kv.version}"`;
  if (kv.value.length > 0) text += `,"value":"${encodeBase64(kv.value)}"`;
  if (kv.lease !== 0n) text += `,"lease":"${kv.lease}"`;
  // Slicing would copy the whole text.
  return hasKey ? `${text}}` : `{${text.slice(1)}}`;
}

function keyValuesJson(name: string, kvs: readonly KeyValue[]): string {
  if (kvs.length === 0) return '';
  if (kvs.length === 1) return `,"${name}":[${keyValueJson(kvs[0] as KeyValue)}]`;
  return `,"${name}":[${kvs.map(keyValueJson).join(',')}]`;
}

function rangeMembers(result: RangeResult): string {
  return keyValuesJson('kvs', result.kvs) + rangeTail(result);
}

/** Returns the members that follow `kvs`. */
export function rangeTail({ more, count }: RangeResult): string {
  const members = count === 0 ? '' : `,"count":"${count}"`;
  return more ? `,"more":true${members}` : members;
}

export function putMembers(result: EtcdPutResult): string {
  return result.prevKv === undefined ? '' : `,"prev_kv":${keyValueJson(result.prevKv)}`;
}

function deleteRangeMembers(result: DeleteRangeResult): string {
  return deletedMember(result) + keyValuesJson('prev_kvs', result.prevKvs);
}

export function deletedMember({ deleted }: DeleteRangeResult): string {
  return deleted === 0 ? '' : `,"deleted":"${deleted}"`;
}

function txnMembers(result: EtcdTxnResult): string {
  const succeeded = result.succeeded ? ',"succeeded":true' : '';
  if (result.responses.length === 0) return succeeded;
  return `${succeeded},"responses":[${result.responses.map(responseOpJson).join(',')}]`;
}

function responseOpJson(op: ResponseOp): string {
  return `${openResponseOp(op)}${responseMembers(op)}}}`;
}

function responseMembers(op: ResponseOp): string {
  switch (op.type) {
    case 'range':
      return rangeMembers(op.range);
    case 'put':
      return putMembers(op.put);
    case 'deleteRange':
      return deleteRangeMembers(op.deleteRange);
    case 'txn':
      return txnMembers(op.txn);
  }
}

/** Leaves two braces open. Inside a transaction a header has only the revision, and a nested transaction's is empty. */
export function openResponseOp(op: ResponseOp): string {
  const header = (revision: number): string => `{"header":${revision ? `{"revision":"${revision}"}` : '{}'}`;
  switch (op.type) {
    case 'range':
      return `{"response_range":${header(op.range.revision)}`;
    case 'put':
      return `{"response_put":${header(op.put.revision)}`;
    case 'deleteRange':
      return `{"response_delete_range":${header(op.deleteRange.revision)}`;
    case 'txn':
      return '{"response_txn":{"header":{}';
  }
}

export function rangeJson(result: WithHeader<RangeResult>): string {
  return `${openWithHeader(result.header)}${rangeMembers(result)}}`;
}

export function putJson(result: WithHeader<EtcdPutResult>): string {
  return `${openWithHeader(result.header)}${putMembers(result)}}`;
}

export function deleteRangeJson(result: WithHeader<DeleteRangeResult>): string {
  return `${openWithHeader(result.header)}${deleteRangeMembers(result)}}`;
}

export function txnJson(result: WithHeader<EtcdTxnResult>): string {
  return `${openWithHeader(result.header)}${txnMembers(result)}}`;
}

/** One response of a stream, with its newline. A large one comes in parts, so that streams can share its events. */
export type JsonLine = Buffer | readonly Buffer[];

export function resultLine(json: string): Buffer {
  return Buffer.from(`{"result":${json}}\n`);
}

export function watchJson(message: WatchMessage): string {
  const { watchId, compactRevision, cancelReason } = message;
  let json = openWithHeader(message.header);
  if (watchId !== 0n) json += `,"watch_id":"${watchId}"`;
  if (message.created) json += ',"created":true';
  if (message.canceled) json += ',"canceled":true';
  if (compactRevision) json += `,"compact_revision":"${compactRevision}"`;
  if (cancelReason) json += `,"cancel_reason":${goString(cancelReason)}`;
  if (message.fragment) json += ',"fragment":true';
  if (message.events?.length) json += `,"events":[${message.events.map(eventJson).join(',')}]`;
  return `${json}}`;
}

function eventJson(event: Event): string {
  const type = event.type === 'put' ? '' : '"type":"DELETE",';
  const prevKv = event.prevKv === undefined ? '' : `,"prev_kv":${keyValueJson(event.prevKv)}`;
  return `{${type}"kv":${keyValueJson(event.kv)}${prevKv}}`;
}

/**
 * The cached encoding of a batch: its events, and the complete line for watch id 0, which nearly all watches have.
 * Large events are kept as bytes that the lines of all watches share.
 */
type Encoded = { readonly events: string | Buffer; header: ResponseHeader; line: JsonLine | undefined };

/** From this size on, events are shared between lines instead of copied into each. */
const SHARED_EVENTS_BYTES = 64 * 1024;
const encodedByBatch = new WeakMap<WatchBatch, Encoded>();

/** Encodes a batch. All streams with watch id 0 and an equal header get the same object. */
export function watchBatchLine(batch: WatchBatch, header: ResponseHeader, watchId: bigint): JsonLine {
  let encoded = encodedByBatch.get(batch);
  if (encoded === undefined) {
    const text = batch.events.map(eventJson).join(',');
    const events = text.length < SHARED_EVENTS_BYTES ? text : Buffer.from(text);
    encoded = { events, header, line: undefined };
    encodedByBatch.set(batch, encoded);
  }
  if (watchId !== 0n) return batchLine(header, watchId, encoded.events);
  if (encoded.line === undefined || !sameHeader(encoded.header, header)) {
    encoded.header = header;
    encoded.line = batchLine(header, 0n, encoded.events);
  }
  return encoded.line;
}

function batchLine(header: ResponseHeader, watchId: bigint, events: string | Buffer): JsonLine {
  const id = watchId === 0n ? '' : `,"watch_id":"${watchId}"`;
  const before = `{"result":${openWithHeader(header)}${id},"events":[`;
  const after = ']}}\n';
  if (typeof events === 'string') return Buffer.from(before + events + after);
  return [Buffer.from(before), events, Buffer.from(after)];
}

const eventParts = partEncoder((events, isFirst) =>
  Buffer.from((isFirst ? '' : ',') + events.map(eventJson).join(',')),
);

/** Encodes a message that has events, in steps. Lines with the same events share their bytes. */
export function* longWatchLine({ events = [], ...rest }: WatchMessage): Steps<JsonLine> {
  const parts = yield* eventParts(events);
  return [
    Buffer.from(`{"result":${watchJson(rest).slice(0, -1)},"events":[`),
    ...parts,
    Buffer.from(']}}\n'),
  ];
}

/** Encodes a batch for a watch that allows fragments. */
export function watchFragmentLines(
  batch: WatchBatch,
  header: ResponseHeader,
  watchId: bigint,
  maxBytes: number,
): JsonLine[] {
  const fragments = splitBatch(batch, header, watchId, maxBytes);
  return fragments?.map((part) => resultLine(watchJson(part))) ?? [watchBatchLine(batch, header, watchId)];
}
