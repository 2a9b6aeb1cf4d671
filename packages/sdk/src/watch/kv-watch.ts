import { type Clock, onAbort } from '@muster/base';
import type { KvEvent, KvItem, KvSelection } from '@muster/contract';
import { abortedError, closedError, MusterError } from '../core/errors.ts';
import type { Off } from '../core/events.ts';
import type { FirstReads } from '../core/first-reads.ts';
import { checkOptions } from '../core/options.ts';
import { type Codec, chooseCodec } from '../kv/codec.ts';
import { decodeKey, type Entry, parseKeyIdentity, toEntry } from '../kv/entry.ts';
import type { Connection } from '../transport/connection.ts';
import { type Cursor, type Position, parseCursor, toCursor } from './cursor.ts';
import { KV_SHAPE } from './item-shapes.ts';
import { WatchSubscription } from './subscription.ts';
import type { KeyMapClass, SessionBatch, SessionChange, SessionStatus } from './watch-session.ts';

/** Selects one key, a prefix or a half-open range. A plain string is a prefix. */
export type WatchSelector =
  | string
  | {
      /** Selects this one key. */
      readonly key: string;
    }
  | {
      /** Selects all keys that begin with this text. */
      readonly prefix: string;
    }
  | {
      /** The first key of the range. */
      readonly start: string;
      /** The first key after the range. Default: the end of the keyspace. */
      readonly end?: string;
    };

export type WatchOptions<T> = {
  /**
   * Resumes after this cursor. If you keep a copy of the keys, heed `keys` of the `synced` change. By default the watch begins
   * at the current revision.
   */
  readonly from?: Cursor;
  /** Whether to deliver the existing keys first. The default is true, but false with `repair: false`. `from` overrides it. */
  readonly snapshot?: boolean;
  /** Includes the previous entry in each change unless the codec refuses it. That keeps the whole selection in memory. Default: false. */
  readonly previous?: boolean;
  /**
   * By default, a watch whose history was compacted reports the difference to the current state. With `false` it skips
   * the missed changes and keeps no keys in memory. `false` cannot be combined with `snapshot`.
   */
  readonly repair?: boolean;
  /** Decodes the values, as `jsonCodec()` does. Default: `textCodec`. */
  readonly codec?: Codec<T>;
  /** Cancels the watch or the read. Default: none. */
  readonly signal?: AbortSignal;
};

/**
 * `cause` is `live` for an ordinary change, `snapshot` for a key that existed when the watch began, and `repair` for a
 * difference found after a gap in the history.
 */
export type Change<T> =
  | {
      readonly type: 'put';
      readonly entry: Entry<T>;
      readonly prev?: Entry<T>;
      readonly cause: 'live' | 'snapshot' | 'repair';
    }
  | {
      readonly type: 'delete';
      readonly key: string;
      /** The bytes of a key that is not valid UTF-8. */
      readonly keyBytes?: Uint8Array;
      readonly prev?: Entry<T>;
      readonly cause: 'live' | 'repair';
    }
  /** This takes the place of a `put` whose value the codec has refused with `error`. The watch goes on. */
  | {
      readonly type: 'invalid';
      readonly key: string;
      readonly keyBytes?: Uint8Array;
      readonly error: unknown;
      readonly prev?: Entry<T>;
      readonly cause: 'live' | 'snapshot' | 'repair';
    }
  /**
   * Everything up to `cursor` has been delivered. This follows a snapshot or repair, or starts a watch that has no snapshot.
   * With `from`, the changes since that cursor come after it.
   */
  | {
      readonly type: 'synced';
      readonly cursor: Cursor;
      /**
       * All selected keys that exist now. A watch that began with `from` or without a snapshot does not know the older
       * keys, so its first repair cannot report their deletion and sets this instead. Drop every key that is not in it.
       */
      readonly keys?: readonly string[];
    };

/** One complete revision, snapshot or repair. `cursor` may be ahead of `revision` if the selection has not changed since. */
export type ChangeBatch<T> = {
  readonly cursor: Cursor;
  readonly revision: number;
  readonly changes: readonly Change<T>[];
};

export type WatchStatus = SessionStatus;

/**
 * A stream of changes that survives lost sockets, failed members and compaction. It has one consumer. A slow consumer
 * applies backpressure to the server, and leaving the loop closes the watch.
 *
 * Delivery is at least once. `cursor` advances when the consumer asks for more, so save it *after* handling a change,
 * and pass it as `from` to resume.
 */
export interface Watch<T> extends AsyncIterable<Change<T>>, AsyncDisposable {
  /** Resolves when the watch is first in sync with the store. */
  readonly ready: Promise<Cursor>;
  /** The consumer has handled everything up to this position. */
  readonly cursor: Cursor | undefined;
  readonly status: WatchStatus;
  /** Iterates one revision at a time. Use this or the plain iteration, not both. */
  batches(): AsyncIterableIterator<ChangeBatch<T>>;
  /** Ends the watch, and any loop over it. */
  close(): Promise<void>;
}

/** `revision` is the batch's original revision, because a later bookmark may advance `at`. */
type WaitingBatch = SessionBatch<KvItem> & { readonly revision: number };

type WatchContext = {
  readonly connection: Connection;
  readonly clock: Clock;
  readonly keyMap?: KeyMapClass | undefined;
  readonly firstReads?: FirstReads;
};

const WATCH_OPTIONS = { from: 1, snapshot: 1, previous: 1, repair: 1, codec: 1, signal: 1 } as const;

export class KvWatch<T> implements Watch<T> {
  declare readonly ready: Promise<Cursor>;
  readonly #subscription: WatchSubscription<KvItem, KvEvent>;
  readonly #codec: Codec<T>;
  readonly #queue: WaitingBatch[] = [];
  readonly #ready: PromiseWithResolvers<Cursor> = Promise.withResolvers();
  readonly #offAbort: Off;
  #taken: WaitingBatch | undefined;
  #cursor: Position | undefined;
  #wake: PromiseWithResolvers<void> | undefined;
  #ended: { readonly error: MusterError | undefined } | undefined;

  constructor(selector: WatchSelector, options: WatchOptions<T>, context: WatchContext) {
    checkOptions('watch', options, WATCH_OPTIONS);
    if (typeof selector !== 'string') {
      checkOptions<object>('watch', selector, { key: 1, prefix: 1, start: 1, end: 1 });
    }
    const from = options.from === undefined ? undefined : parseCursor(options.from);
    this.#codec = chooseCodec(options.codec);
    this.#cursor = from;
    this.ready = context.firstReads?.guard(this.#ready.promise) ?? this.#ready.promise;
    this.ready.catch(() => {});
    const { signal } = options;
    if (signal?.aborted) throw abortedError(signal);
    this.#offAbort = onAbort(signal, () => this.#finish(abortedError(signal as AbortSignal)));
    const { repair = true, previous = false, snapshot = !from && repair } = options;
    if (snapshot && !repair) {
      throw new MusterError('BAD_REQUEST', 'watch: snapshot requires repair');
    }
    const kv: KvSelection = {
      ...(typeof selector === 'string' ? { prefix: selector } : selector),
      ...(previous && { prevKv: true }),
    };
    this.#subscription = new WatchSubscription(
      { ...context, selection: { kv }, shape: KV_SHAPE, snapshot, repair, keepItems: previous, from },
      {
        onBatch: (batch) => this.#push(batch),
        onBookmark: (at) => this.#onBookmark(at),
        // Closing the client ends the iteration without an error.
        onFailed: (error) => this.#finish(error.code === 'CLOSED' ? undefined : error),
      },
    );
  }

  get cursor(): Cursor | undefined {
    return this.#cursor && toCursor(this.#cursor);
  }

  get status(): WatchStatus {
    return this.#ended ? { state: 'ended' } : this.#subscription.status;
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Change<T>> {
    for await (const batch of this.batches()) yield* batch.changes;
  }

  async *batches(): AsyncIterableIterator<ChangeBatch<T>> {
    try {
      for (;;) {
        this.#settle();
        const batch = this.#queue.shift();
        if (batch) {
          this.#taken = batch;
          yield this.#decode(batch);
        } else if (this.#ended) {
          if (this.#ended.error) throw this.#ended.error;
          return;
        } else {
          this.#wake = Promise.withResolvers();
          await this.#wake.promise;
        }
      }
    } finally {
      this.#finish(undefined);
    }
  }

  async close(): Promise<void> {
    this.#finish(undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Acknowledges the previous batch, because the consumer has asked for the next one. */
  #settle(): void {
    const batch = this.#taken;
    if (!batch) return;
    this.#taken = undefined;
    this.#cursor = batch.at;
    this.#subscription.consumed(batch);
  }

  /** The session's flow control bounds this queue. */
  #push(batch: SessionBatch<KvItem>): void {
    if (batch.synced) this.#ready.resolve(toCursor(batch.at));
    this.#queue.push({ ...batch, revision: batch.at.rev });
    this.#wake?.resolve();
  }

  #onBookmark(at: Position): void {
    const last = this.#queue.at(-1) ?? this.#taken;
    if (!last) this.#cursor = at;
    else if (last !== this.#taken) this.#queue[this.#queue.length - 1] = { ...last, at };
  }

  #finish(error: MusterError | undefined): void {
    if (this.#ended) return;
    this.#ended = { error };
    this.#offAbort();
    this.#subscription?.close();
    this.#ready.reject(error ?? closedError('the watch'));
    this.#wake?.resolve();
  }

  #decode(batch: WaitingBatch): ChangeBatch<T> {
    const cursor = toCursor(batch.at);
    const changes: Change<T>[] = batch.changes.map((change) => this.#change(change, batch.at.epoch));
    const keys = batch.keys?.map((identity) => parseKeyIdentity(identity).key);
    if (batch.synced) changes.push({ type: 'synced', cursor, ...(keys && { keys }) });
    return { cursor, revision: batch.revision, changes };
  }

  #change(change: SessionChange<KvItem>, epoch: string): Change<T> {
    let prev: { prev: Entry<T> } | undefined;
    try {
      prev = change.prev && { prev: toEntry(change.prev, this.#codec) };
    } catch {
      // That value was reported when it was written.
    }
    if (change.type === 'put') {
      try {
        return { type: 'put', entry: toEntry(change.item, this.#codec, epoch), cause: change.cause, ...prev };
      } catch (error) {
        return { type: 'invalid', ...decodeKey(change.item), error, cause: change.cause, ...prev };
      }
    }
    return { type: 'delete', ...parseKeyIdentity(change.identity), cause: change.cause, ...prev };
  }
}
