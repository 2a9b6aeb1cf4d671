import type { RequestHead, Subset } from '@muster/services';
import type { Visit } from './visit.ts';

/** The parts of a request by which it is routed. */
export type RoutedRequest = RequestHead & {
  /** Requests with the same affinity key go to the same instance while that instance is serving. */
  affinity: string | undefined;
  /** The pool sets this for a browser's request, if the rules name versions. */
  visit?: Visit | undefined;
};

/**
 * The second stage of a call returns the subset that a request may reach, or `undefined` for all ordinary instances. A route runs
 * once for each call. `isServing` tells in constant time whether a subset has a serving instance. If a route throws, the call fails with that error.
 */
export type Route = (request: RoutedRequest, isServing: (subset: Subset) => boolean) => Subset | undefined;
