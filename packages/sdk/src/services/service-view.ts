import { type Clock, type Deferred, deferred, type Timer } from '@muster/base';
import type { InstanceStatus, ServiceEvent, Instance as WireInstance } from '@muster/contract';
import { abortable } from '../core/abort.ts';
import { closedError, MusterError } from '../core/errors.ts';
import { Listeners, type Off } from '../core/events.ts';
import { MASS_LOSS_MIN, MASS_LOSS_RATIO, MASS_LOSS_WINDOW_MS, SUSPECT_MAX_MS } from '../core/limits.ts';
import { checkEvent, checkOptions } from '../core/options.ts';
import type { Connection } from '../transport/connection.ts';
import { instanceIdentity, SERVICE_SHAPE } from '../watch/item-shapes.ts';
import { Subscription } from '../watch/subscription.ts';
import type { SessionBatch, SessionStatus } from '../watch/watch-session.ts';

/**
 * An instance of a service. It is `suspect` if its registration has expired although it may still run, as when most of
 * a service expires at once.
 */
export type Instance = WireInstance & { readonly suspect?: true };

export type InstanceFilter = {
  readonly status?: readonly InstanceStatus[];
  readonly zone?: string;
  /** An instance must have all of these tags. */
  readonly tag?: readonly string[];
  /**
   * An exact version, or a caret range as in npm, such as `^2.1`. `^0.2` excludes 0.3, and both exclude prereleases such as
   * `2.1.0-rc1`. Other ranges are refused.
   */
  readonly version?: string;
};

export type DiscoverOptions = InstanceFilter & {
  /**
   * Whether this program sends requests to the instances. If so, a draining instance waits until this view has seen the
   * drain. The default is true in Node, except for `*`, and false in browsers and in `@muster/sdk/modular`.
   */
  readonly calls?: boolean;
  readonly signal?: AbortSignal;
};

/**
 * Why an instance left the view. The registry reports only the deletion, so an instance that was draining, down or
 * permanent counts as deregistered, and any other as expired.
 */
export type RemovalReason = 'deregistered' | 'expired' | 'filtered';

export type Diff = {
  readonly added: readonly Instance[];
  readonly changed: readonly { readonly before: Instance; readonly after: Instance }[];
  readonly removed: readonly { readonly instance: Instance; readonly reason: RemovalReason }[];
  /** The store's revision that the view shows now. */
  readonly revision: number;
};

/** This is `false` while the view is current. Otherwise it says since when and why the view may be outdated. */
export type Stale = false | { readonly since: Date; readonly cause: string };

/** The live instances of a service. A watch keeps the view up to date, and it keeps its last state while disconnected. */
export interface ServiceView extends AsyncDisposable {
  /**
   * The instances to call: those that are `up`, or those that match the `status` filter if there is one. They are
   * sorted by service and id, with suspects last. Each change creates a new array.
   */
  readonly instances: readonly Instance[];
  /** All instances, including those that are starting, draining, down or in maintenance. `change` events cover all of them. */
  readonly all: readonly Instance[];
  readonly stale: Stale;
  readonly revision: number;
  on(event: 'change', listener: (diff: Diff) => void): Off;
  on(event: 'stale', listener: (stale: Stale) => void): Off;
  close(): Promise<void>;
}

/** A view that also tells the platform which store its `revision` belongs to. */
export type InternalView = ServiceView & { readonly epoch: string };

type ServiceViewOptions = {
  readonly connection: Connection;
  readonly clock: Clock;
  readonly namespace: string | undefined;
};

/** A `Diff` under construction. */
type Draft = {
  readonly added: Instance[];
  readonly changed: { before: Instance; after: Instance }[];
  removed: { instance: Instance; reason: RemovalReason }[];
  readonly revision: number;
};

type Suspect = { readonly instance: Instance; readonly goneAtMs: number };

/** Counts a service's live and recently expired instances. `pending` holds the expired ones that are not suspects yet. */
type Counters = { live: number; lost: number; readonly pending: Set<Suspect> };

/** Resolves when the first snapshot is complete. */
export async function discover(
  name: string,
  wanted: DiscoverOptions,
  options: ServiceViewOptions,
): Promise<InternalView> {
  checkName(name);
  checkOptions('discover', wanted, { status: 1, zone: 1, tag: 1, version: 1, calls: 1, signal: 1 });
  const { signal, ...filter } = wanted;
  const view = new LiveServiceView(name, filter, options);
  try {
    await view.loaded(signal);
  } catch (error) {
    await view.close();
    throw error;
  }
  return view;
}

/** Throws on a missing name, which plain JavaScript would otherwise send as "undefined". */
export function checkName(name: unknown): void {
  if (typeof name === 'string' && name !== '') return;
  throw new MusterError('BAD_REQUEST', `name: expected a service such as orders; got ${name}`);
}

export class LiveServiceView implements InternalView {
  epoch = '';
  /** The refusal that has made the view stale, if any. */
  declare error: MusterError | undefined;
  /** The store of the last complete state. */
  #syncedEpoch = '';
  readonly #clock: Clock;
  readonly #live = new Map<string, Instance>();
  readonly #suspects = new Map<string, Suspect>();
  /** The instances that expired within the mass-loss window, whether or not they became suspects, oldest first. */
  readonly #expired = new Map<string, Suspect>();
  readonly #counters = new Map<string, Counters>();
  readonly #changes = new Listeners<Diff>();
  readonly #staleness = new Listeners<Stale>();
  readonly #ready: Deferred<void> = deferred();
  readonly #subscription: Subscription<WireInstance, ServiceEvent>;
  #stale: Stale;
  #revision = 0;
  /** These cache `all` and `instances` until the next change. */
  #all: readonly Instance[] | undefined;
  #toCall: readonly Instance[] | undefined;
  readonly #anyStatus: boolean;
  #timer: Timer | undefined;
  #closed = false;

  constructor(name: string, filter: Omit<DiscoverOptions, 'signal'>, options: ServiceViewOptions) {
    this.#clock = options.clock;
    this.#anyStatus = filter.status !== undefined;
    this.#stale = { since: new Date(this.#clock.wallMs()), cause: 'not loaded yet' };
    this.#ready.promise.catch(() => {});
    const ns = options.namespace !== undefined && { ns: options.namespace };
    this.#subscription = new Subscription(
      {
        ...options,
        selection: { service: { name, ...ns, ...filter } },
        shape: SERVICE_SHAPE,
        snapshot: true,
        keepItems: true,
      },
      {
        onBatch: (batch) => this.#onBatch(batch),
        onBookmark: (at) => {
          this.#revision = at.rev;
        },
        onStatus: (status, cause) => this.#onStatus(status, cause),
        onFailed: (error) => this.#onFailed(error),
      },
    );
  }

  get instances(): readonly Instance[] {
    if (this.#anyStatus) return this.all;
    this.#toCall ??= this.all.filter(({ status }) => status === 'up');
    return this.#toCall;
  }

  get all(): readonly Instance[] {
    this.#all ??= [
      ...sortedByIdentity(this.#live.values()),
      ...sortedByIdentity([...this.#suspects.values()].map((suspect) => suspect.instance)),
    ];
    return this.#all;
  }

  get stale(): Stale {
    return this.#stale;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Resolves when the first snapshot is complete. */
  loaded(signal?: AbortSignal): Promise<void> {
    return abortable(this.#ready.promise, signal);
  }

  on(event: 'change' | 'stale', listener: (value: never) => void): Off {
    checkEvent('a view', event, 'change', 'stale');
    return (event === 'change' ? this.#changes : this.#staleness).add(listener as (value: unknown) => void);
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#timer) this.#clock.cancel(this.#timer);
    this.#subscription.close();
    this.#ready.reject(closedError('the view'));
    this.#setStale('closed');
    this.#changes.clear();
    this.#staleness.clear();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #onBatch(batch: SessionBatch<WireInstance>): void {
    const diff: Draft = { added: [], changed: [], removed: [], revision: batch.at.rev };
    for (const change of batch.changes) {
      if (change.type === 'put') {
        const before = this.#put(change.item);
        if (!before) diff.added.push(change.item);
        else if (change.cause === 'live' || !isSame(before, change.item)) {
          diff.changed.push({ before, after: change.item });
        }
      } else {
        const gone = this.#remove(change.identity, change.filtered === true, batch.at.epoch);
        if (gone) diff.removed.push(gone);
      }
    }
    this.#guard(diff);
    this.#revision = batch.at.rev;
    this.epoch = batch.at.epoch;
    this.#subscription.consumed(batch);
    if (batch.synced) {
      this.#syncedEpoch = this.epoch;
      this.#setStale(undefined);
      this.#ready.resolve();
    }
    this.#emit(diff);
  }

  /** Returns the previous version of the instance, if the view had one. */
  #put(instance: Instance): Instance | undefined {
    const identity = instanceIdentity(instance);
    const before = this.#take(identity);
    this.#live.set(identity, instance);
    this.#count(instance, 1, 0);
    return before;
  }

  /** Forgets an instance, and returns it if it was live or a suspect. */
  #take(identity: string): Instance | undefined {
    const instance = this.#live.get(identity) ?? this.#suspects.get(identity)?.instance;
    if (this.#live.delete(identity)) this.#count(instance as Instance, -1, 0);
    this.#suspects.delete(identity);
    this.#forgetExpiry(identity);
    this.#all = this.#toCall = undefined;
    return instance;
  }

  #forgetExpiry(identity: string): void {
    const expiry = this.#expired.get(identity);
    if (expiry) this.#count(expiry.instance, 0, -1).pending.delete(expiry);
    this.#expired.delete(identity);
  }

  /** Adds to the counters of the instance's service, and returns them. */
  #count({ service }: Instance, live: number, lost: number): Counters {
    const counters = this.#counters.get(service) ?? { live: 0, lost: 0, pending: new Set() };
    counters.live += live;
    counters.lost += lost;
    if (counters.live + counters.lost > 0) this.#counters.set(service, counters);
    else this.#counters.delete(service);
    return counters;
  }

  #remove(
    identity: string,
    filtered: boolean,
    epoch: string,
  ): { instance: Instance; reason: RemovalReason } | undefined {
    // A suspect that is back outside the filter goes too.
    const instance = (filtered || this.#live.has(identity)) && this.#take(identity);
    if (!instance) return undefined;
    if (filtered) return { instance, reason: 'filtered' };
    const meant = instance.status === 'draining' || instance.status === 'down';
    // A permanent instance cannot expire, but a store that was wiped has lost it.
    if (meant || (instance.permanent && epoch === this.#syncedEpoch))
      return { instance, reason: 'deregistered' };
    const expiry = { instance, goneAtMs: this.#clock.nowMs() };
    this.#expired.set(identity, expiry);
    this.#count(instance, 0, 1).pending.add(expiry);
    return { instance, reason: 'expired' };
  }

  /**
   * Guards against mass loss. If at least three instances and more than half of a service expire within the window,
   * they stay for a while as suspects. Those already reported as removed are added again.
   */
  #guard(diff: Draft): void {
    for (const [identity, { goneAtMs }] of this.#expired) {
      if (this.#clock.nowMs() - goneAtMs < MASS_LOSS_WINDOW_MS) break;
      this.#forgetExpiry(identity);
    }
    const removed = new Map(diff.removed.map((gone) => [gone.instance, gone]));
    for (const gone of diff.removed) {
      const { live, lost, pending } = this.#count(gone.instance, 0, 0);
      if (gone.reason !== 'expired' || lost < MASS_LOSS_MIN || lost <= (lost + live) * MASS_LOSS_RATIO)
        continue;
      for (const { instance, goneAtMs } of pending) {
        const suspect: Instance = { ...instance, suspect: true };
        this.#suspects.set(instanceIdentity(instance), { instance: suspect, goneAtMs });
        if (removed.delete(instance)) diff.changed.push({ before: instance, after: suspect });
        else diff.added.push(suspect);
      }
      pending.clear();
    }
    diff.removed = [...removed.values()];
    if (!this.#timer) this.#dropSuspects();
  }

  /** Removes expired suspects, and repeats every second while any remain. */
  #dropSuspects(): void {
    const now = this.#clock.nowMs();
    const removed: { instance: Instance; reason: RemovalReason }[] = [];
    for (const [identity, { instance, goneAtMs }] of this.#suspects) {
      if (now - goneAtMs < SUSPECT_MAX_MS) continue;
      this.#take(identity);
      removed.push({ instance, reason: 'expired' });
    }
    this.#emit({ added: [], changed: [], removed, revision: this.#revision });
    const areLeft = this.#suspects.size > 0 && !this.#closed;
    this.#timer = areLeft ? this.#clock.schedule(1000, () => this.#dropSuspects()) : undefined;
  }

  #emit(diff: Diff): void {
    if (diff.added.length + diff.changed.length + diff.removed.length > 0) this.#changes.emit(diff);
  }

  #onStatus(status: SessionStatus, cause: string | undefined): void {
    if (status.state === 'live') this.#setStale(undefined);
    else if (status.state === 'snapshot' && status.repair) this.#setStale('history is gone: reloading');
    else if (cause !== undefined) this.#setStale(cause);
  }

  #onFailed(error: MusterError): void {
    this.error = error;
    this.#ready.reject(error);
    if (error.code === 'CLOSED') void this.close();
    else this.#setStale(error.message);
  }

  #setStale(cause: string | undefined): void {
    if (cause === undefined) this.error = undefined;
    const before = this.#stale || undefined;
    if (cause === before?.cause) return;
    const since = before?.since ?? new Date(this.#clock.wallMs());
    this.#stale = cause === undefined ? false : { since, cause };
    this.#staleness.emit(this.#stale);
  }
}

/** Ignores revisions and leases, which change when instances register again in a replaced store. */
function isSame(before: Instance, after: Instance): boolean {
  const text = (instance: Instance) =>
    JSON.stringify({ ...instance, createRevision: 0, modRevision: 0, leaseId: '' });
  return text(before) === text(after);
}

function sortedByIdentity(instances: Iterable<Instance>): Instance[] {
  return [...instances].sort((a, b) => (instanceIdentity(a) < instanceIdentity(b) ? -1 : 1));
}
