/**
 * These ports are all that a member needs from its host. They complete by callback, not by promise, so that a whole
 * cluster can be stepped synchronously and replayed from a seed. A callback never runs inside the call that takes it.
 */

import type { MemberInfo, SnapshotChunk } from '@muster/kv';
import type { Entry, HardState, Message, NodeId } from '@muster/raft';

/** The verified contents of the write-ahead log at start. */
export type WalContents = {
  readonly hardState: HardState | undefined;
  /** The entries are contiguous and start at `compactedIndex + 1`. */
  readonly entries: readonly Entry[];
  readonly compactedIndex: number;
  readonly compactedTerm: number;
};

/** A hard state and entries that are made durable together. */
export type WalBatch = { readonly hardState?: HardState; readonly entries: readonly Entry[] };

export interface Wal {
  /**
   * Appends a batch, and syncs it if `sync` is true. Appends complete in order, and those that arrive during a sync
   * share the next one (group commit). After an error every later append fails too, unless the error is `retryable` (a
   * full disk), in which case the log continues from before the batch. Until a later write succeeds, a restart may still
   * find a part of that batch, as it may of one in flight.
   */
  append(batch: WalBatch, sync: boolean, done: (error?: WalError) => void): void;
  /** Allows the log to drop the entries up to `index` at any later time. `term` is the term at `index`. */
  release(index: number, term: number): void;
  /** Drops all entries and starts over after (index, term). The reset is durable when `done` is called. */
  reset(index: number, term: number, hardState: HardState, done: (error?: WalError) => void): void;
  close(done: () => void): void;
}

export class WalError extends Error {
  override readonly name = 'WalError';
  readonly retryable: boolean;

  constructor(message: string, options: { readonly retryable: boolean; readonly cause?: unknown }) {
    super(message, { cause: options.cause });
    this.retryable = options.retryable;
  }
}

/** A message between members: one of raft's, or a call to a member and its response. */
export type PeerMessage =
  | { readonly type: 'raft'; readonly message: Message }
  /** The response repeats `id`. The body is opaque to the transport. */
  | { readonly type: 'request'; readonly id: number; readonly body: Uint8Array }
  | { readonly type: 'response'; readonly id: number; readonly body: Uint8Array };

export type PeerEvent =
  | { readonly type: 'message'; readonly from: NodeId; readonly message: PeerMessage }
  | { readonly type: 'connected'; readonly peer: NodeId }
  /** `reset` is true when the peer's process is gone (connection reset or refused), not merely silent. */
  | { readonly type: 'disconnected'; readonly peer: NodeId; readonly reset: boolean }
  /** A member of the same cluster reports that this member was removed. */
  | { readonly type: 'removed'; readonly by: NodeId }
  /** A snapshot has arrived and was verified. The `SnapshotStore` holds it under `name`. */
  | {
      readonly type: 'snapshotReceived';
      readonly from: NodeId;
      readonly name: string;
      readonly message: Message & { readonly type: 'snapshot' };
    };

export interface PeerTransport {
  /** Sets the handler of all events. It is called once, before `setPeers`. */
  onEvent(handler: (event: PeerEvent) => void): void;
  /**
   * Connects to exactly these peers, given as ids with their URLs. The transport tells `cluster` to those that connect:
   * the members, including this one, and the ids that were removed.
   */
  setPeers(
    peers: ReadonlyMap<NodeId, readonly string[]>,
    cluster: { readonly members: readonly MemberInfo[]; readonly removed: ReadonlySet<NodeId> },
  ): void;
  /**
   * Queues a message. Returns false and drops it if the peer is disconnected or its queue is full. A queued message
   * arrives at most once, even across a reconnect, and in order within its connection.
   */
  send(to: NodeId, message: PeerMessage): boolean;
  /** Streams a snapshot with the raft message that announces it. `done` gets an error unless all of it arrived. */
  sendSnapshot(
    to: NodeId,
    message: Message & { readonly type: 'snapshot' },
    name: string,
    done: (error?: Error) => void,
  ): void;
  /** Milliseconds since the connection came up, or `undefined` when it is down. */
  connectedForMs(peer: NodeId): number | undefined;
  /** The oldest version of the peer protocol that a connected peer speaks; this member's own when there is none. */
  oldestProtocol(): number;
  close(done: () => void): void;
}

/** Maintains this member's storage. Only `LocalApi` uses this port, so it may return promises. */
export interface StorageMaintenance {
  /** Streams a backup in the format of `AdminApi.snapshot`. */
  backup(signal?: AbortSignal): AsyncIterable<SnapshotChunk>;
  /** Returns unused storage to the file system. Reads and writes go on meanwhile. */
  defragment(): Promise<void>;
}

/** Stores checksummed snapshots of the whole replicated state, for members that lag. */
export interface SnapshotStore {
  /**
   * Writes and syncs a new snapshot that holds at least every engine unit committed so far. `raftMeta` is the snapshot's
   * record `raft` of the table `meta`, which gives its log index.
   */
  create(
    done: (
      error: Error | undefined,
      snapshot: { readonly name: string; readonly raftMeta: Uint8Array },
    ) => void,
  ): void;
  /** `done` gets an error if a snapshot of `bytes` would be refused for lack of room. A store without limits omits it. */
  checkRoom?(bytes: number, done: (error?: Error) => void): void;
  /**
   * Replaces the engine's whole state with the snapshot, atomically with respect to crashes. After a `retryable` error (a
   * full disk) nothing has changed, and the call may be repeated.
   */
  install(name: string, done: (error?: Error & { readonly retryable?: boolean }) => void): void;
  /**
   * Removes the snapshots with names up to `last`, except those being sent. Later ones stay, because
   * raft may still ask for them to be installed.
   */
  prune(last: string): void;
}

/** Logs a message for the operator. Fields are plain values, and ids are hexadecimal text. */
export type MemberLog = (
  level: 'debug' | 'info' | 'warn' | 'error',
  text: string,
  fields?: Readonly<Record<string, string | number | boolean>>,
) => void;
