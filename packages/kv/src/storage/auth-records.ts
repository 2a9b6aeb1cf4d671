/** Records of table `auth`. The key is `m` for global state, `u<name>` for a user and `r<name>` for a role. */

import { type ByteReader, ByteWriter, utf8, utf8Text } from '@muster/base';
import type { Permission, PermissionType } from '../api/auth-api.ts';
import { FORMAT, openRecord } from './state-records.ts';

const NO_PASSWORD = 1;
const HAS_ADDED_AT = 2;
const HAS_RANGE_END = 0x80;
const USER = 0x75;
const ROLE = 0x72;

/** In the order of their numbers in etcd's `Permission.Type`. */
export const PERMISSION_TYPES: readonly PermissionType[] = ['read', 'write', 'readwrite'];

export const AUTH_META_KEY: Uint8Array = utf8('m');

/** `hashedPassword` is a bcrypt hash. It is empty for a user who authenticates only by certificate. */
export type AuthUser = {
  readonly name: string;
  readonly hashedPassword: string;
  readonly noPassword: boolean;
  /** Ascending. */
  readonly roles: readonly string[];
  /**
   * The first auth revision that has this user, which tells it from an earlier user of the same name. It is 0 for a user
   * from a backup, because etcd's format has no field for it.
   */
  readonly addedAt: number;
};

/** `permissions` ascend by key, then by range end. */
export type AuthRole = { readonly name: string; readonly permissions: readonly Permission[] };

type AuthMeta = { readonly enabled: boolean; readonly revision: number };

const writer = new ByteWriter();

export const userKey = (name: string): Uint8Array => nameKey(USER, name);
export const roleKey = (name: string): Uint8Array => nameKey(ROLE, name);

function nameKey(kind: number, name: string): Uint8Array {
  writer.u8(kind);
  writer.raw(utf8(name));
  return writer.take();
}

/** Which record a key of the table belongs to. */
export function authKey(key: Uint8Array): { readonly kind: 'meta' | 'user' | 'role'; readonly name: string } {
  const name = utf8Text(key.subarray(1));
  if (key[0] === USER) return { kind: 'user', name };
  return { kind: key[0] === ROLE ? 'role' : 'meta', name };
}

export function encodeAuthMeta({ enabled, revision }: AuthMeta): Uint8Array {
  writer.u8(FORMAT);
  writer.u8(enabled ? 1 : 0);
  writer.varint(revision);
  return writer.take();
}

export function decodeAuthMeta(bytes: Uint8Array): AuthMeta {
  const reader = openRecord(bytes, 'the authentication record');
  const enabled = reader.u8() === 1;
  return { enabled, revision: reader.varint() };
}

export function encodeAuthUser(user: AuthUser): Uint8Array {
  writer.u8(FORMAT);
  writer.u8((user.noPassword ? NO_PASSWORD : 0) | (user.addedAt === 0 ? 0 : HAS_ADDED_AT));
  writer.text(user.hashedPassword);
  writer.list(user.roles, (role) => writer.text(role));
  if (user.addedAt !== 0) writer.varint(user.addedAt);
  return writer.take();
}

export function decodeAuthUser(name: string, bytes: Uint8Array): AuthUser {
  const reader = openRecord(bytes, `the record of a user`);
  const flags = reader.u8();
  const hashedPassword = reader.text();
  const roles = reader.list(() => reader.text());
  const addedAt = (flags & HAS_ADDED_AT) === 0 ? 0 : reader.varint();
  return { name, hashedPassword, noPassword: (flags & NO_PASSWORD) !== 0, roles, addedAt };
}

export function encodeAuthRole(role: AuthRole): Uint8Array {
  writer.u8(FORMAT);
  writer.list(role.permissions, (permission) => writePermission(writer, permission));
  return writer.take();
}

export function decodeAuthRole(name: string, bytes: Uint8Array): AuthRole {
  const reader = openRecord(bytes, 'the record of a role');
  return { name, permissions: reader.list(() => readPermission(reader)) };
}

export function writePermission(to: ByteWriter, { type, key, rangeEnd }: Permission): void {
  to.u8(PERMISSION_TYPES.indexOf(type) | (rangeEnd === undefined ? 0 : HAS_RANGE_END));
  to.bytes(key);
  if (rangeEnd !== undefined) to.bytes(rangeEnd);
}

export function readPermission(from: ByteReader): Permission {
  const flags = from.u8();
  const type = PERMISSION_TYPES[flags & ~HAS_RANGE_END];
  if (type === undefined) throw from.malformed('a permission of unknown type');
  const key = from.bytes();
  return (flags & HAS_RANGE_END) === 0 ? { type, key } : { type, key, rangeEnd: from.bytes() };
}
