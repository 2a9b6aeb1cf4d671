/**
 * A command's bytes in the log. Byte 0 is the format version, byte 1 the kind of command and where it comes from, then
 * the request id, the user if there is one, and the command's own fields. Decoded keys and values are views into the
 * given bytes.
 */
import { ByteReader, ByteWriter } from '@muster/base';
import type { Identity, Principal } from '../api/call.ts';
import { AUTH_FIELDS, COMMAND_FIELDS, type FieldCodec } from './command-fields.ts';
import type { AuthCommand, Command, RequestId } from './commands.ts';
import { readRelease } from './request-codec.ts';

const FORMAT = 1;
/** Both lists are indexed by the number of a kind. */
const KINDS = Object.keys(COMMAND_FIELDS) as Command['type'][];
const FIELDS = KINDS.map((kind) => Object.entries<FieldCodec<unknown>>(COMMAND_FIELDS[kind]));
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
  origin: Principal = 'anonymous',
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

function originBits(origin: Principal): number {
  if (typeof origin === 'object') return OF_USER;
  return origin === 'internal' ? INTERNAL : 0;
}

/** Throws `AssertionFailed` on bytes that `encodeCommand` did not make: the log below is checksummed. */
export function decodeCommand(bytes: Uint8Array): {
  readonly requestId: RequestId;
  readonly command: Command;
  readonly origin: Principal;
} {
  const reader = new ByteReader(bytes);
  const { kind, requestId, origin } = readHead(reader);
  const command: Record<string, unknown> = { type: KINDS[kind] };
  for (const [name, field] of FIELDS[kind]!) {
    const value = field.read(reader);
    if (value !== undefined) command[name] = value;
  }
  reader.finish();
  return { requestId, command: command as Command, origin };
}

/** Reads all that comes before a command's own fields. `kind` is the number of its kind. */
function readHead(reader: ByteReader) {
  const format = reader.u8();
  if (format !== FORMAT) throw reader.malformed(`a command of format ${format}`);
  const kindAndFlags = reader.u8();
  const kind = kindAndFlags & KIND_BITS;
  if (kind >= KINDS.length || (kindAndFlags & OF_USER && kindAndFlags & INTERNAL))
    throw reader.malformed('a command of unknown kind');
  const requestId = { member: reader.u64(), sequence: reader.varint() };
  return { kind, requestId, origin: readOrigin(kindAndFlags, reader) };
}

const peekKind = (bytes: Uint8Array) => KINDS[(bytes[1] ?? 0) & KIND_BITS];

/** Returns the lease that an encoded command may revoke, if any. It decodes no other kind of command. */
export function revokedLease(bytes: Uint8Array): bigint | undefined {
  const kind = peekKind(bytes);
  if (kind !== 'leaseRevoke' && kind !== 'leaseRevokeUnused' && kind !== 'leaseTxn') return undefined;
  const reader = new ByteReader(bytes);
  readHead(reader);
  return kind === 'leaseTxn' ? readRelease(reader) : reader.i64();
}

/** Returns the member whose name and client URLs an encoded command publishes, if it is of that kind. */
export function publishedMemberOf(bytes: Uint8Array): bigint | undefined {
  if (peekKind(bytes) !== 'memberAttributes') return undefined;
  const { command } = decodeCommand(bytes);
  return command.type === 'memberAttributes' ? command.id : undefined;
}

/** Whether an encoded command changes users, roles, or whether authentication is on. */
export function changesPermissions(bytes: Uint8Array): boolean {
  const kind = peekKind(bytes);
  return kind !== 'authenticate' && AUTH_KINDS.has(kind);
}

export function isAuthCommand(command: Command): command is AuthCommand {
  return AUTH_KINDS.has(command.type);
}

function readOrigin(kindAndFlags: number, reader: ByteReader): Principal {
  if (kindAndFlags & OF_USER)
    return { username: reader.text(), authRevision: reader.varint() } satisfies Identity;
  return kindAndFlags & INTERNAL ? 'internal' : 'anonymous';
}
