import type { Findings, Sample } from '@muster/registry/verdicts';
import type { OutgoingCalls } from './outgoing-calls.ts';
import type { Side } from './sides.ts';
import type { ServiceTrial } from './trial.ts';
import type { Vitals } from './vitals.ts';

/** Has a server observe one step of a trial, and asks what it has seen. */
export type TrialQuestion = Omit<ServiceTrial, 'taking'> & {
  /** The versions of the code that the trial's instances run, each with the percentage of its serving instances that are on trial. */
  readonly versions: readonly { readonly version: string; readonly share: number }[];
  /** Whether the trial has all serving instances of the service. */
  readonly isAlone: boolean;
  /** What the elected server has noted of the instances' health. The other servers keep it for that server's successor. */
  readonly vitals: Vitals | undefined;
};

export type VersionFindings = {
  readonly version: string;
  readonly findings: Findings;
  /** The instances that callers have called or avoided, each with whether it is on trial. Those in a zone without callers are not among them. */
  readonly called: readonly (readonly [id: string, isOnTrial: boolean])[];
  /** The calls to each side, from the beginning of the step until the end of each of its first seconds. */
  readonly load: readonly Readonly<Record<Side, number>>[];
};

/** What the clients of one server have reported. The side `canary` has the calls to the trial's instances. */
export type TrialFindings = {
  /** For each version of the code, the calls during the step, beside those to the other instances of that version. */
  readonly peers: readonly VersionFindings[];
  /** The calls during the step, beside those to the same instances before the change. */
  readonly own: readonly Sample[];
  /** The number of calls to the other instances before the change. */
  readonly pastPeerCalls: number;
  /** As in the first question. */
  readonly isAlone: boolean;
  /** Whether a caller avoided one of the trial's instances before the change. */
  readonly wasAvoided: boolean;
  /** The calls that the service's instances have made. */
  readonly outgoing: readonly OutgoingCalls[];
  /** The time for which the server has observed the step. */
  readonly elapsedMs: number;
};
