/** The bytes of each kind of command in the log. One table serves the encoder and the decoder. */
import type { ByteReader, ByteWriter } from '@muster/base';
import type { LeaseCheckpoint } from '../lease/lease-table.ts';
import { readPermission, writePermission } from '../storage/auth-records.ts';
import { ALARM_TYPES } from '../storage/state-records.ts';
import type { AuthCommand, Command } from './commands.ts';
import {
  readDeleteRange,
  readLeaseTxn,
  readOneOf,
  readPut,
  readTxn,
  writeDeleteRange,
  writeLeaseTxn,
  writePut,
  writeTxn,
} from './request-codec.ts';

export type FieldCodec<T> = { write(to: ByteWriter, value: T): void; read(from: ByteReader): T };

/** The fields of each kind, in the order of their bytes. */
type Fields<C extends Command> = {
  readonly [Each in C as Each['type']]: {
    readonly [Name in Exclude<keyof Each, 'type'>]: FieldCodec<Each[Name]>;
  };
};

const bool: FieldCodec<boolean> = { write: (to, value) => to.bool(value), read: (from) => from.bool() };
const varint: FieldCodec<number> = { write: (to, value) => to.varint(value), read: (from) => from.varint() };
const signed: FieldCodec<number> = {
  write: (to, n) => to.signedVarint(n),
  read: (from) => from.signedVarint(),
};
const u64: FieldCodec<bigint> = { write: (to, value) => to.u64(value), read: (from) => from.u64() };
const i64: FieldCodec<bigint> = { write: u64.write, read: (from) => from.i64() };
const fixed: FieldCodec<number> = { write: (to, n) => to.u64(BigInt(n)), read: (from) => Number(from.u64()) };
const text: FieldCodec<string> = { write: (to, value) => to.text(value), read: (from) => from.text() };
const bytes: FieldCodec<Uint8Array> = { write: (to, value) => to.bytes(value), read: (from) => from.bytes() };

function list<T>(item: FieldCodec<T>): FieldCodec<readonly T[]> {
  return {
    write: (to, items) => to.list(items, (each) => item.write(to, each)),
    read: (from) => from.list(() => item.read(from)),
  };
}

/** One byte: the position of the value among `values`. */
function oneOf<const T>(values: readonly (T | undefined)[]): FieldCodec<T> {
  return { write: (to, value) => to.u8(values.indexOf(value)), read: (from) => readOneOf(from, values) };
}

/** A last field that may be absent. */
function optional<T>(field: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    write: (to, value) => (value === undefined ? undefined : field.write(to, value)),
    read: (from) => (from.hasMore ? field.read(from) : undefined),
  };
}

/** The incarnations follow the list. Either every checkpoint has one, or none. */
const checkpoints: FieldCodec<readonly LeaseCheckpoint[]> = {
  write(to, all) {
    to.list(all, ({ id, remainingTtlSeconds }) => {
      to.u64(id);
      to.varint(remainingTtlSeconds);
    });
    for (const { incarnation } of all) if (incarnation !== undefined) fixed.write(to, incarnation);
  },
  read(from) {
    const all = from.list(() => ({ id: from.i64(), remainingTtlSeconds: from.varint() }));
    return from.hasMore ? all.map((each) => ({ ...each, incarnation: fixed.read(from) })) : all;
  },
};

/** Never add or reorder kinds here: it would renumber the later ones of `COMMAND_FIELDS`. */
export const AUTH_FIELDS: Fields<AuthCommand> = {
  authEnable: { keepsRevision: optional(oneOf([undefined, true])) },
  authDisable: {},
  authenticate: { name: text, token: text, authRevision: varint },
  userAdd: { name: text, hashedPassword: text, noPassword: bool },
  userDelete: { name: text },
  userChangePassword: { name: text, hashedPassword: text },
  userGrantRole: { user: text, role: text },
  userRevokeRole: { name: text, role: text },
  roleAdd: { name: text },
  roleDelete: { role: text },
  roleGrantPermission: { name: text, permission: { write: writePermission, read: readPermission } },
  roleRevokePermission: { role: text, key: bytes, rangeEnd: bytes },
};

/** The position of a kind is its number in the log: only ever append. */
export const COMMAND_FIELDS: Fields<Command> = {
  noop: {},
  put: { put: { write: writePut, read: readPut }, putTotalMax: optional(fixed) },
  deleteRange: { deleteRange: { write: writeDeleteRange, read: readDeleteRange } },
  txn: { txn: { write: writeTxn, read: readTxn }, putTotalMax: optional(fixed) },
  compact: { revision: signed, physical: bool },
  leaseGrant: { id: i64, ttlSeconds: signed, incarnation: optional(fixed) },
  leaseRevoke: { id: i64, incarnation: optional(fixed) },
  leaseCheckpoint: { checkpoints },
  alarm: { action: oneOf(['deactivate', 'activate']), memberId: u64, alarm: oneOf(ALARM_TYPES) },
  memberAttributes: { id: u64, name: text, clientUrls: list(text) },
  memberAdd: {
    id: u64,
    peerUrls: list(text),
    isLearner: bool,
    learnersMax: varint,
    ifVoters: optional(list(u64)),
  },
  memberRemove: { id: u64, ifVoters: optional(list(u64)) },
  memberPromote: { id: u64, ifVoters: optional(list(u64)) },
  memberUpdate: { id: u64, peerUrls: list(text) },
  ...AUTH_FIELDS,
  storeEpoch: { epoch: u64, instead: optional(u64), revision: optional(u64) },
  leaseRevokeUnused: { id: i64 },
  leaseTxn: { leaseTxn: { write: writeLeaseTxn, read: readLeaseTxn }, incarnation: optional(fixed) },
};
