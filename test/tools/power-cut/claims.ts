/** What a member had told others at a moment of its recording, and so must not have forgotten. */
import { decodePeerMessage } from '../../../packages/peer/src/codec.ts';
import { batchMessages, FRAME, PeerFrameReader } from '../../../packages/peer/src/frames.ts';
import type { Sent } from './recording.ts';

export type Claims = {
  /** Clients were answered with this revision; what is in it is committed. */
  readonly revision: number;
  /** Leases that clients were told exist. */
  readonly leases: readonly string[];
  /** Entries up to here were acknowledged to a leader. */
  readonly index: number;
  /** The newest term that a vote or an acknowledgement spoke of, and the vote in it. */
  readonly term: number;
  readonly vote: string;
};

const NO_CLAIMS: Claims = { revision: 0, leases: [], index: 0, term: 0, vote: '0' };

type Claim = { readonly position: number; readonly add: (claims: Claims) => Claims };

/** Claims in the order in which they left. */
export class ClaimsOverTime {
  readonly #claims: Claim[];
  #next = 0;
  #now = NO_CLAIMS;

  /** Answers to `clients` bind a member that is the only voter; of others they tell what a quorum has. */
  constructor(sent: readonly Sent[], clients: boolean) {
    this.#claims = [...claimsOf(sent, clients)].sort((a, b) => a.position - b.position);
  }

  /** What had left before `position`; positions must not go back. */
  at(position: number): Claims {
    for (let claim = this.#claims[this.#next]; claim && claim.position < position;) {
      this.#now = claim.add(this.#now);
      claim = this.#claims[++this.#next];
    }
    return this.#now;
  }
}

function* claimsOf(sent: readonly Sent[], clients: boolean): Generator<Claim> {
  const streams = new Map<number, (piece: Sent) => Claim[]>();
  for (const piece of sent) {
    let stream = streams.get(piece.stream);
    if (!stream) {
      const isClient = piece.bytes.toString('latin1', 0, 5) === 'HTTP/';
      if (isClient) stream = clients ? clientStream() : () => [];
      else stream = peerStream();
      streams.set(piece.stream, stream);
    }
    yield* stream(piece);
  }
}

/** Answers of etcd's JSON gateway: every header tells a revision, a grant its lease. */
function clientStream(): (piece: Sent) => Claim[] {
  let text = '';
  return ({ position, bytes }) => {
    text += bytes.toString('latin1');
    const claims: Claim[] = [];
    let end = 0;
    for (const match of text.matchAll(/"revision":"(\d+)"|"ID":"(\d+)","TTL"/g)) {
      end = match.index + match[0].length;
      const [, revision, lease] = match;
      const add = (c: Claims) =>
        lease === undefined
          ? { ...c, revision: Math.max(c.revision, Number(revision)) }
          : { ...c, leases: [...c.leases, lease] };
      claims.push({ position, add });
    }
    // The rest may be the first half of one.
    text = text.slice(Math.max(end, text.length - 64));
    return claims;
  };
}

const FRAME_BYTES_MAX = 64 * 1024 * 1024;

/** Raft's messages to other members. */
function peerStream(): (piece: Sent) => Claim[] {
  const reader = new PeerFrameReader(FRAME_BYTES_MAX);
  return ({ position, bytes }) => {
    const claims: Claim[] = [];
    reader.push(bytes, (frame) => {
      if (frame.type !== FRAME.batch) return true;
      for (const message of batchMessages(frame)) {
        const add = messageClaim(message);
        if (add) claims.push({ position, add });
      }
      return true;
    });
    return claims;
  };
}

function messageClaim(bytes: Uint8Array): Claim['add'] | undefined {
  const outer = decodePeerMessage(bytes);
  if (outer.type !== 'raft') return undefined;
  const { message } = outer;
  switch (message.type) {
    case 'appendResponse':
      if (message.reject) return undefined;
      return (c) => ({ ...inTerm(c, message.term, undefined), index: Math.max(c.index, message.index) });
    // Who leads has voted for itself.
    case 'vote':
    case 'append':
    case 'heartbeat':
      return (c) => inTerm(c, message.term, message.from);
    case 'voteResponse':
      return message.reject ? undefined : (c) => inTerm(c, message.term, message.to);
    default:
      return undefined;
  }
}

function inTerm(claims: Claims, term: number, vote: bigint | undefined): Claims {
  if (term < claims.term) return claims;
  const before = term === claims.term ? claims.vote : '0';
  return { ...claims, term, vote: vote === undefined ? before : vote.toString(16) };
}
