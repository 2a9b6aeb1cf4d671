/** Caches one service as one user may see it. A watch keeps the state current, and the last known state stays available in an outage. */

import { type Timer, waitAtMost } from '@muster/base';
import { formatEpoch, isRefusal, KvError } from '@muster/contract';
import type { EtcdCallOptions, WatchHandle } from '@muster/kv';
import { serviceSpan } from '@muster/services';
import type { Catalog } from '../catalog/catalog.ts';
import type { Snapshot } from '../catalog/snapshot.ts';
import type { RegistryContext } from '../store/context.ts';
import type { StoreLogin } from '../store/login.ts';
import type { Overlay, OverlayProvider, Sources } from './overlay.ts';
import { RoutedSnapshots } from './routed-snapshots.ts';

/** The known state of a service. The same object is returned for as long as none of its fields changes. */
export type KnownService = {
  /**
   * The service as callers should see it: with its rules, and possibly with expired instances, which are marked `suspect`. The
   * snapshot stays the same object while its content is unchanged, so it can be the key of answers in a `WeakMap`.
   */
  readonly snapshot: Snapshot;
  /** The service as it is in the store, without rules and overlays. */
  readonly registered: Snapshot;
  /** A revision at which the service was already as in `snapshot`. It rises with each change, deletions included. */
  readonly changedAt: number;
  /** False if a quorum could not confirm the state, which is then only the last known state. */
  readonly isCurrent: boolean;
};

/** Gets the state with which `ServiceCache.read` would now resolve, or the error with which it would reject. It must not throw. */
export type ServiceListener = (state: KnownService | KvError) => void;

export type CacheReader = {
  /** The client's address, against which a wrong password counts. */
  readonly source?: string | undefined;
  /** Whether the reader accepts the state that subscribers have, which lags by up to a second while a large service keeps changing. */
  readonly mayLag?: boolean;
};

type Reading = Awaited<ReturnType<Catalog['read']>> & {
  readonly isCurrent: boolean;
  readonly call: EtcdCallOptions;
};

/** A reader waits this long for a linearizable read, and as long again for a serializable read. */
const QUORUM_MS = 400;
/** The timeout of a read from the store. It is below the 5 s after which DNS resolvers give up. */
const TIMEOUT_MS = 3000;
/** A state that is read after this time is checked again, because etcd keeps a watch open after its permission has been revoked. */
const REVALIDATE_MS = 5000;
const RETRY_MS = 1000;
/** Subscribers learn of changes at most this often. */
const NOTIFY_MS = 50;
/**
 * An adapter encodes a changed service anew. The next change therefore waits `msPerInstance` for each instance beyond the first `free`
 * instances, so that a burst of changes costs no more each second in a large service than in a small service.
 */
const REST = { free: 250, msPerInstance: 0.2, maxMs: 1000 } as const;
/** After a wipe or a restore, the instances of a service have this long to register again before it counts as empty. */
const REPLACED_STORE_MS = 30_000;

export class CachedService {
  readonly listeners = new Set<ServiceListener>();
  usedAtMs = 0;
  readonly #context: RegistryContext;
  readonly #catalog: Catalog;
  readonly #login: StoreLogin;
  readonly #name: { readonly ns: string; readonly service: string };
  readonly #isCalled: boolean;
  readonly #routed: RoutedSnapshots;
  #known: KnownService | undefined;
  #failure: KvError | undefined;
  /** Whether the last refresh got no state at all. A single slow answer of the quorum is no outage, because the member's own state is read then. */
  #isInOutage = false;
  #epoch = '';
  #revision = 0;
  #checkedAtMs = Number.NEGATIVE_INFINITY;
  /** Until this time, readers wait for the refresh that is under way. */
  #awaitedUntilMs = 0;
  /** Until this time, subscribers and readers with `mayLag` are not given a further change. */
  #restUntilMs = 0;
  #replacedAtMs: number | undefined;
  /** The latest revision that the watch has reported. */
  #reported = 0;
  #watch: WatchHandle | undefined;
  #refreshing: Promise<void> | undefined;
  #timer: Timer | undefined;
  #poll: Timer | undefined;
  #overlay: Overlay | undefined;
  /** `#news` counts the changes that the overlay and the rules have reported, and `#appliedNews` the changes that the state includes. */
  #news = 0;
  #appliedNews = 0;
  #isClosed = false;

  constructor(
    context: RegistryContext,
    { catalog, routing }: Sources,
    login: StoreLogin,
    ns: string,
    service: string,
    isCalled: boolean,
  ) {
    this.#isCalled = isCalled;
    this.#context = context;
    this.#catalog = catalog;
    this.#login = login;
    this.#name = { ns, service };
    this.#routed = new RoutedSnapshots(routing, this.#name, this.#onNews);
  }

  get isEmpty(): boolean {
    return !this.#known?.snapshot.services.entries.length;
  }

  /** Every change up to this revision is in the state that `read` returns, and the listeners have been told of it. */
  get revision(): number {
    const passed = this.#isBehind ? 0 : (this.#watch?.nextRevision ?? 0) - 1;
    return Math.max(this.#revision, passed);
  }

  /** Every change of the rules up to this revision is in the state that `read` returns. */
  get rulesRevision(): number {
    return this.#routed.revision;
  }

  /** See `ServiceCache.read`. */
  read(maxAgeMs: number | undefined, reader: CacheReader): KnownService | Promise<KnownService> {
    const { source } = reader;
    if (this.#known) return this.peek(maxAgeMs, reader) ?? this.#awaitRefresh(this.#catchUp(source));
    const ageMs = this.#context.clock.nowMs() - this.#checkedAtMs;
    if (this.#failure && ageMs < RETRY_MS) return Promise.reject(this.#failure);
    return this.#refresh(source).then(() => this.#result());
  }

  /** See `ServiceCache.peek`. */
  peek(maxAgeMs: number | undefined, { source, mayLag }: CacheReader): KnownService | undefined {
    const known = this.#known;
    if (known === undefined) return undefined;
    const nowMs = this.#context.clock.nowMs();
    const ageMs = nowMs - this.#checkedAtMs;
    const dueMs = known.isCurrent ? REVALIDATE_MS : RETRY_MS;
    // Steady readers keep the state checked in the background. After a pause, the outage or the login may be long over.
    if (ageMs >= 2 * dueMs && !this.#refreshing) this.#awaitedUntilMs = nowMs + QUORUM_MS;
    const isDoubtful = nowMs < this.#awaitedUntilMs || (known.isCurrent && this.#isBehind);
    const isOutdated = isDoubtful && ageMs >= (maxAgeMs ?? 0) && !(mayLag && nowMs < this.#restUntilMs);
    if (isOutdated || ageMs >= dueMs) void this.#refresh(source);
    return isOutdated ? undefined : known;
  }

  /** See `ServiceCache.readLatest`. */
  readLatest(reader: CacheReader): KnownService | Promise<KnownService> {
    if (!this.#known || this.#isInOutage) return this.read(undefined, reader);
    return this.#awaitRefresh(this.#refreshAnew(reader.source));
  }

  /** See `ServiceCache.readConsistent`. */
  readConsistent(source: string | undefined): Promise<KnownService> {
    return this.#refreshAnew(source).then(() => this.#result());
  }

  /** The state or the error that the listeners were last given. */
  get state(): KnownService | KvError | undefined {
    return this.#known ?? this.#failure;
  }

  /** Keeps the state current for the listeners. Call it after adding a listener. */
  follow(): void {
    if (this.listeners.size === 0 || this.#timer || this.#refreshing || this.#isClosed) return;
    const isCurrent = this.#known?.isCurrent === true;
    const { clock, prng } = this.#context;
    if (isCurrent && !this.#isBehind) return this.#pollOverlay();
    const pauseMs = isCurrent ? NOTIFY_MS : RETRY_MS * (1 + prng.float() / 2);
    const dueAtMs = Math.max(this.#checkedAtMs + pauseMs, this.#restUntilMs);
    this.#timer = clock.schedule(Math.max(0, dueAtMs - clock.nowMs()), () => {
      this.#timer = undefined;
      if (this.listeners.size > 0) void this.#refresh(undefined);
    });
  }

  /** See `ServiceCache.useOverlays`. */
  useOverlays(overlays: OverlayProvider): void {
    this.#overlay = overlays.open(this.#name.ns, this.#name.service, this.#onNews);
    if (this.#known) this.#onNews();
  }

  /** Cancels the watch, so that the next refresh reads from the store and opens a new watch. */
  unwatch(): void {
    this.#watch?.cancel();
    this.#watch = undefined;
    this.#restUntilMs = 0;
    this.follow();
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of [this.#timer, this.#poll]) if (timer) this.#context.clock.cancel(timer);
    this.#overlay?.close();
    this.#routed.close();
    this.unwatch();
  }

  readonly #onNews = (): void => {
    this.#news++;
    this.follow();
  };

  get #isBehind(): boolean {
    return this.#watch === undefined || this.#reported > this.#revision || this.#news > this.#appliedNews;
  }

  #pollOverlay(): void {
    const refreshMs = this.#overlay?.refreshMs;
    if (refreshMs === undefined) return;
    this.#poll ??= this.#context.clock.schedule(refreshMs, () => {
      this.#poll = undefined;
      if (this.listeners.size > 0) void this.#refresh(undefined);
    });
  }

  /** Refreshes until the state has the changes reported so far. That can take two refreshes, if the first began before a change. */
  async #catchUp(source: string | undefined): Promise<void> {
    const reported = this.#reported;
    const news = this.#news;
    await this.#refresh(source);
    if (this.#known?.isCurrent && (this.#revision < reported || this.#appliedNews < news))
      await this.#refresh(source);
  }

  /** Reads the service from the store, after any read that began earlier has ended. Readers that come meanwhile share the next read. */
  #refreshAnew(source: string | undefined): Promise<void> {
    const earlier = this.#refreshing;
    return earlier ? earlier.then(() => this.#refresh(source)) : this.#refresh(source);
  }

  async #awaitRefresh(refreshed: Promise<void>): Promise<KnownService> {
    await waitAtMost(this.#context.clock, 2 * QUORUM_MS, refreshed);
    return this.#result();
  }

  #result(): KnownService {
    if (this.#known === undefined) throw this.#failure;
    return this.#known;
  }

  #refresh(source: string | undefined): Promise<void> {
    if (this.#refreshing) return this.#refreshing;
    const known = this.#known;
    const failure = this.#failure;
    const news = this.#news;
    this.#refreshing = this.#login
      .call((call) => this.#ask(call), source)
      .then(async (reading) => {
        // A server that has just started must not send calls to a version that was rolled back.
        await this.#routed.table.loading;
        this.#take(reading, await this.#overlay?.apply(reading.snapshot, reading.changedAt));
      })
      .catch((error) => this.#fail(KvError.from(error)))
      .then(() => {
        this.#refreshing = undefined;
        this.#awaitedUntilMs = 0;
        this.#appliedNews = news;
        this.#checkedAtMs = this.#context.clock.nowMs();
        const isNews = this.#known?.snapshot !== known?.snapshot || this.#failure?.code !== failure?.code;
        const state = this.state as KnownService | KvError;
        if (isNews) for (const listener of this.listeners) listener(state);
        this.follow();
      });
    return this.#refreshing;
  }

  async #ask(login: EtcdCallOptions): Promise<Reading> {
    // A reader that gets an error soon has time to ask another server.
    const call = { ...login, waitForReady: false };
    const isAwaited = this.#known?.isCurrent !== false;
    try {
      const timeoutMs = isAwaited ? QUORUM_MS : TIMEOUT_MS;
      const read = await this.#catalog.read(this.#name, { ...call, timeoutMs, requireLeader: 'lasting' });
      return { ...read, call, isCurrent: true };
    } catch (error) {
      const mayBeNewer = isAwaited || this.#reported > this.#revision;
      if (isRefusal(error) || !mayBeNewer) throw error;
      const query = { ...this.#name, serializable: true };
      const read = await this.#catalog.read(query, { ...call, timeoutMs: TIMEOUT_MS });
      const isOlder = (read.header.revision ?? 0) < this.#revision;
      // A member that is new or has missed the registrations knows no instances, so an empty serializable read proves nothing.
      const isDoubtful = this.isEmpty && read.snapshot.services.entries.length === 0;
      if (isOlder || isDoubtful) throw error;
      return { ...read, call, isCurrent: false };
    }
  }

  #take({ header, snapshot, changedAt, isCurrent, call }: Reading, overlaid: Snapshot | undefined): void {
    const known = this.#known;
    const epoch = formatEpoch(header);
    const revision = header.revision ?? 0;
    const isReplaced = known !== undefined && (epoch !== this.#epoch || revision < this.#revision);
    if (isReplaced) {
      this.unwatch();
      this.#reported = 0;
      this.#replacedAtMs = this.#context.clock.nowMs();
    }
    this.#epoch = epoch;
    this.#revision = revision;
    this.#failure = undefined;
    this.#isInOutage = false;
    this.#startWatch(call);
    const isEmpty = snapshot.services.entries.length === 0;
    const sinceReplacedMs = this.#context.clock.nowMs() - (this.#replacedAtMs ?? Number.NEGATIVE_INFINITY);
    if (isEmpty && !this.isEmpty && sinceReplacedMs < REPLACED_STORE_MS) return this.#confirm(false);
    const isSame = known?.registered.services.digest === snapshot.services.digest;
    const shown = this.#routed.apply(
      overlaid ?? (isSame && this.#replacedAtMs === undefined ? known.registered : snapshot),
    );
    const isShownSame = shown === known?.snapshot;
    if (isSame && isShownSame && this.#replacedAtMs === undefined) {
      // The last refresh may have included a change of the overlay or the rules already, but with a revision from before that change.
      if (this.#news > this.#appliedNews) this.#known = { ...known, changedAt: revision };
      return this.#confirm(isCurrent);
    }
    this.#replacedAtMs = undefined;
    // The store does not know when an overlay or the rules have changed.
    const isOverlaid = shown !== snapshot || known?.snapshot !== known?.registered;
    this.#known = {
      snapshot: shown,
      changedAt: isOverlaid ? revision : changedAt,
      registered: snapshot,
      isCurrent,
    };
    if (known) this.#restUntilMs = this.#context.clock.nowMs() + computeRestMs(known.snapshot, snapshot);
  }

  #confirm(isCurrent: boolean): void {
    if (this.#known && this.#known.isCurrent !== isCurrent) this.#known = { ...this.#known, isCurrent };
  }

  async #fail(error: KvError): Promise<void> {
    this.#isInOutage = true;
    if (isRefusal(error)) {
      this.#known = undefined;
      this.#revision = this.#reported = 0;
      this.unwatch();
    }
    if (!this.#known) {
      this.#failure = error;
      return;
    }
    this.#confirm(false);
    // The overlay is applied during an outage too, because hosts still move and processes still end.
    const { registered } = this.#known;
    const snapshot = this.#routed.apply((await this.#overlay?.apply(registered, 0)) ?? registered);
    if (snapshot !== this.#known.snapshot) this.#known = { ...this.#known, snapshot };
  }

  #startWatch(call: EtcdCallOptions): void {
    if (this.#watch || this.#isClosed) return;
    const request = { ...serviceSpan(this.#name.ns, this.#name.service), startRevision: this.#revision + 1 };
    this.#watch = this.#context.api.watch(
      request,
      (response) => {
        if (response.type === 'canceled' || formatEpoch(response.header) !== this.#epoch) this.unwatch();
        else if (response.type === 'events') this.#reported = response.batch.lastRevision;
        this.follow();
        return true;
      },
      { ...call, requireLeader: 'lasting', ...(!this.#isCalled && { calls: false }) },
    );
  }
}

function computeRestMs(before: Snapshot, after: Snapshot): number {
  const unchanged = new Set(before.states);
  const changed = after.states.reduce(
    (sum, state) => sum + (unchanged.has(state) ? 0 : state.instances.length),
    0,
  );
  return Math.min((changed - REST.free) * REST.msPerInstance, REST.maxMs);
}
