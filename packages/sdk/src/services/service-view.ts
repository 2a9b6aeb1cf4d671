import type { Clock } from '@muster/base';
import type { InstanceFilter, Routing, ServiceEvent, Instance as WireInstance } from '@muster/contract';
import { instanceIdentity } from '@muster/services';
import { abortable } from '../core/abort.ts';
import { closedError, MusterError } from '../core/errors.ts';
import { Listeners, type Off } from '../core/events.ts';
import { checkEvent, checkOptions } from '../core/options.ts';
import { SERVICE_SHAPE } from '../watch/item-shapes.ts';
import type { SocketContext } from '../watch/socket-context.ts';
import { WatchSubscription } from '../watch/subscription.ts';
import type { SessionBatch, SessionStatus } from '../watch/watch-session.ts';
import { isSameList, listToCall } from './list-to-call.ts';

/**
 * An instance of a service. `pick()` and `explain()` mark it as `suspect` if its registration has expired although it may
 * still run. A view lists only registered instances.
 */
export type Instance = WireInstance & { readonly suspect?: true };

export type { InstanceFilter };

/** The names of the filters, for `checkOptions`. */
export const FILTER_OPTIONS = {
  status: 1,
  health: 1,
  zone: 1,
  cluster: 1,
  version: 1,
  tag: 1,
  metadata: 1,
} as const;

export type DiscoverOptions = InstanceFilter & {
  /**
   * Whether this program sends requests to the instances. If so, a draining instance waits until this view has seen the
   * drain. The default is true in Node, except for a name with a star, and false in browsers and in `@muster/sdk/modular`.
   */
  readonly calls?: boolean;
  /** Cancels the wait for the first snapshot. By default `discover` waits indefinitely. */
  readonly signal?: AbortSignal;
};

/**
 * Why an instance left the view. The registry reports only the deletion, so an instance that was draining, down or
 * permanent counts as deregistered, and any other as expired. `filtered` says that it no longer passes the view's filter, or that
 * this caller may no longer look the service up.
 */
export type RemovalReason = 'deregistered' | 'expired' | 'filtered';

export type Diff = {
  /** The instances that are new in the view. */
  readonly added: readonly Instance[];
  /** The instances that have changed, each as it was and as it is. */
  readonly changed: readonly { readonly before: Instance; readonly after: Instance }[];
  /** The instances that have left the view, each with the reason. */
  readonly removed: readonly { readonly instance: Instance; readonly reason: RemovalReason }[];
  /** The store's revision that the view shows now. */
  readonly revision: number;
};

/** This is `false` while the view is current. Otherwise it says since when and why the view may be outdated. */
export type Stale = false | { readonly since: Date; readonly cause: string };

/** The listener of each event of a view. */
export type ViewEvents = {
  readonly change: (diff: Diff) => void;
  readonly stale: (stale: Stale) => void;
};

/** The live instances of a service. A watch keeps the view up to date, and it keeps its last state while disconnected. */
export interface ServiceView extends AsyncDisposable {
  /**
   * The instances to call, sorted by service and id: the local ones that are serving, or else all that are `up`. Traffic
   * rules leave out those without a share, such as a version that was rolled back. With a `status` filter, it has all that match.
   * Each change creates a new array.
   */
  readonly instances: readonly Instance[];
  /** All instances, including those that are starting, draining, down or in maintenance. `change` events cover all of them. */
  readonly all: readonly Instance[];
  /** This is `false` while the view is current. Otherwise it says since when and why the view may be outdated. */
  readonly stale: Stale;
  /** The store's revision that the view shows. */
  readonly revision: number;
  /**
   * Calls `listener` at each event, until the returned function is called.
   *
   * - `change`: instances were added, changed or removed. The listener gets the `Diff`, which is empty if only traffic rules have changed `instances`.
   * - `stale`: the view has lost or regained the registry. The listener gets the new value of `stale`.
   */
  on<Name extends 'change' | 'stale'>(event: Name, listener: ViewEvents[Name]): Off;
  /** Stops following the service. */
  close(): Promise<void>;
}

/** A view that also tells the platform which store its `revision` belongs to, and how calls are routed. */
export type InternalView = ServiceView & {
  readonly epoch: string;
  /** The refusal that has made the view stale, if any. */
  readonly error?: MusterError | undefined;
  /** By service. Only a view with `calls` has lanes and revocations. */
  readonly routing: ReadonlyMap<string, Routing>;
  readonly routingChanged: Listeners<void>;
};

type ServiceViewOptions = Pick<SocketContext, 'connection' | 'clock' | 'namespace'>;

/** Resolves when the first snapshot is complete. */
export async function discover(
  name: string,
  wanted: DiscoverOptions,
  options: ServiceViewOptions,
): Promise<InternalView> {
  checkName(name);
  checkOptions('discover', wanted, { ...FILTER_OPTIONS, calls: 1, signal: 1 });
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
  stale: Stale;
  revision = 0;
  epoch = '';
  readonly routing = new Map<string, Routing>();
  readonly routingChanged = new Listeners<void>();
  /** The refusal that has made the view stale, if any. */
  declare error: MusterError | undefined;
  /** The store of the last complete state. */
  #syncedEpoch = '';
  readonly #clock: Clock;
  readonly #live = new Map<string, Instance>();
  readonly #changes = new Listeners<Diff>();
  readonly #staleness = new Listeners<Stale>();
  readonly #ready: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #subscription: WatchSubscription<WireInstance, ServiceEvent>;
  /** These cache `all` and `instances` until the next change. */
  #all: readonly Instance[] | undefined;
  #toCall: readonly Instance[] | undefined;
  readonly #filter: InstanceFilter;
  #closed = false;

  constructor(name: string, filter: Omit<DiscoverOptions, 'signal'>, options: ServiceViewOptions) {
    this.#clock = options.clock;
    this.#filter = filter;
    this.stale = { since: new Date(this.#clock.wallMs()), cause: 'not loaded yet' };
    this.#ready.promise.catch(() => {});
    const ns = options.namespace !== undefined && { ns: options.namespace };
    this.#subscription = new WatchSubscription(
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
          this.revision = at.rev;
        },
        onRouting: ({ services, replace }) => this.#onRouting(services, replace),
        onStatus: (status, cause) => this.#onStatus(status, cause),
        onFailed: (error) => this.#onFailed(error),
      },
    );
  }

  get instances(): readonly Instance[] {
    this.#toCall ??= listToCall(this.all, this.#filter, this.routing);
    return this.#toCall;
  }

  get all(): readonly Instance[] {
    this.#all ??= [...this.#live.keys()].sort().map((identity) => this.#live.get(identity) as Instance);
    return this.#all;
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
    const added: Instance[] = [];
    const changed: Diff['changed'][number][] = [];
    const removed: Diff['removed'][number][] = [];
    for (const change of batch.changes) {
      const identity = change.type === 'put' ? instanceIdentity(change.item) : change.identity;
      const before = this.#live.get(identity);
      this.#all = this.#toCall = undefined;
      if (change.type === 'put') {
        this.#live.set(identity, change.item);
        if (!before) added.push(change.item);
        else if (change.cause === 'live' || !isSame(before, change.item))
          changed.push({ before, after: change.item });
      } else if (before) {
        this.#live.delete(identity);
        // If changes were merged, only `prev` tells that the instance has drained.
        const reason = change.filtered
          ? 'filtered'
          : this.#inferReason(change.prev ?? before, batch.at.epoch);
        removed.push({ instance: before, reason });
      }
    }
    this.revision = batch.at.rev;
    this.epoch = batch.at.epoch;
    this.#subscription.consumed(batch);
    const wasStale = this.stale;
    if (batch.synced) {
      this.#syncedEpoch = this.epoch;
      this.stale = false;
      this.error = undefined;
      this.#ready.resolve();
    }
    // The balancer must have this change before anybody hears that the view is current.
    if (added.length + changed.length + removed.length > 0)
      this.#changes.emit({ added, changed, removed, revision: batch.at.rev });
    if (wasStale && !this.stale) this.#staleness.emit(false);
  }

  #onRouting(services: readonly Routing[], replace: boolean | undefined): void {
    const names = new Set([
      ...(replace ? this.routing.keys() : []),
      ...services.map(({ service }) => service),
    ]);
    const touched =
      names.size > 0 ? [...this.#live.values()].filter(({ service }) => names.has(service)) : [];
    const before = listToCall(touched, this.#filter, this.routing);

    if (replace) this.routing.clear();
    for (const routing of services) {
      const { service, affinity, revoked, routes, lanes } = routing;
      if (affinity || revoked || routes.length + lanes.length > 0) this.routing.set(service, routing);
      else this.routing.delete(service);
    }

    const isListSame = isSameList(before, listToCall(touched, this.#filter, this.routing));
    if (!isListSame) this.#toCall = undefined;
    this.routingChanged.emit();
    if (!isListSame) this.#changes.emit({ added: [], changed: [], removed: [], revision: this.revision });
  }

  #inferReason({ status, permanent }: Instance, epoch: string): RemovalReason {
    if (status === 'draining' || status === 'down') return 'deregistered';
    // A permanent instance cannot expire, but a store that was wiped has lost it.
    return permanent && epoch === this.#syncedEpoch ? 'deregistered' : 'expired';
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
    const before = this.stale || undefined;
    if (cause === before?.cause) return;
    const since = before?.since ?? new Date(this.#clock.wallMs());
    this.stale = cause === undefined ? false : { since, cause };
    this.#staleness.emit(this.stale);
  }
}

/** Ignores revisions and leases, which change when instances register again in a replaced store. */
function isSame(before: Instance, after: Instance): boolean {
  const text = (instance: Instance) =>
    JSON.stringify({ ...instance, createRevision: 0, modRevision: 0, leaseId: '' });
  return text(before) === text(after);
}
