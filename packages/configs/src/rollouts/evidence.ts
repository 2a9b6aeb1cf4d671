/** The calls on which a change rests, and the decisions that end it for want of them. */
import type { RankedInstance } from '../harm/trial.ts';
import type { ChangeProgress, TrialGroup } from '../progress/progress.ts';
import type { ReaderFacts } from '../readers/facts.ts';
import type { Decision, EndDecision, Situation } from './decision.ts';
import * as reasons from './reasons.ts';
import { isEvaluated, listCandidates, type ReaderGroup, toGroupKey } from './trial.ts';
import { measureOvertimeMs } from './waits.ts';

/** A last step that lacks calls may go on for another `every`, and at least this long. */
const EXTENSION_MIN_MS = 10_000;

/** Ends a change to which nothing has objected, because it lacks evidence. */
export function hold({ state }: ChangeProgress, reason: string): EndDecision {
  return { action: 'end', state: state === 'offered' ? 'refused' : 'rolled-back', reason, isHeld: true };
}

/** Returns the groups of the trial, with the calls of the present step added to those of the earlier ones. */
export function addUpSteps({ progress, verdicts }: Situation): TrialGroup[] {
  return progress.trial.map((group) => {
    const verdict = verdicts.get(toGroupKey(group));
    if (!verdict) return group;

    const { calls = 0, errors = 0 } = group;
    return {
      ...group,
      calls: calls + verdict.calls,
      errors: errors + verdict.errors,
      reason: verdict.reason,
    };
  });
}

const hasUncounted = (readers: readonly ReaderFacts[] = []): boolean =>
  readers.some(({ isUncounted }) => isUncounted);

/** Returns whether an instance is busy, while no source sees its answers. */
function isUnseen({ instances }: ReaderGroup, { id, isSeen }: RankedInstance): boolean {
  return !isSeen && hasUncounted(instances.get(id));
}

/** Keeps the order of a ranking, but puts the instances last whose answers no source sees. */
export function preferSeen(readerGroup: ReaderGroup, ranking: readonly RankedInstance[]): string[] {
  const order = (instance: RankedInstance): number => Number(isUnseen(readerGroup, instance));
  return ranking.toSorted((a, b) => order(a) - order(b)).map(({ id }) => id);
}

/** An author who demands 0 calls accepts a trial that sees none. */
const acceptsBlindTrial = ({ plan }: ChangeProgress): boolean => plan.minCalls === 0;

/** Ends an offer if some service could only try it on instances whose answers no source sees. `rankings` has each group's candidates. */
export function findBlindOffer(
  { progress, readerGroups }: Situation,
  rankings: ReadonlyMap<string, readonly RankedInstance[]>,
): EndDecision | undefined {
  if (progress.state !== 'offered' || acceptsBlindTrial(progress)) return undefined;

  const blind = [...readerGroups].filter(([key, readerGroup]) => {
    const ranking = rankings.get(key) ?? [];
    return (
      isEvaluated(readerGroup.name) &&
      ranking.length > 0 &&
      ranking.every((ranked) => isUnseen(readerGroup, ranked))
    );
  });
  if (blind.length === 0) return undefined;

  return hold(progress, reasons.describeBlindness(blind.map(([, { name }]) => name)));
}

/** Ends a trial that has seen no call in a service, although that service gets requests. */
export function findBlindTrial(situation: Situation): EndDecision | undefined {
  const { progress, readerGroups, verdicts } = situation;
  if (acceptsBlindTrial(progress)) return undefined;

  const isBusy = (group: TrialGroup): boolean =>
    verdicts.get(toGroupKey(group))?.isUncounted ??
    [...(readerGroups.get(toGroupKey(group))?.instances.values() ?? [])].some(hasUncounted);
  const blind = addUpSteps(situation).filter((group) => group.calls === 0 && isBusy(group));
  return blind.length > 0 ? hold(progress, reasons.describeBlindTrial(blind)) : undefined;
}

/** Ends an offer that demands calls, if no instance could get any. */
export function findHopelessDemand({ progress, readerGroups }: Situation): EndDecision | undefined {
  const { minCalls = 0 } = progress.plan;
  const canCount = (readerGroup: ReaderGroup): boolean =>
    isEvaluated(readerGroup.name) && listCandidates(readerGroup).length > 0;
  if (minCalls === 0 || [...readerGroups.values()].some(canCount)) return undefined;

  return hold(progress, reasons.describeHopelessDemand(minCalls));
}

/** Prolongs the last step, and then ends the trial, while it has fewer calls than its author demands. */
export function findShortfall(situation: Situation): Decision | undefined {
  const { progress, timing } = situation;
  const { minCalls = 0, every } = progress.plan;
  const calls = addUpSteps(situation).reduce((sum, group) => sum + (group.calls ?? 0), 0);
  if (calls >= minCalls) return undefined;

  const isOver = measureOvertimeMs(progress, timing) >= Math.max(every * 1000, EXTENSION_MIN_MS);
  return isOver ? hold(progress, reasons.describeShortfall(calls, minCalls)) : { action: 'wait' };
}
