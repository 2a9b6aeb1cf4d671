import { utf8, utf8Text, utf8TextOrUndefined } from '@muster/base';
import { ERRORS, type ErrorCode, KvError } from '@muster/contract';
import type { HashKvResult, Origin } from '@muster/kv';

/**
 * A request from member to member that bypasses the log. Only the leader answers `keepAlive`, `timeToLive` and
 * `learnerReady`; any member answers the others. `JoinCheck` explains `isKnown`.
 */
export type MemberCall =
  | LeaseCall
  | { readonly type: 'isKnown'; readonly id: bigint }
  | { readonly type: 'learnerReady'; readonly id: bigint }
  /** Here `id` is the revision. */
  | { readonly type: 'hashKv'; readonly id: bigint }
  /** Asks whether the disk takes writes, or a snapshot of `id` bytes if that is not 0. Older members refuse the call. */
  | { readonly type: 'room'; readonly id: bigint }
  /** One gateway asks another. The bytes are opaque to the members. */
  | { readonly type: 'gateway'; readonly question: Uint8Array };

/** With `origin`, the leader checks the client's permission again, because the member that calls may lag. */
export type LeaseCall = { readonly id: bigint; readonly origin?: Exclude<Origin, 'internal'> } & (
  | { readonly type: 'keepAlive' }
  | { readonly type: 'timeToLive' }
);

export type MemberAnswer =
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
  | { readonly type: 'gateway'; readonly answer: Uint8Array };

const CALLS = ['keepAlive', 'timeToLive', 'isKnown', 'learnerReady', 'hashKv', 'gateway', 'room'] as const;
const ANSWERS = [
  'keepAlive',
  'timeToLive',
  'error',
  'isKnown',
  'learnerReady',
  'hashKv',
  'gateway',
  'room',
] as const;

/** Older members set `keys` to ask the leader for a lease's keys. Such a call is refused. */
const FLAG = { keys: 1, anonymous: 2, user: 4 } as const;
const CALL_BYTES = 10;
const USERNAME_AT = CALL_BYTES + 8;

/**
 * Layout: kind u8, then a gateway's question as it is, or id i64 and flags u8. A user follows as auth revision i64 and
 * name. Big-endian.
 */
export function encodeCall(call: MemberCall): Uint8Array {
  if (call.type === 'gateway') return textBytes(CALLS.indexOf(call.type), call.question);
  const origin = 'origin' in call ? call.origin : undefined;
  const user = typeof origin === 'object' ? { ...origin, name: utf8(origin.username) } : undefined;
  const bytes = new Uint8Array(user ? USERNAME_AT + user.name.length : CALL_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint8(0, CALLS.indexOf(call.type));
  view.setBigInt64(1, BigInt.asIntN(64, call.id));
  view.setUint8(9, (origin === 'anonymous' ? FLAG.anonymous : 0) | (user ? FLAG.user : 0));
  if (user) {
    view.setBigInt64(CALL_BYTES, BigInt(user.authRevision));
    bytes.set(user.name, USERNAME_AT);
  }
  return bytes;
}

/** Returns `undefined` if the bytes do not fit the flags. */
function decodeOrigin(bytes: Uint8Array, view: DataView): Pick<LeaseCall, 'origin'> | undefined {
  const flags = bytes[9] ?? 0;
  if (!(flags & FLAG.user)) {
    if (bytes.length !== CALL_BYTES) return undefined;
    return flags & FLAG.anonymous ? { origin: 'anonymous' } : {};
  }
  const username = utf8TextOrUndefined(bytes.subarray(USERNAME_AT));
  if (bytes.length < USERNAME_AT || username === undefined) return undefined;
  return { origin: { username, authRevision: Number(view.getBigInt64(CALL_BYTES)) } };
}

/** Returns `undefined` for a malformed or unknown call. */
export function decodeCall(bytes: Uint8Array): MemberCall | undefined {
  if (bytes[0] === CALLS.indexOf('gateway')) return { type: 'gateway', question: bytes.slice(1) };
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const client = decodeOrigin(bytes, view);
  if (client === undefined) return undefined;
  const type = CALLS[view.getUint8(0)];
  switch (type) {
    case 'keepAlive':
      return { type, id: view.getBigInt64(1), ...client };
    case 'timeToLive':
      return view.getUint8(9) & FLAG.keys ? undefined : { type, id: view.getBigInt64(1), ...client };
    case 'isKnown':
    case 'learnerReady':
    case 'hashKv':
    case 'room':
      return { type, id: view.getBigUint64(1) };
    default:
      return undefined;
  }
}

export function encodeAnswer(answer: MemberAnswer): Uint8Array {
  const kind = ANSWERS.indexOf(answer.type);
  switch (answer.type) {
    case 'keepAlive': {
      const out = answerBytes(kind, 8);
      out.view.setBigInt64(1, BigInt(answer.ttlSeconds));
      return out.bytes;
    }
    case 'timeToLive': {
      const out = answerBytes(kind, 16);
      out.view.setBigInt64(1, BigInt(answer.ttlSeconds));
      out.view.setBigInt64(9, BigInt(answer.grantedTtlSeconds));
      return out.bytes;
    }
    case 'error':
      return textBytes(kind, utf8(answer.code));
    case 'gateway':
      return textBytes(kind, answer.answer);
    case 'isKnown': {
      const out = answerBytes(kind, 9 + 8 * answer.voters.length);
      out.view.setUint8(1, answer.known ? 1 : 0);
      out.view.setBigInt64(2, BigInt(answer.index));
      for (const [i, id] of answer.voters.entries()) out.view.setBigUint64(10 + 8 * i, id);
      return out.bytes;
    }
    case 'learnerReady':
      return Uint8Array.of(kind, answer.ready ? 1 : 0);
    case 'room':
      return Uint8Array.of(kind, answer.hasRoom ? 1 : 0);
    case 'hashKv': {
      const { hash, compactRevision, hashRevision } = answer.result;
      const out = answerBytes(kind, 20);
      out.view.setUint32(1, hash);
      out.view.setBigInt64(5, BigInt(compactRevision));
      out.view.setBigInt64(13, BigInt(hashRevision));
      return out.bytes;
    }
  }
}

/** @throws KvError `INTERNAL` for a malformed or unknown response */
export function decodeAnswer(bytes: Uint8Array): MemberAnswer {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  try {
    const type = ANSWERS[view.getUint8(0)];
    switch (type) {
      case 'keepAlive':
        return { type, ttlSeconds: Number(view.getBigInt64(1)) };
      case 'timeToLive':
        return {
          type,
          ttlSeconds: Number(view.getBigInt64(1)),
          grantedTtlSeconds: Number(view.getBigInt64(9)),
        };
      case 'isKnown':
        return {
          type,
          known: view.getUint8(1) === 1,
          index: Number(view.getBigInt64(2)),
          voters: decodeIds(view, 10),
        };
      case 'learnerReady':
        return { type, ready: view.getUint8(1) === 1 };
      case 'room':
        return { type, hasRoom: view.getUint8(1) === 1 };
      case 'hashKv': {
        const [compactRevision, hashRevision] = [view.getBigInt64(5), view.getBigInt64(13)].map(Number);
        const revisions = {
          compactRevision: compactRevision as number,
          hashRevision: hashRevision as number,
        };
        return { type, result: { hash: view.getUint32(1), ...revisions } };
      }
      case 'gateway':
        return { type, answer: bytes.slice(1) };
      case 'error': {
        const code = utf8Text(bytes.subarray(1));
        return { type, code: code in ERRORS ? (code as ErrorCode) : 'INTERNAL' };
      }
    }
  } catch (cause) {
    throw new KvError('INTERNAL', { detail: 'a member sent a truncated response', cause });
  }
  throw new KvError('INTERNAL', { detail: `a member sent an unknown kind of response: ${bytes[0]}` });
}

function textBytes(kind: number, text: Uint8Array): Uint8Array {
  const { bytes } = answerBytes(kind, text.length);
  bytes.set(text, 1);
  return bytes;
}

function answerBytes(kind: number, length: number): { bytes: Uint8Array; view: DataView } {
  const bytes = new Uint8Array(1 + length);
  bytes[0] = kind;
  return { bytes, view: new DataView(bytes.buffer) };
}

function decodeIds(view: DataView, from: number): bigint[] {
  const ids: bigint[] = [];
  for (let at = from; at < view.byteLength; at += 8) ids.push(view.getBigUint64(at));
  return ids;
}
