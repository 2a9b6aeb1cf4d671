import {
  buildLaneHeaders,
  DECODING,
  type Decoded,
  DispatcherCall,
  type DispatcherCallOptions,
  isCorrupt,
  readHeader,
  readLane,
  type ServiceCall,
  type ServicePool,
} from '@muster/calls';
import { DEFAULT_NAMESPACE } from '@muster/contract';
import type { Dispatcher } from 'undici';
import type { InternalClient } from '../client.ts';
import { MusterError } from '../core/errors.ts';
import type { Off } from '../core/events.ts';
import { checkEvent } from '../core/options.ts';
import type { DiscoverOptions } from '../services/service-view.ts';
import { warnOfDnsLookups } from './calls/dns-warning.ts';
import { acceptOlderUndici, createNameDispatcher, installDispatch } from './calls/global-dispatcher.ts';
import { isByName, parseService } from './calls/service-names.ts';
import type { Fetch, LowLevelClient, ServiceView } from './client-types.ts';
import { CalledServices } from './discovery/called-services.ts';
import { ViewManager, type ViewManagerOptions } from './discovery/view-manager.ts';
import type { Dispatch, Integration, SendFetch } from './integrations/integration.ts';
import { releaseOlderClients } from './process/hot-reload.ts';
import { getCurrentLane, getIncomingTrace } from './process/lane-context.ts';
import { detached } from './process/trace-context.ts';

/** Calls by name for one client: `fetch`, the dispatcher, and load balancing on views. */
export class CallsByName {
  readonly fetch: Fetch;
  /** The lane of the calls that belong to no request in another one. */
  lane: string | undefined;
  readonly #integrations: readonly Integration[];
  readonly namespace: string;
  readonly #views: ViewManager;
  readonly #called: CalledServices;
  readonly #dispatch: Dispatch;
  readonly #offs: Off[];
  #dispatcher: Dispatcher | undefined;

  /** The earlier of the `integrations` wrap the later ones. */
  constructor(client: InternalClient, integrations: readonly Integration[], options: ViewManagerOptions) {
    const { restClient, namespace, logger } = options;
    this.#integrations = integrations;
    this.namespace = namespace ?? DEFAULT_NAMESPACE;
    // A bound function adds no frame, and an error's ten frames must reach the application's own line.
    const { services } = client;
    this.#views = new ViewManager(
      (name, how) => detached(services.discover.bind(services, name, how)),
      options,
    );
    const describeTrouble = () => {
      const status = client.status();
      const advice = integrations.map((integration) => integration.advise?.() ?? '').join('');
      return 'cause' in status ? `: ${status.cause}${advice}` : advice;
    };
    this.#called = new CalledServices(this.#views, restClient.timeoutMs({}), describeTrouble);
    this.#dispatch = this.#createDispatch((call, { origin }) =>
      this.start(parseService(origin) as string, call),
    );
    this.fetch = this.#createFetch((...request) => this.dispatcher.dispatch(...request), { namespace });
    const reloadable = {
      release: () => this.#called.forgetAll(),
      isConnected: () => client.status().state !== 'idle',
    };
    this.#offs = [warnOfDnsLookups(logger), releaseOlderClients(reloadable, logger)];
    for (const integration of integrations) integration.setUp?.();
  }

  /** The dispatcher is created on first use, because it captures the global dispatcher at that moment. */
  get dispatcher(): Dispatcher {
    return (this.#dispatcher ??= createNameDispatcher(this.#dispatch));
  }

  readonly getLane = (): string | undefined => getCurrentLane() ?? this.lane;

  readonly getLaneHeaders: LowLevelClient['getLaneHeaders'] = (getHeader, own = this.getLane()) => {
    const lane = readLane(getHeader) ?? (own || undefined);
    return lane === undefined ? {} : buildLaneHeaders(getHeader, lane, getIncomingTrace());
  };

  /** Starts a call in `pool`, or else as soon as the instances of the service are known. */
  readonly start = (service: string, call: ServiceCall, pool?: ServicePool): void => {
    call.lane ??= this.getLane();
    call.incomingTrace = getIncomingTrace();
    for (const { onCall } of this.#integrations) onCall?.(service, call);
    if (pool) pool.start(call);
    else this.#called.start(service, call);
  };

  follow(service: string): Promise<ServicePool> {
    return this.#called.follow(service);
  }

  /**
   * Closes the idle connections to a service's instances, and stops following the service until its next call. WebSockets, and a proxy's
   * event streams and TCP connections, end as at a drain. Requests in flight still complete. It needs no registry.
   */
  forget(service: string): void {
    this.#called.drain(service);
    this.#called.forget(service);
  }

  /** Puts `caller` on the map as a caller of `service`, ahead of the first `ServiceCall` that names that caller. */
  declare(service: string, caller: string): void {
    this.#views.reporter?.declare(service, caller);
  }

  install(): Off {
    for (const integration of this.#integrations) integration.setUp?.();
    const calls = { dispatch: this.#dispatch, start: this.start };
    const offs = [
      installDispatch(this.#dispatch),
      ...this.#integrations.map((integration) => integration.install?.(calls)),
    ];
    const off = () => {
      for (const uninstall of offs) uninstall?.();
    };
    this.#offs.push(off);
    return off;
  }

  async discover(name: string, how?: DiscoverOptions): Promise<ServiceView> {
    const { view, pool, retaining } = await this.#views.open(name, how);
    return {
      namespace: this.namespace,
      get instances() {
        return view.instances;
      },
      get all() {
        return view.all;
      },
      get stale() {
        return view.stale;
      },
      get revision() {
        return view.revision;
      },
      get routes() {
        return view.routing.get(name)?.routes ?? [];
      },
      on: (event: string, listener: (value: never) => void) => {
        checkEvent('a view', event, 'change', 'stale', 'suspects', 'routing');
        const own = listener as (value: unknown) => void;
        if (event === 'routing') return view.routingChanged.add(own);
        if (event !== 'suspects') return view.on(event as 'change', own);
        return retaining.suspectsChanged.add(() => own(retaining.suspects));
      },
      fetch: this.#createViewFetch(name, pool, { namespace: this.namespace, name, ...how }),
      pick: ({ headers = {}, ...request } = {}) => {
        const given = Object.entries(headers).flat();
        const added = new Map(Object.entries(this.getLaneHeaders((name) => readHeader(given, name))));
        return pool.pick({ ...request, getHeader: (name) => added.get(name) ?? readHeader(given, name) });
      },
      lowLevel: {
        readSession: (headers) => pool.router?.readSession?.({ getHeader: (name) => headers[name] }),
        track: (to, { path, headers }) => pool.track(to, path, (name) => Reflect.get(headers, name)),
      },
      refresh: () => void pool.refresh(),
      explain: () => pool.explain(),
      close: () => pool.close(),
      [Symbol.asyncDispose]: () => pool.close(),
    };
  }

  /** Sends the counts of the latest calls, while the socket is still open. */
  report(): void {
    this.#views.reporter?.flush();
  }

  async close(): Promise<void> {
    for (const off of this.#offs) off();
    this.#called.end();
    await this.#views.close();
  }

  #createDispatch(start: (call: ServiceCall, options: DispatcherCallOptions) => void): Dispatch {
    const dispatch: Dispatch = (options, handler) => {
      start(new DispatcherCall(options, handler), options);
      return true;
    };
    return this.#integrations.reduceRight(
      (next, integration) => integration.wrapDispatch?.(next) ?? next,
      dispatch,
    );
  }

  #createViewFetch(name: string, pool: ServicePool, scope: object): Fetch {
    // Host names are lowercase and allow fewer characters than service names.
    const host = /^[a-z0-9._-]+$/.test(name) ? name : 'service';
    const own = `http://${host}.muster`;
    const dispatch = acceptOlderUndici(this.#createDispatch((call) => this.start(name, call, pool)));
    const send = this.#createFetch(
      (request, handler) =>
        parseService(request.origin) === host
          ? dispatch(request, handler)
          : this.dispatcher.dispatch(request, handler),
      scope,
    );
    return async (input, init) => {
      // A path is appended rather than resolved, because `//host/x` would resolve to another host.
      const url =
        typeof input !== 'string' ? input : new URL(input.startsWith('/') ? own + input : input, own);
      const { origin } = new URL(url instanceof Request ? url.url : url);
      if (parseService(origin) === host) return await send(url, init);
      const expected = `expected a path, such as /orders/7; muster.fetch takes whole URLs`;
      throw new MusterError('BAD_REQUEST', `${name}: ${origin} is not this service: ${expected}`);
    };
  }

  /** `scope` tells this function from others that send the same URL to other instances. */
  #createFetch(dispatch: Dispatch, scope: object): Fetch {
    const send = this.#integrations.reduceRight<SendFetch>(
      (next, integration) => integration.wrapFetch?.(next, scope) ?? next,
      (input, init) => fetch(input, init),
    );
    return async (input, init) => {
      const affinity = init?.affinity;
      const own = (init as { dispatcher?: Dispatcher } | undefined)?.dispatcher;
      let responded: Promise<Response>;
      const dispatcher = {
        dispatch: (request: DispatcherCallOptions, handler: Dispatcher.DispatchHandler & Decoded) => {
          if (own && !isByName(request.origin)) return own.dispatch(request, handler);
          handler[DECODING] = () => isCorrupt(responded);
          return dispatch(
            affinity === undefined ? request : ({ ...request, affinity } as DispatcherCallOptions),
            handler,
          );
        },
      };
      try {
        responded = send(input, addDispatcher(init, dispatcher));
        return await responded;
      } catch (error) {
        // `fetch` hides the useful error behind "fetch failed".
        const { cause } = Object(error);
        throw cause instanceof MusterError && !(error instanceof MusterError) ? cause : error;
      }
    };
  }
}

/** Proxies often pass a `Request` as `init`. Its fields are inherited getters, which a spread would lose. */
function addDispatcher(init: RequestInit | undefined, dispatcher: object): RequestInit {
  if (!init) return { dispatcher } as RequestInit;
  if (Object.getPrototypeOf(init) === Object.prototype) return { ...init, dispatcher } as RequestInit;
  return new Proxy(init, { get: (_, key) => (key === 'dispatcher' ? dispatcher : Reflect.get(init, key)) });
}
