/**
 * The replicated state as the buckets of etcd's backend file, which its own tools and servers read
 * (docs/internals/etcd-behaviour.md#snapshots): records one by one, in the order of the file.
 */

import { create, toBinary } from '@bufbuild/protobuf';
import { compareBytes, EMPTY_BYTES, goString, prefixEnd, utf8 } from '@muster/base';
import { idToHex } from '@muster/contract';
import type { EngineReader, MemberInfo, TableRow } from '@muster/kv';
import {
  ALARM_TYPES,
  AUTH_META_KEY,
  alarmOfKey,
  authKey,
  decodeAuthMeta,
  decodeAuthRole,
  decodeAuthUser,
  decodeChange,
  decodeLease,
  decodeMember,
  etcdKeyValue,
  etcdRevisionKey,
  FIRST_REVISION,
  idKey,
  idOfKey,
  PERMISSION_TYPES,
  readStoreMeta,
  revisionMain,
  revisionSub,
  roleKey,
  userKey,
} from '@muster/kv/storage';
import { AlarmSchema, LeaseSchema, RoleSchema, UserSchema } from './gen/backend_pb.js';

/** Keys are in ascending order. Empty buckets are included, because etcd expects all of them. */
type BackendBucket = { readonly name: string; readonly entries: Iterable<TableRow> };

/** The metadata that the file needs beyond the contents of the tables. */
export type BackendMeta = {
  readonly index: number;
  readonly term: number;
  readonly voters: readonly bigint[];
  readonly learners: readonly bigint[];
  /** Such as `3.6.0`. */
  readonly clusterVersion: string;
  readonly storageVersion: string;
};

/** Returns all buckets sorted by name. If `reader` is a view, reading them may span iterations of the event loop. */
export function etcdBuckets(reader: EngineReader, stamp: BackendMeta): readonly BackendBucket[] {
  return [
    { name: 'alarm', entries: alarms(reader) },
    { name: 'auth', entries: authState(reader) },
    { name: 'authRoles', entries: named(reader, roleKey(''), etcdRole) },
    { name: 'authUsers', entries: named(reader, userKey(''), etcdUser) },
    { name: 'cluster', entries: [[utf8('clusterVersion'), utf8(stamp.clusterVersion)]] },
    { name: 'key', entries: revisions(reader) },
    { name: 'lease', entries: leases(reader) },
    { name: 'members', entries: members(reader, false) },
    { name: 'members_removed', entries: members(reader, true) },
    { name: 'meta', entries: meta(reader, stamp) },
  ];
}

function* revisions(reader: EngineReader): Generator<TableRow> {
  let newest = 0;
  for (const [key, record] of reader.iterate('revisions')) {
    const main = revisionMain(key);
    const { deleted, kv } = decodeChange(main, record);
    newest = main;
    yield [etcdRevisionKey({ main, sub: revisionSub(key) }, deleted), etcdKeyValue(kv, deleted)];
  }
  // etcd takes the current revision from the newest record, so a revision bumped by a restore needs an empty one.
  const { currentRevision, finishedRevision } = readStoreMeta(reader);
  if (currentRevision > Math.max(FIRST_REVISION, newest, finishedRevision)) {
    yield [etcdRevisionKey({ main: currentRevision, sub: 0 }), EMPTY_BYTES];
  }
}

function* leases(reader: EngineReader): Generator<TableRow> {
  for (const [key, record] of reader.iterate('leases')) {
    const { ttlSeconds, remainingTtlSeconds } = decodeLease(record);
    const id = BigInt.asIntN(64, idOfKey(key));
    const lease = create(LeaseSchema, {
      id,
      ttl: BigInt(ttlSeconds),
      remainingTtl: BigInt(remainingTtlSeconds),
    });
    yield [key, toBinary(LeaseSchema, lease)];
  }
}

function authState(reader: EngineReader): TableRow[] {
  const record = reader.get('auth', AUTH_META_KEY);
  if (record === undefined) return [];
  const { enabled, revision } = decodeAuthMeta(record);
  const entries: TableRow[] = enabled ? [[utf8('authEnabled'), new Uint8Array([1])]] : [];
  return [...entries, [utf8('authRevision'), number(revision)]];
}

/** Converts the users or the roles, whose keys begin with `from`. */
function* named(reader: EngineReader, from: Uint8Array, convert: typeof etcdUser): Generator<TableRow> {
  for (const [key, record] of reader.iterate('auth', { from, to: prefixEnd(from) })) {
    const { name } = authKey(key);
    yield [utf8(name), convert(name, record)];
  }
}

function etcdUser(name: string, record: Uint8Array): Uint8Array {
  const { hashedPassword, roles, noPassword } = decodeAuthUser(name, record);
  const user = { name: utf8(name), password: utf8(hashedPassword), roles: roles.map(utf8) };
  return toBinary(UserSchema, create(UserSchema, { ...user, options: { noPassword } }));
}

function etcdRole(name: string, record: Uint8Array): Uint8Array {
  const permissions = decodeAuthRole(name, record).permissions.map((permission) => ({
    ...permission,
    type: BigInt(PERMISSION_TYPES.indexOf(permission.type)),
  }));
  return toBinary(RoleSchema, create(RoleSchema, { name: utf8(name), permissions }));
}

const REMOVED = utf8('removed');

function alarms(reader: EngineReader): TableRow[] {
  const found = [...reader.iterate('alarms')].map(([key]): TableRow => {
    const { memberId, alarm } = alarmOfKey(key);
    const type = BigInt(ALARM_TYPES.indexOf(alarm));
    return [toBinary(AlarmSchema, create(AlarmSchema, { memberId, type })), EMPTY_BYTES];
  });
  return found.sort((a, b) => compareBytes(a[0], b[0]));
}

function* members(reader: EngineReader, removed: boolean): Generator<TableRow> {
  for (const [key, record] of reader.iterate('members')) {
    const id = idOfKey(key);
    const member = decodeMember(id, record);
    if (member.removed !== removed) continue;
    yield [utf8(idToHex(id)), removed ? REMOVED : utf8(memberJson(member))];
  }
}

function memberJson({ id, peerUrls, name, clientUrls, isLearner }: MemberInfo): string {
  const parts = [`"id":${id}`, `"peerURLs":${goString(peerUrls)}`];
  if (isLearner) parts.push('"isLearner":true');
  if (name !== '') parts.push(`"name":${goString(name)}`);
  if (clientUrls.length > 0) parts.push(`"clientURLs":${goString(clientUrls)}`);
  return `{${parts.join(',')}}`;
}

function meta(reader: EngineReader, stamp: BackendMeta): TableRow[] {
  const { compactRevision, finishedRevision } = readStoreMeta(reader);
  const learners = stamp.learners.length > 0 ? `"learners":[${stamp.learners.join()}],` : '';
  const confState = `{"voters":[${stamp.voters.join()}],${learners}"auto_leave":false}`;
  const entries: TableRow[] = [
    [utf8('confState'), utf8(confState)],
    [utf8('consistent_index'), number(stamp.index)],
  ];
  if (finishedRevision >= 0)
    entries.push([utf8('finishedCompactRev'), etcdRevisionKey({ main: finishedRevision, sub: 0 })]);
  if (compactRevision >= 0)
    entries.push([utf8('scheduledCompactRev'), etcdRevisionKey({ main: compactRevision, sub: 0 })]);
  entries.push([utf8('storageVersion'), utf8(stamp.storageVersion)], [utf8('term'), number(stamp.term)]);
  return entries;
}

const number = (value: number): Uint8Array => idKey(BigInt(value));
