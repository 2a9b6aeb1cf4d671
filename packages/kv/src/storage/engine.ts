/**
 * The storage port under the replicated state: ordered tables with one atomic batch of writes at a time.
 *
 * Writes are visible to reads at once. `commit` seals all writes since the previous `commit` into a *unit*. Units
 * become durable later, atomically and in order, so a crash leaves a prefix of them. Whatever must stay consistent,
 * such as data and its applied index, has to be written in the same unit.
 */
export const TABLES = [
  'revisions',
  'keys',
  'leases',
  'leaseKeys',
  'members',
  'alarms',
  'meta',
  'auth',
] as const;
export type Table = (typeof TABLES)[number];

export type Bounds = {
  /** Inclusive lower bound; absent is from the start. */
  readonly from?: Uint8Array;
  /** Exclusive upper bound; absent is to the end. */
  readonly to?: Uint8Array;
  /** Highest key first. */
  readonly reverse?: boolean;
  /**
   * Only this many bytes of each key are needed, and `from` and `to` have no more. An engine may then cut
   * longer keys to that length or more, show several of them as one, and leave their values out.
   */
  readonly keyBytes?: number;
};

export type TableRow = readonly [key: Uint8Array, value: Uint8Array];

export interface EngineReader {
  get(table: Table, key: Uint8Array): Uint8Array | undefined;
  /**
   * Iterates in key order. The caller must finish or abandon the iterator within the same event-loop iteration, and must
   * not write to the table meanwhile. It may keep the bytes but must not change them.
   */
  iterate(table: Table, bounds?: Bounds): Iterable<TableRow>;
}

/**
 * A fixed view of the state as of one sealed unit. Its iterators may span many event-loop iterations. It throws once the
 * engine is closed. The storage that it needs is not reused until the view is closed.
 */
export interface EngineView extends EngineReader {
  /** The applied index of the newest unit in the view. */
  readonly appliedIndex: number;
  /** To be called once it is no longer needed. Idempotent. */
  close(): void;
}

export interface Engine extends EngineReader {
  put(table: Table, key: Uint8Array, value: Uint8Array): void;
  delete(table: Table, key: Uint8Array): void;
  /** Seals the open unit. `appliedIndex` is reported by `flushedIndex` once the unit is durable. */
  commit(appliedIndex: number): void;
  /**
   * Hides the open unit until `resumeUnit`: reads see only sealed units, and writes are forbidden. This lets a command run
   * over many iterations of the event loop without exposing a half-done state.
   */
  suspendUnit(): void;
  resumeUnit(): void;
  /** The applied index of the newest durable unit; 0 when none. */
  readonly flushedIndex: number;
  /** Calls `done` once every unit sealed so far is durable, or with the error that prevents it. */
  flush(done: (error?: Error) => void): void;
  /** A view of every unit sealed so far, and perhaps of later ones; or the error that prevents it. */
  view(done: (error: Error | undefined, view: EngineView | undefined) => void): void;
  /** Why what was sealed cannot become durable at the moment, such as a full disk; it is tried again. */
  readonly failure?: Error | undefined;
  /**
   * An engine that can detect damage calls `listener` when any read finds some, also a read for a view or a snapshot. That
   * read then throws.
   */
  onDamage?(listener: (error: Error) => void): void;
  /** Bytes on disk and bytes in use, for Status and the quota. */
  size(): { readonly total: number; readonly inUse: number };
  /** Sealed bytes that `size` does not include yet, if it lags. */
  readonly unmeasuredBytes?: number;
  /** Sealed bytes that wait to become durable: the apply loop slows down when this grows. */
  readonly pendingBytes: number;
}
