/** What the counter of an instance's answers, in the SDK or in the supervisor, gives to the client that reports them. */
import type { ReportRow } from './ws-frames.ts';

/** The trial of a configuration in an instance's service. */
export type OwnTrial = {
  /** Rows that are counted from now on have this as their `trial`. */
  readonly since: number;
  /** Whether the registry names this instance for the trial. It may not have the value yet. Its rows then have `onTrial`. */
  readonly isOnTrial: boolean;
};

/** The service, the instance, its version, its zone and `served` are added to such a row. */
export type AnswerRow = Pick<
  ReportRow,
  | 'operation'
  | 'trial'
  | 'onTrial'
  | 'overlaps'
  | 'calls'
  | 'errors'
  | 'statuses'
  | 'bodies'
  | 'latency'
  | 'uncounted'
>;

/** Counts the answers of one instance. */
export type AnswerSource = {
  /** Gets each change of the trial, and one that is already running. It gets `undefined` when the trial or the socket has ended. */
  setTrial(trial: OwnTrial | undefined): void;
  /** Returns the rows that have been counted since it was last called. */
  take(): readonly AnswerRow[];
};
