/** Derives both encodings of a message, in both directions, from its description in the proto files. */
import { create, type DescMessage, fromBinary, toBinary } from '@bufbuild/protobuf';
import { WireType } from '@bufbuild/protobuf/wire';
import { EMPTY_BYTES, goString, type Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { ResponseHeader } from '@muster/kv';
import type { ResponseHeader as HeaderMessage } from '../gen/rpc_pb.js';
import { encodeBase64 } from '../json/base64.ts';
import { longListJson, type TextParts } from '../json/incremental-responses.ts';
import { decodeMessage } from '../json/requests.ts';
import { openWithHeader } from '../json/responses.ts';
import type { JsonValue } from '../json/values.ts';
import { numberOfName } from '../messages/enums.ts';
import {
  type FieldType,
  getLayout,
  type MessageField,
  type MessageLayout,
  nearestSafe,
} from '../messages/field-layout.ts';
import { SHORT_BYTES, SHORT_ITEMS, sum } from '../messages/sizes.ts';
import { encode, type ProtoCodec } from '../protobuf/codec.ts';
import { NO_HEADER, writeHeader } from '../protobuf/header.ts';
import { ProtoError, ProtoReader } from '../protobuf/reader.ts';

/** `fromJson` throws a `GrpcStatus` for JSON that is no such message, and a `KvError` for invalid content. */
export type RequestCodec<T> = ProtoCodec<T> & {
  fromJson(json: JsonValue | undefined): T;
  /** Does the work of `fromJson` in steps. Only a message that can have very many parts needs it. */
  fromJsonInSteps?(json: JsonValue | undefined): Steps<T>;
};

export type ResponseCodec<T> = ProtoCodec<T> & {
  toJson(value: T): string;
  /** Returns the text of `toJson` in parts if the value is too large to encode at once, else `undefined`. */
  toJsonParts?(value: T): TextParts | undefined;
};

/** Converts between the API's type and the derived one, where the two differ in structure. */
type Reshape<T, Derived> = { toApi(derived: Derived): T; fromApi(value: T): Derived };

type Fields = Record<string, unknown>;

/** The generated encoder is slow, so a step takes fewer items than one of a hand-written codec. */
const STEP_ITEMS = 64;

/** `T` must be the type that the rules of `field-layout.ts` give the message, unless `reshape` converts to it. */
export function derivedCodec<T, Derived = T>(
  schema: DescMessage,
  reshape?: Reshape<T, Derived>,
): RequestCodec<T> & ResponseCodec<T> {
  const layout = getLayout(schema);
  const isResponse = 'header' in schema.field;
  const toApi = (fields: Fields) => (reshape?.toApi(fields as Derived) ?? fields) as T;
  const fromApi = (value: T) => (reshape?.fromApi(value) ?? value) as Fields & { header?: ResponseHeader };
  const codec: RequestCodec<T> & ResponseCodec<T> = {
    write(writer, value) {
      const fields = fromApi(value);
      if (isResponse && fields.header !== undefined) writeHeader(writer, fields.header);
      if (layout.length > 0) writer.raw(toBinary(schema, create(schema, toMessage(layout, fields))));
    },
    read(bytes) {
      if (!isResponse) checkFieldCount(schema, bytes);
      const message = parseBinary(schema, bytes);
      const fields = fromMessage(layout, message, isResponse);
      return toApi(isResponse ? { header: toHeader(message.header as HeaderMessage), ...fields } : fields);
    },
    fromJson: (json) => toApi(fromMessage(layout, decodeMessage(layout, json), false)),
    toJson(value) {
      const fields = fromApi(value);
      const members = jsonMembers(layout, fields);
      return fields.header === undefined
        ? `{${members.slice(1)}}`
        : `${openWithHeader(fields.header)}${members}}`;
    },
  };
  const last = layout.at(-1);
  return isResponse && !reshape && last?.repeated ? { ...codec, ...inParts(codec, last) } : codec;
}

/** Encodes a response in parts if the list in its last field is long, such as the permissions of a role. */
function inParts<T>(
  codec: ResponseCodec<T>,
  { name, property, type }: MessageField,
): Partial<ResponseCodec<T>> {
  const getItems = (value: T) => (value as Fields)[property] as readonly unknown[];
  const isShort = (items: readonly unknown[]) =>
    items.length <= SHORT_ITEMS && sum(items, measureItem) <= SHORT_BYTES;
  function* buffers(value: T): Steps<Buffer[]> {
    const parts = [encode(codec, { ...value, [property]: [] })];
    const items = getItems(value);
    for (let from = 0, to = 0; from < items.length; from = to) {
      for (let bytes = 0; to < items.length && to - from < STEP_ITEMS && bytes < SHORT_BYTES; to++)
        bytes += measureItem(items[to]);
      // Hundreds of responses can start in one event-loop iteration, and each has its first step at once.
      yield;
      const part = encode(codec, { [property]: items.slice(from, to) } as T);
      parts.push(part);
      yield part.length;
    }
    return parts;
  }
  return {
    inSteps: (value) => (isShort(getItems(value)) ? undefined : buffers(value)),
    toJsonParts(value) {
      if (isShort(getItems(value))) return undefined;
      const before = codec.toJson({ ...value, [property]: [] });
      return longListJson(before, name, getItems(value), (item) => jsonItem(type, item));
    },
  };
}

/** Roughly the length of an item's encoding. */
function measureItem(item: unknown): number {
  if (typeof item === 'string' || item instanceof Uint8Array) return item.length;
  return typeof item === 'object' && item !== null ? sum(Object.values(item), measureItem) : 1;
}

/** The generated decoder has no limit on fields, so they are counted first. No derived request has a packed list. */
function checkFieldCount(schema: DescMessage, bytes: Uint8Array): void {
  const reader = new ProtoReader(bytes);
  reader.limitFields();
  const skipMessage = ({ fields }: DescMessage, end: number): void => {
    while (reader.more(end)) {
      const tag = reader.tag();
      const nested = fields.find(({ number }) => number * 8 + WireType.LengthDelimited === tag)?.message;
      if (nested === undefined) reader.unknown(tag, 0);
      else skipMessage(nested, reader.message());
    }
  };
  skipMessage(schema, reader.end);
}

function parseBinary(schema: DescMessage, bytes: Uint8Array): Fields {
  try {
    return fromBinary(schema, bytes);
  } catch (error) {
    throw new ProtoError(error instanceof Error ? error.message : String(error));
  }
}

/** etcd 3.4 leaves the header out of some responses; they get zeros. */
function toHeader(message: HeaderMessage | undefined): ResponseHeader {
  if (message === undefined) return NO_HEADER;
  const { clusterId, memberId, revision, raftTerm } = message;
  const ids = { clusterId, memberId, raftTerm: nearestSafe(raftTerm) };
  return revision === 0n ? ids : { ...ids, revision: nearestSafe(revision) };
}

const ZERO = {
  bytes: EMPTY_BYTES,
  string: '',
  bool: false,
  uint32: 0,
  count: 0,
  int64: 0n,
  uint64: 0n,
  enum: 0,
  message: undefined,
};

const isEmpty = (value: unknown): boolean => !value || (value as ArrayLike<unknown>).length === 0;

/** `message` was decoded from either encoding. A request may lack a nested message: the store has the error for that. */
function fromMessage(layout: MessageLayout, message: Fields, isResponse: boolean): Fields {
  const fields: Fields = {};
  for (const { name, camel, property, type, repeated, optional } of layout) {
    const raw = message[camel] ?? (repeated ? [] : ZERO[type.kind]);
    if (optional && isEmpty(raw)) continue;
    if (raw === undefined && isResponse) throw new ProtoError(`the response lacks its field ${name}`);
    fields[property] = repeated
      ? (raw as unknown[]).map((item) => fromItem(type, item))
      : fromItem(type, raw);
  }
  return fields;
}

function fromItem(type: FieldType, item: unknown): unknown {
  if (type.kind === 'count') return nearestSafe(item as bigint | number);
  if (type.kind === 'message') return item && fromMessage(type.layout, item as Fields, false);
  if (type.kind !== 'enum') return item;
  const { names, strictName } = type.enum;
  const name = names[item as number];
  if (name !== undefined || strictName === undefined) return name ?? item;
  throw new KvError('BAD_REQUEST', { detail: `etcdserver: unknown ${strictName} ${item}` });
}

function toMessage(layout: MessageLayout, fields: Fields): Fields {
  const message: Fields = {};
  for (const { camel, property, type, repeated } of layout) {
    const value = fields[property];
    if (value === undefined) continue;
    message[camel] = repeated ? (value as unknown[]).map((item) => toItem(type, item)) : toItem(type, value);
  }
  return message;
}

function toItem(type: FieldType, value: unknown): unknown {
  if (type.kind === 'count') return BigInt(value as number);
  if (type.kind === 'message') return toMessage(type.layout, value as Fields);
  return type.kind === 'enum' ? numberOfName(type.enum.names, value as string | number) : value;
}

/** Every member starts with a comma. Zero values are left out. */
function jsonMembers(layout: MessageLayout, fields: Fields): string {
  let text = '';
  for (const { name, property, type, repeated } of layout) {
    const value = fields[property];
    if (isEmpty(value) || (type.kind === 'enum' && value === type.enum.names[0])) continue;
    const items = repeated ? (value as unknown[]).map((item) => jsonItem(type, item)) : undefined;
    text += `,"${name}":${items === undefined ? jsonItem(type, value) : `[${items.join(',')}]`}`;
  }
  return text;
}

function jsonItem(type: FieldType, value: unknown): string {
  switch (type.kind) {
    case 'bytes':
      return `"${encodeBase64(value as Uint8Array)}"`;
    case 'string':
      return goString(value as string);
    case 'bool':
    case 'uint32':
      return String(value);
    case 'count':
    case 'int64':
    case 'uint64':
      return `"${value}"`;
    case 'enum':
      return JSON.stringify(type.enum.protoNames[toItem(type, value) as number] ?? value);
    case 'message':
      return `{${jsonMembers(type.layout, value as Fields).slice(1)}}`;
  }
}
