/** The part of a change's record that its rollout writes, and what follows from it for each reader. */
import { crc32c, utf8 } from '@muster/base';
import type { ConfigHiding, ConfigRollout } from '@muster/contract';

/** A change is open while it is `offered` or on `trial`. The other states are final. */
export type RolloutState = 'offered' | 'trial' | 'promoted' | 'refused' | 'rolled-back' | 'replaced';

/** How the author wants a change to be rolled out. */
export type RolloutPlan = {
  /** For each step of the trial, the percentage of a service's readers that has the value. Without steps there is no trial. */
  readonly steps: readonly number[];
  /** The seconds for which each step is watched. */
  readonly every: number;
  /** The calls that the trial's instances must get together. With 0, even a busy service whose calls nobody counts holds nothing. */
  readonly minCalls?: number;
  /** The change goes before the other changes that share its readers. */
  readonly now?: true;
  /** The author has asked for `now`, which a rollback only implies. The change then fails if it is hidden from a reader. */
  readonly isKillSwitch?: true;
  /** Refusals do not end the change. */
  readonly force?: true;
};

/** The readers of one service that try a change. The readers of a namespace that have no service form one group. */
export type TrialGroup = {
  readonly ns: string;
  readonly lane?: string;
  readonly service?: string;
  /** The readers, each as `hashReader` of its id. */
  readonly readers: readonly string[];
  /** The ids of the first of their instances, or of the readers themselves, for people to read. */
  readonly names: readonly string[];
  /** The number of instances that try the change. Records of 1.0.0-rc.3 lack it, and the other figures. */
  readonly tried?: number;
  /** The number of instances whose value the change alters. */
  readonly instances?: number;
  /** The calls that were seen to reach the trial's instances, in the steps that have ended. */
  readonly calls?: number;
  /** How many of those calls were errors. */
  readonly errors?: number;
  /** How often others have had to take the place of all the group's trial readers in this step. */
  readonly repeats?: number;
  /** What the last comparison with the other instances has found. */
  readonly reason?: string;
};

/** How the readers stand. */
export type Summary = Pick<ConfigRollout, 'readers' | 'attention' | 'unknown'>;

export type ChangeProgress = {
  readonly state: RolloutState;
  readonly plan: RolloutPlan;
  /** The time of the last transition, in milliseconds since 1970. It is only shown, because the servers' clocks may differ. */
  readonly changedAtMs: number;
  /** The step of the trial, counted from 1. It is 0 before the trial. */
  readonly step: number;
  /** The readers that have, or had, the value before its promotion. */
  readonly trial: readonly TrialGroup[];
  /** The readers that were taken off the trial because they got no calls, each as `hashReader` of its id. */
  readonly passedOver?: readonly string[];
  /** The services that were offered the change, each with a configuration of it that they read. */
  readonly affected?: readonly { readonly name: string; readonly ns: string; readonly service: string }[];
  /** The higher layers that keep changed fields from running readers. */
  readonly hidden?: readonly ConfigHiding[];
  /** What the readers follow whose value stays the same, each as `hashSelection` names it. */
  readonly unaltered?: readonly string[];
  /** The new fields that no reader has kept. */
  readonly ignored?: readonly string[];
  /** Why the change was refused, rolled back or replaced, or promoted in spite of something. */
  readonly reason?: string;
  /** Nothing has objected to the value, and the change has ended because it lacked evidence. */
  readonly held?: true;
  /** What the end of the change rests on, in words. */
  readonly evidence?: string;
  /** Nothing is left to wait for. Only a change in a final state can be done. */
  readonly done?: true;
  /** How the readers stood when the change was done. */
  readonly outcome?: Summary;
};

/** A dry run is an offer that never goes further. */
export const DRY_RUN_PROGRESS: ChangeProgress = {
  state: 'offered',
  plan: { steps: [], every: 0 },
  changedAtMs: 0,
  step: 0,
  trial: [],
};

export const isOpen = ({ state }: ChangeProgress) => state === 'offered' || state === 'trial';

/** Shortens a reader's id for the record. */
export const hashReader = (id: string) => crc32c(utf8(id)).toString(36);

const trialReaders = new WeakMap<ChangeProgress, ReadonlySet<string>>();

/** Returns whether the record names a reader for the trial, which may be over. */
export function isNamed(progress: ChangeProgress, readerId: string): boolean {
  const named = trialReaders.getOrInsertComputed(
    progress,
    () => new Set(progress.trial.flatMap(({ readers }) => readers)),
  );
  return named.size > 0 && named.has(hashReader(readerId));
}

const passedOverReaders = new WeakMap<ChangeProgress, ReadonlySet<string>>();

/** Returns whether a reader was taken off the trial, which does not choose it again. */
export function isPassedOver(progress: ChangeProgress, readerId: string): boolean {
  const hashes = passedOverReaders.getOrInsertComputed(progress, () => new Set(progress.passedOver));
  return hashes.size > 0 && hashes.has(hashReader(readerId));
}

/** Returns whether a reader is to use the change's value now, once it has accepted it. */
export const isOnTrial = (progress: ChangeProgress, readerId: string) =>
  progress.state === 'trial' && isNamed(progress, readerId);

/** Orders open changes. A reader deals only with the first that alters its value. `order` rises with each change. */
export function compareQueueOrder(
  a: { readonly progress: ChangeProgress; readonly order: number },
  b: { readonly progress: ChangeProgress; readonly order: number },
): number {
  return Number(b.progress.plan.now ?? false) - Number(a.progress.plan.now ?? false) || a.order - b.order;
}
