/** The life of a change: decides from its record and from its readers' answers what happens next. */

import { isNamed, isOpen, type TrialGroup } from '../progress/progress.ts';
import type { ReaderFacts, ReaderList } from '../readers/facts.ts';
import { isConcerned } from '../readers/status.ts';
import type { Decision, Situation } from './decision.ts';
import { findBlindTrial, findHopelessDemand, findShortfall } from './evidence.ts';
import { findLoss, isAnyoneExpected } from './losses.ts';
import { findMending, findMove, findUntried, isOccupied } from './mending.ts';
import * as reasons from './reasons.ts';
import { hasAccepted, isEvaluated, listCandidates, toGroupKey } from './trial.ts';
import { isOutOfTime, measureOvertimeMs, PATIENCE_MS } from './waits.ts';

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

  return findHopelessDemand(situation) ?? goOn(situation);
}

function decideTrial(situation: Situation): Decision {
  const { progress, waits, timing } = situation;
  const harm = findHarm(situation) ?? findRefusal(situation) ?? findLoss(situation);
  if (harm) return { action: 'end', state: 'rolled-back', reason: harm };

  // Nobody else gets the value while it is unclear what has become of a reader that has it.
  if (isAnyoneExpected(situation)) return WAIT;

  // The servers soon forget a reader that has left, which would then seem to be missing.
  const mending = findMending(situation);
  if (mending) return mending;

  if (waits.readers.some(({ reader }) => isNamed(progress, reader.id))) return WAIT;

  const move = findMove(situation);
  if (move) return move;

  if (measureOvertimeMs(progress, timing) < 0) return WAIT;
  if (progress.trial.some((group) => lacksVerdict(situation, group))) return WAIT;
  if (isWaiting(situation)) return WAIT;

  return findUntried(situation) ?? findBlindTrial(situation) ?? goOn(situation);
}

function lacksVerdict(situation: Situation, group: TrialGroup): boolean {
  if (!isEvaluated(group) || !isOccupied(situation, group)) return false;

  const { verdict = 'wait' } = situation.verdicts.get(toGroupKey(group)) ?? {};
  return verdict === 'wait';
}

/** Begins the next step, or promotes the change if there is no step left or nobody to try it. */
function goOn(situation: Situation): Decision {
  const { progress, readerList, readerGroups } = situation;
  const hasCandidates = [...readerGroups.values()].some(
    (readerGroup) => listCandidates(readerGroup).length > 0,
  );
  if (progress.step < progress.plan.steps.length && hasCandidates) return { action: 'step' };

  const shortfall = findShortfall(situation);
  if (shortfall) return shortfall;

  const overruled = listRefusers(readerList);
  if (overruled.length === 0) return { action: 'end', state: 'promoted' };
  return { action: 'end', state: 'promoted', reason: reasons.describeOverruling(overruled) };
}

/** A reader that has refused and left holds nothing up. A refusal counts after a lost connection, because it may be the cause. */
function listRefusers({ readers }: ReaderList): ReaderFacts[] {
  return readers.filter((reader) => isConcerned(reader) && reader.proposed === 'refused');
}

function findRefusal({ progress, readerList }: Situation): string | undefined {
  const refusers = progress.plan.force ? [] : listRefusers(readerList);
  return refusers.length > 0 ? reasons.describeRefusal(refusers) : undefined;
}

function findHarm({ progress, readerList, verdicts }: Situation): string | undefined {
  const failed = readerList.readers.filter(({ proposed }) => proposed === 'failed');
  if (failed.length > 0) return reasons.describeFailure(failed);

  for (const group of progress.trial) {
    const found = verdicts.get(toGroupKey(group));
    if (found?.verdict === 'harm') return `${reasons.nameGroup(group)}: ${found.reason}`;
  }
  return undefined;
}

/** Returns whether an answer is outstanding that is still worth waiting for. */
function isWaiting(situation: Situation): boolean {
  const { waits, timing } = situation;
  if (waits.readers.some(({ kind }) => kind === 'busy')) return true;
  if (waits.readers.some(({ kind }) => kind === 'slow') && !isOutOfTime(timing)) return true;
  if (isPromotionOnItsWay(situation)) return true;

  // In a large fleet, some reader has always just started.
  const patienceMs = choosePatienceMs(situation);
  const isOverdue = timing.nowMs - timing.quietSinceMs >= 2 * patienceMs || isOutOfTime(timing);
  if (isOverdue) return false;

  return [...timing.silentSinceMs.values()].some((sinceMs) => timing.nowMs - sinceMs < patienceMs);
}

/** A connected reader that has let the offer pass may still answer for the promoted value, once that has reached it. */
function isPromotionOnItsWay({ progress, waits, timing }: Situation): boolean {
  const isFresh = progress.state === 'promoted' && timing.nowMs - timing.waitingSinceMs < PATIENCE_MS.urgent;
  return isFresh && waits.readers.some(({ reader }) => reader.presence === 'connected');
}

function choosePatienceMs({ progress, readerList }: Situation): number {
  if (progress.state === 'promoted') return PATIENCE_MS.silent;
  if (!isOpen(progress)) return readerList.isReconnecting ? PATIENCE_MS.silent : PATIENCE_MS.crashed;

  return progress.plan.now && readerList.readers.some(hasAccepted) ? PATIENCE_MS.urgent : PATIENCE_MS.silent;
}
