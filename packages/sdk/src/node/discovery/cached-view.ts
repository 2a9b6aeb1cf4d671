import { onAbort, sleep } from '@muster/base';
import { getLeaseMs, instanceIdentity, type RetainingSource } from '@muster/services';
import { type MusterError, toMusterError } from '../../core/errors.ts';
import { Listeners, type Logger, type Off } from '../../core/events.ts';
import { CACHE_FALLBACK_MS, VIEW_RETRY_MS } from '../../core/limits.ts';
import { listToCall } from '../../services/list-to-call.ts';
import type { Diff, DiscoverOptions, Instance, Stale } from '../../services/service-view.ts';
import type { Endpoints } from '../../transport/endpoints.ts';
import { nodeClock } from '../process/node-clock.ts';
import type { CacheFile, CacheOrigin, Saved, SavedInstance } from './cache-file.ts';
import type { InnerView, WithdrawalTest } from './permitted-view.ts';

type Position = Pick<InnerView, 'epoch' | 'revision'>;
export type Discover = (name: string, options: DiscoverOptions) => Promise<InnerView>;

/** Returns a `discover` that starts from the file if the registry does not list the instances soon. */
export function withCache(
  discover: Discover,
  cache: CacheFile,
  endpoints: Endpoints,
  isWithdrawn: WithdrawalTest,
  logger: Logger,
): Discover {
  /** While a view waits for the registry, further ones need not find that out again. */
  let waiting = 0;
  return async (name, { signal, ...filter }) => {
    const closed = new AbortController();
    const off = onAbort(signal, () => closed.abort(signal?.reason));
    let view: CachedView | undefined;
    const dropIfWithdrawn = async (thrown: unknown): Promise<never> => {
      const error = toMusterError(thrown);
      const saved = error.status === 403 && (await cache.load(name, filter));
      if (saved && isWithdrawn(error, saved.epoch)) {
        cache.save(name, filter, () => ({ ...saved, instances: [] }));
        view?.dropAll(error);
      }
      throw thrown;
    };
    const open = () => discover(name, { ...filter, signal: closed.signal }).catch(dropIfWithdrawn);
    const live = open();
    const settled = new AbortController();
    const cached = sleep(nodeClock, waiting > 0 ? 0 : CACHE_FALLBACK_MS, settled.signal).then(() =>
      settled.signal.aborted ? undefined : cache.load(name, filter),
    );
    const first = await Promise.race([
      live,
      cached.then<Saved | InnerView>((saved) => saved ?? live),
    ]).finally(() => {
      settled.abort(0);
      off();
    });
    if (!('savedAt' in first)) return first;
    const shown = toViewState(first, filter, cache.path);
    view = new CachedView(first, shown, isSameCluster(endpoints, first), closed);
    const saved = new Date(first.savedAt).toISOString();
    logger.warn(
      `Muster: the registry has not listed ${name} yet, so the instances saved at ${saved} in ${cache.path} are used`,
    );
    waiting++;
    void view.follow(live, open, logger).finally(() => waiting--);
    return view;
  };
}

/** Whether the view shows the store that the instances were saved from, and not one that was wiped or restored since. */
export const isSameStore = (view: Position, { epoch, revision }: Position): boolean =>
  view.epoch === epoch && view.revision >= revision;

/** Returns whether the view's present change comes from another store than the one that it showed before it became stale. */
export function watchStore(view: Pick<InnerView, 'epoch' | 'revision' | 'stale' | 'on'>): () => boolean {
  const getPosition = () => ({ epoch: view.epoch, revision: view.revision });
  let before = view.stale && getPosition();
  view.on('stale', (stale) => {
    before = stale && (before || getPosition());
  });
  return () => before && !isSameStore(view, before);
}

/** A wiped store and another cluster, such as that of staging, differ only in their addresses. */
export const isSameCluster = ({ urls }: Endpoints, { endpoints }: CacheOrigin): boolean =>
  urls.some((url) => endpoints.includes(url));

/** Returns the saved instances that the view lacks. */
function findMissing(view: InnerView, saved: Saved): readonly SavedInstance[] {
  const shown = new Set(view.all.map(instanceIdentity));
  return saved.instances.filter((instance) => !shown.has(instanceIdentity(instance)));
}

/** Retains the saved instances that the registry has not removed, because it does not know them or because they had expired before. */
export function retainSaved(source: RetainingSource, view: InnerView, saved: Saved, nowMs: number): void {
  for (const { leaseEndsAt = 0, ...instance } of findMissing(view, saved)) {
    if (instance.suspect) source.retain(instance, leaseEndsAt - nowMs || 0);
    else if (!isSameStore(view, saved)) source.retain(instance, saved.savedAt + getLeaseMs(instance) - nowMs);
  }
}

/** Returns the instances of a source as they are saved. */
export function listToSave(source: RetainingSource, nowMs: number): SavedInstance[] {
  return source.all.map((instance) => {
    if (!instance.suspect) return instance;
    const leftMs = source.getLeaseLeftMs(instance);
    // JSON has no infinity for a permanent instance.
    return { ...instance, leaseEndsAt: leftMs && Math.min(nowMs + leftMs, Number.MAX_SAFE_INTEGER) };
  });
}

type ViewState = Omit<InnerView, 'on' | 'close' | 'routingChanged'>;

function toViewState(saved: Saved, filter: DiscoverOptions, path: string): ViewState {
  // The saved suspects must confirm again, so they are not listed as if they were registered.
  const all = saved.instances.filter(({ suspect }) => !suspect);
  const stale = { since: new Date(saved.savedAt), cause: `the instances are those saved in ${path}` };
  const routing = new Map(saved.routing?.map((serviceRouting) => [serviceRouting.service, serviceRouting]));
  const instances = listToCall(all, filter, routing);
  return { all, instances, routing, stale, revision: saved.revision, epoch: saved.epoch };
}

/** Shows saved instances as a stale view until the live view has loaded, and is that view from then on. */
class CachedView implements InnerView {
  readonly routingChanged = new Listeners<void>();
  readonly #closed: AbortController;
  readonly #changes = new Listeners<Diff>();
  readonly #staleness = new Listeners<Stale>();
  #shown: ViewState;
  #live: InnerView | undefined;
  #saved: Saved;
  readonly #isOwnCluster: boolean;

  constructor(saved: Saved, shown: ViewState, isOwnCluster: boolean, closed: AbortController) {
    this.#shown = shown;
    this.#saved = saved;
    this.#isOwnCluster = isOwnCluster;
    this.#closed = closed;
  }

  get instances(): readonly Instance[] {
    return this.#shown.instances;
  }

  get all(): readonly Instance[] {
    return this.#shown.all;
  }

  get stale(): Stale {
    return this.#shown.stale;
  }

  get error(): InnerView['error'] {
    return this.#shown.error;
  }

  get revision(): number {
    return this.#shown.revision;
  }

  get routing(): InnerView['routing'] {
    return this.#shown.routing;
  }

  get refusal(): InnerView['refusal'] {
    return this.#shown.refusal;
  }

  get epoch(): string {
    return this.#shown.epoch;
  }

  on(event: 'change' | 'stale', listener: (value: never) => void): Off {
    return (event === 'change' ? this.#changes : this.#staleness).add(listener as (value: unknown) => void);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#live?.close();
  }

  dropAll(refusal: MusterError): void {
    const removed = this.all.map((instance) => ({ instance, reason: 'filtered' as const }));
    this.#shown = { ...this.#shown, all: [], instances: [], routing: new Map(), refusal };
    this.#saved = { ...this.#saved, instances: [] };

    this.routingChanged.emit();
    this.#changes.emit({ added: [], changed: [], removed, revision: this.revision });
  }

  /** Resolves when the live view has taken over, or either was closed. A refusal may be mended, so it is retried. */
  async follow(first: Promise<InnerView>, open: () => Promise<InnerView>, logger: Logger): Promise<void> {
    const { signal } = this.#closed;
    for (let opening = first; ; opening = open()) {
      try {
        const live = await opening;
        return await (signal.aborted ? live.close() : this.#switchTo(live));
      } catch (thrown) {
        const { code, message } = toMusterError(thrown);
        if (signal.aborted || code === 'CLOSED') return;
        if (opening === first && !this.refusal)
          logger.warn(`Muster: the saved instances stay in use, because the registry refuses: ${message}`);
        await new Promise((resolve) => setTimeout(resolve, VIEW_RETRY_MS).unref());
      }
    }
  }

  #switchTo(live: InnerView): void {
    const saved = this.#saved;
    const before = new Map(this.all.map((instance) => [instanceIdentity(instance), instance]));
    const added = live.all.filter((instance) => !before.has(instanceIdentity(instance)));
    const changed = live.all.flatMap((after) => {
      const known = before.get(instanceIdentity(after));
      return known && (!isSameStore(live, saved) || known.modRevision !== after.modRevision)
        ? [{ before: known, after }]
        : [];
    });
    // The registry does not say why an instance is gone. Newcomers suggest a deployment rather than an outage.
    const isReplaced = isSameStore(live, saved) && added.length > 0;
    const reason: Diff['removed'][number]['reason'] =
      !this.#isOwnCluster || isReplaced ? 'deregistered' : 'expired';
    const removed = findMissing(live, { ...saved, instances: this.all }).map((instance) => ({
      instance,
      reason,
    }));
    const isRerouted =
      this.instances.map(instanceIdentity).join() !== live.instances.map(instanceIdentity).join();
    this.#shown = this.#live = live;
    live.on('change', (diff) => this.#changes.emit(diff));
    live.on('stale', (stale) => this.#staleness.emit(stale));
    live.routingChanged.add(() => this.routingChanged.emit());
    this.routingChanged.emit();
    if (isRerouted || added.length + changed.length + removed.length > 0)
      this.#changes.emit({ added, changed, removed, revision: live.revision });
    this.#staleness.emit(live.stale);
  }
}
