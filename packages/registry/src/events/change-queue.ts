/** Watches one prefix, and keeps the changes with their times until some server has recorded their events. */
import { countEventBytes } from '@muster/etcd';
import type { Event, WatchRequest } from '@muster/kv';
import type { ServerSession } from '../election/session.ts';
import { Reflector, type StorePosition } from '../reflector/reflector.ts';

/** The watch pauses when the queue holds this many bytes, and the store's history keeps the later changes. */
const BYTES_MAX = 16 * 1024 * 1024;

/** The changes of whole revisions, up to `revision`. `changes` is absent if a compaction has removed those revisions. */
export type ChangedRevisions = {
  readonly changes: readonly Event[] | undefined;
  /** A compaction has removed the changes or a previous value, which another server may still have. */
  readonly isIncomplete: boolean;
  readonly revision: number;
  readonly bytes: number;
  /** When this server saw the changes, as a time of day and on the monotonic clock. */
  readonly wallMs: number;
  readonly atMs: number;
};

export class ChangeQueue {
  batches: ChangedRevisions[] = [];
  readonly #session: ServerSession;
  readonly #request: WatchRequest;
  readonly #reflector: Reflector;
  #revision: number;
  #bytes = 0;
  /** The watch is paused until this promise resolves. */
  #room: PromiseWithResolvers<void> | undefined;

  /**
   * The queue begins after `start`, and stays in that epoch. The history before `restoredAt` was discarded by a restore, which is no gap.
   * It calls `onNews` whenever `revision` may have advanced.
   */
  constructor(
    session: ServerSession,
    request: WatchRequest,
    start: StorePosition & { readonly restoredAt: number },
    onNews: () => void,
  ) {
    this.#session = session;
    this.#request = request;
    this.#revision = start.revision;
    this.#reflector = new Reflector(session, {
      request,
      getCallOptions: () => ({ calls: false }),
      // The queue holds changes and no state, so there is nothing to list.
      list: async () => ({ epoch: start.epoch, revision: this.revision }),
      apply: ({ events, lastRevision }) => {
        this.#add(events, lastRevision);
        if (this.#bytes < BYTES_MAX) return undefined;
        onNews();
        this.#room = Promise.withResolvers();
        return this.#room.promise;
      },
      onAdvance: onNews,
      onEnd: (error) => {
        const compacted = Number(error?.extra?.compactRevision);
        if (error?.code === 'COMPACTED') this.#add(compacted < start.restoredAt ? [] : undefined, compacted);
        if (error) onNews();
      },
    });
  }

  /** All changes up to this revision have been added. */
  get revision(): number {
    this.#revision = Math.max(this.#revision, this.#reflector.revision);
    return this.#revision;
  }

  requestProgress(): void {
    if (this.#reflector.hasWatched) this.#reflector.watch?.requestProgress();
  }

  /** Forgets the batches that end at or before `revision`. */
  drop(revision: number): void {
    this.batches = this.batches.filter((batch) => batch.revision > revision);
    this.#bytes = this.batches.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.#bytes < BYTES_MAX) this.#room?.resolve();
  }

  /** Collects the changes until the signal fires. */
  follow(signal: AbortSignal): void {
    void this.#reflector.run('cannot record events', signal);
  }

  #add(changes: ChangedRevisions['changes'], revision: number): void {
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
