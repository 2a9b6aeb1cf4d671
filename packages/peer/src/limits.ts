import { LIMITS } from '@muster/admission';
import { assert } from '@muster/base';

/** Every bound of the peer transport. Times in milliseconds, sizes in bytes. */
export const PEER_LIMITS = {
  /** The largest frame before the handshake has identified the peer. */
  handshakeFrameBytes: 4 * 1024,
  /** The largest frame afterwards. A message never spans frames, so this bounds messages too. */
  frameBytes: 64 * 1024 * 1024,
  /** A batch is closed and a new frame begun once it is this long. */
  batchBytes: 256 * 1024,
  /** The size of one peer's send queue, including the socket's write buffer. */
  queueBytes: 32 * 1024 * 1024,
  queueMessages: 8192,
  /** Beyond this, the oldest pending handshake is dropped. The peers' addresses have as many again to themselves. */
  pendingHandshakes: LIMITS.peerHandshakes.capacity,
  handshakeMs: 2000,
  dialMs: 1000,
  /** The timeout of a joining member's query. */
  queryMs: 3000,
  pingMs: 1000,
  /** A connection that is silent for this long is closed. */
  silenceMs: 5000,
  /** Redial delays while a peer is expected; the very first retry is immediate. */
  redialFirstMs: 10,
  redialMaxMs: 100,
  /** Redial delay after a refusal that names a reason: it will not change within milliseconds. */
  refusedRedialMs: 1000,
  snapshotChunkBytes: 256 * 1024,
  /** A snapshot transfer is aborted after this long without progress. */
  snapshotStallMs: 30_000,
  /** The most connected senders that are not yet in the applied membership. */
  unknownPeers: 16,
  /** The most snapshots that are received concurrently. */
  snapshotReceives: 2,
  /** The longest URL, version or reason in a control frame. */
  textBytes: 1024,
  /** The most members in one list of a configuration. */
  confStateIds: 1024,
  /** How long `close` waits for goodbyes to be written. */
  closeMs: 200,
} as const;

export type PeerLimits = { readonly [name in keyof typeof PEER_LIMITS]: number };

assert(PEER_LIMITS.queueBytes >= 2 * PEER_LIMITS.batchBytes, 'a queue holds at least two batches');
assert(PEER_LIMITS.frameBytes > PEER_LIMITS.snapshotChunkBytes, 'a chunk fits a frame');
assert(PEER_LIMITS.silenceMs >= 3 * PEER_LIMITS.pingMs, 'two lost pings are not silence');
assert(PEER_LIMITS.handshakeFrameBytes > 2 * PEER_LIMITS.textBytes, 'a handshake fits its frame');
