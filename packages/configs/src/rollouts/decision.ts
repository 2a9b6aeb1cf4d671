/** What a decision about a change rests on, and what it can be. */
import type { TrialVerdict } from '../harm/trial.ts';
import type { ChangeProgress } from '../progress/progress.ts';
import type { ReaderList } from '../readers/facts.ts';
import type { ReaderGroup } from './trial.ts';
import type { Timing, Waits } from './waits.ts';

export type Situation = {
  readonly progress: ChangeProgress;
  readonly readerList: ReaderList;
  readonly readerGroups: ReadonlyMap<string, ReaderGroup>;
  readonly waits: Waits;
  readonly timing: Timing;
  /** The verdicts on the services of the trial, by `toGroupKey`. */
  readonly verdicts: ReadonlyMap<string, TrialVerdict>;
};

export type EndDecision = {
  readonly action: 'end';
  readonly state: 'promoted' | 'refused' | 'rolled-back';
  readonly reason?: string;
  /** Nothing has objected to the value, but the change lacks evidence. */
  readonly isHeld?: true;
};

export type Decision =
  | { readonly action: 'wait' }
  /** Chooses the readers of the next step. */
  | { readonly action: 'step' }
  /** Drops the trial readers that have left and those whose hashes are in `passOver`, and chooses others for the groups in `refill`. */
  | { readonly action: 'mend'; readonly refill: readonly string[]; readonly passOver: readonly string[] }
  | EndDecision
  /** Marks the change as done. */
  | { readonly action: 'finish' };
