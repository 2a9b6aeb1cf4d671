/** What one watcher was told, over all its connections. */

export type WatchedEvent = {
  readonly type: 'put' | 'delete';
  readonly key: string;
  /** Of a put. */
  readonly value?: string;
  readonly createRevision?: number;
  readonly version?: number;
};

type Delivery =
  | { readonly type: 'events'; readonly revision: number; readonly events: readonly WatchedEvent[] }
  /** Everything up to here has been delivered. */
  | { readonly type: 'progress'; readonly revision: number };

/** A stretch without a gap that the watcher was told of; resuming does not end it. */
export type Segment = {
  /** The first revision that was to be delivered. */
  readonly start: number;
  readonly deliveries: Delivery[];
};

export class WatchRecord {
  readonly watcher: string;
  readonly segments: Segment[] = [];
  /** How often it was resumed, and how often history was gone. */
  resumes = 0;
  gaps = 0;
  ended = false;
  #position = 0;
  readonly #waiting: { readonly revision: number; readonly reached: () => void }[] = [];

  constructor(watcher: string) {
    this.watcher = watcher;
  }

  /** Everything up to here has been delivered, or was there before the start. */
  get position(): number {
    return this.#position;
  }

  begin(start: number): void {
    this.segments.push({ start, deliveries: [] });
    this.#move(start - 1);
  }

  /** History was gone: it goes on from `start`, without what was before. */
  gap(start: number): void {
    this.gaps++;
    this.begin(start);
  }

  events(revision: number, events: readonly WatchedEvent[]): void {
    this.segments.at(-1)?.deliveries.push({ type: 'events', revision, events });
    this.#move(revision);
  }

  progress(revision: number): void {
    this.segments.at(-1)?.deliveries.push({ type: 'progress', revision });
    this.#move(revision);
  }

  /** Resolves once everything up to `revision` has come. */
  reach(revision: number): Promise<void> {
    if (this.#position >= revision) return Promise.resolve();
    return new Promise((reached) => this.#waiting.push({ revision, reached }));
  }

  #move(revision: number): void {
    this.#position = Math.max(this.#position, revision);
    for (const { revision: wanted, reached } of this.#waiting) if (this.#position >= wanted) reached();
  }
}

export interface Watcher {
  readonly record: WatchRecord;
  stop(): Promise<void>;
}
