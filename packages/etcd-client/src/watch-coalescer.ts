/** Lets equal watches share one watch at the server (packages/etcd-client/DESIGN.md). */
import type { BudgetShare, MemoryBudget } from '@muster/admission';
import { EMPTY_BYTES } from '@muster/base';
import type { ResponseHeader, WatchResponse, WatchSink } from '@muster/kv';
import type { CallFailure } from './grpc/call-failure.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { countBytes, type EventsResponse, type RemoteWatch } from './remote-watch.ts';

/** The streams of one credential. */
export type WatchStreams = {
  /** Opens an equal watch on the stream of `watch`, from the present on. */
  duplicate(watch: RemoteWatch, sink: WatchSink): RemoteWatch;
  /** Finds out how far the watch has come, if its server can tell that reliably. */
  probe(watch: RemoteWatch): void;
  /** Cancels the watch at the server only. */
  suspend(watch: RemoteWatch): void;
  /** Creates a suspended watch at a server again. `failure` is what ended the stream that has fed it. */
  restore(watch: RemoteWatch, failure: CallFailure | undefined): void;
};

/** Watches that get the same events from the same member. */
type EqualWatches = {
  readonly key: string;
  /** The watches that still have their own watch at the server. */
  readonly separate: Map<RemoteWatch, WatchStreams>;
  broadcast: Broadcast | undefined;
};

/**
 * Every watch begins as its own at the server, which checks its token and sends its history. Once it has caught up with
 * the broadcast of its equals, it subscribes to that and gives up its own. If the broadcast ends, each begins anew.
 */
export class WatchCoalescer {
  readonly #budget: MemoryBudget;
  readonly #byKey = new Map<string, EqualWatches>();
  /** This includes the broadcasts' sources. */
  readonly #byWatch = new Map<RemoteWatch, EqualWatches>();

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  /** Call this after each response to a watch that is still on its stream. `token` is that stream's. */
  advanced(
    watch: RemoteWatch,
    streams: WatchStreams,
    header: ResponseHeader,
    token: string | undefined,
  ): void {
    let equals = this.#byWatch.get(watch);
    if (equals === undefined) {
      if (watch.startRevision > watch.newestSeen + 1) return;
      equals = this.#add(watch, streams, toKey(watch, header, token));
    }
    this.#coalesce(equals, watch);
  }

  /** Passes on a subscriber's request for progress. */
  wantProgress(watch: RemoteWatch): void {
    this.#byWatch.get(watch)?.broadcast?.wantProgress(watch);
  }

  /** Call this when a watch has ended, paused or lost its stream. A broadcast's source is `done` afterwards. */
  remove(watch: RemoteWatch, failure?: CallFailure): void {
    const equals = this.#byWatch.get(watch);
    if (equals === undefined) return;
    this.#byWatch.delete(watch);
    const { separate, broadcast } = equals;
    if (watch === broadcast?.source) {
      equals.broadcast = undefined;
      broadcast.forgetRecent();
      watch.cancel();
      for (const subscriber of broadcast.subscribers.keys()) this.#byWatch.delete(subscriber);
      for (const [subscriber, streams] of broadcast.subscribers)
        if (!subscriber.done) streams.restore(subscriber, failure);
    } else {
      separate.delete(watch);
      broadcast?.unsubscribe(watch);
    }
    if (separate.size === 0) broadcast?.forgetRecent();
    if (countWatches(equals) > 0) return;
    if (this.#byKey.get(equals.key) === equals) this.#byKey.delete(equals.key);
    equals.broadcast?.source.cancel();
  }

  /** Keeps watches from being restored while the client ends them all. */
  close(): void {
    this.#byKey.clear();
    this.#byWatch.clear();
  }

  #add(watch: RemoteWatch, streams: WatchStreams, key: string): EqualWatches {
    const known = this.#byKey.get(key);
    const hasRoom = known !== undefined && countWatches(known) < CLIENT_LIMITS.watchesPerBroadcast;
    const equals: EqualWatches = hasRoom ? known : { key, separate: new Map(), broadcast: undefined };
    this.#byKey.set(key, equals);
    this.#byWatch.set(watch, equals);
    equals.separate.set(watch, streams);
    if (equals.separate.size > 1 && equals.broadcast === undefined) {
      const source = streams.duplicate(watch, (response) => this.#take(equals, response));
      equals.broadcast = new Broadcast(source, this.#budget);
      this.#byWatch.set(source, equals);
    }
    return equals;
  }

  /** The source's sink is never full, because each subscriber holds for itself what its own sink cannot take. */
  #take(equals: EqualWatches, response: WatchResponse): true {
    const { broadcast, separate } = equals;
    if (response.type === 'events') broadcast?.events(response, separate.size > 0);
    else if (response.type === 'progress') broadcast?.progress(response.header);
    else if (response.type === 'created') {
      broadcast?.created();
      for (const watch of separate.keys()) this.#coalesce(equals, watch);
    }
    return true;
  }

  #coalesce({ separate, broadcast }: EqualWatches, watch: RemoteWatch): void {
    const streams = separate.get(watch);
    if (streams === undefined || broadcast?.firstRevision === undefined) return;
    if (watch.startRevision < broadcast.firstRevision) return streams.probe(watch);
    separate.delete(watch);
    streams.suspend(watch);
    broadcast.subscribe(watch, streams);
    if (separate.size === 0) broadcast.forgetRecent();
  }
}

/** Hands the responses of one watch at the server to many subscribers. */
class Broadcast {
  readonly source: RemoteWatch;
  readonly subscribers = new Map<RemoteWatch, WatchStreams>();
  /** A new subscriber gets every event from this revision on. It is `undefined` until the source has been created. */
  firstRevision: number | undefined;
  readonly #wantingProgress = new Set<RemoteWatch>();
  /** Without these, a watch whose stream always lags a little behind the source's could never subscribe. */
  #recent: EventsResponse[] = [];
  #recentBytes = 0;
  readonly #share: BudgetShare;

  constructor(source: RemoteWatch, budget: MemoryBudget) {
    this.source = source;
    const address = source.options?.caller?.address ?? '';
    this.#share = budget.share({ address, connection: this }, () => this.forgetRecent());
  }

  subscribe(watch: RemoteWatch, streams: WatchStreams): void {
    this.subscribers.set(watch, streams);
    for (const response of this.#recent) watch.relay(response);
    if (watch.wantsProgress) this.wantProgress(watch);
  }

  unsubscribe(watch: RemoteWatch): void {
    this.subscribers.delete(watch);
    this.#wantingProgress.delete(watch);
  }

  wantProgress(watch: RemoteWatch): void {
    if (!this.subscribers.has(watch)) return;
    this.#wantingProgress.add(watch);
    this.source.requestProgress();
  }

  created(): void {
    this.firstRevision = this.source.startRevision;
  }

  /** `keep` says that some watch has yet to subscribe. */
  events(response: EventsResponse, keep: boolean): void {
    this.#recent.push(response);
    if (keep) {
      this.#recentBytes += countBytes(response);
      this.#share.hold(this.#recentBytes);
    }
    if (!keep || this.#recentBytes > CLIENT_LIMITS.heldBytes) this.forgetRecent();
    for (const watch of this.subscribers.keys()) watch.relay(response);
  }

  progress(header: ResponseHeader): void {
    const requested = this.#wantingProgress.size > 0;
    for (const watch of requested ? this.#wantingProgress : this.subscribers.keys()) {
      // The response may have been on its way since before this subscriber began.
      if ((header.revision ?? 0) >= watch.newestSeen) watch.progress(header, requested, true);
      if (!watch.wantsProgress) this.#wantingProgress.delete(watch);
    }
    if (this.#wantingProgress.size > 0) this.source.requestProgress();
  }

  forgetRecent(): void {
    const last = this.#recent.at(-1);
    if (last === undefined) return;
    this.firstRevision = last.batch.lastRevision + 1;
    this.#recent = [];
    this.#recentBytes = 0;
    this.#share.hold(0);
  }
}

const countWatches = ({ separate, broadcast }: EqualWatches) =>
  separate.size + (broadcast?.subscribers.size ?? 0);

/**
 * etcd checks a watch only when it creates it, so the token no longer matters. Muster, which reports an epoch, ends a
 * watch when its user loses the permission, so there each token needs its own. The hash keeps long ranges out of memory.
 */
function toKey({ request, options }: RemoteWatch, header: ResponseHeader, token: string | undefined): string {
  const { key, rangeEnd = EMPTY_BYTES, filters = [], prevKv = false, progressNotify = false } = request;
  const server = `${header.clusterId} ${header.memberId} ${header.epoch}`;
  const login = header.epoch === undefined ? undefined : [token, options?.impersonate];
  const access = [options?.requireLeader, options?.calls, login];
  const text = JSON.stringify([server, access, filters.toSorted(), prevKv, progressNotify, key.length]);
  // Commands coalesce no watches, and should not load Node's cryptography.
  const { createHash } = process.getBuiltinModule('node:crypto');
  return createHash('sha256').update(text).update(key).update(rangeEnd).digest('base64');
}
