/**
 * The replicated commands and their bytes in the log. Byte 0 is the format version, byte 1 the kind of command and
 * where it comes from, then the request id, the user if there is one, and the command's own fields. Decoded keys and values are views into the given bytes.
 */
import { assertNever, ByteReader, ByteWriter } from '@muster/base';
import type { Identity, Origin } from '../api/auth-api.ts';
import type { AlarmType, DeleteRangeRequest, PutRequest, TxnRequest } from '../api/types.ts';
import type { LeaseCheckpoint } from '../lease/lease-table.ts';
import {
  AUTH_COMMANDS,
  type AuthCommand,
  isAuthCommand,
  isAuthCommandType,
  readAuthCommand,
  writeAuthCommand,
} from './auth-commands.ts';
import { readDeleteRange, readPut, readTxn, writeDeleteRange, writePut, writeTxn } from './request-codec.ts';

export type Command =
  /** For `putTotalMax`, see `checkKept`. */
  | { readonly type: 'put'; readonly put: PutRequest; readonly putTotalMax?: number }
  | { readonly type: 'deleteRange'; readonly deleteRange: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly txn: TxnRequest; readonly putTotalMax?: number }
  | { readonly type: 'compact'; readonly revision: number; readonly physical: boolean }
  /** The proposer chooses `id`, which is never 0. For `incarnation`, see `Lease`. */
  | {
      readonly type: 'leaseGrant';
      readonly id: bigint;
      readonly ttlSeconds: number;
      readonly incarnation?: number;
    }
  /** With `incarnation`, a lease of another incarnation counts as not found. */
  | { readonly type: 'leaseRevoke'; readonly id: bigint; readonly incarnation?: number }
  /** Refused where a key is attached. */
  | { readonly type: 'leaseRevokeUnused'; readonly id: bigint }
  | { readonly type: 'leaseCheckpoint'; readonly checkpoints: readonly LeaseCheckpoint[] }
  | {
      readonly type: 'alarm';
      readonly action: 'activate' | 'deactivate';
      readonly memberId: bigint;
      readonly alarm: AlarmType;
    }
  | {
      readonly type: 'memberAttributes';
      readonly id: bigint;
      readonly name: string;
      readonly clientUrls: readonly string[];
    }
  /**
   * Membership changes. All but `memberUpdate` travel as the context of a raft configuration change. `learnersMax` is
   * the proposer's limit, so that every member reaches the same decision. A change with `ifVoters` is refused unless
   * these are still the voters, in ascending order, because the proposer has checked it against them.
   */
  | {
      readonly type: 'memberAdd';
      readonly id: bigint;
      readonly peerUrls: readonly string[];
      readonly isLearner: boolean;
      readonly learnersMax: number;
      readonly ifVoters?: readonly bigint[];
    }
  | { readonly type: 'memberRemove'; readonly id: bigint; readonly ifVoters?: readonly bigint[] }
  | { readonly type: 'memberPromote'; readonly id: bigint; readonly ifVoters?: readonly bigint[] }
  | { readonly type: 'memberUpdate'; readonly id: bigint; readonly peerUrls: readonly string[] }
  | AuthCommand
  /** Sets the store's epoch if the current one is `instead` (absent: none). The leader proposes a random number. */
  | { readonly type: 'storeEpoch'; readonly epoch: bigint; readonly instead?: bigint }
  | { readonly type: 'noop' };

/** Identifies the proposing member and its request, so that it can respond when the command is applied. */
export type RequestId = { readonly member: bigint; readonly sequence: number };

const FORMAT = 1;
/** In the order of their numbers in the log: only ever append. */
const KINDS = [
  'noop',
  'put',
  'deleteRange',
  'txn',
  'compact',
  'leaseGrant',
  'leaseRevoke',
  'leaseCheckpoint',
  'alarm',
  'memberAttributes',
  'memberAdd',
  'memberRemove',
  'memberPromote',
  'memberUpdate',
  ...AUTH_COMMANDS,
  'storeEpoch',
  'leaseRevokeUnused',
] as const satisfies readonly Command['type'][];
const KIND_NUMBERS = new Map<string, number>(KINDS.map((kind, number) => [kind, number]));
const ALARMS: readonly AlarmType[] = ['none', 'nospace', 'corrupt'];

const writer = new ByteWriter({ pooling: true });

/** The command comes from a member itself. */
const INTERNAL = 0x40;
/** The command comes from a user, whose name and auth revision follow the request id. */
const OF_USER = 0x80;
const KIND_BITS = 0x3f;

/** Throws `AssertionFailed` if the command cannot be encoded: in the log it would crash every member. */
export function encodeCommand(
  requestId: RequestId,
  command: Command,
  origin: Origin = 'anonymous',
): Uint8Array {
  try {
    writer.u8(FORMAT);
    writer.u8((KIND_NUMBERS.get(command.type) as number) | originBits(origin));
    writer.u64(requestId.member);
    writer.varint(requestId.sequence);
    if (typeof origin === 'object') {
      writer.text(origin.username);
      writer.varint(origin.authRevision);
    }
    writeBody(command);
    return writer.take();
  } catch (error) {
    writer.drop();
    throw error;
  }
}

function originBits(origin: Origin): number {
  if (typeof origin === 'object') return OF_USER;
  return origin === 'internal' ? INTERNAL : 0;
}

/** Throws `AssertionFailed` on bytes that `encodeCommand` did not make: the log below is checksummed. */
export function decodeCommand(bytes: Uint8Array): {
  readonly requestId: RequestId;
  readonly command: Command;
  readonly origin: Origin;
} {
  const reader = new ByteReader(bytes);
  const format = reader.u8();
  if (format !== FORMAT) throw reader.malformed(`a command of format ${format}`);
  const tag = reader.u8();
  const kind = KINDS[tag & KIND_BITS];
  if (kind === undefined || (tag & OF_USER && tag & INTERNAL))
    throw reader.malformed('a command of unknown kind');
  const requestId = { member: reader.u64(), sequence: reader.varint() };
  const origin = readOrigin(tag, reader);
  const command = readBody(kind, reader);
  reader.finish();
  return { requestId, command, origin };
}

/** Returns the lease that an encoded command revokes, if any. It decodes no other kind of command. */
export function revokedLease(bytes: Uint8Array): bigint | undefined {
  const kind = KINDS[(bytes[1] ?? 0) & KIND_BITS];
  if (kind !== 'leaseRevoke' && kind !== 'leaseRevokeUnused') return undefined;
  const { command } = decodeCommand(bytes);
  return command.type === kind ? command.id : undefined;
}

/** Returns the member whose name and client URLs an encoded command publishes, if it is of that kind. */
export function publishedMemberOf(bytes: Uint8Array): bigint | undefined {
  if (KINDS[(bytes[1] ?? 0) & KIND_BITS] !== 'memberAttributes') return undefined;
  const { command } = decodeCommand(bytes);
  return command.type === 'memberAttributes' ? command.id : undefined;
}

/** Whether an encoded command changes users, roles, or whether authentication is on. */
export function changesRights(bytes: Uint8Array): boolean {
  const kind = KINDS[(bytes[1] ?? 0) & KIND_BITS];
  return kind !== 'authenticate' && AUTH_COMMANDS.some((each) => each === kind);
}

function readOrigin(tag: number, reader: ByteReader): Origin {
  if (tag & OF_USER) return { username: reader.text(), authRevision: reader.varint() } satisfies Identity;
  return tag & INTERNAL ? 'internal' : 'anonymous';
}

function writeBody(command: Command): void {
  if (isAuthCommand(command)) return writeAuthCommand(writer, command);
  switch (command.type) {
    case 'put':
      writePut(writer, command.put);
      return writePutTotalMax(command.putTotalMax);
    case 'deleteRange':
      return writeDeleteRange(writer, command.deleteRange);
    case 'txn':
      writeTxn(writer, command.txn);
      return writePutTotalMax(command.putTotalMax);
    case 'compact':
      writer.signedVarint(command.revision);
      return writer.u8(command.physical ? 1 : 0);
    case 'leaseGrant':
      writer.u64(command.id);
      writer.signedVarint(command.ttlSeconds);
      return writeIncarnation(command.incarnation);
    case 'leaseRevoke':
      writer.u64(command.id);
      return writeIncarnation(command.incarnation);
    case 'leaseRevokeUnused':
      return writer.u64(command.id);
    case 'leaseCheckpoint':
      return writeCheckpoints(command.checkpoints);
    case 'alarm':
      writer.u8(command.action === 'activate' ? 1 : 0);
      writer.u64(command.memberId);
      return writer.u8(ALARMS.indexOf(command.alarm));
    case 'memberAttributes':
      writer.u64(command.id);
      writer.text(command.name);
      return writeTexts(command.clientUrls);
    case 'memberAdd':
      writer.u64(command.id);
      writeTexts(command.peerUrls);
      writer.u8(command.isLearner ? 1 : 0);
      writer.varint(command.learnersMax);
      return writeVoters(command.ifVoters);
    case 'memberRemove':
    case 'memberPromote':
      writer.u64(command.id);
      return writeVoters(command.ifVoters);
    case 'memberUpdate':
      writer.u64(command.id);
      return writeTexts(command.peerUrls);
    case 'storeEpoch':
      writer.u64(command.epoch);
      if (command.instead !== undefined) writer.u64(command.instead);
      return;
    case 'noop':
      return;
    default:
      assertNever(command, 'command');
  }
}

function writePutTotalMax(bytes: number | undefined): void {
  if (bytes !== undefined) writer.u64(BigInt(bytes));
}

function writeIncarnation(incarnation: number | undefined): void {
  if (incarnation !== undefined) writer.u64(BigInt(incarnation));
}

function readIncarnation(reader: ByteReader): { readonly incarnation?: number } {
  return reader.hasMore ? { incarnation: Number(reader.u64()) } : {};
}

/** The incarnations follow the list, so that older logs can be read. Either every checkpoint has one, or none. */
function writeCheckpoints(checkpoints: readonly LeaseCheckpoint[]): void {
  writer.varint(checkpoints.length);
  for (const { id, remainingTtlSeconds } of checkpoints) {
    writer.u64(id);
    writer.varint(remainingTtlSeconds);
  }
  for (const { incarnation } of checkpoints) writeIncarnation(incarnation);
}

function writeTexts(texts: readonly string[]): void {
  writer.varint(texts.length);
  for (const text of texts) writer.text(text);
}

function writeVoters(voters: readonly bigint[] | undefined): void {
  if (voters === undefined) return;
  writer.varint(voters.length);
  for (const id of voters) writer.u64(id);
}

function readVoters(reader: ByteReader): { readonly ifVoters?: readonly bigint[] } {
  return reader.hasMore ? { ifVoters: reader.list(() => reader.u64()) } : {};
}

function readBody(kind: Command['type'], reader: ByteReader): Command {
  if (isAuthCommandType(kind)) return readAuthCommand(kind, reader);
  switch (kind) {
    case 'put':
      return withPutTotalMax({ type: kind, put: readPut(reader) }, reader);
    case 'deleteRange':
      return { type: kind, deleteRange: readDeleteRange(reader) };
    case 'txn':
      return withPutTotalMax({ type: kind, txn: readTxn(reader) }, reader);
    case 'compact':
      return { type: kind, revision: reader.signedVarint(), physical: reader.u8() === 1 };
    case 'leaseGrant':
      return { type: kind, id: reader.i64(), ttlSeconds: reader.signedVarint(), ...readIncarnation(reader) };
    case 'leaseRevoke':
      return { type: kind, id: reader.i64(), ...readIncarnation(reader) };
    case 'leaseRevokeUnused':
      return { type: kind, id: reader.i64() };
    case 'leaseCheckpoint':
      return { type: kind, checkpoints: readCheckpoints(reader) };
    case 'alarm':
      return readAlarm(reader);
    case 'memberAttributes': {
      const id = reader.u64();
      const name = reader.text();
      return { type: kind, id, name, clientUrls: reader.list(() => reader.text()) };
    }
    case 'memberAdd': {
      const id = reader.u64();
      const peerUrls = reader.list(() => reader.text());
      const isLearner = reader.u8() === 1;
      return { type: kind, id, peerUrls, isLearner, learnersMax: reader.varint(), ...readVoters(reader) };
    }
    case 'memberRemove':
    case 'memberPromote':
      return { type: kind, id: reader.u64(), ...readVoters(reader) };
    case 'memberUpdate':
      return { type: kind, id: reader.u64(), peerUrls: reader.list(() => reader.text()) };
    case 'storeEpoch':
      return { type: kind, epoch: reader.u64(), ...(reader.hasMore && { instead: reader.u64() }) };
    case 'noop':
      return { type: kind };
    default:
      return assertNever(kind, 'command');
  }
}

function withPutTotalMax(command: Command & { readonly type: 'put' | 'txn' }, reader: ByteReader): Command {
  return reader.hasMore ? { ...command, putTotalMax: Number(reader.u64()) } : command;
}

function readCheckpoints(reader: ByteReader): LeaseCheckpoint[] {
  const checkpoints = reader.list(() => ({ id: reader.i64(), remainingTtlSeconds: reader.varint() }));
  if (!reader.hasMore) return checkpoints;
  return checkpoints.map((checkpoint) => ({ ...checkpoint, incarnation: Number(reader.u64()) }));
}

function readAlarm(reader: ByteReader): Command {
  const action = reader.u8() === 1 ? 'activate' : 'deactivate';
  const memberId = reader.u64();
  const alarm = ALARMS[reader.u8()];
  if (alarm === undefined) throw reader.malformed('an alarm of unknown kind');
  return { type: 'alarm', action, memberId, alarm };
}
