/** Watches one prefix, and keeps the changes with their times until some server has recorded them. */
import { deferred, onAbort } from '@muster/base';
import { formatEpoch, KvError } from '@muster/contract';
import { countEventBytes } from '@muster/etcd';
import type { Event, WatchHandle, WatchRequest, WatchResponse } from '@muster/kv';
import type { Session } from '../election/session.ts';

/** Beyond this the watch pauses, and the store's history keeps the rest. */
const BYTES_MAX = 16 * 1024 * 1024;

/** Whole revisions up to `revision`. Without `changes`, a compaction has removed them. */
export type Batch = {
  readonly changes: readonly Event[] | undefined;
  /** A compaction has removed the changes or a previous value, which another server may still have. */
  readonly isIncomplete: boolean;
  readonly revision: number;
  readonly bytes: number;
  /** When they were seen, as a time of day and on the monotonic clock. */
  readonly wallMs: number;
  readonly atMs: number;
};

export class ChangeQueue {
  batches: Batch[] = [];
  readonly #session: Session;
  readonly #request: WatchRequest;
  readonly #onNews: () => void;
  #revision: number;
  #bytes = 0;
  #watch: WatchHandle | undefined;

  /** It begins after `revision`. `onNews` is called whenever `revision` may have advanced. */
  constructor(session: Session, request: WatchRequest, revision: number, onNews: () => void) {
    this.#session = session;
    this.#request = request;
    this.#revision = revision;
    this.#onNews = onNews;
  }

  /** All changes up to this revision have been added. */
  get revision(): number {
    return (this.#revision = Math.max(this.#revision, (this.#watch?.nextRevision ?? 0) - 1));
  }

  requestProgress(): void {
    this.#watch?.requestProgress();
  }

  /** Forgets the batches that end at or before `revision`. */
  drop(revision: number): void {
    this.batches = this.batches.filter((batch) => batch.revision > revision);
    this.#bytes = this.batches.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.#bytes < BYTES_MAX) this.#watch?.resume();
  }

  /** Resolves when the signal fires or a compaction ends the watch, and otherwise rejects. It may then be called again. */
  async run(epoch: string, signal: AbortSignal): Promise<void> {
    const options = await this.#session.watchOptions();
    const ended = deferred<void>();
    const take = (response: WatchResponse): boolean => {
      if (response.type === 'canceled' && response.compactRevision > 0) {
        this.#add(undefined, response.compactRevision);
        ended.resolve();
      } else if (response.type === 'canceled' || formatEpoch(response.header) !== epoch) {
        const detail = `the watch ended: ${'reason' in response ? response.reason : 'the store was replaced'}`;
        this.#watch = void watch.cancel();
        ended.reject(new KvError('UNAVAILABLE', { detail }));
      } else if (response.type === 'events') this.#add(response.batch.events, response.batch.lastRevision);
      else {
        if (response.type === 'progress')
          this.#revision = Math.max(this.#revision, response.header.revision ?? 0);
        this.#watch = watch;
      }
      this.#onNews();
      return this.#bytes < BYTES_MAX;
    };
    const request = { ...this.#request, startRevision: this.#revision + 1 };
    const watch = this.#session.context.api.watch(request, take, { ...options, calls: false });
    const off = onAbort(signal, () => ended.resolve());
    try {
      await ended.promise;
    } finally {
      off();
      this.#watch = void watch.cancel();
    }
  }

  #add(changes: Batch['changes'], revision: number): void {
    const { clock } = this.#session.context;
    const bytes = countEventBytes(changes ?? []);
    const lacksPrevious = ({ type, kv, prevKv }: Event) => !prevKv && (type === 'delete' || kv.version > 1);
    const isIncomplete = !changes || (this.#request.prevKv === true && changes.some(lacksPrevious));
    this.batches.push({
      changes,
      isIncomplete,
      revision,
      bytes,
      wallMs: clock.wallMs(),
      atMs: clock.nowMs(),
    });
    this.#bytes += bytes;
    this.#revision = revision;
  }
}
