/** The thresholds of the rules, and the two standards that they are applied with. */

/** Fewer calls than this show nothing. They may be those of one restart, or all that the peers have had so far. */
export const FEW = 4;
/** Clients cause their own errors and hang up for their own reasons, so such calls must rise by this part of all calls. */
export const NOISE = 0.04;
/** A defect in this part of an operation's calls must not pass. It is also what a difference from the past may owe to other causes. */
export const MARGIN = 0.1;
/** A side that fails this part of its calls has an outage. */
export const MUCH = 0.3;
/** A symptom that has innocent causes at any smaller size, such as another answer, must rise by this part of all calls. */
export const MOST = 0.5;
/** An operation with this many calls in all steps is worth the wait that clears it. */
export const FREQUENT = 120;
/** What goes on for this many intervals, which is 7 s of steady calls, is no pause and seldom a queue. */
export const LASTING_INTERVALS = 14;
/** An instance with this many times the calls of the others may be slow because of its load. */
export const OVERLOAD = 1.2;
/** With this much evidence, two sets of an instance's calls are taken to differ. */
export const SUSPICIOUS = 20;

/** The standard to which a kind of candidate is held. */
export type Standard = {
  /** The chance of a verdict against a candidate that is no worse. All comparisons share it (Bonferroni's correction). */
  readonly alpha: number;
  /** With this much evidence, a difference is worth a longer look. */
  readonly suspicious: number;
  /** The part of all calls by which the candidate's slow calls must exceed what is tolerated. */
  readonly slowExcess: number;
  /** The same for calls that time out or stay unfinished. */
  readonly stallExcess: number;
  /** The same for any symptom. */
  readonly excess: number;
  /** Matches the answers that are harm if they take the place of another. */
  readonly answers: RegExp;
};

export const STANDARDS = {
  /** Callers share their calls fairly between versions, so even a small difference is the version's. A release has time for a closer look. */
  version: { alpha: 1 / 100, suspicious: 3, slowExcess: NOISE, stallExcess: NOISE, excess: 0, answers: /./ },
  /** Changes are more frequent than releases, one instance has queues of its own, and a setting may be meant to give other data. */
  setting: {
    alpha: 1 / 2000,
    suspicious: SUSPICIOUS,
    slowExcess: 0.25,
    stallExcess: MUCH,
    excess: 0,
    answers: /^got (?:204|3\d\d|HTML|an empty body)$/,
  },
} as const satisfies Record<string, Standard>;
