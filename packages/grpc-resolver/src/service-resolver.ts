import { type ChannelOptions, experimental, type ServiceConfig, status } from '@grpc/grpc-js';
import type { Client, MusterError, ServiceView } from '@muster/sdk';
import { toEndpoints } from './endpoints.ts';
import { holding, picksFirst } from './holding-policy.ts';
import { selectRouting, VIEW_OPTION } from './routing-policy.ts';
import type { SharedViews } from './shared-views.ts';

/** Without this timeout, calls that have no deadline would wait forever for an unreachable registry. */
const FIRST_VIEW_MS = 10_000;
/** The resolver retries this long after a refusal, because permissions and passwords can change. */
const REFUSED_MS = 10_000;
/**
 * grpc-js processes all endpoints on every update. The resolver waits this many times as long as an update took, so
 * that a burst of registrations cannot monopolize the event loop.
 */
const COOLDOWN_FACTOR = 4;
/** An error message lists at most this many names. */
const LISTED_MAX = 20;

export type ResolverClient = Pick<Client, 'services' | 'status' | 'getLane' | 'lowLevel'>;

/** Keeps one channel informed of the instances of a service. */
export class ServiceResolver implements experimental.Resolver {
  readonly #registry: ResolverClient;
  readonly #views: SharedViews;
  readonly #service: string;
  readonly #listener: experimental.ResolverListener;
  readonly #hasOwnConfig: boolean;
  readonly #picksFirst: boolean;
  readonly #routingConfig: ServiceConfig;
  #view: Promise<ServiceView> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #off = () => {};
  #refresh = () => {};
  /** The last endpoint list sent to the channel, as JSON, or the reason why it was empty. */
  #published = '';
  /** The addresses that the channel may be connected to. */
  #addresses: readonly string[] = [];
  #isCoolingDown = false;
  #isBehind = false;

  constructor(
    { registry, views }: { readonly registry: ResolverClient; readonly views: SharedViews },
    service: string,
    listener: experimental.ResolverListener,
    options: ChannelOptions,
  ) {
    this.#registry = registry;
    this.#views = views;
    this.#service = service;
    this.#listener = listener;
    this.#hasOwnConfig = options['grpc.service_config'] !== undefined;
    this.#picksFirst = picksFirst(options);
    this.#routingConfig = selectRouting(options);
  }

  /** The channel calls this whenever it loses a connection. An open view pushes its changes, unless its member is frozen. */
  updateResolution(): void {
    if (this.#view) return this.#refresh();
    const joined = this.#views.join(this.#service);
    this.#view = joined;
    this.#later(FIRST_VIEW_MS, () => this.#fail(this.#timeoutMessage()));
    joined.then(
      (view) => {
        if (this.#view !== joined) return;
        clearTimeout(this.#timer);
        this.#follow(view);
      },
      (error: Error) => {
        if (this.#view !== joined) return;
        this.#later(REFUSED_MS, () => {
          this.#view = undefined;
          this.updateResolution();
        });
        this.#fail(error.message);
      },
    );
  }

  destroy(): void {
    clearTimeout(this.#timer);
    this.#off();
    this.#refresh = () => {};
    this.#published = '';
    this.#addresses = [];
    this.#isCoolingDown = false;
    const view = this.#view;
    this.#view = undefined;
    if (view) this.#views.leave(this.#service, view);
  }

  #later(ms: number, run: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(run, ms).unref();
  }

  #follow(view: ServiceView): void {
    this.#refresh = () => view.refresh();
    const offChange = view.on('change', ({ changed }) => {
      // The view has acknowledged the drain, so the instance is about to stop. Drains of one event-loop
      // iteration still share an update.
      const drains = changed.some(
        ({ before, after }) => after.status === 'draining' && before.status !== 'draining',
      );
      if (drains && this.#isCoolingDown) this.#coolDown(0, view);
      this.#changed(view);
    });
    const offStale = view.on('stale', () => this.#changed(view));
    const offSuspects = view.on('suspects', () => this.#changed(view));
    const offRouting = view.on('routing', () => this.#changed(view));
    this.#off = () => {
      offRouting();
      offChange();
      offSuspects();
      offStale();
    };
    this.#changed(view);
  }

  #changed(view: ServiceView): void {
    this.#isBehind = this.#isCoolingDown;
    if (this.#isCoolingDown) return;
    const sinceMs = performance.now();
    this.#publish(view);
    this.#coolDown(COOLDOWN_FACTOR * (performance.now() - sinceMs), view);
  }

  #coolDown(ms: number, view: ServiceView): void {
    this.#isCoolingDown = true;
    this.#later(ms, () => {
      this.#isCoolingDown = false;
      if (this.#isBehind) this.#changed(view);
    });
  }

  #publish(view: ServiceView): void {
    const endpoints = toEndpoints(view);
    if (endpoints.length === 0 && this.#published !== '' && isDoubtful(view)) return;
    const isRouted =
      view.routes.length > 0 ||
      view.lowLevel.readSession({}) !== undefined ||
      endpoints.some(({ lane, cluster, isLastResort }) => lane || cluster || isLastResort);
    const text = endpoints.length > 0 ? JSON.stringify([isRouted, endpoints]) : whyNoPick(view);
    // Many changes to an instance leave its endpoint as it is, and every update costs the channel work.
    if (text === this.#published) return;
    this.#published = text;
    this.#dropRemoved(endpoints, isRouted);
    if (endpoints.length === 0) void this.#publishEmpty(view);
    else if (!isRouted) this.#answer(experimental.statusOrFromValue([...endpoints]));
    else {
      const config = experimental.statusOrFromValue(this.#routingConfig);
      this.#listener(experimental.statusOrFromValue([...endpoints]), { [VIEW_OPTION]: view }, config, '');
    }
  }

  /**
   * `pick_first` keeps its connection to a removed address until it has another one, which may be never. Any policy
   * would keep the last instance while `#publishEmpty` asks the registry.
   */
  #dropRemoved(endpoints: readonly experimental.Endpoint[], isRouted: boolean): void {
    const before = this.#addresses;
    this.#addresses = endpoints.map(experimental.endpointToString);
    if ((isRouted || !this.#picksFirst) && endpoints.length > 0) return;
    const left = new Set(this.#addresses);
    if (before.some((address) => !left.has(address)))
      this.#listener(experimental.statusOrFromValue([]), {}, holding(), '');
  }

  async #publishEmpty(view: ServiceView): Promise<void> {
    const published = this.#published;
    const why = await this.#whyEmpty(view);
    if (this.#published !== published) return;
    // After an error alone, the channel would keep using its existing connections.
    this.#answer(experimental.statusOrFromValue([]), why);
    this.#fail(why);
  }

  async #whyEmpty(view: ServiceView): Promise<string> {
    const message = whyNoPick(view);
    if (view.all.length > 0) return message;
    const names = await this.#registry.services.names().catch(() => undefined);
    return names ? `${message}; ${thereAre(names)}` : message;
  }

  #timeoutMessage(): string {
    const now = this.#registry.status();
    const cause = 'cause' in now ? `: ${now.cause}` : '';
    return `the registry did not list the instances of ${this.#service} within ${FIRST_VIEW_MS} ms${cause}`;
  }

  #fail(details: string): void {
    this.#answer(experimental.statusOrFromError({ code: status.UNAVAILABLE, details }));
  }

  #answer(endpoints: experimental.StatusOr<experimental.Endpoint[]>, note = ''): void {
    this.#listener(endpoints, {}, this.#hasOwnConfig ? null : ROUND_ROBIN, note);
  }
}

/** A stale view may be empty by mistake, so the channel keeps its endpoints. One that has lost its permission is empty on purpose. */
function isDoubtful(view: ServiceView): boolean {
  return view.stale !== false && findPickError(view)?.code !== 'PERMISSION_DENIED';
}

function whyNoPick(view: ServiceView): string {
  return findPickError(view)?.message ?? 'try again';
}

function findPickError(view: ServiceView): MusterError | undefined {
  try {
    view.pick();
    return undefined;
  } catch (error) {
    return error as MusterError;
  }
}

function thereAre(names: readonly string[]): string {
  if (names.length === 0) return 'there are no services';
  const more = names.length - LISTED_MAX;
  return `there are ${names.slice(0, LISTED_MAX).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Without a config grpc-js sends everything to the first instance. */
const ROUND_ROBIN = experimental.statusOrFromValue({
  loadBalancingConfig: [{ round_robin: {} }],
  methodConfig: [],
});
