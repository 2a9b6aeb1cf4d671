/**
 * The numbers of `docs/internals/testing.md`, which `guarantees.test.ts` finds on that page. The checks take none from the product, so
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
  /** A request that got no response is repeated at most so often. */
  repeats: 2,
  /** The retry budget holds at least `most` repeats and second connections, and regains `perSecond`. */
  budget: { most: 100, perSecond: 10 },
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
  /** A version's count of calls may be so many standard deviations from its share. */
  canaryDeviations: 5.5,
  /** An instance's share may be off by `part` of itself or of the rest, and by so many standard deviations. */
  weights: { part: 1 / 3, deviations: 5 },
  /** The latency of a short run may be so many times that through a chooser that knows every queue. */
  latency: { median: 1.8, p99: 2.5 },
  /** Load probes may take `spare` of a slow caller's spare time, and multiply its median latency by `median`. */
  overhead: { spare: 0.4, median: 1.3 },
  /** No excuse applies once the last fault is this long ago. */
  healedMs: 30_000,
} as const;
