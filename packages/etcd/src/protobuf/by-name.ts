import { type DescMessage, fromJson, type JsonValue, toBinary } from '@bufbuild/protobuf';
import * as rpc from '../gen/rpc_pb.js';

/** A message's fields by their proto names. A oneof appears as in Go: its name holds the choice in camel case. */
type MessageFields = { readonly [name: string]: unknown };

/** Encodes the etcd message with this name, such as `RangeResponse`, for tools that print protobuf. */
export function encodeMessage(name: string, fields: MessageFields): Uint8Array {
  const schema = (rpc as Readonly<Record<string, unknown>>)[`${name}Schema`] as DescMessage | undefined;
  if (!schema) throw new TypeError(`${name}: expected the name of a message of etcd's`);
  return toBinary(schema, fromJson(schema, protoJson(fields)));
}

/** Converts to protobuf's JSON form, in which the choice of a oneof stands among the other fields. */
function protoJson(value: unknown): JsonValue {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value as JsonValue;
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (Array.isArray(value)) return value.map(protoJson);
  // Only the operations in a transaction's response have a oneof.
  const { Response: oneof = {}, ...others } = value as MessageFields;
  const choice = Object.entries(oneof as MessageFields).map(([name, inner]) => [snake(name), inner] as const);
  return Object.fromEntries(
    [...Object.entries(others), ...choice].map(([name, fieldValue]) => [name, protoJson(fieldValue)]),
  );
}

function snake(name: string): string {
  return name.replace(/([a-z])([A-Z])/g, '$1_$2').toLowerCase();
}
