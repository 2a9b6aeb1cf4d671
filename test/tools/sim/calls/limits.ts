/**
 * The numbers of `docs/reference/guarantees.md`, which `guarantees.test.ts` finds on that page. The checks take none from the product, so
 * a longer wait there breaks an invariant instead of widening its own excuse.
 */
export const LIMITS = {
  /** A caller learns of a new instance within this time. */
  newsMs: 1_100,
  /** A caller is back within this time after the registry has become reachable, or has stopped refusing it. */
  reconnectMs: 5_100,
  /** A caller has given up a member that does not welcome its socket within this time, and has reached another. */
  welcomeMs: 10_100,
  /** A caller has left a frozen member within this time. */
  frozenMs: 20_000,
  /** What a member sends when it resumes is a burst, which a view has taken in within this time. */
  burstMs: 200,
  /** A host that is gone takes this much of a call's time, and so does the wait for load probes. */
  connectDelayMs: 250,
  /** A probe of an expired instance has finished after `takesMs`, and the next begins within `pauseMs`. */
  probe: { takesMs: 6_500, pauseMs: 22_500 },
  /** A bad instance gets at most so many calls within `windowMs`. */
  badCalls: { windowMs: 30_000, hung: 12, failing: 20, flaky: 70 },
  /** `badCalls` covers the search for a good instance among `covered` bad ones. A further round of the search takes `calls`. */
  search: { covered: 3, hungRounds: 2, calls: 6 },
  /** A healthy instance that has failed a bad request looks like a bad instance for this long. */
  comparisonMs: 2_000,
  /** An instance that fails so many operations cannot be told from a bad one. */
  badOperations: 3,
  /** One request ends at most so many instances. */
  crashes: 2,
  /** No excuse applies once the last fault is this long ago. */
  healedMs: 30_000,
} as const;
