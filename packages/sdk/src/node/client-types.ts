/** What the client for Node offers beyond the one for browsers. */

import type { Explanation, StickySession } from '@muster/calls';
import type { RouteRule } from '@muster/contract';
import type { Client as CommonClient } from '../client.ts';
import type { Off } from '../core/events.ts';
import type { Locks } from '../locks/locks.ts';
import type {
  ServiceView as CommonView,
  ViewEvents as CommonViewEvents,
  DiscoverOptions,
  Instance,
} from '../services/service-view.ts';
import type { Agent, Dispatcher } from './platform-types.ts';
import type { RegisterOptions, Registration } from './registration/register.ts';

export type Affinity = {
  /**
   * Requests with the same key, such as a customer id, go to the same instance from every client while that instance is
   * serving. By default each request is balanced by itself.
   */
  readonly affinity?: string;
};

/** The platform's `fetch`, with the extra option `affinity`. */
export type Fetch = (input: string | URL | Request, init?: RequestInit & Affinity) => Promise<Response>;

/** The live instances of a service, with methods to call them. */
export interface ServiceView extends CommonView {
  /** The namespace of the service, such as `default`. */
  readonly namespace: string;
  /**
   * Fetches a path from one of the view's instances: `orders.fetch('/orders/7')`. A URL for any other host rejects with
   * `BAD_REQUEST`, because paths often come from untrusted input.
   */
  readonly fetch: Fetch;
  /**
   * Chooses an instance for a client that does not use `fetch`. Rules and lanes see the `path` and the `headers`, if given. Throws
   * `NO_INSTANCE` if none can be called.
   */
  pick(
    options?: Affinity & {
      /** The path of the request, for routes with a `pathPrefix`. Default: none. */
      readonly path?: string;
      /** The headers of the request, for routes, lanes and sessions. Default: none. */
      readonly headers?: Readonly<Record<string, string>>;
    },
  ): Instance;
  /**
   * Has the client check in the background that its member is up to date, and move to another if not. Call it when you cannot
   * reach the instances that `pick` gave you. `fetch` does so by itself.
   */
  refresh(): void;
  /** The service's traffic rules. */
  readonly routes: readonly RouteRule[];
  /** Explains which instances get requests and why, and where the last request went. */
  explain(): Explanation;
  /**
   * Calls `listener` at each event, until the returned function is called.
   *
   * - `change`: instances were added, changed or removed. The listener gets the `Diff`, which is empty if only the traffic rules
   *   have changed `instances`.
   * - `stale`: the view has lost or regained the registry. The listener gets the new value of `stale`.
   * - `suspects`: the list of expired instances that this client may still call has changed. The listener gets that list.
   * - `routing`: the `routes` or the instances in lanes may have changed.
   *
   * @example
   * orders.on('change', ({ added, removed }) => console.log(added.length, removed.length));
   */
  on<Name extends 'change' | 'stale' | 'suspects' | 'routing'>(event: Name, listener: ViewEvents[Name]): Off;
  /** For authors of other clients, such as one for gRPC. `fetch` does all of this by itself. */
  readonly lowLevel: LowLevelView;
}

/** The listener of each event of a view. */
export type ViewEvents = CommonViewEvents & {
  readonly suspects: (suspects: readonly Instance[]) => void;
  readonly routing: () => void;
};

/** What a client that sends its own requests to the result of `pick` needs from a view. */
export interface LowLevelView {
  /** Counts a gRPC call as traffic. Tell the result what happens to the call. */
  track(
    to: Pick<Instance, 'id' | 'lane'>,
    call: {
      /** The path of the method, such as `/shop.Orders/Get`. */
      readonly path: string;
      /** The call's headers, by lowercase name. */
      readonly headers: object;
    },
  ): {
    /** Call this when the response's headers arrive. */
    recordHeaders(): void;
    /** Call this for each message of the response. A call with several is a stream, which is timed to its headers. */
    recordMessage(): void;
    /** Call this once, with the number of the call's gRPC status. */
    end(status: number): void;
  };
  /** Tells how to remove and add a session's prefix, if the rules have `affinity`. Names of headers are in lowercase. */
  readSession(headers: Readonly<Record<string, string>>): StickySession | undefined;
}

/** What a client that sends its own requests needs in order to pass lanes on. */
export interface LowLevelClient {
  /**
   * Returns the headers, by lowercase name, that carry a lane on a request. An empty value removes its header.
   * `getHeader` reads the request's own headers. A lane in those comes before `lane`, whose default is `getLane()`.
   */
  getLaneHeaders(getHeader: (name: string) => string | undefined, lane?: string): Record<string, string>;
}

export interface Services {
  /**
   * Registers an instance and resolves at the first confirmation. It retries through outages, and rejects if the
   * registry refuses.
   *
   * @example
   * await muster.services.register({ name: 'orders', server: createServer(handler).listen(0) });
   */
  register(options: RegisterOptions): Promise<Registration>;
  /** Lists the names of all services that have instances. */
  names(): Promise<readonly string[]>;
  /**
   * Returns a live view of a service once the first snapshot is complete. `payments-*` selects all services that begin so, and `*` all.
   *
   * @example
   * const orders = await muster.services.discover('orders', { version: '^2' });
   * orders.on('change', () => console.log(orders.instances.map(({ url }) => url)));
   */
  discover(name: string, options?: DiscoverOptions): Promise<ServiceView>;
}

/** A client of a Muster cluster. It connects on first use. */
export interface Client extends Omit<CommonClient, 'services'>, Locks {
  /** Registers instances, and finds those of other services. */
  readonly services: Services;
  /**
   * Fetches by service name: `http://orders.muster/orders/7` goes to an instance of `orders`, or rejects with
   * `NO_INSTANCE`. Other URLs are fetched as usual.
   *
   * @example
   * const response = await muster.fetch('http://orders.muster/orders/7', { affinity: 'customer-42' });
   */
  readonly fetch: Fetch;
  /** Returns the lane of a call that is made now: that of the request being handled, or else the program's own. */
  getLane(): string | undefined;
  /** For authors of other clients, such as one for gRPC. `fetch`, `dispatcher` and `agent` do all of this by themselves. */
  readonly lowLevel: LowLevelClient;
  /** An undici `Dispatcher` that routes by service name. It works with undici 6 and later. */
  readonly dispatcher: Dispatcher;
  /**
   * An `http.Agent` that routes by service name, for `node:http`, `node:https` and the libraries that build on them. A
   * request goes on to another instance if it cannot connect, and fails with `NO_INSTANCE` if there is none. Other hosts
   * are left to Node's global agents.
   */
  readonly agent: Agent;
  /**
   * Makes the global `fetch` and Node's global agents route by service name, until the client is closed or the returned
   * function is called.
   *
   * @example
   * muster.install();
   * await axios.get('http://orders.muster/orders/7');
   */
  install(): Off;
}
