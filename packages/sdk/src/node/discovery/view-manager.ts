import type { Chance } from '@muster/base';
import {
  type OpenProbeConnection,
  openProbeConnection,
  qualifyName,
  type ServerCheck,
  ServicePool,
  type ServicePoolOptions,
} from '@muster/calls';
import { DEFAULT_NAMESPACE, isPrefixPattern, type Routing } from '@muster/contract';
import { confirm, createTcpProbe, ServerConfirmation } from '@muster/probes';
import {
  checkValues,
  INSTANCE_FILTERS,
  type InstanceSource,
  instanceMatcher,
  type KnownInstance,
  PATTERN_FIELDS,
  RetainingSource,
  servicesPrefix,
} from '@muster/services';
import type { Logger } from '../../core/events.ts';
import type { DiscoverOptions, InstanceFilter } from '../../services/service-view.ts';
import type { Connection } from '../../transport/connection.ts';
import type { RestClient } from '../../transport/rest-client.ts';
import { createEmptyDescriber } from '../calls/service-names.ts';
import { nodeClock } from '../process/node-clock.ts';
import { areSocketsMocked } from '../process/private-names.ts';
import { suppressed, suppressedAtStart } from '../process/trace-context.ts';
import { validate } from '../registration/validation.ts';
import { TrafficReporter } from '../traffic/traffic-reporter.ts';
import { watchAddressReuse } from './address-reuse.ts';
import type { CacheFile } from './cache-file.ts';
import {
  type Discover,
  isSameCluster,
  listToSave,
  retainSaved,
  watchStore,
  withCache,
} from './cached-view.ts';
import { MemberCheck } from './member-check.ts';
import { createWithdrawalTest, type InnerView, PermittedView } from './permitted-view.ts';
import { SharedView } from './shared-view.ts';

export type ViewManagerOptions = Pick<ServicePoolOptions, 'zone' | 'namespace' | 'getTls' | 'getOwnTls'> & {
  readonly restClient: RestClient;
  /** The socket of the views. */
  readonly connection: Connection;
  readonly prng: Chance;
  readonly cache: CacheFile | undefined;
  readonly logger: Logger;
  readonly reportTraffic: boolean;
};

/** Opens the views of a client together with their calls, and keeps the `cacheFile` up to date. */
export class ViewManager {
  readonly reporter: TrafficReporter | undefined;
  readonly #options: ViewManagerOptions & ServicePoolOptions;
  readonly #discoverLive: Discover;
  readonly #discover: Discover;
  readonly #probe = createTcpProbe(suppressedAtStart);
  readonly #memberCheck: MemberCheck;
  readonly #pools = new Set<ServicePool>();
  /** The result of `watchStore` for each view. The pools of the shared view need only one. */
  readonly #storeTests = new WeakMap<object, () => boolean>();
  #shared: Promise<SharedView> | undefined;

  constructor(discover: Discover, options: ViewManagerOptions) {
    const { cache, restClient, logger } = options;
    this.#options = {
      ...options,
      clock: nodeClock,
      describeEmpty: createEmptyDescriber(restClient, options.namespace ?? DEFAULT_NAMESPACE),
      openProbeConnection: openUntraced,
      checkServer: (instance) => checkServer(instance, options.namespace),
    };
    this.#memberCheck = new MemberCheck(options.connection, nodeClock);
    if (options.reportTraffic) this.reporter = TrafficReporter.of(options.connection, options.namespace);
    this.#discoverLive = discover;

    const isWithdrawn = createWithdrawalTest(options.connection);
    const permitted: Discover = async (name, how) =>
      new PermittedView(await discover(name, how), isWithdrawn);
    this.#discover = cache
      ? withCache(permitted, cache, restClient.endpoints, isWithdrawn, logger)
      : permitted;
  }

  /** Resolves when the instances are known. Closing the pool closes the view. */
  async open(name: string, given?: DiscoverOptions) {
    validate(() => checkValues({ ...INSTANCE_FILTERS, ...PATTERN_FIELDS }, { ...given, name: name ?? '' }));
    const how = { calls: !isPrefixPattern(name), ...given };
    const view = await this.#discover(name, how);
    const { signal: _, calls: isCalled, ...filter } = how;
    const saved = await this.#options.cache?.load(name, filter);
    const hasFilter = Object.values(filter).some((value) => value !== undefined);
    const unfiltered = hasFilter ? () => this.#discoverLive(name, { calls: false }) : undefined;
    const { pool, retaining } = this.#createPool(
      name,
      view,
      view,
      isCalled === true && !isPrefixPattern(name),
      unfiltered,
    );
    followRouting(pool, name, view, filter);
    if (saved && isSameCluster(this.#options.restClient.endpoints, saved))
      retainSaved(retaining, view, saved, Date.now());
    this.#keepSaved(name, filter, view, retaining);
    return { view, pool, retaining };
  }

  /** Works like `open`, but uses the one view of all services. */
  async openShared(
    name: string,
    filter: Pick<InstanceFilter, 'cluster'>,
    signal: AbortSignal,
  ): Promise<ServicePool> {
    this.#shared ??= this.#discover('*', { signal, calls: true }).then((view) => {
      this.#keepSaved('*', {}, view);
      return new SharedView(view);
    });
    const opened = this.#shared;
    const shared = await opened.catch((error) => {
      if (this.#shared === opened) this.#shared = undefined;
      throw error;
    });
    if (shared.view.refusal) throw shared.view.refusal;
    await shared.catchUp(name, this.#options.restClient);
    const { pool } = this.#createPool(name, selectCluster(shared.getSource(name), filter), shared.view, true);
    followRouting(pool, name, shared.view, filter);
    return pool;
  }

  /** Saves what is pending, and then ends all calls and probes. */
  async close(): Promise<void> {
    await this.#options.cache?.close();
    for (const pool of this.#pools) void pool.close();
    this.reporter?.close();
  }

  #createPool(
    name: string,
    source: InstanceSource,
    view: SharedView['view'],
    retains: boolean,
    unfiltered?: () => Promise<InstanceSource>,
  ) {
    const { prng, restClient, logger, namespace = DEFAULT_NAMESPACE } = this.#options;
    const probe = retains ? this.#probe : undefined;
    const isStoreReplaced = this.#storeTests.get(view) ?? watchStore(view);
    this.#storeTests.set(view, isStoreReplaced);
    const retaining = new RetainingSource(source, {
      clock: nodeClock,
      prng,
      probe,
      confirm: (url, name, report) => confirm(url, name, report, suppressedAtStart),
      namespace,
      isStoreReplaced,
      unfiltered,
    });
    // The permission for the service covers this key.
    const key = servicesPrefix(namespace, name);
    const refresh = (done: () => void) => !isCatchingUp(view) && this.#memberCheck.run(key, done);
    const meter = retains ? this.reporter?.createMeter(name, view) : undefined;
    const pool = new ServicePool(name, retaining, { ...this.#options, refresh, meter, waits: true });
    if (meter) pool.closed.add(() => this.reporter?.closeMeter(meter));
    this.#pools.add(pool);
    pool.closed.add(() => this.#pools.delete(pool));
    let wasTrusting = false;
    retaining.suspectsChanged.add(() => {
      const { isTrusting } = retaining;
      const what = `most instances of ${name} have expired in the registry but still run`;
      if (isTrusting && !wasTrusting)
        logger.warn(`Muster: ${what}, so they keep getting calls. Check that they can reach the registry.`);
      wasTrusting = isTrusting;
    });
    pool.closed.add(watchAddressReuse(retaining, restClient));
    return { pool, retaining };
  }

  #keepSaved(name: string, filter: InstanceFilter, view: InnerView, retaining?: RetainingSource): void {
    const { cache, restClient } = this.#options;
    if (!cache) return;
    const current = () => ({
      savedAt: view.stale ? view.stale.since.getTime() : Date.now(),
      endpoints: restClient.endpoints.urls,
      epoch: view.epoch,
      revision: view.revision,
      instances: retaining ? listToSave(retaining, Date.now()) : view.all,
      ...(view.routing.size > 0 && { routing: [...view.routing.values()] }),
    });
    const save = () => cache.save(name, filter, current);
    view.on('change', save);
    view.routingChanged.add(save);
    retaining?.suspectsChanged.add(save);
    if (!view.stale) save();
  }
}

/** An instance's id names its cluster, so no change takes it out of this filter. */
function selectCluster(source: InstanceSource, filter: Pick<InstanceFilter, 'cluster'>): InstanceSource {
  if (filter.cluster === undefined) return source;
  const matches = instanceMatcher(filter);
  return {
    get all() {
      return source.all.filter(matches);
    },
    on: (event, listener) =>
      source.on(event, ({ added, changed, removed }) =>
        listener({
          added: added.filter(matches),
          changed: changed.filter(({ after }) => matches(after)),
          removed: removed.filter(({ instance }) => matches(instance)),
        }),
      ),
    close: () => source.close(),
  };
}

/** Passes a view's routing and refusal on to its pool. The registry does not apply a view's filter to the instances in lanes. */
export function followRouting(
  pool: ServicePool,
  name: string,
  view: SharedView['view'],
  filter: InstanceFilter,
): void {
  let last: Routing | undefined;
  const apply = () => {
    pool.setRefusal(view.refusal);
    const routing = view.routing.get(name);
    if (routing !== last)
      pool.setRouting(routing && { ...routing, lanes: routing.lanes.filter(instanceMatcher(filter)) });
    last = routing;
  };
  apply();
  pool.closed.add(view.routingChanged.add(apply));
}

/** Neither an instrumentation of `node:net` nor a mock of sockets is to see a load probe. */
const openUntraced: OpenProbeConnection = (...how) => {
  if (areSocketsMocked()) throw new Error('sockets are mocked');
  const { ask, close } = openProbeConnection(...how);
  return { ask: () => suppressed(ask), close };
};

/** A server that answers load probes is most likely the SDK's, and can confirm. Others are spared the question, and a certificate needs none. */
function checkServer(
  { url = '', service, loadProbes }: KnownInstance,
  namespace: string | undefined,
): ServerCheck | undefined {
  if (!loadProbes || !/^http:/i.test(url)) return undefined;

  const confirmation = new ServerConfirmation(url, qualifyName(namespace, service), suppressedAtStart);
  return {
    admit: () => areSocketsMocked() || confirmation.admit(),
    wait: (resume) => confirmation.wait(resume),
    release: () => confirmation.release(),
  };
}

/** A stale view is being brought up to date already, unless it was refused: its next attempt may then wait at a member that hangs. */
export function isCatchingUp({ stale, error }: Pick<InnerView, 'stale' | 'error'>): boolean {
  return Boolean(stale) && !error;
}
