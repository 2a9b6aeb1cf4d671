import { getScheduler } from '@muster/admission';
import { type Clock, IntegerMap, type Timer } from '@muster/base';
import type { WatchMessage, WatchStreamRequest } from '@muster/etcd';
import type { GrpcCall } from './grpc/call.ts';
import { type CallFailure, connectionDropped } from './grpc/call-failure.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { RemoteWatch } from './remote-watch.ts';

/** A watch's slot on a stream. `watch` is cleared when the watch leaves. */
type WatchSlot = {
  watch: RemoteWatch | undefined;
  id: bigint | undefined;
  /** How many requests for progress the stream had sent before the watch's create request. */
  requestsBefore: number;
  /** The start that was left out of the create request because it might lie in the future, or 0. */
  withheld: number;
  /** Set while responses to those requests may still arrive: see `#isOvertaken`. */
  doubt: { readonly createdRevision: number; responsesMax: number } | undefined;
};

type WatchStreamHooks = {
  /** A watch was created: the stream works. */
  onCreated(): void;
  /** A watch has taken a response, and is still on the stream. */
  onAdvanced?(watch: RemoteWatch, header: WatchMessage['header']): void;
  /** The server refused or ended one watch; it is off the stream. */
  onCanceled(watch: RemoteWatch, answer: WatchMessage): void;
  /** The stream has ended with these watches on it. This is not called after `close`. */
  onEnd(failure: CallFailure, watches: readonly RemoteWatch[]): void;
  /** The last watch has left. */
  onEmpty(): void;
};

/** A gRPC stream that carries many watches. Responses to create requests are matched by their order. */
export class SharedWatchStream {
  readonly token: string | undefined;
  /** True if the stream takes no new watches, because its token has expired or its member has no leader. */
  stale = false;
  /** Whether the server answers requests for progress only when everything has been sent. */
  progressTrusted = false;
  /** Resolves when `progressTrusted` has its final value. */
  versionKnown: Promise<void> | undefined;
  /** Whether a watch begins one revision early at the server. It drops the events of that revision itself. */
  overlaps: (() => boolean) | undefined;
  readonly #stream: GrpcCall<WatchStreamRequest, WatchMessage>;
  readonly #clock: Clock;
  readonly #hooks: WatchStreamHooks;
  readonly #entries = new Map<RemoteWatch, WatchSlot>();
  readonly #byId = new IntegerMap<bigint, WatchSlot>();
  readonly #waiting: WatchSlot[] = [];
  readonly #creating: WatchSlot[] = [];
  #progressTimer: Timer | undefined;
  #progressRequests = 0;
  /** At most this many responses to those are still to come. Servers drop some requests, so it may be fewer. */
  #unanswered = 0;
  /** The newest revision that the server has reported. */
  #revision = 0;
  #closed = false;

  constructor(
    stream: GrpcCall<WatchStreamRequest, WatchMessage>,
    token: string | undefined,
    clock: Clock,
    hooks: WatchStreamHooks,
  ) {
    this.#stream = stream;
    this.token = token;
    this.#clock = clock;
    this.#hooks = hooks;
    const { upstream } = getScheduler(clock).queues;
    stream.on('data', (answer: WatchMessage) => {
      this.#take(answer);
      // Taking all that has arrived could last for seconds.
      if (upstream.hasTime()) return;
      stream.pause();
      upstream.enqueue({ connection: stream }, () => stream.resume());
    });
    stream.on('error', (failure) => this.#end(failure));
    stream.on('end', () => this.#end(connectionDropped()));
  }

  get size(): number {
    return this.#entries.size;
  }

  has(watch: RemoteWatch): boolean {
    return this.#entries.has(watch);
  }

  /** With `isUrgent`, the watch is created before those that wait. */
  add(watch: RemoteWatch, isUrgent = false): void {
    const entry: WatchSlot = { watch, id: undefined, requestsBefore: 0, withheld: 0, doubt: undefined };
    this.#entries.set(watch, entry);
    if (isUrgent) this.#waiting.unshift(entry);
    else this.#waiting.push(entry);
    this.#create();
  }

  remove(watch: RemoteWatch): void {
    const entry = this.#entries.get(watch);
    if (!entry) return;
    this.#entries.delete(watch);
    entry.watch = undefined;
    if (entry.id !== undefined) this.#cancel(entry.id);
    if (this.#entries.size === 0) this.#hooks.onEmpty();
  }

  /** Requests progress, and repeats the request while any watch on the stream still waits for it. */
  requestProgress(): void {
    if (this.#closed || this.#progressTimer) return;
    const wanting = [...this.#byId.values()].some(({ watch }) => watch?.wantsProgress);
    if (!wanting) return;
    this.#progressRequests++;
    this.#unanswered++;
    this.#write({ type: 'progress' });
    this.#askAgainIn(CLIENT_LIMITS.progressRetryMs);
  }

  #askAgainIn(delayMs: number): void {
    if (this.#progressTimer) this.#clock.cancel(this.#progressTimer);
    this.#progressTimer = this.#clock.schedule(delayMs, () => {
      this.#progressTimer = undefined;
      this.requestProgress();
    });
  }

  #progress(header: WatchMessage['header']): void {
    this.#unanswered = Math.max(0, this.#unanswered - 1);
    // Every response of an old server counts towards the run that a watch waits for.
    let isUseful = !this.progressTrusted;
    for (const entry of this.#byId.values()) {
      if (this.#isOvertaken(entry, header) || entry.watch?.progress(header, true, this.progressTrusted)) {
        isUseful = true;
        this.#advanced(entry, header);
      }
    }
    if (isUseful && !this.#closed) this.#askAgainIn(CLIENT_LIMITS.progressPauseMs);
  }

  /**
   * Whether a progress response may be older than the watch, and so says nothing about its history. etcd sends
   * `created` through a queue of its own, which overtakes the responses that wait behind events.
   */
  #isOvertaken(entry: WatchSlot, { revision = 0 }: WatchMessage['header']): boolean {
    const { doubt } = entry;
    if (doubt === undefined) return false;
    if (revision <= doubt.createdRevision && doubt.responsesMax-- > 0) return true;
    this.#endDoubt(entry);
    return false;
  }

  /** The server has sent something that is newer than the watch, so it has dealt with all requests from before. */
  #endDoubt(entry: WatchSlot): void {
    entry.doubt = undefined;
    this.#unanswered = Math.min(this.#unanswered, this.#progressRequests - entry.requestsBefore);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#progressTimer) this.#clock.cancel(this.#progressTimer);
    this.#stream.cancel();
  }

  #create(): void {
    while (this.#creating.length < CLIENT_LIMITS.watchCreatesInFlight) {
      const entry = this.#waiting.shift();
      if (!entry) return;
      const { watch } = entry;
      if (!watch) continue;
      this.#creating.push(entry);
      entry.requestsBefore = this.#progressRequests;
      const overlap = watch.startRevision > 1 && this.overlaps?.() ? 1 : 0;
      const start = watch.startRevision - overlap;
      // A server reports no progress on a stream while one of its watches starts in the future. So such a watch starts
      // at the present, and drops the early events itself.
      entry.withheld = start > this.#revision ? start : 0;
      const request = { ...watch.request, startRevision: start - entry.withheld };
      this.#write({ type: 'create', watch: request, watchId: 0n, fragment: true });
    }
  }

  #cancel(watchId: bigint): void {
    this.#write({ type: 'cancel', watchId });
  }

  #write(message: WatchStreamRequest): void {
    if (!this.#closed) this.#stream.write(message);
  }

  #take(answer: WatchMessage): void {
    if (this.#closed) return;
    this.#revision = Math.max(this.#revision, answer.header.revision ?? 0);
    if (answer.created) return this.#created(answer);
    const { header, events = [] } = answer;
    if (answer.watchId === -1n && !answer.canceled && events.length === 0) return this.#progress(header);
    const entry = this.#byId.get(answer.watchId);
    if (answer.canceled) {
      this.#byId.delete(answer.watchId);
      if (entry?.watch) this.#canceled(entry.watch, answer);
      return;
    }
    if (!entry?.watch) return;
    if (entry.doubt !== undefined) this.#endDoubt(entry);
    if (events.length === 0 && !answer.fragment) entry.watch.progress(header, false, true);
    else entry.watch.events(header, events, answer.fragment ?? false);
    this.#advanced(entry, header);
  }

  #advanced({ watch }: WatchSlot, header: WatchMessage['header']): void {
    if (watch && !this.#closed) this.#hooks.onAdvanced?.(watch, header);
  }

  #created(answer: WatchMessage): void {
    const entry = this.#creating.shift();
    this.#create();
    if (!entry) return;
    const { watch } = entry;
    if (answer.canceled) {
      if (watch) this.#canceled(watch, answer);
      return;
    }
    entry.id = answer.watchId;
    this.#byId.set(answer.watchId, entry);
    this.#hooks.onCreated();
    if (!watch) return this.#cancel(answer.watchId);
    const { revision: createdRevision = 0, epoch } = answer.header;
    if (entry.withheld > 0 && entry.withheld <= createdRevision) {
      // The start lay in the past after all, so the watch needs history.
      entry.watch = undefined;
      this.#cancel(answer.watchId);
      return this.add(watch);
    }
    // A server that reports an epoch is Muster, which keeps the order.
    if (epoch === undefined && watch.startRevision > 0 && watch.startRevision <= createdRevision)
      entry.doubt = { createdRevision, responsesMax: this.#unanswered };
    watch.created(answer.header);
    this.#advanced(entry, answer.header);
    if (watch.wantsProgress) this.requestProgress();
  }

  #canceled(watch: RemoteWatch, answer: WatchMessage): void {
    this.#entries.delete(watch);
    this.#hooks.onCanceled(watch, answer);
    if (this.#entries.size === 0) this.#hooks.onEmpty();
  }

  #end(failure: CallFailure): void {
    if (this.#closed) return;
    this.close();
    this.#hooks.onEnd(failure, [...this.#entries.keys()]);
  }
}
