/**
 * A command's bytes in the log. Byte 0 is the format version, byte 1 the kind of command and where it comes from, then
 * the request id, the user if there is one, and the command's own fields. Decoded keys and values are views into the
 * given bytes.
 */
import { ByteReader, ByteWriter } from '@muster/base';
import type { Identity, Origin } from '../api/auth-api.ts';
import { AUTH_FIELDS, COMMAND_FIELDS, type Field } from './command-fields.ts';
import type { AuthCommand, Command, RequestId } from './commands.ts';

const FORMAT = 1;
/** Both lists are indexed by the number of a kind. */
const KINDS = Object.keys(COMMAND_FIELDS) as Command['type'][];
const FIELDS = KINDS.map((kind) => Object.entries<Field<unknown>>(COMMAND_FIELDS[kind]));
const KIND_NUMBERS = new Map<string, number>(KINDS.map((kind, number) => [kind, number]));
const AUTH_KINDS: ReadonlySet<string | undefined> = new Set(Object.keys(AUTH_FIELDS));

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
    const kind = KIND_NUMBERS.get(command.type) as number;
    writer.u8(kind | originBits(origin));
    writer.u64(requestId.member);
    writer.varint(requestId.sequence);
    if (typeof origin === 'object') {
      writer.text(origin.username);
      writer.varint(origin.authRevision);
    }
    for (const [name, field] of FIELDS[kind]!) field.write(writer, command[name as keyof Command]);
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
  const command: Record<string, unknown> = { type: kind };
  for (const [name, field] of FIELDS[tag & KIND_BITS]!) {
    const value = field.read(reader);
    if (value !== undefined) command[name] = value;
  }
  reader.finish();
  return { requestId, command: command as Command, origin };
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
export function changesPermissions(bytes: Uint8Array): boolean {
  const kind = KINDS[(bytes[1] ?? 0) & KIND_BITS];
  return kind !== 'authenticate' && AUTH_KINDS.has(kind);
}

export function isAuthCommand(command: Command): command is AuthCommand {
  return AUTH_KINDS.has(command.type);
}

function readOrigin(tag: number, reader: ByteReader): Origin {
  if (tag & OF_USER) return { username: reader.text(), authRevision: reader.varint() } satisfies Identity;
  return tag & INTERNAL ? 'internal' : 'anonymous';
}
