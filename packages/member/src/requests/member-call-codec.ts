import { ByteReader, ByteWriter, utf8, utf8Text, utf8TextOrUndefined } from '@muster/base';
import { ERRORS, type ErrorCode, KvError } from '@muster/contract';
import type { HashKvResult, Principal } from '@muster/kv';

/**
 * A request from member to member that bypasses the log. Only the leader answers `keepAlive`, `renewals`,
 * `timeToLive` and `learnerReady`; any member answers the others. `JoinCheck` explains `isKnown`.
 */
export type MemberCall =
  | LeaseCall
  /** Many renewals at once. */
  | { readonly type: 'renewals'; readonly renewals: readonly Renewal[] }
  | { readonly type: 'isKnown'; readonly id: bigint }
  | { readonly type: 'learnerReady'; readonly id: bigint }
  /** Here `id` is the revision. */
  | { readonly type: 'hashKv'; readonly id: bigint }
  /** Asks whether the disk takes writes, or a snapshot of `id` bytes if that is not 0. */
  | { readonly type: 'room'; readonly id: bigint }
  /** Asks whether a logout of this token would end anything. */
  | { readonly type: 'holdsToken'; readonly token: string }
  /** One gateway asks another. The bytes are opaque to the members. */
  | { readonly type: 'gateway'; readonly question: Uint8Array };

/** With `origin`, the leader checks the client's permission again, because the member that calls may lag. */
export type LeaseCall = { readonly id: bigint; readonly origin?: Exclude<Principal, 'internal'> } & (
  | { readonly type: 'keepAlive' }
  | { readonly type: 'timeToLive' }
);

export type Renewal = LeaseCall & { readonly type: 'keepAlive' };

export type MemberAnswer =
  /** The TTLs in the order of the call. 0 says that the leader skipped a renewal, and nothing about its lease. */
  | { readonly type: 'renewals'; readonly ttlSeconds: readonly number[] }
  | { readonly type: 'keepAlive'; readonly ttlSeconds: number }
  | { readonly type: 'timeToLive'; readonly ttlSeconds: number; readonly grantedTtlSeconds: number }
  | { readonly type: 'error'; readonly code: ErrorCode }
  /**
   * `known` says that the caller has published itself, so its log once had entries. `voters` are those as of `index`;
   * the list is empty if the caller is not a member there.
   */
  | {
      readonly type: 'isKnown';
      readonly known: boolean;
      readonly index: number;
      readonly voters: readonly bigint[];
    }
  | { readonly type: 'learnerReady'; readonly ready: boolean }
  | { readonly type: 'hashKv'; readonly result: HashKvResult }
  | { readonly type: 'room'; readonly hasRoom: boolean }
  | { readonly type: 'holdsToken'; readonly isHeld: boolean }
  | { readonly type: 'gateway'; readonly answer: Uint8Array };

const CALLS = [
  'keepAlive',
  'timeToLive',
  'isKnown',
  'learnerReady',
  'hashKv',
  'gateway',
  'room',
  'renewals',
  'holdsToken',
] as const;
const ANSWERS = [
  'keepAlive',
  'timeToLive',
  'error',
  'isKnown',
  'learnerReady',
  'hashKv',
  'gateway',
  'room',
  'renewals',
  'holdsToken',
] as const;

const FLAG = { anonymous: 2, user: 4 } as const;

const writer = new ByteWriter();

/**
 * Layout: kind u8, then a gateway's question or a token as it is, or id i64 and flags u8. A user follows as auth revision i64 and
 * name. Big-endian. A table of renewals is a list of id i64 and flags u8, where a user follows as varint and text.
 */
export function encodeCall(call: MemberCall): Uint8Array {
  writer.drop();
  writer.u8(CALLS.indexOf(call.type));
  if (call.type === 'gateway' || call.type === 'holdsToken') {
    writer.raw(call.type === 'gateway' ? call.question : utf8(call.token));
    return writer.take();
  }
  if (call.type === 'renewals') {
    writer.list(call.renewals, writeRenewal);
    return writer.take();
  }
  const origin = 'origin' in call ? call.origin : undefined;
  writer.u64(call.id);
  if (typeof origin === 'object') {
    writer.u8(FLAG.user);
    writer.u64(BigInt(origin.authRevision));
    writer.raw(utf8(origin.username));
  } else writer.u8(origin === 'anonymous' ? FLAG.anonymous : 0);
  return writer.take();
}

/** Returns `undefined` for a malformed or unknown call. */
export function decodeCall(bytes: Uint8Array): MemberCall | undefined {
  const reader = new ByteReader(bytes, RangeError);
  try {
    const type = CALLS[reader.u8()];
    if (type === undefined) return undefined;
    if (type === 'gateway') return { type, question: bytes.slice(1) };
    if (type === 'holdsToken') return { type, token: utf8Text(reader.rest()) };
    if (type === 'renewals') {
      const renewals = reader.list(() => readRenewal(reader));
      reader.finish();
      return { type, renewals };
    }
    const id = reader.u64();
    const flags = reader.u8();
    const client = readOrigin(reader, flags);
    reader.finish();
    if (type !== 'keepAlive' && type !== 'timeToLive') return { type, id };
    return { type, id: BigInt.asIntN(64, id), ...client };
  } catch {
    return undefined;
  }
}

function writeRenewal({ id, origin }: Renewal): void {
  writer.u64(id);
  if (typeof origin !== 'object') return writer.u8(origin === 'anonymous' ? FLAG.anonymous : 0);
  writer.u8(FLAG.user);
  writer.varint(origin.authRevision);
  writer.text(origin.username);
}

function readRenewal(reader: ByteReader): Renewal {
  const id = reader.i64();
  const flags = reader.u8();
  if (!(flags & FLAG.user)) return { type: 'keepAlive', id, ...readOrigin(reader, flags) };
  return { type: 'keepAlive', id, origin: { authRevision: reader.varint(), username: reader.text() } };
}

function readOrigin(reader: ByteReader, flags: number): Pick<LeaseCall, 'origin'> {
  if (!(flags & FLAG.user)) return flags & FLAG.anonymous ? { origin: 'anonymous' } : {};
  const authRevision = Number(reader.i64());
  const username = utf8TextOrUndefined(reader.rest());
  if (username === undefined) throw reader.malformed('a name that is not UTF-8');
  return { origin: { username, authRevision } };
}

/** The bit offsets of a hash's four bytes, which is big-endian like the other numbers. */
const HASH_SHIFTS = [24, 16, 8, 0];

export function encodeAnswer(answer: MemberAnswer): Uint8Array {
  writer.drop();
  writer.u8(ANSWERS.indexOf(answer.type));
  switch (answer.type) {
    case 'keepAlive':
      writer.u64(BigInt(answer.ttlSeconds));
      break;
    case 'renewals':
      writer.list(answer.ttlSeconds, (seconds) => writer.varint(seconds));
      break;
    case 'timeToLive':
      writer.u64(BigInt(answer.ttlSeconds));
      writer.u64(BigInt(answer.grantedTtlSeconds));
      break;
    case 'error':
      writer.raw(utf8(answer.code));
      break;
    case 'gateway':
      writer.raw(answer.answer);
      break;
    case 'isKnown':
      writer.bool(answer.known);
      writer.u64(BigInt(answer.index));
      for (const id of answer.voters) writer.u64(id);
      break;
    case 'learnerReady':
      writer.bool(answer.ready);
      break;
    case 'room':
      writer.bool(answer.hasRoom);
      break;
    case 'holdsToken':
      writer.bool(answer.isHeld);
      break;
    case 'hashKv':
      for (const shift of HASH_SHIFTS) writer.u8((answer.result.hash >>> shift) & 0xff);
      writer.u64(BigInt(answer.result.compactRevision));
      writer.u64(BigInt(answer.result.hashRevision));
  }
  return writer.take();
}

/** @throws KvError `INTERNAL` for a malformed or unknown response */
export function decodeAnswer(bytes: Uint8Array): MemberAnswer {
  const reader = new ByteReader(bytes, RangeError);
  const number = () => Number(reader.i64());
  try {
    const type = ANSWERS[reader.u8()];
    switch (type) {
      case 'keepAlive':
        return { type, ttlSeconds: number() };
      case 'renewals':
        return { type, ttlSeconds: reader.list(() => reader.varint()) };
      case 'timeToLive':
        return { type, ttlSeconds: number(), grantedTtlSeconds: number() };
      case 'isKnown': {
        const answer = { type, known: reader.u8() === 1, index: number(), voters: [] as bigint[] };
        while (reader.hasMore) answer.voters.push(reader.u64());
        return answer;
      }
      case 'learnerReady':
        return { type, ready: reader.u8() === 1 };
      case 'room':
        return { type, hasRoom: reader.u8() === 1 };
      case 'holdsToken':
        return { type, isHeld: reader.u8() === 1 };
      case 'hashKv': {
        const hash = HASH_SHIFTS.reduce((sum, shift) => sum + reader.u8() * 2 ** shift, 0);
        return { type, result: { hash, compactRevision: number(), hashRevision: number() } };
      }
      case 'gateway':
        return { type, answer: bytes.slice(1) };
      case 'error': {
        const code = utf8Text(reader.rest());
        return { type, code: code in ERRORS ? (code as ErrorCode) : 'INTERNAL' };
      }
    }
  } catch (cause) {
    throw new KvError('INTERNAL', { detail: 'a member sent a truncated response', cause });
  }
  throw new KvError('INTERNAL', { detail: `a member sent an unknown kind of response: ${bytes[0]}` });
}
