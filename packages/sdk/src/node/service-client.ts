/** Adds calls by name to a client: `fetch`, the dispatcher, and load balancing on views. */
import type { Chance } from '@muster/base';
import type { Explanation } from '../balancer/balancer.ts';
import type { Client as CommonClient, InternalClient } from '../client.ts';
import { MusterError } from '../core/errors.ts';
import type { Logger, Off } from '../core/events.ts';
import { INSTANCE_CONNECT_TIMEOUT_MS } from '../core/limits.ts';
import { checkEvent } from '../core/options.ts';
import type { StandardSchema } from '../kv/codec.ts';
import type { ServiceView as CommonView, DiscoverOptions, Instance } from '../services/service-view.ts';
import type { Services as CommonServices } from '../services/services.ts';
import type { RestClient } from '../transport/rest-client.ts';
import { warnOfDnsLookups } from './agent/dns-warning.ts';
import { createAgent, installRoute, routeByName } from './agent/name-agent.ts';
import { DECODING, type Decoded, isCorrupt } from './calls/decompression-errors.ts';
import { installDispatch } from './calls/global-dispatcher.ts';
import type { TlsOfInstance } from './calls/instance-tls.ts';
import { keepErrorsFor, unwrapError } from './calls/main-context.ts';
import { areSocketsMocked, dispatchPastMocks } from './calls/mock-relay.ts';
import { NameDispatcher, serviceIn } from './calls/name-dispatcher.ts';
import { ServiceNames } from './calls/no-instance-error.ts';
import type { CallOptions, ServicePool } from './calls/service-pool.ts';
import type { CacheFile } from './discovery/cache-file.ts';
import { tcpProbe } from './discovery/tcp-probe.ts';
import { ViewManager } from './discovery/view-manager.ts';
import { type LiveConfig, liveConfig } from './live-config.ts';
import { forNextFetch, isNextFetch, prerenderAdvice } from './next/next-fetch.ts';
import { releaseOlderClients } from './process/hot-reload.ts';
import { nodeClock } from './process/node-clock.ts';
import { interruptible } from './process/shutdown-hooks.ts';
import { createRegister, type RegisterOptions, type Registration } from './registration/register.ts';
import { dispatchingFetch, wrapGlobals } from './runtimes/globals.ts';
import { detached } from './tracing/context.ts';
import { type Dispatcher, Pool } from './transport/undici.ts';

export type Affinity = {
  /**
   * Requests with the same key, such as a customer id, go to the same instance from every client while that instance is
   * serving.
   */
  readonly affinity?: string;
};

/** The platform's `fetch`, with the extra option `affinity`. */
export type Fetch = (input: string | URL | Request, init?: RequestInit & Affinity) => Promise<Response>;

/** The live instances of a service, with methods to call them. */
export interface ServiceView extends CommonView {
  /**
   * Fetches a path from one of the view's instances: `orders.fetch('/orders/7')`. A URL for any other host rejects with
   * `BAD_REQUEST`, because paths often come from untrusted input.
   */
  readonly fetch: Fetch;
  /** Chooses an instance for a client that does not use `fetch`. Throws `NO_INSTANCE` if none can be called. */
  pick(options?: Affinity): Instance;
  /** Explains which instances get requests and why, and where the last request went. */
  explain(): Explanation;
  /**
   * `suspects` lists the expired instances that this client may still call, whenever a probe or a call has changed that.
   * Listen to it besides `change` if you keep a copy of `explain()`.
   */
  readonly on: CommonView['on'] &
    ((event: 'suspects', listener: (suspects: readonly Instance[]) => void) => Off);
}

export interface Services extends Omit<CommonServices, 'register'> {
  /**
   * Registers an instance and resolves at the first confirmation. It retries through outages, and rejects if the
   * registry refuses.
   */
  register(options: RegisterOptions): Promise<Registration>;
  /** Lists the names of all services that have instances. */
  names(): Promise<readonly string[]>;
  /** Returns a live view of a service once the first snapshot is complete. `*` selects all services. */
  discover(name: string, options?: DiscoverOptions): Promise<ServiceView>;
}

/** A client of a Muster cluster. It connects on first use. */
export interface Client extends Omit<CommonClient, 'services'> {
  readonly services: Services;
  /**
   * Fetches by service name: `http://orders.muster/orders/7` goes to an instance of `orders`, or rejects with
   * `NO_INSTANCE`. Other URLs are fetched as usual.
   */
  readonly fetch: Fetch;
  /** An undici `Dispatcher` that routes by service name. It works with undici 6 and later. */
  // biome-ignore lint/suspicious/noExplicitAny: each version of undici has a type of its own for it.
  readonly dispatcher: any;
  /**
   * An `http.Agent` that routes by service name, for `node:http`, `node:https` and the libraries that build on them. A
   * request goes on to another instance if it cannot connect, and fails with `NO_INSTANCE` if there is none. Other hosts
   * are left to Node's global agents.
   */
  // biome-ignore lint/suspicious/noExplicitAny: these types must compile without Node's.
  readonly agent: any;
  /**
   * Makes the global `fetch` and Node's global agents route by service name, until the client is closed or the returned
   * function is called.
   */
  install(): Off;
  /**
   * Follows the JSON at `config/<name>` and validates it with any Standard Schema (zod, valibot, arktype). Rejects with
   * `INVALID_CONFIG` if neither the current value nor an earlier version is valid.
   */
  config<T>(name: string, schema: StandardSchema<T>): Promise<LiveConfig<T>>;
}

type Options = {
  readonly restClient: RestClient;
  readonly prng: Chance;
  readonly zone: string | undefined;
  readonly getTls: TlsOfInstance;
  readonly namespace: string | undefined;
  readonly cache: CacheFile | undefined;
  readonly logger: Logger;
};

/** Extends a client and its views with calls to services. */
export function withServiceCalls(client: InternalClient, options: Options): Client {
  const { restClient, getTls, namespace, logger } = options;
  const names = new ServiceNames(restClient);
  const { discover } = client.services;
  const followed = new ViewManager(
    { ...options, discover: (...what) => detached(() => discover(...what)) },
    { ...options, clock: nodeClock, openPool: poolsWith(getTls), probe: tcpProbe(), names },
  );
  const open = async (name: string, signal: AbortSignal) =>
    (await followed.open(name, { signal, calls: true })).calls;
  const openShared = (name: string, signal: AbortSignal) => followed.openShared(name, signal);
  const trouble = () => describeTrouble(client);
  let made: NameDispatcher | undefined;
  const byName = () =>
    (made ??= new NameDispatcher({ open, openShared, trouble, timeoutMs: restClient.timeoutMs({}) }));
  const route = routeByName((name, call) => byName().start(name, call), getTls);
  const reloadable = {
    release: () => made?.forgetAll(),
    isConnected: () => client.status().state !== 'idle',
  };
  const installed = new Set<Off>([warnOfDnsLookups(logger), releaseOlderClients(reloadable, logger)]);
  wrapGlobals();
  const { close } = client;
  const register = createRegister(client.services, restClient, { client, namespace, logger });
  const services: Services = {
    register: (what) =>
      detached(() => (what?.shutdown === false ? register(what) : interruptible('register', register(what)))),
    names: () => names.ask(),
    discover: async (name, how) => {
      const { view, calls } = await interruptible(
        'discover',
        followed.open(name, { calls: name !== '*', ...how }),
      );
      return callable(view, name, calls, byName, { namespace, name, ...how });
    },
  };
  const called = Object.assign(client as Omit<InternalClient, 'services'>, {
    services,
    fetch: fetchThrough(
      (input) => input,
      (...request) => byName().dispatch(...request),
      { namespace },
    ),
    agent: createAgent(route),
    install: () => {
      // The application may have replaced them meanwhile.
      wrapGlobals();
      const offs = [
        installDispatch((...request) => byName().dispatch(...request), isByName),
        installRoute(route),
      ];
      const off = () => {
        for (const one of offs) one();
      };
      installed.add(off);
      return off;
    },
    config: <T>(name: string, schema: StandardSchema<T>) =>
      interruptible('config', liveConfig(client, name, schema, logger)),
    close: async () => {
      // Calls by name end last, because a draining server may still need them.
      await close();
      for (const off of installed) off();
      made?.end();
      await followed.close();
    },
  });
  // The dispatcher is created on first use, because it captures the global dispatcher at that moment.
  return Object.defineProperty(called, 'dispatcher', { get: byName, enumerable: true }) as Client;
}

/** Returns the end of a message that says why the registry is unreachable, if that is known. */
function describeTrouble(client: InternalClient): string {
  const status = client.status();
  return ('cause' in status ? `: ${status.cause}` : '') + prerenderAdvice();
}

function poolsWith(getTls: TlsOfInstance) {
  return (origin: string, instance: Instance) => {
    const tls: object | undefined = origin.startsWith('https:') ? getTls(instance) : undefined;
    return new Pool(origin, { connect: { ...tls, timeout: INSTANCE_CONNECT_TIMEOUT_MS } });
  };
}

const isByName = (origin: unknown) => serviceIn(origin) !== undefined;

function callable(
  view: CommonView,
  name: string,
  calls: ServicePool,
  byName: () => Dispatcher,
  scope: object,
): ServiceView {
  // Host names are lowercase and allow fewer characters than service names.
  const host = /^[a-z0-9._-]+$/.test(name) ? name : 'service';
  const dispatch: Dispatcher['dispatch'] = (request, handler) => {
    if (serviceIn(request.origin) !== host) return byName().dispatch(request, handler);
    keepErrorsFor(handler);
    if (!areSocketsMocked()) return calls.dispatch(request, handler);
    return dispatchPastMocks(request, handler, (...real) => calls.dispatch(...real));
  };
  const toUrl = (input: string | URL | Request) => {
    const own = `http://${host}.muster`;
    // A path is appended rather than resolved, because `//host/x` would resolve to another host.
    const url = typeof input !== 'string' ? input : new URL(input.startsWith('/') ? own + input : input, own);
    const { origin } = new URL(url instanceof Request ? url.url : url);
    if (serviceIn(origin) === host) return url;
    const expected = `expected a path, such as /orders/7; muster.fetch takes whole URLs`;
    throw new MusterError('BAD_REQUEST', `${name}: ${origin} is not this service: ${expected}`);
  };
  const on = view.on.bind(view);
  return Object.assign(view, {
    on: (event: string, listener: (value: never) => void) => {
      checkEvent('a view', event, 'change', 'stale', 'suspects');
      const own = listener as (value: unknown) => void;
      return event === 'suspects' ? calls.suspects.add(own) : on(event as 'change', own);
    },
    fetch: fetchThrough(toUrl, dispatch, scope),
    pick: (affinity: Affinity = {}) => calls.pick(affinity),
    explain: () => calls.explain(),
  });
}

/** `scope` tells this function from others that send the same URL to other instances. */
function fetchThrough(
  toUrl: (input: Parameters<Fetch>[0]) => Parameters<Fetch>[0],
  dispatch: Dispatcher['dispatch'],
  scope: object,
): Fetch {
  return async (input, init) => {
    const affinity = init?.affinity;
    const own = (init as { dispatcher?: Dispatcher } | undefined)?.dispatcher;
    let responded: Promise<Response>;
    const dispatcher = {
      dispatch: (request: CallOptions, handler: Dispatcher.DispatchHandler & Decoded) => {
        if (own && !isByName(request.origin)) return own.dispatch(request, handler);
        handler[DECODING] = () => isCorrupt(responded);
        return dispatch(
          affinity === undefined ? request : ({ ...request, affinity } as CallOptions),
          handler,
        );
      },
    };
    try {
      const url = toUrl(input);
      const options = withDispatcher(init, dispatcher);
      responded = isNextFetch()
        ? dispatchingFetch(...forNextFetch(url, options, { ...scope, affinity }))
        : dispatchingFetch(url, options);
      return await responded;
    } catch (error) {
      // `fetch` hides the useful error behind "fetch failed".
      const cause = unwrapError((error as Error | null | undefined)?.cause);
      throw cause instanceof MusterError ? cause : error;
    }
  };
}

/** Proxies often pass a `Request` as `init`. Its fields are inherited getters, which a spread would lose. */
function withDispatcher(init: RequestInit | undefined, dispatcher: object): RequestInit {
  if (!init) return { dispatcher } as RequestInit;
  if (Object.getPrototypeOf(init) === Object.prototype) return { ...init, dispatcher } as RequestInit;
  return new Proxy(init, { get: (_, key) => (key === 'dispatcher' ? dispatcher : Reflect.get(init, key)) });
}
