/** The life of a change: decides from its record and from its readers' answers what happens next. */

import type { TrialVerdict } from '../harm/trial.ts';
import { hashReader, isNamed, isOpen, type Progress, type TrialGroup } from '../progress/progress.ts';
import type { Census, ReaderFacts } from '../readers/facts.ts';
import { isConcerned } from '../readers/standing.ts';
import { findLoss } from './losses.ts';
import * as reasons from './reasons.ts';
import { type Cohort, hasAccepted, listCandidates, toGroupKey } from './trial.ts';
import { isOutOfTime, measureOvertimeMs, PATIENCE_MS, type Timing, type Waits } from './waits.ts';

/** The trial of a service begins again at most this often, because all its trial readers have left. */
const REPEATS_MAX = 2;

export type Situation = {
  readonly progress: Progress;
  readonly census: Census;
  readonly cohorts: ReadonlyMap<string, Cohort>;
  readonly waits: Waits;
  readonly timing: Timing;
  /** The verdicts on the services of the trial, by `toGroupKey`. */
  readonly verdicts: ReadonlyMap<string, TrialVerdict>;
};

export type Decision =
  | { readonly action: 'wait' }
  /** Chooses the readers of the next step. */
  | { readonly action: 'step' }
  /** Drops the trial readers that have left, and chooses others for the groups in `refill`. */
  | { readonly action: 'mend'; readonly refill: readonly string[] }
  | {
      readonly action: 'end';
      readonly state: 'promoted' | 'refused' | 'rolled-back';
      readonly reason?: string;
    }
  /** Marks the change as done. */
  | { readonly action: 'finish' };

const WAIT: Decision = { action: 'wait' };

export function decide(situation: Situation): Decision {
  const { progress } = situation;
  if (!isOpen(progress)) return isWaiting(situation) ? WAIT : { action: 'finish' };

  return progress.state === 'offered' ? decideOffer(situation) : decideTrial(situation);
}

function decideOffer(situation: Situation): Decision {
  const refusal = findRefusal(situation);
  if (refusal) return { action: 'end', state: 'refused', reason: refusal };
  if (isWaiting(situation)) return WAIT;

  return goOn(situation);
}

function decideTrial(situation: Situation): Decision {
  const { progress, waits, timing, verdicts } = situation;
  const harm = findHarm(situation) ?? findRefusal(situation) ?? findLoss(situation);
  if (harm) return { action: 'end', state: 'rolled-back', reason: harm };

  // Nobody else gets the value while it is unclear what has become of a reader that has it.
  if (waits.missing.length > 0) return WAIT;

  // The servers soon forget a reader that has left, which would then seem to be missing.
  const mending = findMending(situation);
  if (mending) return mending;

  if (waits.readers.some(({ reader }) => isNamed(progress, reader.id))) return WAIT;
  if (measureOvertimeMs(progress, timing) < 0) return WAIT;
  if ([...verdicts.values()].some(({ verdict }) => verdict === 'wait')) return WAIT;
  if (isWaiting(situation)) return WAIT;

  return goOn(situation);
}

/** Begins the next step, or promotes the change if there is no step left or nobody to try it. */
function goOn({ progress, census, cohorts }: Situation): Decision {
  const hasCandidates = [...cohorts.values()].some((cohort) => listCandidates(cohort).length > 0);
  if (progress.step < progress.plan.steps.length && hasCandidates) return { action: 'step' };

  const overruled = listRefusers(census);
  if (overruled.length === 0) return { action: 'end', state: 'promoted' };
  return { action: 'end', state: 'promoted', reason: reasons.describeOverruling(overruled) };
}

/** A reader that has refused and left holds nothing up. A refusal counts after a lost connection, because it may be the cause. */
function listRefusers({ readers }: Census): ReaderFacts[] {
  return readers.filter((reader) => isConcerned(reader) && reader.proposed === 'refused');
}

function findRefusal({ progress, census }: Situation): string | undefined {
  const refusers = progress.plan.force ? [] : listRefusers(census);
  return refusers.length > 0 ? reasons.describeRefusal(refusers) : undefined;
}

function findHarm({ progress, census, verdicts }: Situation): string | undefined {
  const failed = census.readers.filter(({ proposed }) => proposed === 'failed');
  if (failed.length > 0) return reasons.describeFailure(failed);

  for (const group of progress.trial) {
    const found = verdicts.get(toGroupKey(group));
    if (found?.verdict === 'harm') return `${reasons.nameGroup(group)}: ${found.reason}`;
  }
  return undefined;
}

/** Looks for trial readers that have left in order. A service that has none left needs others, or its trial would show nothing. */
function findMending({ progress, census, cohorts }: Situation): Decision | undefined {
  const staying = census.readers.filter((reader) => isConcerned(reader) && reader.proposed !== 'refused');
  const hashes = new Set(staying.map(({ id }) => hashReader(id)));

  const canRefill = (group: TrialGroup) => {
    const cohort = cohorts.get(toGroupKey(group));
    const isEmpty = !group.readers.some((hash) => hashes.has(hash));
    return isEmpty && cohort !== undefined && listCandidates(cohort).length > 0;
  };
  const emptied = progress.trial.filter(canRefill);
  const isWornOut = ({ repeats = 0 }: TrialGroup) => repeats >= REPEATS_MAX;

  // Programs without a service may be jobs, which end all the time.
  const drained = emptied.find((group) => isWornOut(group) && group.service !== undefined);
  if (drained) return { action: 'end', state: 'rolled-back', reason: reasons.describeExodus(drained) };

  const refill = emptied.filter((group) => !isWornOut(group)).map(toGroupKey);
  const haveSomeLeft = progress.trial.some(({ readers }) => readers.some((hash) => !hashes.has(hash)));
  return refill.length > 0 || haveSomeLeft ? { action: 'mend', refill } : undefined;
}

/** Returns whether an answer is outstanding that is still worth waiting for. */
function isWaiting(situation: Situation): boolean {
  const { progress, waits, timing } = situation;
  if (waits.readers.some(({ kind }) => kind === 'busy')) return true;
  if (waits.readers.some(({ kind }) => kind === 'slow') && !isOutOfTime(progress, timing)) return true;

  // In a large fleet, some reader has always just started.
  const patienceMs = choosePatienceMs(situation);
  const isOverdue = timing.nowMs - timing.quietSinceMs >= 2 * patienceMs || isOutOfTime(progress, timing);
  if (isOverdue) return false;

  return [...timing.silentSinceMs.values()].some((sinceMs) => timing.nowMs - sinceMs < patienceMs);
}

function choosePatienceMs({ progress, census }: Situation): number {
  if (progress.state === 'promoted') return PATIENCE_MS.silent;
  if (!isOpen(progress)) return census.isReconnecting ? PATIENCE_MS.silent : PATIENCE_MS.crashed;

  return progress.plan.now && census.readers.some(hasAccepted) ? PATIENCE_MS.urgent : PATIENCE_MS.silent;
}
