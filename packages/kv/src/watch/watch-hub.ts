import {
  type ClientId,
  getScheduler,
  LIMITS,
  Limiter,
  type RunQueue,
  type Scheduler,
} from '@muster/admission';
import { assert, type Clock, mark, Prng } from '@muster/base';
import { ERRORS, type ErrorCode } from '@muster/contract';
import type { Principal, ResponseHeader } from '../api/call.ts';
import type { WatchHandle, WatchRequest, WatchResponse, WatchSink } from '../api/etcd-api.ts';
import type { Event, KeyValue } from '../api/types.ts';
import type { ChangeListener } from '../mvcc/mvcc-store.ts';
import { type HistorySource, RefillCache } from './catch-up.ts';
import { FutureWatchers } from './future-watchers.ts';
import { HistoryRing } from './history-ring.ts';
import { PeriodicProgress } from './progress-notify.ts';
import { matchWeight, RevisionMatcher, USUAL_OVERLAPS } from './revision-matcher.ts';
import { type WatchRange, watchOptions, watchRange, withoutPrevKv } from './watch-filter.ts';
import { type WatchGroup, WatchGroups } from './watch-groups.ts';
import { DEFAULT_WATCH_LIMITS, overlapVictims, THINNING_REST_MS, type WatchLimits } from './watch-limits.ts';
import { Watcher } from './watcher.ts';
import { WorkQueue } from './work-queue.ts';

export type { HistoryQuery, HistorySource } from './catch-up.ts';

type WatchHubOptions = {
  readonly source: HistorySource;
  readonly clock: Clock;
  /** The default is the clock's. */
  readonly scheduler?: Scheduler;
  /** The answering member's header at a revision. */
  readonly header: (revision: number) => ResponseHeader;
  readonly limits?: Partial<WatchLimits>;
  /** The source of the jitter of periodic progress. */
  readonly prng?: Prng;
};

type WatchStats = {
  /** The number of watchers, without those that were refused. */
  readonly watchers: number;
  /** The number of watchers behind the newest revision, whether or not their sinks are full. */
  readonly slowWatchers: number;
  /** The number of slow watchers whose sink is full. */
  readonly stalledWatchers: number;
  readonly futureWatchers: number;
  /** The number of events delivered since the start, counted once per watcher. */
  readonly eventsSent: number;
  readonly groups: number;
};

/**
 * Hands the events of applied revisions to watchers (docs/internals/etcd-behaviour.md#watches).
 *
 * Watchers of one range with equal options are a group. A synced group gets one batch object per revision, shared by
 * all its sinks. A watcher whose sink is full, or for which the time slice has no time left, is a cursor and nothing else. When
 * it has room it is refilled, in slices and round-robin by client, from a bounded ring of recent revisions or from the
 * store, until it is synced again.
 * When compaction overtakes a cursor it is canceled with the compact revision.
 *
 * Sinks are called from `publish`, from `closeAll` and from calls deferred with `clock.defer`, never from inside a call
 * on a handle. A sink may call any handle or `watch`; `resume` counts only after the sink has returned false.
 * A refused watch (empty range, negative start, too many) gets a lone `canceled` with no `created` before it.
 */
export class WatchHub implements ChangeListener {
  /** @internal Watchers count themselves here. */
  syncedWatchers = 0;
  readonly #source: HistorySource;
  readonly #clock: Clock;
  readonly #header: (revision: number) => ResponseHeader;
  readonly #limits: WatchLimits;
  readonly #ring: HistoryRing;
  readonly #refills: RefillCache;
  readonly #groups: WatchGroups<Watcher>;
  readonly #watchers = new Set<Watcher>();
  /** Counts the watchers of each client address. */
  readonly #limiter: Limiter;
  /** A watcher that still lags after its step goes to the back. */
  readonly #work = new WorkQueue();
  readonly #publishQueue: RunQueue;
  #sinkCalls = 0;
  /** Watchers that start beyond the next revision wait for the last one that they must not see. */
  readonly #future = new FutureWatchers((watcher) => watcher.next - 1);
  /** Watchers that wait for the revision of their progress floor. */
  readonly #awaitingFloor = new FutureWatchers((watcher) => watcher.progressFloor);
  readonly #periodic: PeriodicProgress;
  /** These watchers will be canceled because too many ranges overlap. */
  #leaving: Watcher[] = [];
  #thinsFromMs = Number.NEGATIVE_INFINITY;
  /** The changes of the next revision, if a long command is writing it. */
  #preview: RevisionMatcher | undefined;
  #newest: number;
  #eventsSent = 0;
  #isScheduled = false;
  #publishing = false;
  #closedWith: string | undefined;

  constructor(options: WatchHubOptions) {
    this.#source = options.source;
    this.#clock = options.clock;
    this.#header = options.header;
    this.#limits = { ...DEFAULT_WATCH_LIMITS, ...options.limits };
    this.#limiter = new Limiter({ ...LIMITS.watches, capacity: this.#limits.watchers }, options.clock);
    this.#publishQueue = (options.scheduler ?? getScheduler(options.clock)).queues.publish;
    this.#groups = new WatchGroups(this.#limits.overlaps);
    const prng = options.prng ?? new Prng('watch progress');
    this.#periodic = new PeriodicProgress(options.clock, prng, this.#limits);
    this.#ring = new HistoryRing(this.#limits.ringRevisions, this.#limits.ringBytes);
    this.#refills = new RefillCache(options.source, this.#ring, this.#limits);
    this.#newest = options.source.currentRevision;
    this.#ring.clear(this.#newest + 1);
  }

  /** While this is false nobody watches, so events are not kept and need no previous values. */
  get active(): boolean {
    return this.#watchers.size > 0;
  }

  /** The newest revision whose events the hub has. */
  get newestRevision(): number {
    return this.#newest;
  }

  /**
   * Estimates the cost of matching these events against overlapping ranges, as a share of what one iteration of the event
   * loop may spend on that. It stops counting at 1.
   */
  costOf(events: readonly Event[]): number {
    if (this.#groups.ranges <= USUAL_OVERLAPS) return 0;
    const { overlapMatches } = this.#limits;
    let matches = 0;
    for (const { kv } of events) {
      matches += Math.max(0, this.#groups.overlapsAt(kv.key) - USUAL_OVERLAPS) * matchWeight(kv.key);
      if (matches >= overlapMatches) return 1;
    }
    return matches / overlapMatches;
  }

  /** See `ChangeListener`. The next call of `publish` must be for the revision of these events. */
  preview(event: Event, readPrevious: () => KeyValue | undefined): number {
    this.#preview ??= new RevisionMatcher(this.#groups, this.#limits);
    return this.#preview.add(event, readPrevious);
  }

  /**
   * Takes the events of one applied revision; revisions ascend. The events carry `prevKv` where there was a previous
   * value; they must not change afterwards. A revision that came through `preview` has none.
   */
  publish(revision: number, events: readonly Event[]): void {
    const previewed = this.#preview;
    this.#preview = undefined;
    if (this.#closedWith !== undefined) return;
    assert(revision > this.#newest, () => `published revision ${revision} after ${this.#newest}`);
    assert(!this.#publishing, () => `a sink published revision ${revision}`);
    if (this.#watchers.size === 0) {
      // No watcher needs the ring. A later one reads its history from the store.
      this.#newest = revision;
      this.#ring.clear(revision + 1);
      this.#refills.clear();
      return;
    }
    this.#publishing = true;
    if (this.syncedWatchers === this.#watchers.size) this.#ring.shorten(this.#limits.ringSpareRevisions);
    if (previewed) this.#ring.clear(revision + 1);
    else this.#ring.push(revision, events);
    this.#refills.clear();
    this.#newest = revision;
    const preview = previewed ?? this.#previewIfCrowded(events);
    const touched = preview ? this.#match(revision, preview) : this.#groups.match(revision, events);
    const { crowdedKey } = preview ?? this.#groups;
    if (crowdedKey !== undefined && this.#leaving.length === 0) this.#thin(crowdedKey);
    if (touched.length > 0) {
      const header = this.#header(revision);
      for (const group of touched) this.#deliver(group, revision, header);
    }
    for (const watcher of this.#future.take(revision)) {
      if (watcher.state !== 'future') continue;
      // Only a restored store skips the start of a watch and compacts it in one step.
      const { compactRevision } = this.#source;
      if (watcher.next < Math.min(revision, compactRevision)) this.#finish(watcher, compactRevision, '');
      else this.#settle(watcher);
    }
    // These are only queued, because progress must follow the events.
    for (const watcher of this.#awaitingFloor.take(revision)) this.#enqueue(watcher);
    this.#publishing = false;
  }

  /**
   * Starts a watch; see `EtcdApi.watch`. `revoke` checks the permissions of `holder`. The watch counts against the share of
   * `client`'s address, and catches up from a fair queue.
   */
  watch(
    request: WatchRequest,
    sink: WatchSink,
    holder: Principal = 'anonymous',
    client?: ClientId,
  ): WatchHandle {
    const watcher = this.#makeWatcher(request, sink, holder, client);
    this.#watchers.add(watcher);
    if (watcher.group) {
      this.#limiter.take(watcher.source);
      watcher.group.members++;
      if (request.progressNotify) this.#periodic.add(watcher);
    }
    this.#enqueue(watcher);
    return watcher;
  }

  /** Returns a refused watch. Its sink gets only `canceled`, in a later iteration of the event loop. */
  refuse(sink: WatchSink, reason: string): WatchHandle {
    const at = {
      createdRevision: this.#newest,
      next: 0,
      progressFloor: 0,
      startCompacted: false,
      client: undefined,
    };
    const watcher = new Watcher(this, sink, reason, at, 'anonymous');
    this.#watchers.add(watcher);
    this.#enqueue(watcher);
    return watcher;
  }

  /** Whether a watch is open whose holder `matches`. */
  hasHolder(matches: (holder: Principal) => boolean): boolean {
    for (const watcher of this.#watchers) if (matches(watcher.holder)) return true;
    return false;
  }

  /** Cancels at once every watch for which `reasonAgainst` gives a reason. Its undelivered events are dropped. */
  revoke(reasonAgainst: (holder: Principal, range: WatchRange) => string | undefined): void {
    for (const watcher of [...this.#watchers]) {
      if (watcher.state === 'closed' || !watcher.group) continue;
      const reason = reasonAgainst(watcher.holder, watcher.group.range);
      if (reason === undefined) continue;
      mark('kv: watch-revoked');
      this.#finish(watcher, 0, reason);
    }
  }

  /**
   * Must be called when a snapshot has replaced the store. Every watcher catches up from where it was, or is canceled
   * with the compact revision if that history is gone.
   */
  reset(): void {
    assert(!this.#publishing, 'the store was replaced while a revision was being published');
    for (const watcher of this.#watchers) watcher.next = watcher.nextRevision;
    this.#newest = this.#source.currentRevision;
    this.#ring.clear(this.#newest + 1);
    this.#refills.close();
    this.#preview = undefined;
    this.#future.clear();
    this.#awaitingFloor.clear();
    for (const group of this.#groups) {
      group.since = this.#newest + 1;
      group.lastMatched = 0;
    }
    for (const watcher of this.#watchers) {
      if (watcher.state === 'synced') watcher.leave();
      if (watcher.state !== 'synced' && watcher.state !== 'future') continue;
      mark('kv: snapshot-makes-a-watch-a-cursor');
      watcher.state = 'lagging';
      this.#enqueue(watcher);
    }
  }

  /** The member stops: every watcher gets `canceled` with the error's text, at once; later ones get it too. */
  closeAll(reason: ErrorCode): void {
    const text = ERRORS[reason].text;
    this.#closedWith = text;
    for (const watcher of [...this.#watchers]) {
      if (watcher.state !== 'closed') this.#finish(watcher, 0, text);
    }
  }

  stats(): WatchStats {
    const count = { all: 0, slow: 0, stalled: 0, future: 0 };
    for (const watcher of this.#watchers) {
      if (watcher.group) count.all++;
      if (watcher.state === 'future') count.future++;
      if (watcher.state === 'stalled') count.stalled++;
      if (watcher.state === 'stalled' || watcher.state === 'lagging') count.slow++;
    }
    return {
      watchers: count.all,
      slowWatchers: count.slow,
      stalledWatchers: count.stalled,
      futureWatchers: count.future,
      eventsSent: this.#eventsSent,
      groups: this.#groups.size,
    };
  }

  /** @internal for handles */
  cancel(watcher: Watcher): void {
    if (watcher.state !== 'closed') this.#drop(watcher);
  }

  /** @internal for handles */
  resume(watcher: Watcher): void {
    if (watcher.state !== 'stalled') return;
    watcher.state = 'lagging';
    this.#enqueue(watcher);
  }

  /** @internal for handles */
  requestProgress(watcher: Watcher): void {
    if (watcher.state === 'closed' || watcher.state === 'refused') return;
    watcher.wantsProgress = true;
    if (watcher.state === 'synced' || watcher.state === 'future') this.#enqueue(watcher);
  }

  #makeWatcher(
    request: WatchRequest,
    sink: WatchSink,
    holder: Principal,
    client: ClientId | undefined,
  ): Watcher {
    const current = Math.max(this.#newest, this.#source.currentRevision);
    const start = request.startRevision ?? 0;
    const next = start === 0 ? current + 1 : start;
    const startCompacted = start > 0 && start < this.#source.compactRevision;
    const progressFloor = Math.max(start, current);
    const at = { createdRevision: current, next, progressFloor, startCompacted, client };
    const range = watchRange(request.key, request.rangeEnd);
    const refusal = this.#refusal(range.kind === 'empty', start, client?.address);
    if (refusal !== undefined) return new Watcher(this, sink, refusal, at, holder);
    const options = watchOptions(request.filters, request.prevKv);
    const group = this.#groups.ensure(range, options, this.#newest + 1);
    if (group.members === 0) this.#preview?.onGroupMade(group);
    return new Watcher(this, sink, group, at, holder);
  }

  #refusal(emptyRange: boolean, start: number, source: string | undefined): string | undefined {
    if (this.#closedWith !== undefined) return this.#closedWith;
    if (emptyRange) return ERRORS.WATCH_EMPTY_RANGE.text;
    if (start < 0) return ERRORS.COMPACTED.text;
    return this.#limiter.admits(source) ? undefined : ERRORS.TOO_MANY_REQUESTS.text;
  }

  /** Plain matching has no bound, so events that may lie in very many ranges go through a preview too. */
  #previewIfCrowded(events: readonly Event[]): RevisionMatcher | undefined {
    const unusual = this.#groups.ranges - USUAL_OVERLAPS;
    if (events.length === 1 || unusual <= 0) return undefined;
    const weight = events.reduce((sum, { kv }) => sum + matchWeight(kv.key), 0);
    if (weight * unusual <= this.#limits.overlapMatches) return undefined;
    const preview = new RevisionMatcher(this.#groups, this.#limits);
    for (const event of events) preview.add(withoutPrevKv(event), () => event.prevKv);
    return preview;
  }

  /** Returns the groups whose events the preview has kept. The watchers of its other groups become cursors. */
  #match(revision: number, preview: RevisionMatcher): WatchGroup<Watcher>[] {
    const touched: WatchGroup<Watcher>[] = [];
    for (const [group, { events }] of preview.matches()) {
      group.lastMatched = revision;
      group.events = events ?? [];
      if (events) touched.push(group);
      else {
        if (group.synced.length > 0) mark('kv: long-command-makes-a-cursor');
        for (const watcher of [...group.synced]) this.#fallBehind(watcher, revision);
      }
    }
    return touched;
  }

  #fallBehind(watcher: Watcher, revision: number): void {
    watcher.leave();
    watcher.next = revision;
    watcher.deferredRevision = revision;
    watcher.state = 'lagging';
    this.#enqueue(watcher);
  }

  /** Delivers one revision to a group's synced watchers. It iterates backwards, because a sink may cancel watchers. */
  #deliver(group: WatchGroup<Watcher>, revision: number, header: ResponseHeader): void {
    const { synced, events } = group;
    if (events.length === 0) return;
    group.events = [];
    const batch = { headerRevision: revision, lastRevision: revision, events };
    const response: WatchResponse = { type: 'events', header, batch };
    for (let i = synced.length - 1; i >= 0; i--) {
      const watcher = synced[i];
      // A watcher that left moved the last one to its slot, where it may come up a second time.
      if (watcher === undefined || watcher.next > revision) {
        mark('kv: sink-changed-the-group-it-is-in');
        continue;
      }
      if (!this.#mayDeliver()) {
        mark('kv: load-makes-a-cursor');
        this.#fallBehind(watcher, revision);
        continue;
      }
      watcher.next = revision + 1;
      const taken = watcher.sink(response);
      if (taken !== 'later') this.#eventsSent += events.length;
      if (taken !== true && watcher.state === 'synced') this.#stall(watcher);
      if (taken === 'later') watcher.next = revision;
    }
  }

  /** Without this limit, one iteration of the event loop could call as many sinks as watchers times revisions. */
  #mayDeliver(): boolean {
    if (this.#sinkCalls % this.#limits.sinksPerCheck === 0 && !this.#publishQueue.hasTime()) return false;
    this.#sinkCalls++;
    return true;
  }

  #thin(key: Uint8Array): void {
    if (this.#clock.nowMs() < this.#thinsFromMs) return;
    mark('kv: crowd-of-ranges-is-thinned');
    this.#leaving = overlapVictims(this.#watchers, key, this.#limits.overlaps);
    if (this.#leaving.length > 0) this.#scheduleWork();
    else this.#thinsFromMs = this.#clock.nowMs() + THINNING_REST_MS;
  }

  #enqueue(watcher: Watcher): void {
    this.#work.add(watcher);
    this.#scheduleWork();
  }

  #scheduleWork(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#runWork());
  }

  #runWork(): void {
    this.#isScheduled = false;
    let budget = this.#limits.sliceWork;
    const endMs = this.#clock.nowMs() + this.#limits.sliceMs;
    for (; this.#leaving.length > 0 && budget > 0; budget--) {
      const watcher = this.#leaving.pop() as Watcher;
      if (watcher.state !== 'closed') this.#finish(watcher, 0, ERRORS.TOO_MANY_REQUESTS.text);
    }
    for (;;) {
      if (budget <= 0 && this.#work.size > 0) {
        mark('kv: watchers-wait-for-the-next-slice');
        break;
      }
      const watcher = this.#work.shift();
      if (watcher === undefined) break;
      budget -= this.#step(watcher);
      if (this.#clock.nowMs() >= endMs) break;
    }
    if (this.#work.size > 0 || this.#leaving.length > 0) this.#scheduleWork();
    if (this.#work.size === 0) this.#refills.close();
  }

  /** Does what one watcher has to do next; returns how much work that was. */
  #step(watcher: Watcher): number {
    if (watcher.state === 'refused') {
      this.#finish(watcher, 0, watcher.refusal);
      return 1;
    }
    if (!watcher.created) {
      watcher.created = true;
      if (!this.#send(watcher, { type: 'created', header: this.#header(watcher.createdRevision) })) return 1;
    }
    if (watcher.state === 'lagging') return 1 + this.#refill(watcher);
    this.#tellProgress(watcher);
    return 1;
  }

  /** Delivers one slice of history to a lagging watcher. Returns how many revisions it read. */
  #refill(watcher: Watcher): number {
    const group = watcher.group as WatchGroup<Watcher>;
    if (watcher.startCompacted) {
      mark('kv: watch-begins-below-the-compacted-revision');
      this.#finish(watcher, this.#source.compactRevision, '');
      return 0;
    }
    if (watcher.next > this.#newest || group.quietSince(watcher.next)) {
      this.#settle(watcher);
      return 0;
    }
    const slice = this.#refills.slice(watcher, watcher.next, this.#newest, this.#header);
    if (slice === 'compacted') {
      mark('kv: compaction-overtakes-a-watch');
      this.#finish(watcher, this.#source.compactRevision, '');
      return 0;
    }
    const from = watcher.next;
    watcher.next = slice.next;
    if (slice.response && !this.#send(watcher, slice.response, from)) return slice.cost;
    if (watcher.next > this.#newest) this.#settle(watcher);
    else this.#work.add(watcher);
    return slice.cost;
  }

  /** Makes a watcher that has caught up synced, or parks it until its start revision. */
  #settle(watcher: Watcher): void {
    if (watcher.next > this.#newest + 1) {
      mark('kv: watch-waits-for-a-future-revision');
      watcher.state = 'future';
      this.#future.add(watcher);
    } else {
      watcher.next = this.#newest + 1;
      watcher.join();
    }
    this.#tellProgress(watcher);
  }

  /** Sends progress to a synced or future watcher that has asked for it. */
  #tellProgress(watcher: Watcher): void {
    if (!watcher.wantsProgress) return;
    if (this.#newest < watcher.progressFloor) {
      mark('kv: progress-waits-for-a-promised-revision');
      this.#awaitingFloor.add(watcher);
      return;
    }
    watcher.wantsProgress = false;
    this.#send(watcher, { type: 'progress', header: this.#header(this.#newest) });
  }

  /** Returns whether the watcher can take more. If its sink rejects the events, it continues at `from` later. */
  #send(watcher: Watcher, response: WatchResponse, from = watcher.next): boolean {
    const taken = watcher.sink(response);
    if (response.type === 'events' && taken !== 'later') this.#eventsSent += response.batch.events.length;
    if (watcher.state === 'closed') {
      mark('kv: sink-ends-its-own-watch');
      return false;
    }
    if (taken === true) return true;
    this.#stall(watcher);
    if (taken === 'later') watcher.next = from;
    return false;
  }

  #stall(watcher: Watcher): void {
    mark('kv: full-sink-makes-a-cursor');
    if (watcher.state === 'synced') watcher.next = Math.max(watcher.next, this.#newest + 1);
    this.#detach(watcher);
    watcher.state = 'stalled';
  }

  /** Takes a watcher off every list but that of all watchers. */
  #detach(watcher: Watcher): void {
    if (watcher.state === 'synced') watcher.leave();
    if (watcher.state === 'future') this.#future.delete(watcher);
    this.#work.delete(watcher);
    this.#awaitingFloor.delete(watcher);
  }

  #drop(watcher: Watcher): void {
    this.#detach(watcher);
    watcher.state = 'closed';
    this.#watchers.delete(watcher);
    this.#periodic.delete(watcher);
    const { group } = watcher;
    if (group) this.#limiter.release(watcher.source);
    if (group && --group.members === 0) {
      this.#groups.remove(group);
      this.#preview?.onGroupRemoved(group);
    }
  }

  #finish(watcher: Watcher, compactRevision: number, reason: string): void {
    this.#drop(watcher);
    watcher.sink({ type: 'canceled', header: this.#header(this.#newest), compactRevision, reason });
  }
}
