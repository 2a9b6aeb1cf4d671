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
  close(): Promise<void>;
}

export interface SnapshotSink {
  /** Writes must not overlap. The sink must not use the chunk after the promise settles. */
  write(chunk: Uint8Array): Promise<void>;
  /** Rejects, and leaves nothing behind, when the snapshot is not whole. */
  finish(): Promise<void>;
  /** Leaves nothing behind. */
  abort(): Promise<void>;
}
