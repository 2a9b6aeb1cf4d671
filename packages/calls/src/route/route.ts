import type { RequestHead } from '@muster/contract';
import type { Instance } from '../source/source.ts';

/** The parts of a request by which it is routed. */
export type RoutedRequest = RequestHead & {
  /** Requests with the same key go to the same instance while it is serving. */
  readonly affinity: string | undefined;
};

/**
 * Some instances of a service. The balancer keeps its members for each such object and asks only about changes, so return
 * the same object for the same subset, and a new one if `includes` is to answer differently.
 */
export type Subset = {
  /** Names the subset in explanations and errors. */
  readonly name: string;
  includes(instance: Instance): boolean;
  /** Where a request goes if the instances of this subset turn out to be down. Without it, the request fails. */
  readonly fallback?: Subset | undefined;
  /** What does not send a first attempt to `fallback`. A retry may always go there. */
  readonly tolerates?: 'stalls' | 'anything';
};

/** An instance in a lane is never in this subset, so no other request can reach it. */
export const ORDINARY: Subset = { name: 'all', includes: ({ lane }) => lane === undefined };

/**
 * The second stage of a call says which instances a request may reach, or returns `undefined` for all ordinary ones. It runs once
 * for each call. `isServing` takes constant time. If a route throws, the call fails with that error.
 */
export type Route = (request: RoutedRequest, isServing: (subset: Subset) => boolean) => Subset | undefined;
