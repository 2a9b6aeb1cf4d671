/**
 * These ports are all that a member needs from its host. They complete by callback, not by promise, so that a whole
 * cluster can be stepped synchronously and replayed from a seed. A callback never runs inside the call that takes it.
 */

import type { MemberInfo, SnapshotChunk } from '@muster/kv';
import type { HardState, LogEntry, Message, NodeId } from '@muster/raft';

/** The verified contents of the write-ahead log at start. */
export type WalContents = {
  readonly hardState: HardState | undefined;
  /** The entries are contiguous and start at `compactedIndex + 1`. */
  readonly entries: readonly LogEntry[];
  readonly compactedIndex: number;
  readonly compactedTerm: number;
};

/** A hard state and entries that are made durable together. */
export type WalBatch = { readonly hardState?: HardState; readonly entries: readonly LogEntry[] };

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

/** The raft message that announces a snapshot. */
export type SnapshotMessage = Message & { readonly type: 'snapshot' };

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
      readonly message: SnapshotMessage;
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
  sendSnapshot(to: NodeId, message: SnapshotMessage, name: string, done: (error?: Error) => void): void;
  /** Milliseconds since the connection came up, or `undefined` when it is down. */
  connectedForMs(peer: NodeId): number | undefined;
  /** Whether the peer is connected, and speaks the newest version of the protocol that this member speaks. */
  isCurrent(peer: NodeId): boolean;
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

/** The storage from which the transport sends snapshots of the whole state, and into which it receives them. */
export interface SnapshotFiles {
  /** Opens a stored snapshot and keeps it from being pruned until it is closed. Rejects when there is none. */
  openRead(name: string): Promise<SnapshotSource>;
  /**
   * Starts receiving a snapshot. It appears under `name` only after `finish` has verified and synced it. Partial files
   * from a crash are removed at the next start.
   */
  receive(name: string, size: number): Promise<SnapshotSink>;
}

export interface SnapshotSource {
  /** The total size in bytes. */
  readonly size: number;
  /** Reads up to `maxBytes`. The result is empty at the end. */
  read(maxBytes: number): Promise<Uint8Array>;
  /** From now on the snapshot may be pruned. */
  close(): Promise<void>;
}

export interface SnapshotSink {
  /** Writes must not overlap. The sink must not use the chunk after the promise settles, and may reject damage. */
  write(chunk: Uint8Array): Promise<void>;
  /** Rejects, and leaves nothing behind, when the snapshot is not whole. */
  finish(): Promise<void>;
  /** Leaves nothing behind. */
  abort(): Promise<void>;
}

/** Logs a message for the operator. Fields are plain values, and ids are hexadecimal text. */
export type MemberLog = (
  level: 'debug' | 'info' | 'warn' | 'error',
  text: string,
  fields?: Readonly<Record<string, string | number | boolean>>,
) => void;
