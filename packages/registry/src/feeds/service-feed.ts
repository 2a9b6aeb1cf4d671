/** A feed has one watch of a service, the service's recent changes, and the subscribers that it serves. */
import { getScheduler, type Release } from '@muster/admission';
import { assert, type Steps, type Timer } from '@muster/base';
import { CALLER_RETURN_MS } from '@muster/contract';
import { countEventBytes } from '@muster/etcd';
import type { EtcdCallOptions, ResponseHeader, WatchHandle, WatchResponse, WatchSink } from '@muster/kv';
import { serviceSpan } from '@muster/services';
import { lowerBound } from '../catalog/sorted-list.ts';
import type { RegistryContext } from '../store/context.ts';
import type { CatalogQuery } from '../store/instances.ts';

type Events = Extract<WatchResponse, { type: 'events' }>;
type Canceled = Extract<WatchResponse, { type: 'canceled' }>;
type BufferedResponse = { readonly response: Events; readonly bytes: number; readonly atMs: number };

export type FeedHost = {
  readonly context: RegistryContext;
  /** The bytes of changes that all feeds together may still keep. It is negative while changes that do not fit are being delivered. */
  roomBytes: number;
  /** Adds the subscriber to a feed that has the subscriber's next revision. */
  attach(subscriber: FeedSubscriber): void;
  forget(feed: ServiceFeed): void;
};

/** Changes are kept at least this long, for callers that come from another server. */
const KEPT_MS = CALLER_RETURN_MS;
/** A subscriber that is behind gets about this many bytes of changes in one batch, within which its protocol may merge changes. */
const BATCH_BYTES = 256 * 1024;
/** This many batches are kept for other subscribers at the same position. */
const BATCHES_MAX = 16;

const getFirstRevision = ({ batch }: Events): number => batch.events[0]?.kv.modRevision ?? 0;

/** A subscriber is a position in a feed. It has no queue, so a subscriber that is behind costs nothing until it can take more. */
export class FeedSubscriber implements WatchHandle {
  readonly query: CatalogQuery;
  readonly sink: WatchSink;
  call: EtcdCallOptions;
  /** Names the user or the token whose permissions apply. It is empty for a client without a token. */
  holder = '';
  /** The first revision that the subscriber has not been given. */
  next: number;
  feed: ServiceFeed | undefined;
  /** The header for the `created` response, if the store was asked when the subscriber joined. */
  header: ResponseHeader | undefined;
  isCreated = false;
  isStalled = false;
  isClosed = false;
  /** The number of the feed's progress response that the subscriber waits for, or 0. */
  awaitedProgress = 0;
  onCancel: (() => void) | undefined;
  readonly #release: Release | undefined;

  constructor(query: CatalogQuery, next: number, sink: WatchSink, call: EtcdCallOptions, release?: Release) {
    this.query = query;
    this.next = next;
    this.sink = sink;
    this.call = call;
    this.#release = release;
  }

  get key(): string {
    return `${this.query.ns}/${this.query.service} ${this.holder}`;
  }

  get nextRevision(): number {
    return this.feed?.findNextRevision(this) ?? this.next;
  }

  resume(): void {
    this.feed?.resume(this);
  }

  requestProgress(): void {
    if (this.feed) this.feed.requestProgress(this);
    else this.awaitedProgress = 1;
  }

  cancel(): void {
    this.isClosed = true;
    this.#release?.();
    this.onCancel?.();
    this.feed?.remove(this);
  }

  end(response: Canceled): void {
    if (this.isClosed) return;
    this.cancel();
    this.sink(response);
  }
}

export class ServiceFeed {
  readonly key: string;
  readonly handle: WatchHandle;
  /** The feed has all changes from this revision on. */
  firstRevision: number;
  readonly #startRevision: number;
  readonly #host: FeedHost;
  readonly #subscribers = new Set<FeedSubscriber>();
  #stalled = 0;
  /** The subscribers that may have a response to be sent. */
  readonly #due = new Set<FeedSubscriber>();
  #areAllDue = false;
  #isScheduled = false;
  #isPaused = false;
  #header: ResponseHeader | undefined;
  readonly #log: BufferedResponse[] = [];
  #lastChange = 0;
  /** The batches for subscribers that are behind, by their first revision. They are dropped whenever the log changes. */
  readonly #batches = new Map<number, Events>();
  #timer: Timer | undefined;
  /** The subscribers that wait for progress, the number of progress responses so far, and the last progress response. */
  readonly #asking = new Set<FeedSubscriber>();
  #progressCount = 0;
  #progress: WatchResponse | undefined;

  constructor(host: FeedHost, { key, query, next, call }: FeedSubscriber) {
    this.key = key;
    this.#host = host;
    this.firstRevision = this.#startRevision = next;
    const request = { ...serviceSpan(query.ns, query.service), startRevision: next, prevKv: true };
    this.handle = host.context.api.watch(request, (response) => this.#take(response), call);
  }

  /** The store's header, with the newest revision that the store is known to have. It is `undefined` until the watch has begun. */
  get header(): ResponseHeader | undefined {
    const reached = this.handle.nextRevision - 1;
    const isNewer = reached >= this.#startRevision && reached > (this.#header?.revision ?? reached);
    if (this.#header && isNewer) this.#header = { ...this.#header, revision: reached };
    return this.#header;
  }

  hasDelivered({ next }: FeedSubscriber): boolean {
    return next > this.#lastChange;
  }

  /** Returns the subscriber's next revision, skipping the revisions that have not changed the service. */
  findNextRevision({ next }: FeedSubscriber): number {
    if (next < this.firstRevision) return next;
    const entry = this.#log[this.#findEntry(next)];
    return Math.max(next, entry ? getFirstRevision(entry.response) : this.handle.nextRevision);
  }

  #findEntry(revision: number): number {
    return lowerBound(this.#log, ({ response }) => response.batch.lastRevision < revision);
  }

  add(subscriber: FeedSubscriber): void {
    assert(subscriber.next >= this.firstRevision, 'a subscriber joins a feed that lacks changes for it');
    subscriber.feed = this;
    this.#subscribers.add(subscriber);
    if (subscriber.isStalled) this.#stalled++;
    if (subscriber.awaitedProgress > 0) this.requestProgress(subscriber);
    this.#schedule(subscriber);
  }

  remove(subscriber: FeedSubscriber): void {
    subscriber.feed = undefined;
    for (const set of [this.#subscribers, this.#due, this.#asking]) set.delete(subscriber);
    if (subscriber.isStalled) this.#stalled--;
    if (this.#subscribers.size > 0) return;
    this.#host.forget(this);
    this.handle.cancel();
    this.#trim(() => true);
  }

  resume(subscriber: FeedSubscriber): void {
    if (!subscriber.isStalled) return;
    subscriber.isStalled = false;
    this.#stalled--;
    this.#schedule(subscriber);
  }

  /** Asks the store for progress. A response that is already under way may be older than this request, so only the following response counts. */
  requestProgress(subscriber: FeedSubscriber): void {
    subscriber.awaitedProgress = this.#progressCount + (this.#asking.size > 0 ? 2 : 1);
    this.#asking.add(subscriber);
    this.handle.requestProgress();
  }

  #take(response: WatchResponse): boolean {
    if (response.type === 'canceled') {
      this.#end(response);
      return true;
    }
    const { header } = response;
    if ((header.revision ?? 0) >= (this.#header?.revision ?? 0)) this.#header = header;
    if (response.type === 'progress') this.#takeProgress(response);
    else this.#areAllDue = true;
    this.#schedule();
    if (response.type !== 'events') return true;
    const bytes = countEventBytes(response.batch.events);
    this.#log.push({ response, bytes, atMs: this.#host.context.clock.nowMs() });
    this.#host.roomBytes -= bytes;
    this.#lastChange = response.batch.lastRevision;
    this.#batches.clear();
    // The watch pauses if there is no room, or no subscriber can take more. The store keeps the changes meanwhile.
    this.#isPaused = this.#host.roomBytes < 0 || this.#stalled === this.#subscribers.size;
    return !this.#isPaused;
  }

  #takeProgress(response: WatchResponse): void {
    this.#progress = response;
    this.#progressCount++;
    for (const subscriber of this.#asking) {
      if (subscriber.awaitedProgress > this.#progressCount) continue;
      this.#asking.delete(subscriber);
      this.#due.add(subscriber);
    }
    if (this.#asking.size > 0) this.handle.requestProgress();
  }

  /** Ends the subscribers when the watch is canceled. After a compaction, subscribers that need no compacted revision move to another feed. */
  #end(response: Canceled): void {
    this.#host.forget(this);
    const { compactRevision } = response;
    for (const subscriber of [...this.#subscribers]) {
      if (compactRevision > 0 && subscriber.next > compactRevision) this.#move(subscriber);
      else subscriber.end(response);
    }
  }

  #move(subscriber: FeedSubscriber): void {
    if (subscriber.isClosed) return;
    this.remove(subscriber);
    this.#host.attach(subscriber);
  }

  /** Schedules a delivery. Changes that arrive in one iteration of the event loop are delivered together. */
  #schedule(subscriber?: FeedSubscriber): void {
    if (subscriber) this.#due.add(subscriber);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const { clock } = this.#host.context;
    clock.defer(() => void getScheduler(clock).queues.publish.advance({ connection: this }, this.#deliver()));
  }

  *#deliver(): Steps<void> {
    while (this.#header && (this.#areAllDue || this.#due.size > 0)) {
      const due = [...(this.#areAllDue ? this.#subscribers : this.#due)];
      this.#areAllDue = false;
      this.#due.clear();
      for (const subscriber of due) {
        if (subscriber.feed !== this) continue;
        subscriber.next = this.findNextRevision(subscriber);
        if (!subscriber.isStalled) this.#serve(subscriber);
        yield;
      }
    }
    this.#isScheduled = false;
    this.#trim(() => this.#host.roomBytes < 0);
    if (!this.#isPaused || this.#stalled === this.#subscribers.size) return;
    this.#isPaused = false;
    this.handle.resume();
  }

  /** Sends one response, and leaves the subscriber due if there may be another response. */
  #serve(subscriber: FeedSubscriber): void {
    const { next, awaitedProgress } = subscriber;
    if (next < this.firstRevision) return this.#move(subscriber);
    let response: WatchResponse | undefined;
    if (!subscriber.isCreated) {
      response = { type: 'created', header: subscriber.header ?? (this.header as ResponseHeader) };
      subscriber.isCreated = true;
      subscriber.header = undefined;
    } else if (!this.hasDelivered(subscriber)) {
      response = this.#readFrom(next);
    } else if (awaitedProgress > 0 && awaitedProgress <= this.#progressCount) {
      response = this.#progress;
      subscriber.awaitedProgress = 0;
    }
    if (!response) return;
    const taken = subscriber.sink(response);
    if (subscriber.feed !== this) return;
    if (response.type === 'events' && taken !== 'later') subscriber.next = response.batch.lastRevision + 1;
    if (taken !== true) {
      subscriber.isStalled = true;
      this.#stalled++;
    } else if (!this.hasDelivered(subscriber) || subscriber.awaitedProgress > 0) this.#due.add(subscriber);
  }

  /** Returns a batch of the changes from `next` on. Subscribers at the same position get the same object, so that it is encoded once. */
  #readFrom(next: number): Events {
    const log = this.#log;
    const start = this.#findEntry(next);
    const first = (log[start] as BufferedResponse).response;
    if (start === log.length - 1 && getFirstRevision(first) >= next) return first;
    const known = this.#batches.get(next);
    if (known) return known;
    let end = start;
    for (let bytes = 0; end < log.length && bytes < BATCH_BYTES; end++)
      bytes += (log[end] as BufferedResponse).bytes;
    const events = log
      .slice(start, end)
      .flatMap(({ response }) => response.batch.events)
      .filter(({ kv }) => kv.modRevision >= next);
    const last = (log[end - 1] as BufferedResponse).response;
    const response = { ...last, batch: { ...last.batch, events } };
    if (this.#batches.size === BATCHES_MAX) this.#batches.clear();
    this.#batches.set(next, response);
    return response;
  }

  /** Drops the oldest changes for as long as `isDropped` holds, and sets a timer that drops the remaining changes after `KEPT_MS`. */
  #trim(isDropped: (entry: BufferedResponse) => boolean): void {
    const { clock } = this.#host.context;
    let count = 0;
    for (const entry of this.#log) {
      if (!isDropped(entry)) break;
      count++;
      this.#host.roomBytes += entry.bytes;
      this.firstRevision = entry.response.batch.lastRevision + 1;
    }
    if (this.#log.splice(0, count).length > 0) this.#batches.clear();
    if (this.#log.length === 0 && this.#timer) this.#timer = void clock.cancel(this.#timer);
    if (this.#log.length === 0) return;
    this.#timer ??= clock.schedule(KEPT_MS, () => {
      this.#timer = undefined;
      this.#trim(({ atMs }) => atMs + KEPT_MS <= clock.nowMs());
    });
  }
}
