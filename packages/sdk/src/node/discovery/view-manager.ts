import type { InstanceSource } from '../../balancer/retained-view.ts';
import type { Logger } from '../../core/events.ts';
import type { DiscoverOptions, InstanceFilter, InternalView } from '../../services/service-view.ts';
import type { RestClient } from '../../transport/rest-client.ts';
import { type Retention, ServicePool, type ServicePoolOptions } from '../calls/service-pool.ts';
import { watchAddressReuse } from './address-reuse.ts';
import type { CacheFile } from './cache-file.ts';
import { type Discover, isSameCluster, isSameStore, missingFrom, withCache } from './cached-view.ts';
import { SharedView } from './shared-view.ts';

type Parts = {
  readonly discover: Discover;
  readonly restClient: RestClient;
  readonly cache: CacheFile | undefined;
  readonly logger: Logger;
};

/** Opens the views of a client together with their calls, and keeps the `cacheFile` up to date. */
export class ViewManager {
  readonly #parts: Parts;
  readonly #options: ServicePoolOptions;
  readonly #discover: Discover;
  readonly #open = new Set<ServicePool>();
  #shared: Promise<SharedView> | undefined;

  constructor(parts: Parts, options: ServicePoolOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#discover = parts.cache
      ? withCache(parts.discover, parts.cache, parts.restClient.endpoints, parts.logger)
      : parts.discover;
  }

  /** Resolves when the instances are known. */
  async open(name: string, how: DiscoverOptions): Promise<{ view: InternalView; calls: ServicePool }> {
    const view = await this.#discover(name, how);
    const { signal: _, calls: isCalled, ...filter } = how;
    const saved = await this.#parts.cache?.load(name, filter);
    const hasFilter = Object.values(filter).some((value) => value !== undefined);
    const unfiltered = hasFilter ? () => this.#parts.discover(name, { calls: false }) : undefined;
    const calls = this.#createPool(name, view, isCalled && name !== '*' ? { unfiltered } : undefined);
    // The registry has not removed instances that it does not know, or that had expired before.
    if (saved && isSameCluster(this.#parts.restClient.endpoints, saved))
      calls.retain(missingFrom(view, saved).filter(({ suspect }) => suspect || !isSameStore(view, saved)));
    this.#keepSaved(name, filter, view, calls);
    return { view, calls };
  }

  /** Works like `open`, but uses the one view of all services. */
  async openShared(name: string, signal: AbortSignal): Promise<ServicePool> {
    this.#shared ??= this.#discover('*', { signal, calls: true }).then((view) => {
      this.#keepSaved('*', {}, view);
      return new SharedView(view);
    });
    const opened = this.#shared;
    const shared = await opened.catch((error) => {
      if (this.#shared === opened) this.#shared = undefined;
      throw error;
    });
    await shared.catchUp(name, this.#parts.restClient);
    return this.#createPool(name, shared.of(name), {});
  }

  /** Saves what is pending, and then ends all calls and probes. */
  async close(): Promise<void> {
    await this.#parts.cache?.close();
    for (const calls of this.#open) calls.close();
  }

  #createPool(name: string, view: InstanceSource, retention: Retention | undefined): ServicePool {
    const calls = new ServicePool(name, view, this.#options, retention);
    this.#open.add(calls);
    if (retention) watchAddressReuse(calls, this.#parts.restClient);
    calls.ended.add(() => this.#open.delete(calls));
    return calls;
  }

  #keepSaved(name: string, filter: InstanceFilter, view: InternalView, calls?: ServicePool): void {
    const { cache } = this.#parts;
    if (!cache) return;
    const current = () => ({
      savedAt: view.stale ? view.stale.since.getTime() : Date.now(),
      endpoints: this.#parts.restClient.endpoints.urls,
      epoch: view.epoch,
      revision: view.revision,
      instances: calls?.instances ?? view.all,
    });
    const save = () => cache.save(name, filter, current);
    view.on('change', save);
    calls?.suspects.add(save);
    if (!view.stale) save();
  }
}
