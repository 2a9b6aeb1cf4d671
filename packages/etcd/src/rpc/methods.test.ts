/** Checks the table against the proto files, and the derived codecs against the protobuf library. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  create,
  type DescField,
  type DescMessage,
  type DescMethod,
  type Message,
  type MessageShape,
  ScalarType,
  toBinary,
  toJson,
  toJsonString,
} from '@bufbuild/protobuf';
import { file_election } from '../gen/election_pb.js';
import { file_health } from '../gen/health_pb.js';
import { file_lock } from '../gen/lock_pb.js';
import { file_muster } from '../gen/muster_pb.js';
import { file_rpc } from '../gen/rpc_pb.js';
import type { IDS, RENAMED } from '../messages/field-layout.ts';
import { encode, type ProtoCodec } from '../protobuf/codec.ts';
import { ProtoError } from '../protobuf/reader.ts';
import { HAND_WRITTEN, leaseLeasesResponse, userAddRequest } from './codecs.ts';
import { METHOD_ROWS, METHODS, type MethodName } from './methods.ts';

// The rules of field-layout.ts, restated as types. Enum names cannot be computed, so an enum becomes `never` and fits anything.
type Renamed<Key, Otherwise> = Key extends keyof typeof RENAMED ? (typeof RENAMED)[Key] : Otherwise;
type Property<M extends Message, Key> = Renamed<`${M['$typeName']}.${Key & string}`, Renamed<Key, Key>>;
type Derived<M extends Message> = {
  [Key in Exclude<keyof M, keyof Message> as Property<M, Key>]: DerivedValue<
    NonNullable<M[Key]>,
    Property<M, Key>
  >;
};
type DerivedValue<V, Name> = V extends Message
  ? Derived<V>
  : V extends (infer Item)[]
    ? DerivedValue<Item, Name>[]
    : V extends bigint
      ? Name extends (typeof IDS)[number]
        ? bigint
        : number
      : V extends number
        ? -1 extends V
          ? number
          : never
        : V;

type Rows = typeof METHODS;
/** The API's type must accept the derived value, and have no property, not even an optional one, that is never set. */
type Fits<Schema extends DescMessage, C extends ProtoCodec<unknown>> =
  Derived<MessageShape<Schema>> extends Required<ReturnType<C['read']>> ? true : false;
type Misfit = {
  [Name in MethodName]: [
    Fits<Rows[Name]['rpc']['input'], Rows[Name]['request']>,
    Fits<Rows[Name]['rpc']['output'], Rows[Name]['response']>,
  ] extends [true, true]
    ? never
    : Name;
}[MethodName];

/**
 * The compiler insists that this lists exactly the methods whose API types differ from the derived ones. If it asks
 * for your new method, fix the types or the tables in field-layout.ts, or give the method a codec in codecs.ts.
 */
const OWN_CODECS: Record<Misfit, object> = {
  range: HAND_WRITTEN.range,
  rangeStream: HAND_WRITTEN.rangeStream,
  put: HAND_WRITTEN.put,
  deleteRange: HAND_WRITTEN.deleteRange,
  txn: HAND_WRITTEN.txn,
  watch: HAND_WRITTEN.watch,
  leaseLeases: { response: leaseLeasesResponse },
  userAdd: { request: userAddRequest },
};

test('methods whose types cannot be derived use their own codecs', () => {
  for (const [name, codecs] of Object.entries(OWN_CODECS))
    assert.partialDeepStrictEqual(METHODS[name as Misfit], codecs, name);
});

test('the table has every method of the proto files once, and no JSON path twice', () => {
  const declared = [file_rpc, file_lock, file_election, file_health, file_muster]
    .flatMap(({ services }) => services)
    .flatMap(({ typeName, methods }) => methods.map(({ name }) => `/${typeName}/${name}`));
  assert.deepEqual(
    METHOD_ROWS.map(([, { path }]) => path).sort(),
    [...declared, '/muster.Lease/RevokeUnused'].sort(),
  );
  const jsonPaths = METHOD_ROWS.flatMap(([, method]) => method.jsonPaths);
  assert.deepEqual(jsonPaths, [...new Set(jsonPaths)]);
});

/** Sets every nested message. Other fields get a value of their own if `filled`, and stay zero otherwise. */
function sample(schema: DescMessage, filled: boolean): Message {
  const init: Record<string, unknown> = {};
  for (const field of schema.fields) {
    if (!filled && field.fieldKind !== 'message') continue;
    if (schema.name === 'SnapshotResponse' && field.name === 'header') continue;
    const value = field.message === undefined ? scalarFor(field) : sample(field.message, filled);
    init[field.localName] = field.fieldKind === 'list' ? [value, value] : value;
  }
  return create(schema, init);
}

function scalarFor({ scalar, name, number }: DescField): unknown {
  if (scalar === ScalarType.STRING) return name;
  if (scalar === ScalarType.BYTES) return Uint8Array.of(number, 255);
  if (scalar === ScalarType.BOOL) return true;
  return scalar === ScalarType.INT64 || scalar === ScalarType.UINT64 ? 2n ** 40n + BigInt(number) : 1;
}

test('derived codecs read and write what the library does, as protobuf and as JSON', () => {
  for (const [name, { request, response }] of METHOD_ROWS) {
    if (name in HAND_WRITTEN) continue;
    const { input, output }: DescMethod = METHODS[name].rpc;
    for (const filled of [true, false]) {
      const sent = sample(input, filled);
      const decoded = request.read(toBinary(input, sent));
      assert.deepEqual(encode(request, decoded), Buffer.from(toBinary(input, sent)), name);
      for (const useProtoFieldName of [true, false]) {
        const fromJson = request.fromJson(toJson(input, sent, { useProtoFieldName }));
        assert.deepEqual(encode(request, fromJson), encode(request, decoded), name);
      }
      const answer = sample(output, filled);
      const result = response.read(toBinary(output, answer));
      const expected = name === 'defragment' || name === 'moveLeader' ? create(output) : answer;
      assert.deepEqual(encode(response, result), Buffer.from(toBinary(output, expected)), name);
      assert.equal(
        response.toJson(result),
        toJsonString(output, expected, { useProtoFieldName: true }),
        name,
      );
    }
  }
});

test('ids keep all their bits, counts are clamped, and enums get the names of the API', () => {
  const max = 2n ** 63n - 1n;
  const { leaseGrant, alarm, downgrade } = METHODS;
  assert.deepEqual(leaseGrant.request.fromJson({ ID: `${max}`, TTL: `${max}` }), {
    id: max,
    ttlSeconds: Number.MAX_SAFE_INTEGER,
  });
  assert.deepEqual(alarm.request.fromJson({ alarm: 'NOSPACE' }), {
    action: 'get',
    memberId: 0n,
    alarm: 'nospace',
  });
  assert.throws(() => alarm.request.fromJson({ action: 7 }), {
    detail: 'etcdserver: unknown alarm action 7',
  });
  assert.equal(downgrade.request.fromJson({ action: 7 }).action, 7);
});

test('a response must have its nested message, and a request need not', () => {
  assert.throws(() => METHODS.campaign.response.read(new Uint8Array()), ProtoError);
  assert.deepEqual(METHODS.resign.request.read(new Uint8Array()), { leader: undefined });
});
