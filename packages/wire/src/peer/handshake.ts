/** Who is calling whom, in which cluster and with which versions of the protocol: the first frames of a connection. */

import { idText } from '@muster/base';
import type { NodeId } from '@muster/raft';
import { FRAME, type Frame, frameOf, MalformedFrame, readerOf, readText } from './frames.ts';
import { PEER_LIMITS } from './limits.ts';

/**
 * The newest version of the peer protocol spoken here, and the oldest still understood. Since 2 members know the log's
 * command `storeEpoch`, since 3 `leaseRevokeUnused`.
 */
export const PROTOCOL_VERSION = 3;
export const PROTOCOL_VERSION_MIN = 1;

export const MAGIC = 0x5253_554d; // "MUSR"

/** Of the caller's own URLs; a handshake frame is small. */
const HELLO_URLS_MAX = 2;
const HELLO_EPOCHS_MAX = 16;

export type ConnectionKind = 'messages' | 'snapshot';

export type Hello = {
  readonly versionMin: number;
  readonly versionMax: number;
  readonly kind: ConnectionKind;
  readonly clusterId: bigint;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly serverVersion: string;
  /** Where the caller can be dialled, for who does not know it yet. */
  readonly urls: readonly string[];
  /** The names of the caller's store (`StateMachine.epochs`). */
  readonly epochs: readonly bigint[];
  /** Names the caller's process: two that live at the same time are not one member. Older versions say none. */
  readonly life?: bigint;
};

export type Welcome = { readonly version: number; readonly id: NodeId; readonly serverVersion: string };

const REFUSALS = [
  'protocol-version',
  'cluster-mismatch',
  'wrong-receiver',
  'unknown-sender',
  'busy',
  'malformed',
  'removed-sender',
  'other-store',
  'twin',
] as const;
type RefusalCode = (typeof REFUSALS)[number];
export type Refusal = { readonly code: RefusalCode; readonly reason: string };

/** Why a side that goes on living closes a connection. Without one, its process is taken for dead. */
const GOODBYES = ['stopping', 'replaced', 'reconnect', 'silent', 'malformed', 'removed'] as const;
export type Goodbye = (typeof GOODBYES)[number];

export function encodeHello(hello: Hello): Uint8Array {
  return frameOf(FRAME.hello, (writer) => {
    writer.u32le(MAGIC);
    writer.varint(hello.versionMin);
    writer.varint(hello.versionMax);
    writer.u8(hello.kind === 'messages' ? 0 : 1);
    writer.u64le(hello.clusterId);
    writer.u64le(hello.from);
    writer.u64le(hello.to);
    writer.text(hello.serverVersion);
    const urls = hello.urls.slice(0, HELLO_URLS_MAX);
    writer.list(urls, (url) => writer.text(url));
    const epochs = hello.epochs.slice(0, HELLO_EPOCHS_MAX);
    writer.list(epochs, (epoch) => writer.u64le(epoch));
    if (hello.life !== undefined) writer.u64le(hello.life);
  });
}

/** Later versions may add fields to the end of a hello; they are ignored. */
export function decodeHello(frame: Frame): Hello {
  const reader = readerOf(frame);
  if (frame.type !== FRAME.hello || reader.u32le() !== MAGIC) {
    throw new MalformedFrame('not a Muster peer: the handshake does not begin with its magic number');
  }
  const versionMin = reader.varint();
  const versionMax = reader.varint();
  const kind = reader.bool() ? 'snapshot' : 'messages';
  return {
    versionMin,
    versionMax,
    kind,
    clusterId: reader.u64le(),
    from: reader.u64le(),
    to: reader.u64le(),
    serverVersion: readText(reader),
    urls: reader.list(() => readText(reader), HELLO_URLS_MAX),
    // Version 1 sends no epochs.
    epochs: reader.hasMore ? reader.list(() => reader.u64le(), HELLO_EPOCHS_MAX) : [],
    ...(reader.remaining === 0 ? {} : { life: reader.u64le() }),
  };
}

export function encodeWelcome(welcome: Welcome): Uint8Array {
  return frameOf(FRAME.welcome, (writer) => {
    writer.varint(welcome.version);
    writer.u64le(welcome.id);
    writer.text(welcome.serverVersion);
  });
}

export function encodeRefusal(refusal: Refusal): Uint8Array {
  return frameOf(FRAME.refuse, (writer) => {
    writer.u8(REFUSALS.indexOf(refusal.code));
    writer.text(refusal.reason.slice(0, PEER_LIMITS.textBytes / 4));
  });
}

type HandshakeAnswer =
  | { readonly type: 'welcome'; readonly welcome: Welcome }
  | { readonly type: 'refused'; readonly refusal: Refusal };

export function decodeAnswer(frame: Frame): HandshakeAnswer {
  const reader = readerOf(frame);
  if (frame.type === FRAME.welcome) {
    const version = reader.varint();
    const id = reader.u64le();
    return { type: 'welcome', welcome: { version, id, serverVersion: readText(reader) } };
  }
  if (frame.type !== FRAME.refuse) throw new MalformedFrame(`expected a welcome, got frame ${frame.type}`);
  const code = REFUSALS[reader.u8()] ?? 'malformed';
  return { type: 'refused', refusal: { code, reason: readText(reader) } };
}

export function encodeGoodbye(why: Goodbye): Uint8Array {
  return frameOf(FRAME.goodbye, (writer) => writer.u8(GOODBYES.indexOf(why)));
}

export function decodeGoodbye(frame: Frame): Goodbye {
  const reader = readerOf(frame);
  return GOODBYES[reader.u8()] ?? 'stopping';
}

export type Self = {
  readonly clusterId: bigint;
  readonly id: NodeId;
  readonly serverVersion: string;
  /** The names of this member's store; none while it has nothing yet. */
  readonly epochs: () => readonly bigint[];
  /** Random, for each process. */
  readonly life: bigint;
};

/**
 * Whether a caller has the data of another store. Who had none when it called may have been given some since, and the caller
 * as well: this is asked again while a connection lasts.
 */
export function otherStore(
  { from, epochs: theirs }: Pick<Hello, 'from' | 'epochs'>,
  self: Self,
): Refusal | undefined {
  const ours = self.epochs();
  if (ours.length === 0 || theirs.length === 0 || ours.some((epoch) => theirs.includes(epoch)))
    return undefined;
  const reason =
    `member ${idText(from)} has the data of store ${idText(theirs[0] as bigint)}, this member that of store ` +
    `${idText(ours[0] as bigint)}: one of them was founded anew, or restored with the flags of the other or from another ` +
    'backup. Stop the one that is out of date, and start it with an empty --data-dir';
  return { code: 'other-store', reason };
}

/** Whether a caller may come in: `undefined` is yes. */
export function refusalOf(
  hello: Hello,
  self: Self,
  standing: (sender: NodeId) => 'member' | 'removed' | 'unknown',
): Refusal | undefined {
  if (hello.versionMin > PROTOCOL_VERSION || hello.versionMax < PROTOCOL_VERSION_MIN) {
    const theirs = `${hello.versionMin} to ${hello.versionMax}`;
    const ours = `${PROTOCOL_VERSION_MIN} to ${PROTOCOL_VERSION}`;
    const reason = `member ${idText(hello.from)} speaks peer protocol ${theirs}, this member speaks ${ours}`;
    return { code: 'protocol-version', reason };
  }
  if (hello.clusterId !== self.clusterId) {
    const reason = `cluster ID mismatch: the caller's is ${idText(hello.clusterId)}, this member's is ${idText(self.clusterId)}`;
    return { code: 'cluster-mismatch', reason };
  }
  if (hello.to !== self.id) {
    const reason = `the caller wants member ${idText(hello.to)}, this is member ${idText(self.id)}`;
    return { code: 'wrong-receiver', reason };
  }
  const sender = standing(hello.from);
  if (sender === 'removed') {
    const reason = `member ${idText(hello.from)} has been permanently removed from the cluster`;
    return { code: 'removed-sender', reason };
  }
  if (sender === 'unknown') {
    const reason = `member ${idText(hello.from)} is not in this member's cluster configuration`;
    return { code: 'unknown-sender', reason };
  }
  return otherStore(hello, self);
}

export function versionSpokenWith(hello: Hello): number {
  return Math.min(hello.versionMax, PROTOCOL_VERSION);
}
