/** The first frames of a connection establish the sender, the receiver, the cluster and the protocol version. */

import { idText } from '@muster/base';
import type { NodeId } from '@muster/raft';
import { buildFrame, createReader, FRAME, MalformedFrame, type PeerFrame, readText } from './frames.ts';
import { PEER_LIMITS } from './limits.ts';

/**
 * The newest and the oldest supported version of the peer protocol. Two members connect if their ranges overlap.
 * A release speaks the version of the release before it, and none that is older.
 * From version 3 on, a new leader allows for renewals that its predecessor answers without a round.
 */
export const PROTOCOL_VERSION = 3;
export const PROTOCOL_VERSION_MIN = 2;

export const MAGIC = 0x5253_554d; // "MUSR"

/** These limits keep a hello within the small handshake frame. */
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
  /** The sender's peer URLs, for a receiver that does not know them yet or has wrong ones. */
  readonly urls: readonly string[];
  /** Identifies the sender's store (`StateMachine.epochs`). */
  readonly epochs: readonly bigint[];
  /** Identifies the sender's process, to detect two that run as one member. */
  readonly processId: bigint;
};

export type Welcome = {
  readonly version: number;
  readonly id: NodeId;
  readonly serverVersion: string;
  /** Identifies the process that answers at the dialled URL. */
  readonly processId: bigint;
};

const REFUSALS = [
  'protocol-version',
  'cluster-mismatch',
  'wrong-receiver',
  'unknown-sender',
  'busy',
  'malformed',
  'removed-sender',
  'other-store',
  'duplicate-id',
] as const;
type RefusalCode = (typeof REFUSALS)[number];
export type HandshakeRefusal = { readonly code: RefusalCode; readonly reason: string };

/** The reasons for closing a connection deliberately. A peer that closes without one is presumed dead. */
const GOODBYES = ['stopping', 'replaced', 'reconnect', 'silent', 'malformed', 'removed'] as const;
export type Goodbye = (typeof GOODBYES)[number];

export function encodeHello(hello: Hello): Uint8Array {
  return buildFrame(FRAME.hello, (writer) => {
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
    writer.u64le(hello.processId);
  });
}

/** Later versions may add fields to the end of a hello; they are ignored. */
export function decodeHello(frame: PeerFrame): Hello {
  const reader = createReader(frame);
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
    epochs: reader.list(() => reader.u64le(), HELLO_EPOCHS_MAX),
    processId: reader.u64le(),
  };
}

export function encodeWelcome(welcome: Welcome): Uint8Array {
  return buildFrame(FRAME.welcome, (writer) => {
    writer.varint(welcome.version);
    writer.u64le(welcome.id);
    writer.text(welcome.serverVersion);
    writer.u64le(welcome.processId);
  });
}

export function encodeRefusal(refusal: HandshakeRefusal): Uint8Array {
  return buildFrame(FRAME.refuse, (writer) => {
    writer.u8(REFUSALS.indexOf(refusal.code));
    writer.text(refusal.reason.slice(0, PEER_LIMITS.textBytes / 4));
  });
}

type HandshakeAnswer =
  | { readonly type: 'welcome'; readonly welcome: Welcome }
  | { readonly type: 'refused'; readonly refusal: HandshakeRefusal };

export function decodeAnswer(frame: PeerFrame): HandshakeAnswer {
  const reader = createReader(frame);
  if (frame.type === FRAME.welcome) {
    const version = reader.varint();
    const id = reader.u64le();
    const serverVersion = readText(reader);
    return { type: 'welcome', welcome: { version, id, serverVersion, processId: reader.u64le() } };
  }
  if (frame.type !== FRAME.refuse) throw new MalformedFrame(`expected a welcome, got frame ${frame.type}`);
  const code = REFUSALS[reader.u8()] ?? 'malformed';
  return { type: 'refused', refusal: { code, reason: readText(reader) } };
}

export function encodeGoodbye(why: Goodbye): Uint8Array {
  return buildFrame(FRAME.goodbye, (writer) => writer.u8(GOODBYES.indexOf(why)));
}

export function decodeGoodbye(frame: PeerFrame): Goodbye {
  const reader = createReader(frame);
  return GOODBYES[reader.u8()] ?? 'stopping';
}

export type Self = {
  readonly clusterId: bigint;
  readonly id: NodeId;
  readonly serverVersion: string;
  /** Identifies this member's store. The list is empty until the member has data. */
  readonly epochs: () => readonly bigint[];
  /** A random number that identifies this process. */
  readonly processId: bigint;
};

/**
 * Refuses a sender whose data belongs to another store. Open connections are checked again periodically, because a
 * member may receive its first data after the handshake.
 */
export function otherStore(
  { from, epochs: theirs }: Pick<Hello, 'from' | 'epochs'>,
  self: Self,
): HandshakeRefusal | undefined {
  const ours = self.epochs();
  const our = ours[0];
  const their = theirs[0];
  // One history must continue the other. A common past is not enough, since two restores of one backup have that.
  if (our === undefined || their === undefined || theirs.includes(our) || ours.includes(their))
    return undefined;
  const reason =
    `member ${idText(from)} has the data of store ${idText(their)}, this member that of store ` +
    `${idText(our)}: one of them was founded anew, or restored with the flags of the other, from another ` +
    'backup or a second time. Stop the one that is out of date, and start it with an empty --data-dir';
  return { code: 'other-store', reason };
}

/** Returns why a hello is refused, or `undefined` to accept it. */
export function findRefusal(
  hello: Hello,
  self: Self,
  membership: (sender: NodeId) => 'member' | 'removed' | 'unknown',
): HandshakeRefusal | undefined {
  if (hello.versionMin > PROTOCOL_VERSION || hello.versionMax < PROTOCOL_VERSION_MIN) {
    const theirs = `${hello.versionMin} to ${hello.versionMax}`;
    const ours = `${PROTOCOL_VERSION_MIN} to ${PROTOCOL_VERSION}`;
    const reason = `member ${idText(hello.from)} speaks peer protocol ${theirs}, this member speaks ${ours}: upgrade the older one, and skip no release`;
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
  const sender = membership(hello.from);
  if (sender === 'removed') {
    const reason = `member ${idText(hello.from)} has been permanently removed from the cluster`;
    return { code: 'removed-sender', reason };
  }
  if (sender === 'unknown') {
    const reason = `member ${idText(hello.from)} is not in this member's cluster configuration`;
    return otherStore(hello, self) ?? { code: 'unknown-sender', reason };
  }
  return otherStore(hello, self);
}

export function versionSpokenWith(hello: Hello): number {
  return Math.min(hello.versionMax, PROTOCOL_VERSION);
}
