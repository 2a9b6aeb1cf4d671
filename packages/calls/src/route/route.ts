import type { Instance, Source } from '../source/source.ts';

/** What a route sees of a request. */
export type RoutedRequest = {
  readonly method: string;
  /** The path and the query, as the caller gave them. */
  readonly path: string;
  /** Requests with the same key go to the same instance while it is serving. */
  readonly affinity: string | undefined;
  /** Returns the values of a header, joined by commas. `name` is in lowercase, and is not `host`. */
  getHeader(name: string): string | undefined;
};

/**
 * Some instances of a service. The balancer keeps its members for each such object and asks only about changes, so return
 * the same object for the same subset, and a new one if `includes` is to answer differently.
 */
export type Subset = {
  /** Names the subset in explanations and errors. */
  readonly name: string;
  includes(instance: Instance): boolean;
};

/**
 * The second stage of a call says which instances a request may reach, or returns `undefined` for all. It runs once for
 * each call. No retry or last resort leaves the subset, so a route that wants a fallback reads `source.all`, which takes
 * time in proportion to the service after each change. If a route throws, the call fails with that error.
 */
export type Route = (request: RoutedRequest, source: Pick<Source, 'all'>) => Subset | undefined;
