import type { RequestHead } from '@muster/contract';
import type { Instance } from '../source/source.ts';
import type { Visit } from './visit.ts';

/** The parts of a request by which it is routed. */
export type RoutedRequest = RequestHead & {
  /** Requests with the same affinity key go to the same instance while that instance is serving. */
  affinity: string | undefined;
  /** The pool sets this for a browser's request, if the rules name versions. */
  visit?: Visit | undefined;
};

/**
 * A subset selects some instances of a service. The balancer remembers the members of each `Subset` object, and calls `includes`
 * only for instances that change. So return the same object for the same subset, and a new object if `includes` is to answer differently.
 */
export type Subset = {
  /** Names the subset in explanations and errors. */
  readonly name: string;
  includes(instance: Instance): boolean;
  /** The subset to which a request goes if the instances of this subset turn out to be down. Without a fallback, the request fails. */
  readonly fallback?: Subset | undefined;
  /** The kind of trouble despite which a first attempt stays in this subset. A retry may always go to `fallback`. */
  readonly tolerates?: 'stalls' | 'anything';
  /** Whether a request's conditions, and not chance, have led it to this subset's version. */
  readonly isPinned?: boolean;
};

/** The ordinary instances are the instances without a lane. Only the requests in a lane can reach that lane's instances. */
export const ORDINARY: Subset = { name: 'all', includes: ({ lane }) => lane === undefined };

/**
 * The second stage of a call returns the subset that a request may reach, or `undefined` for all ordinary instances. A route runs
 * once for each call. `isServing` tells in constant time whether a subset has a serving instance. If a route throws, the call fails with that error.
 */
export type Route = (request: RoutedRequest, isServing: (subset: Subset) => boolean) => Subset | undefined;
