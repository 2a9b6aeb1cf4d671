/** The part of a client that calls services: `fetch` by name, and what else takes one to an instance. */
import type { Chance } from '@muster/base';
import type { Dispatcher } from 'undici';
import type { Explanation } from '../../balancer/balancer.ts';
import type { Caller } from '../../core/caller.ts';
import type { Client as CommonClient, OwnClient } from '../../core/client.ts';
import type { StandardSchema } from '../../core/codec.ts';
import { MusterError } from '../../core/errors.ts';
import type { ServiceView as CommonView, DiscoverOptions, Instance } from '../../core/service-view.ts';
import type { Services as CommonServices } from '../../core/services.ts';
import type { Logger, Off } from '../../core/status.ts';
import { type LiveConfig, liveConfig } from '../live-config.ts';
import { type RegisterOptions, type Registration, registrar } from '../registrations.ts';
import { CallsByName, serviceIn } from './calls-by-name.ts';
import { installDispatch } from './global-dispatcher.ts';
import type { TlsOfInstance } from './instance-tls.ts';
import { ServiceNames } from './nobody-to-call.ts';
import { type CallOptions, ServiceCalls, type ServiceCallsOptions } from './service-calls.ts';
import { SharedView } from './shared-view.ts';

export type Affinity = {
  /**
   * Calls with the same text, such as a customer's number, go to the same instance for as long as it serves, whoever makes
   * them.
   */
  readonly affinity?: string;
};

/** As the `fetch` of the platform, which it uses. */
export type Fetch = (input: string | URL | Request, init?: RequestInit & Affinity) => Promise<Response>;

/** The live instances of a service, and calls to them. */
export interface ServiceView extends CommonView {
  /**
   * `fetch` with a path: `orders.fetch('/orders/7')` goes to one of the instances that the view shows. Where a whole URL leads
   * anywhere else, it is refused: paths are often those that somebody has asked a server for.
   */
  readonly fetch: Fetch;
  /** The instance for the next call, for clients that are not `fetch`. Throws `NO_INSTANCE` where none can be called. */
  pick(options?: Affinity): Instance;
  /** Which instances get calls, which do not, why, and where the last call went. */
  explain(): Explanation;
}

export interface Services extends Omit<CommonServices, 'register'> {
  /** Resolves when the registry has confirmed it for the first time; rejects only when it refuses what is asked. */
  register(options: RegisterOptions): Promise<Registration>;
  /** Of all services that have instances. */
  names(): Promise<readonly string[]>;
  /** Resolves with the first whole snapshot. `*` is every service. */
  discover(name: string, options?: DiscoverOptions): Promise<ServiceView>;
}

/** A connection to a Muster cluster. Nothing is dialled before it is needed. */
export interface Client extends Omit<CommonClient, 'services'> {
  readonly services: Services;
  /**
   * `fetch` to services by their names: `http://orders.muster/orders/7` goes to an instance of `orders`. Other URLs are
   * fetched as ever.
   */
  readonly fetch: Fetch;
  /** The same for whoever takes a `Dispatcher` of undici, of any version from 6 on. */
  // biome-ignore lint/suspicious/noExplicitAny: each version of undici has a type of its own for it.
  readonly dispatcher: any;
  /** The same for each `fetch` of the process, until the client is closed or the function that it returns is called. */
  install(): Off;
  /**
   * The JSON at `config/<name>`, checked with a schema of zod, valibot, arktype or any other that follows standardschema.dev,
   * and kept up to date. Rejects where neither what is written nor any version before it fits.
   */
  config<T>(name: string, schema: StandardSchema<T>): Promise<LiveConfig<T>>;
}

type Options = {
  readonly caller: Caller;
  readonly prng: Chance;
  readonly zone: string | undefined;
  readonly tlsOf: TlsOfInstance;
  readonly logger: Logger;
};

/** Adds to a client what calls services, and to the views that it gives. */
export function withCalls(client: OwnClient, { caller, prng, zone, tlsOf, logger }: Options): Client {
  const options: ServiceCallsOptions = { prng, zone, tlsOf, names: new ServiceNames(caller) };
  const { discover } = client.services;
  const open = async (name: string, signal: AbortSignal) =>
    new ServiceCalls(name, await discover(name, { signal, calls: true }), options);
  let all: Promise<SharedView> | undefined;
  const openShared = async (name: string, signal: AbortSignal) => {
    all ??= discover('*', { signal, calls: true }).then((view) => new SharedView(view));
    const opened = all;
    const shared = await opened.catch((error) => {
      if (all === opened) all = undefined;
      throw error;
    });
    return new ServiceCalls(name, shared.of(name), options);
  };
  const trouble = () => {
    const status = client.status();
    return 'cause' in status ? `: ${status.cause}` : '';
  };
  let made: CallsByName | undefined;
  const byName = () => (made ??= new CallsByName({ open, openShared, trouble }));
  const installed = new Set<Off>();
  const { close } = client;
  const services: Services = {
    register: registrar(client.services, caller, logger),
    names: () => options.names.ask(),
    discover: async (name, how) => {
      const view = await discover(name, { calls: name !== '*', ...how });
      return callable(view, name, new ServiceCalls(name, view, options), byName);
    },
  };
  const called = Object.assign(client as Omit<OwnClient, 'services'>, {
    services,
    fetch: fetchThrough(
      (input) => input,
      (...request) => byName().dispatch(...request),
    ),
    install: () => {
      const off = installDispatch((...request) => byName().dispatch(...request), isByName);
      installed.add(off);
      return off;
    },
    config: <T>(name: string, schema: StandardSchema<T>) => liveConfig(client, name, schema, logger),
    close: async () => {
      // What a server still has to finish may call others.
      await close();
      for (const off of installed) off();
      made?.end();
    },
  });
  // Made when it is asked for: it keeps to the dispatcher that the process has then.
  return Object.defineProperty(called, 'dispatcher', { get: byName, enumerable: true }) as Client;
}

const isByName = (origin: unknown) => serviceIn(origin) !== undefined;

function callable(
  view: CommonView,
  name: string,
  calls: ServiceCalls,
  byName: () => Dispatcher,
): ServiceView {
  // A URL has no capitals, and not every character.
  const host = /^[a-z0-9._-]+$/.test(name) ? name : 'service';
  const dispatch: Dispatcher['dispatch'] = (request, handler) =>
    (serviceIn(request.origin) === host ? calls : byName()).dispatch(request, handler);
  const toUrl = (input: string | URL | Request) => {
    const own = `http://${host}.muster`;
    // A path may begin with two slashes. Alone, such a text would name a host.
    const url = typeof input !== 'string' ? input : new URL(input.startsWith('/') ? own + input : input, own);
    const { origin } = new URL(url instanceof Request ? url.url : url);
    if (serviceIn(origin) === host) return url;
    const expected = `expected a path, such as /orders/7; muster.fetch takes whole URLs`;
    throw new MusterError('BAD_REQUEST', `${name}: ${origin} is not an instance of it: ${expected}`);
  };
  return Object.assign(view, {
    fetch: fetchThrough(toUrl, dispatch),
    pick: (affinity: Affinity = {}) => calls.pick(affinity),
    explain: () => calls.explain(),
  });
}

function fetchThrough(
  toUrl: (input: Parameters<Fetch>[0]) => Parameters<Fetch>[0],
  dispatch: Dispatcher['dispatch'],
): Fetch {
  return async (input, init) => {
    const affinity = init?.affinity;
    const own = (init as { dispatcher?: Dispatcher } | undefined)?.dispatcher;
    const dispatcher = {
      dispatch: (request: CallOptions, handler: Dispatcher.DispatchHandler) => {
        if (own && !isByName(request.origin)) return own.dispatch(request, handler);
        return dispatch(
          affinity === undefined ? request : ({ ...request, affinity } as CallOptions),
          handler,
        );
      },
    };
    try {
      return await fetch(toUrl(input), withDispatcher(init, dispatcher));
    } catch (error) {
      // `fetch` says no more than that it failed.
      const cause = (error as Error | null | undefined)?.cause;
      throw cause instanceof MusterError ? cause : error;
    }
  };
}

/** Proxies often pass a `Request` as `init`. Its fields are inherited getters, which a spread would lose. */
function withDispatcher(init: RequestInit | undefined, dispatcher: object): RequestInit {
  if (!init || Object.getPrototypeOf(init) === Object.prototype)
    return { ...init, dispatcher } as RequestInit;
  return new Proxy(init, { get: (_, key) => (key === 'dispatcher' ? dispatcher : Reflect.get(init, key)) });
}
