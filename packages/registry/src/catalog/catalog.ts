import { assert } from '@muster/base';
import { formatEpoch, isPrefixPattern, isRefusal, KvError } from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader } from '@muster/kv';
import { SCAN_LIMITS, type ScanLimits } from '@muster/store-access';
import type { RegistryContext } from '../store/context.ts';
import { type CatalogQuery, checkAccess } from '../store/instances.ts';
import type { Snapshot } from './snapshot.ts';
import { CatalogView } from './view.ts';

export type CatalogLimits = ScanLimits & {
  /** The limit on the estimated memory of all instances that are kept, with their encoded answers. An instance takes about 1.7 kB. */
  readonly catalogBytes: number;
  /** The limit on the namespaces and single services that are kept, each of which has a watch. */
  readonly catalogViews: number;
};

export const CATALOG_LIMITS: CatalogLimits = { ...SCAN_LIMITS, catalogBytes: 1024 ** 3, catalogViews: 4096 };

/** The timeout of a read whose call has no timeout. */
const TIMEOUT_MS = 10_000;
/** A view that nobody has read for this long is idle. A namespace that could not be kept is loaded again after this time. */
const IDLE_MS = 60_000;

/** How the reader that opens a view reaches the store. */
type Opener = { readonly context: RegistryContext; readonly token: string | undefined };

/**
 * Keeps the registry in memory. The first read in a namespace loads the whole namespace, and one watch keeps it current. A service or a prefix
 * gets a view of its own while its namespace is loading, and if the namespace is too large or a remote cluster permits only a part of
 * it.
 */
export class Catalog {
  readonly #context: RegistryContext;
  readonly #limits: CatalogLimits;
  /** The views by `<namespace>/<service>`. A namespace's view that has failed stays for a while, so that it is not loaded again at once. */
  readonly #views = new Map<string, CatalogView>();
  #bytes = 0;
  #sweptAtMs = 0;
  #hasEpoch = false;

  constructor(context: RegistryContext, limits = CATALOG_LIMITS) {
    this.#context = context;
    this.#limits = limits;
  }

  /** The estimate that `catalogBytes` limits. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Resolves with exactly the state of the store at `header.revision`, which includes every write that was acknowledged before the
   * call. The service has not changed since `changedAt`. Rejects as a range over the same keys would with `call`, with UNPROCESSABLE
   * if the keys exceed `catalogBytes`, and with DEADLINE if they are not loaded in time. The loading then goes on.
   * The read's calls go through `context`, and so do those of a view that it opens.
   */
  async read(
    query: CatalogQuery,
    call: EtcdCallOptions,
    context = this.#context,
  ): Promise<{ readonly header: ResponseHeader; readonly snapshot: Snapshot; readonly changedAt: number }> {
    const { ns, service, serializable = false } = query;
    const { api, clock } = context;
    const deadlineMs = clock.nowMs() + (call.timeoutMs ?? TIMEOUT_MS);
    do {
      const known = this.#find(ns, service)?.revision ?? 0;
      const { header } = await checkAccess(api, query, call);
      const least = header.revision ?? 0;
      this.#hasEpoch = header.epoch !== undefined;
      // etcd has no epoch. A revision that has gone back shows that it was wiped or restored.
      if (least < known && !serializable) this.clear();
      const view = this.#ensureView(ns, service, formatEpoch(header), { context, token: call.token });
      const reading =
        view.read(service, least) ??
        (await view.reach(service, least, { api, serializable, deadlineMs }, call));
      if (reading) {
        assert(reading.revision >= least, 'a view has answered from before the revision of the read');
        // The permission may have been revoked before a change that came after the check.
        if (reading.changedAt > least) await checkAccess(api, query, call);
        const { snapshot, revision, changedAt } = reading;
        return { header: revision === least ? header : { ...header, revision }, snapshot, changedAt };
      }
      if (call.caller?.aborted) throw new KvError('CANCELED');
      if (view.failure && sharesFailure(view, service, call)) throw view.failure;
    } while (clock.nowMs() < deadlineMs);
    const detail = `this server is still loading ${describeView(ns, service)} from the store: try again`;
    throw new KvError('DEADLINE', { detail });
  }

  /** Call this for each new connection to a remote cluster. Nothing else shows that etcd has been replaced meanwhile. */
  reconnected(): void {
    if (!this.#hasEpoch) this.clear();
  }

  /** Forgets everything and ends all watches. */
  clear(): void {
    for (const view of this.#views.values()) this.#drop(view);
  }

  #find(ns: string, service: string): CatalogView | undefined {
    const whole = this.#views.get(`${ns}/*`);
    return whole?.isLoaded ? whole : this.#views.get(`${ns}/${service}`);
  }

  #ensureView(ns: string, service: string, epoch: string, opener: Opener): CatalogView {
    const nowMs = this.#context.clock.nowMs();
    if (nowMs - this.#sweptAtMs >= IDLE_MS) this.#sweep(nowMs);
    let view = this.#find(ns, service);
    if (view && view.options.epoch !== epoch) this.clear();
    if (view === undefined || view.isClosed) view = this.#open(ns, service, epoch, opener);
    view.usedAtMs = nowMs;
    if (view.options.service !== '*' && !this.#views.has(`${ns}/*`)) this.#open(ns, '*', epoch, opener);
    return view;
  }

  #open(ns: string, service: string, epoch: string, { context, token }: Opener): CatalogView {
    if (this.#views.size >= this.#limits.catalogViews)
      this.#drop(this.#findHighest(({ usedAtMs }) => -usedAtMs));
    let wasLoaded = false;
    const onChange = (view: CatalogView, addedBytes: number): void => {
      this.#bytes += addedBytes;
      assert(this.#bytes >= 0, 'a view has given back more memory than it took');
      const hasFailed = view.failure !== undefined || !view.hasWatched;
      if (view.isClosed && !(hasFailed && service === '*')) this.#drop(view);
      if (addedBytes > 0) this.#makeRoom();
      if (service !== '*' || wasLoaded || !view.isLoaded) return;
      wasLoaded = true;
      for (const other of this.#views.values())
        if (other !== view && other.options.ns === ns) this.#drop(other);
    };
    const view = new CatalogView(context, { ns, service, epoch, token, limits: this.#limits, onChange });
    view.usedAtMs = this.#context.clock.nowMs();
    this.#views.set(`${ns}/${service}`, view);
    assert(this.#views.size <= this.#limits.catalogViews, 'the catalog has more views than its limit');
    view.start();
    return view;
  }

  #drop(view: CatalogView): void {
    const name = `${view.options.ns}/${view.options.service}`;
    if (this.#views.get(name) === view) this.#views.delete(name);
    view.close();
  }

  /** Drops idle views. The view of a namespace stays unless it is empty, because it may take seconds to load again. */
  #sweep(nowMs: number): void {
    this.#sweptAtMs = nowMs;
    for (const view of this.#views.values()) {
      const isCheap = view.options.service !== '*' || view.bytes === 0;
      if (isCheap && nowMs - view.usedAtMs >= IDLE_MS) this.#drop(view);
    }
  }

  /** Drops idle views first, and then the largest views, so that a namespace that stores too much does not displace the other namespaces. */
  #makeRoom(): void {
    const { catalogBytes } = this.#limits;
    while (this.#bytes > catalogBytes) {
      const nowMs = this.#context.clock.nowMs();
      const isIdle = (view: CatalogView) => view.isLoaded && nowMs - view.usedAtMs >= IDLE_MS;
      const view = this.#findHighest((candidate) =>
        isIdle(candidate) ? Number.POSITIVE_INFINITY : candidate.bytes,
      );
      if (isIdle(view)) {
        this.#drop(view);
        continue;
      }
      const { ns, service } = view.options;
      const largest = isPrefixPattern(service)
        ? `, of which ${JSON.stringify(view.largestService)} is the largest so far`
        : '';
      const detail =
        `the catalog's ${catalogBytes} bytes have no room for ${describeView(ns, service)}${largest}: ` +
        'remove instances or their metadata, or give the server a larger heap (NODE_OPTIONS=--max-old-space-size)';
      this.#context.log.warn({ ns, service }, detail);
      view.close(new KvError('UNPROCESSABLE', { detail }));
    }
  }

  /** Returns the view with the highest rank. */
  #findHighest(rank: (view: CatalogView) => number): CatalogView {
    return [...this.#views.values()].reduce((a, b) => (rank(b) > rank(a) ? b : a));
  }
}

/** Whether a view that this reader had opened itself would have failed as well. */
function sharesFailure({ options, failure }: CatalogView, service: string, call: EtcdCallOptions): boolean {
  return options.service === service && (!isRefusal(failure) || options.token === call.token);
}

const describeView = (ns: string, service: string): string =>
  service === '*' ? `the services of namespace ${ns}` : `service ${service}`;
