/**
 * How a message of the proto files maps to a value of `EtcdApi`. A field becomes the property with its name in camel
 * case, a 64-bit integer becomes a number, and an enum value becomes its name in camel case. The tables below list the
 * exceptions; `methods.test.ts` has the compiler check the result against the API's types.
 */
import { type DescEnum, type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { assert } from '@muster/base';

/** Fields whose property has another name. A key with a message's name applies to that message only. */
export const RENAMED = {
  ID: 'id',
  TTL: 'ttlSeconds',
  grantedTTL: 'grantedTtlSeconds',
  memberID: 'memberId',
  targetID: 'targetId',
  peerURLs: 'peerUrls',
  clientURLs: 'clientUrls',
  downgradeInfo: 'downgrade',
  permType: 'type',
  perm: 'permission',
  'etcdserverpb.AuthRoleGetResponse.perm': 'permissions',
} as const;

/** Properties that hold an id. Ids use all 64 bits, so they stay bigints. */
export const IDS = ['id', 'clusterId', 'memberId', 'targetId', 'leader', 'lease', 'watchId'] as const;

/** Properties that are absent when their field is empty. All others get their zero value. */
const OPTIONAL = new Set(['rangeEnd', 'hashedPassword', 'storageVersion', 'downgrade', 'error', 'physical']);

/** Enums that reject unknown numbers, each with its name in the error text. Other enums pass the number on. */
const STRICT_ENUMS: Readonly<Record<string, string>> = {
  'etcdserverpb.AlarmRequest.AlarmAction': 'alarm action',
  'etcdserverpb.AlarmType': 'alarm type',
  'authpb.Permission.Type': 'permission type',
};

export type EnumLayout = {
  /** The name of the Go type, which etcd's JSON errors quote. */
  readonly goType: string;
  /** The names in the proto file, indexed by number. */
  readonly protoNames: readonly string[];
  /** The names in `EtcdApi`, indexed by number. */
  readonly names: readonly string[];
  readonly strictName: string | undefined;
};

/** `count` is a 64-bit integer held as a number, clamped to the safe integers; `int64` and `uint64` are bigints. */
type ScalarKind = 'bytes' | 'string' | 'bool' | 'uint32' | 'count' | 'int64' | 'uint64';

export type FieldType =
  | { readonly kind: ScalarKind }
  | { readonly kind: 'enum'; readonly enum: EnumLayout }
  | { readonly kind: 'message'; readonly layout: MessageLayout };

export type MessageField = {
  /** The name in the proto file, which JSON responses use. */
  readonly name: string;
  /** The name in generated messages. JSON requests may use either name. */
  readonly camel: string;
  /** The name in `EtcdApi`. */
  readonly property: string;
  readonly type: FieldType;
  readonly repeated: boolean;
  readonly optional: boolean;
};

/** The fields of a message, without the response header, in the order in which etcd reads JSON: oneof members last. */
export type MessageLayout = readonly MessageField[];

const layouts = new Map<DescMessage, MessageLayout>();

export function getLayout(schema: DescMessage): MessageLayout {
  const known = layouts.get(schema);
  if (known !== undefined) return known;
  const layout: MessageField[] = [];
  // Transactions contain transactions, so the layout is registered before its fields are resolved.
  layouts.set(schema, layout);
  const plain = schema.fields.filter(({ name, oneof }) => name !== 'header' && oneof === undefined);
  layout.push(...[...plain, ...schema.oneofs.flatMap(({ fields }) => fields)].map(describeField));
  return layout;
}

function describeField(field: DescField): MessageField {
  const { name, localName: camel, parent } = field;
  const renamed: Readonly<Record<string, string>> = RENAMED;
  const property = renamed[`${parent.typeName}.${camel}`] ?? renamed[camel] ?? camel;
  const repeated = field.fieldKind === 'list';
  return {
    name,
    camel,
    property,
    type: getFieldType(field, property),
    repeated,
    optional: OPTIONAL.has(property),
  };
}

const SCALARS = new Map<ScalarType, ScalarKind>([
  [ScalarType.BYTES, 'bytes'],
  [ScalarType.STRING, 'string'],
  [ScalarType.BOOL, 'bool'],
  [ScalarType.UINT32, 'uint32'],
  [ScalarType.INT64, 'int64'],
  [ScalarType.UINT64, 'uint64'],
]);

function getFieldType(field: DescField, property: string): FieldType {
  if (field.message !== undefined) return { kind: 'message', layout: getLayout(field.message) };
  if (field.enum !== undefined) return { kind: 'enum', enum: describeEnum(field.enum) };
  const kind = SCALARS.get(field.scalar);
  assert(kind !== undefined, () => `${field} has a scalar type that is missing from SCALARS`);
  const isCount = kind.endsWith('int64') && !IDS.some((id) => id === property);
  return { kind: isCount ? 'count' : kind };
}

function describeEnum({ typeName, name, parent, values }: DescEnum): EnumLayout {
  assert(
    values.every(({ number }, i) => number === i),
    `${typeName} must be numbered from 0 without gaps`,
  );
  const protoNames = values.map((value) => value.name);
  return {
    goType: parent === undefined ? typeName : `${parent.typeName}_${name}`,
    protoNames,
    names: protoNames.map((each) => each.toLowerCase().replace(/_(.)/g, (_, c: string) => c.toUpperCase())),
    strictName: STRICT_ENUMS[typeName],
  };
}

/** Converts a 64-bit integer to the nearest safe integer. */
export function nearestSafe(value: bigint | number): number {
  return Math.min(Number.MAX_SAFE_INTEGER, Math.max(Number.MIN_SAFE_INTEGER, Number(value)));
}
