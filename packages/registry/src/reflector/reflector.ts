/**
 * Keeps a copy of a prefix current: the reflector lists the prefix, watches from the list's revision, and starts over after a
 * compaction or a new epoch. Its models are client-go's `Reflector` and etcd's `cache`.
 */
import { getScheduler } from '@muster/admission';
import { onAbort } from '@muster/base';
import { formatEpoch, KvError } from '@muster/contract';
import type {
  EtcdCallOptions,
  KeyValue,
  WatchBatch,
  WatchHandle,
  WatchRequest,
  WatchResponse,
} from '@muster/kv';
import { SCAN_LIMITS, scan, startingOver, toCancelError } from '@muster/store-access';
import type { ServerSession } from '../election/session.ts';

/** A revision of one store. Revisions of different epochs are unrelated. */
export type StorePosition = { readonly epoch: string; readonly revision: number };

type ReflectorOptions = {
  /** The keys to watch. */
  readonly request: Pick<WatchRequest, 'key' | 'rangeEnd' | 'prevKv'>;
  /** Returns call options for the watch, in addition to the session's. */
  readonly getCallOptions?: () => EtcdCallOptions;
  /**
   * Loads the copy, and resolves with the position after which the watch begins. `previous` is the position that the last
   * watch has reached, unless there was no watch, or a compaction or a new epoch has ended it.
   */
  readonly list: (previous: StorePosition | undefined) => Promise<StorePosition>;
  /** Applies whole revisions to the copy. If it returns a promise, the watch pauses until the promise resolves. */
  readonly apply: (batch: WatchBatch) => Promise<unknown> | undefined;
  /** Called when a watch has been opened, and whenever `revision` may have advanced. */
  readonly onAdvance?: () => void;
  /** Called once for each list, when the list has failed or its watch has ended. An abort or a `restart` has no error. */
  readonly onEnd?: (error: KvError | undefined) => void;
};

export class Reflector {
  /** The open watch. It is absent during a list and between attempts. */
  watch: WatchHandle | undefined;
  /** Whether the store of the latest list has accepted the watch. A member that is cut off does not. */
  hasWatched = false;
  /** The epoch of the latest list. */
  epoch = '';
  /** Whether the copy may hold only a part of a batch. */
  isApplying = false;
  readonly #session: ServerSession;
  readonly #options: ReflectorOptions;
  #appliedRevision = 0;
  #canResume = false;
  #applying: Promise<void> | undefined;
  #ended = Promise.withResolvers<KvError | undefined>();
  #advanced: PromiseWithResolvers<void> | undefined;

  constructor(session: ServerSession, options: ReflectorOptions) {
    this.#session = session;
    this.#options = options;
  }

  /**
   * The copy has all changes up to this revision. A member's watch advances also when other keys change, which counts only
   * once a response has shown that the watch is in the list's epoch.
   */
  get revision(): number {
    if (this.watch === undefined || !this.hasWatched || this.isApplying) return this.#appliedRevision;
    return Math.max(this.#appliedRevision, this.watch.nextRevision - 1);
  }

  /** Resolves when `revision` may have advanced, or the watch has ended. */
  get advanced(): Promise<void> {
    return (this.#advanced ??= Promise.withResolvers()).promise;
  }

  /**
   * Follows the prefix until the signal fires, and never rejects. After a compaction or a new epoch the reflector starts over
   * at once. After another failure it pauses as `ServerSession.repeat` does, which logs lasting failures with `message`.
   */
  run(message: string, signal: AbortSignal): Promise<void> {
    return this.#session.repeat(message, signal, async () => {
      const error = await this.listAndWatch(signal);
      // A list whose epoch is foreign from the start would be repeated without a pause for ever.
      const isReplaced = error?.code === 'FOREIGN_EPOCH' && this.hasWatched;
      if (error && error.code !== 'COMPACTED' && !isReplaced) throw error;
    });
  }

  /** Makes one attempt, and resolves with the error that has ended it, if any, once no batch is being applied. */
  async listAndWatch(signal: AbortSignal): Promise<KvError | undefined> {
    const { list, request, getCallOptions, onAdvance } = this.#options;
    this.#ended = Promise.withResolvers();
    const ended = this.#ended.promise;
    this.hasWatched = false;
    try {
      const previous = this.#canResume ? { epoch: this.epoch, revision: this.#appliedRevision } : undefined;
      const { epoch, revision } = await list(previous);
      this.epoch = epoch;
      this.#appliedRevision = revision;
      this.#canResume = true;
      const call = { ...(await this.#session.watchOptions()), ...getCallOptions?.() };
      signal.throwIfAborted();
      const sink = (response: WatchResponse) => this.#receive(response);
      this.watch = this.#session.context.api.watch({ ...request, startRevision: revision + 1 }, sink, call);
    } catch (error) {
      this.#end(signal.aborted ? undefined : KvError.from(error));
      return ended;
    }
    const removeListener = onAbort(signal, () => this.restart());
    onAdvance?.();
    await ended;
    removeListener();
    await this.#applying;
    return ended;
  }

  /** Ends the open watch, so that `run` lists again at once. Call this when the store may have been replaced. */
  restart(): void {
    if (this.watch) this.#end(undefined);
  }

  #receive(response: WatchResponse): boolean {
    if (response.type === 'canceled') this.#end(toCancelError(response, this.epoch));
    else if (formatEpoch(response.header) !== this.epoch) this.#end(new KvError('FOREIGN_EPOCH'));
    else {
      this.hasWatched = true;
      if (response.type === 'events') return this.#apply(response.batch);
      this.#advance(response.type === 'progress' ? (response.header.revision ?? 0) : 0);
    }
    return true;
  }

  /** Returns false if the watch has to pause. */
  #apply(batch: WatchBatch): boolean {
    this.isApplying = true;
    const rest = this.#options.apply(batch);
    if (rest === undefined) {
      this.isApplying = false;
      this.#advance(batch.lastRevision);
      return true;
    }
    this.#applying = rest.then(
      () => {
        this.isApplying = false;
        this.#advance(batch.lastRevision);
        this.watch?.resume();
      },
      (error) => {
        this.isApplying = false;
        if (this.watch) this.#end(KvError.from(error));
        else this.#wake();
      },
    );
    return false;
  }

  #advance(revision: number): void {
    this.#appliedRevision = Math.max(this.#appliedRevision, revision);
    this.#options.onAdvance?.();
    this.#wake();
  }

  #end(error: KvError | undefined): void {
    this.watch?.cancel();
    this.watch = undefined;
    if (error?.code === 'COMPACTED' || error?.code === 'FOREIGN_EPOCH') this.#canResume = false;
    this.#options.onEnd?.(error);
    this.#ended.resolve(error);
    this.#wake();
  }

  #wake(): void {
    this.#advanced?.resolve();
    this.#advanced = undefined;
  }
}

/**
 * Reads all keys of a span at one revision, in slices that each get `timeoutMs`. Rejects as a range does, and with
 * READ_OVERTAKEN if compactions overtake every attempt.
 */
export function listKeys(
  session: ServerSession,
  options: Parameters<typeof scan>[1],
  timeoutMs?: number,
): Promise<StorePosition & { readonly kvs: readonly KeyValue[] }> {
  const { api, clock } = session.context;
  return startingOver(SCAN_LIMITS, (sample) =>
    session.call(async (call) => {
      const listed = { kvs: [] as KeyValue[], revision: 0, epoch: '' };
      for await (const slice of scan(api, { ...options, sample }, SCAN_LIMITS, call)) {
        listed.kvs.push(...slice.kvs);
        listed.revision = slice.revision;
        listed.epoch ||= formatEpoch(slice.header);
        if (slice.more) await getScheduler(clock).yield({ connection: session });
      }
      return listed;
    }, timeoutMs),
  );
}
