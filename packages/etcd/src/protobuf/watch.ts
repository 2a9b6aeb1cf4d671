/** Messages of a watch stream. */
import { EMPTY_BYTES, runSteps, type Steps } from '@muster/base';
import type { Event, ResponseHeader, WatchBatch, WatchRequest } from '@muster/kv';
import { decodeFilters, WATCH_FILTERS } from '../messages/enums.ts';
import { partEncoder } from '../messages/event-batches.ts';
import {
  encode,
  encodeFramed,
  encodeWith,
  FRAME_BYTES,
  frameWith,
  handCodec,
  handRequestCodec,
} from './codec.ts';
import { NO_HEADER, readHeader, writeHeader } from './header.ts';
import { readEvent, writeEvent } from './key-value.ts';
import { type ProtoReader, readId } from './reader.ts';
import type { ProtoWriter } from './writer.ts';

/** `watchId` 0n lets the server choose. `none` has nothing set and is ignored. */
export type WatchStreamRequest =
  | {
      readonly type: 'create';
      readonly watch: WatchRequest;
      readonly watchId: bigint;
      readonly fragment: boolean;
    }
  | { readonly type: 'cancel'; readonly watchId: bigint }
  | { readonly type: 'progress' }
  | { readonly type: 'none' };

type Create = WatchStreamRequest & { readonly type: 'create' };

function writeCreate(writer: ProtoWriter, { watch, watchId, fragment }: Create): void {
  const filters = Uint8Array.from(watch.filters ?? [], (name) => WATCH_FILTERS.indexOf(name));
  writer.bytes(1, watch.key);
  writer.bytes(2, watch.rangeEnd);
  writer.integer(3, watch.startRevision ?? 0);
  writer.flag(4, watch.progressNotify);
  writer.bytes(5, filters);
  writer.flag(6, watch.prevKv);
  writer.id(7, watchId);
  writer.flag(8, fragment);
}

function readCreate(reader: ProtoReader, end: number): Create {
  const watch: { -readonly [K in keyof WatchRequest]: WatchRequest[K] } = { key: EMPTY_BYTES };
  const filters: number[] = [];
  let watchId = 0n;
  let fragment = false;
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x0a) watch.key = reader.bytes();
    else if (tag === 0x12) watch.rangeEnd = reader.bytes();
    else if (tag === 0x18) watch.startRevision = reader.integer();
    else if (tag === 0x20) watch.progressNotify = reader.flag();
    else if (tag === 0x28 || tag === 0x2a) reader.enums(tag, filters);
    else if (tag === 0x30) watch.prevKv = reader.flag();
    else if (tag === 0x38) watchId = reader.signed();
    else if (tag === 0x40) fragment = reader.flag();
    else reader.unknown(tag, 8);
  }
  const named = decodeFilters(filters);
  if (named.length > 0) watch.filters = named;
  return { type: 'create', watch, watchId, fragment };
}

function writeRequest(writer: ProtoWriter, request: WatchStreamRequest): void {
  switch (request.type) {
    case 'create':
      return writer.message(1, () => writeCreate(writer, request));
    case 'cancel':
      return writer.message(2, () => writer.id(1, request.watchId));
    case 'progress':
      return writer.message(3, () => {});
    case 'none':
      return;
  }
}

function readRequest(reader: ProtoReader, end: number): WatchStreamRequest {
  let request: WatchStreamRequest = { type: 'none' };
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag !== 0x0a && tag !== 0x12 && tag !== 0x1a) {
      reader.unknown(tag, 3);
      continue;
    }
    const inner = reader.message();
    if (tag === 0x0a) request = readCreate(reader, inner);
    else if (tag === 0x12) request = { type: 'cancel', watchId: readId(reader, inner) };
    else request = readProgress(reader, inner);
    reader.leave(inner);
  }
  return request;
}

function readProgress(reader: ProtoReader, end: number): WatchStreamRequest {
  while (reader.more(end)) reader.unknown(reader.tag(), 0);
  return { type: 'progress' };
}

export const watchRequest = handRequestCodec(writeRequest, readRequest);

/** One response on a watch stream. Fields that are absent, false, 0 or empty are not sent. */
export type WatchMessage = {
  readonly header: ResponseHeader;
  readonly watchId: bigint;
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compactRevision?: number;
  readonly cancelReason?: string;
  /** More fragments of the same response follow. */
  readonly fragment?: boolean;
  readonly events?: readonly Event[];
};

function writeMessage(writer: ProtoWriter, message: WatchMessage): void {
  writeHeader(writer, message.header);
  writer.id(2, message.watchId);
  writer.flag(3, message.created);
  writer.flag(4, message.canceled);
  writer.integer(5, message.compactRevision ?? 0);
  writer.text(6, message.cancelReason ?? '');
  writer.flag(7, message.fragment);
  writeEvents(writer, message.events ?? []);
}
const EVENTS_FIELD = 11;

function writeEvents(writer: ProtoWriter, events: readonly Event[]): void {
  for (const event of events) writeEvent(writer, EVENTS_FIELD, event);
}

function readMessage(reader: ProtoReader, end: number): WatchMessage {
  const message: { -readonly [K in keyof WatchMessage]: WatchMessage[K] } = {
    header: NO_HEADER,
    watchId: 0n,
  };
  const events: Event[] = [];
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x0a) message.header = readHeader(reader);
    else if (tag === 0x10) message.watchId = reader.signed();
    else if (tag === 0x18) message.created = reader.flag();
    else if (tag === 0x20) message.canceled = reader.flag();
    else if (tag === 0x28) message.compactRevision = reader.integer();
    else if (tag === 0x32) message.cancelReason = reader.text();
    else if (tag === 0x38) message.fragment = reader.flag();
    else if (tag === 0x5a) events.push(readEvent(reader));
    else reader.unknown(tag, 7);
  }
  if (events.length > 0) message.events = events;
  return message;
}

export const watchResponse = handCodec(writeMessage, readMessage);

/** The cached encoding of a batch: its events, and the last frame, which the next watch can probably reuse. */
type Encoded = {
  readonly events: Buffer;
  header: ResponseHeader;
  watchId: bigint;
  frame: Buffer | undefined;
};

const encodedByBatch = new WeakMap<WatchBatch, Encoded>();

const encodeEvents = (events: readonly Event[]): Buffer =>
  encodeWith((writer) => writeEvents(writer, events));

function getEncoded(batch: WatchBatch): Encoded {
  let encoded = encodedByBatch.get(batch);
  if (encoded === undefined) {
    encoded = { events: encodeEvents(batch.events), header: NO_HEADER, watchId: 0n, frame: undefined };
    encodedByBatch.set(batch, encoded);
  }
  return encoded;
}

/** Encodes a batch. Consecutive streams with the same watch id and header get the same buffer. */
export function batchFrame(batch: WatchBatch, header: ResponseHeader, watchId: bigint): Buffer {
  const encoded = getEncoded(batch);
  if (encoded.frame === undefined || encoded.watchId !== watchId || !sameHeader(encoded.header, header)) {
    encoded.frame = frameWith((writer) => {
      writeHeader(writer, header);
      writer.id(2, watchId);
      writer.raw(encoded.events);
    });
    encoded.header = header;
    encoded.watchId = watchId;
  }
  return encoded.frame;
}

const eventParts = partEncoder(encodeEvents);
/** A frame that holds its first `parts` parts, which end at `bytes`. Every stream that waits for it helps to fill it. */
type LongFrame = { readonly head: Buffer; readonly frame: Buffer; parts: number; bytes: number };

const lastLongFrame = new WeakMap<readonly Event[], LongFrame>();

/** Encodes a message in steps. Consecutive streams with the same events, watch id and header get the same buffer. */
export function* longWatchFrame({ events = [], ...rest }: WatchMessage): Steps<Buffer> {
  const parts = yield* eventParts(events);
  const head = encodeFramed(watchResponse, rest);
  const size = parts.reduce((sum, part) => sum + part.length, head.length);
  let long = lastLongFrame.get(events);
  if (!long?.head.equals(head)) {
    const frame = Buffer.allocUnsafe(size);
    long = { head, frame, parts: 0, bytes: head.copy(frame) };
    frame.writeUInt32BE(size - FRAME_BYTES, 1);
    lastLongFrame.set(events, long);
  }
  while (long.parts < parts.length) {
    long.bytes += (parts[long.parts++] as Buffer).copy(long.frame, long.bytes);
    yield;
  }
  return long.frame;
}

export function sameHeader(a: ResponseHeader, b: ResponseHeader): boolean {
  return (
    a === b ||
    (a.revision === b.revision &&
      a.raftTerm === b.raftTerm &&
      a.memberId === b.memberId &&
      a.clusterId === b.clusterId)
  );
}

/** Encodes a batch for a watch that allows fragments. */
export function fragmentFrames(
  batch: WatchBatch,
  header: ResponseHeader,
  watchId: bigint,
  maxBytes: number,
): readonly Buffer[] {
  const whole = batchFrame(batch, header, watchId);
  if (whole.length - FRAME_BYTES < maxBytes) return [whole];
  const fragments = splitBatch(batch, header, watchId, maxBytes);
  return fragments?.map((fragment) => encodeFramed(watchResponse, fragment)) ?? [whole];
}

/**
 * Splits a batch between events wherever a message would reach `maxBytes`; `undefined` if it needs no splitting. etcd
 * measures the protobuf form for JSON clients too.
 */
export function splitBatch(
  batch: WatchBatch,
  header: ResponseHeader,
  watchId: bigint,
  maxBytes: number,
): WatchMessage[] | undefined {
  if (batch.events.length < 2) return undefined;
  const base = encode(watchResponse, { header, watchId, fragment: true }).length;
  if (base + getEncoded(batch).events.length < maxBytes) return undefined;
  return runSteps(splitInSteps(batch, header, watchId, maxBytes));
}

const SPLIT_STEP_EVENTS = 64;

/** Like `splitBatch`, but in steps. It returns one message if the batch needs no splitting. */
export function* splitInSteps(
  batch: WatchBatch,
  header: ResponseHeader,
  watchId: bigint,
  maxBytes: number,
): Steps<WatchMessage[]> {
  const base = encode(watchResponse, { header, watchId, fragment: true }).length;
  const parts: Event[][] = [[]];
  let size = base;
  for (const event of batch.events) {
    const more = encodeWith((writer) => writeEvent(writer, EVENTS_FIELD, event)).length;
    const part = parts[parts.length - 1] as Event[];
    if (part.length > 0 && size + more >= maxBytes) {
      parts.push([event]);
      size = base + more;
    } else {
      part.push(event);
      size += more;
    }
    if (part.length % SPLIT_STEP_EVENTS === 0 || parts.at(-1) !== part) yield;
  }
  return parts.map((events, i) => ({ header, watchId, fragment: i < parts.length - 1, events }));
}
