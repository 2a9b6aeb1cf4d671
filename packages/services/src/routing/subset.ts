/** The part of a service to which a rule, a lane or a session leads a request. */
import type { KnownInstance } from '../instance/instance.ts';

/**
 * A subset selects some instances of a service. The balancer remembers the members of each `Subset` object, and calls `includes`
 * only for instances that change. So return the same object for the same subset, and a new object if `includes` is to answer differently.
 */
export type Subset = {
  /** Names the subset in explanations and errors. */
  readonly name: string;
  includes(instance: KnownInstance): boolean;
  /** The subset to which a request goes if the instances of this subset turn out to be down. Without a fallback, the request fails. */
  readonly fallback?: Subset | undefined;
  /** The kind of trouble despite which a first attempt stays in this subset. A retry may always go to `fallback`. */
  readonly tolerates?: 'stalls' | 'anything';
  /** Whether a request's conditions, and not chance, have led it to this subset's version. */
  readonly isPinned?: boolean;
};

/** The ordinary instances are the instances without a lane. Only the requests in a lane can reach that lane's instances. */
export const ORDINARY: Subset = { name: 'all', includes: ({ lane }) => lane === undefined };
