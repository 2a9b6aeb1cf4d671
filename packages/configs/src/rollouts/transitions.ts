/** Computes the progress that a change has after each decision. */

import { endProgress } from '../progress/plan.ts';
import type { ChangeProgress } from '../progress/progress.ts';
import { hasLeft, isConcerned, summarize, summarizeFinally } from '../readers/status.ts';
import { omitUndefined } from '../store/history.ts';
import { noteAffected, noteUnaltered, omitUnaltered } from './affected.ts';
import type { EndDecision, Situation } from './decision.ts';
import { addUpSteps } from './evidence.ts';
import { type LayerFields, listIgnored } from './ignored.ts';
import { describeEvidence } from './reasons.ts';
import { chooseTrial, hasAccepted, toGroupKey } from './trial.ts';

type Layers = readonly LayerFields[];
/** The instances from which each group takes its trial, the best first. */
type Rankings = ReadonlyMap<string, readonly string[]>;

export function planStep(
  situation: Situation,
  layers: Layers,
  rankings: Rankings,
  wallMs: number,
): ChangeProgress {
  const { progress, readerGroups } = situation;
  const step = progress.step + 1;
  const earlier = new Map(addUpSteps(situation).map((group) => [toGroupKey(group), group]));

  const trial = chooseTrial(progress, readerGroups, step, rankings).map((group) => {
    const { calls, errors } = earlier.get(toGroupKey(group)) ?? {};
    return { ...group, ...omitUndefined({ calls, errors }) };
  });
  return { ...noteReaders(situation, layers), state: 'trial', step, trial, changedAtMs: wallMs };
}

/** A group that has lost all its trial readers stays in the record, so that one that returns is tried. */
export function planMending(
  situation: Situation,
  rankings: Rankings,
  passOver: readonly string[],
): ChangeProgress {
  const progress = takeOffTrial(situation.progress, passOver);
  const chosen = chooseTrial(progress, situation.readerGroups, progress.step, rankings);
  const groups = new Map(chosen.map((group) => [toGroupKey(group), group]));

  for (const before of progress.trial) {
    const key = toGroupKey(before);
    const repeats = (before.repeats ?? 0) + (rankings.has(key) ? 1 : 0);
    groups.set(key, { ...before, readers: [], ...groups.get(key), repeats });
  }
  return { ...progress, trial: [...groups.values()] };
}

function takeOffTrial(progress: ChangeProgress, hashes: readonly string[]): ChangeProgress {
  if (hashes.length === 0) return progress;

  const passedOver = new Set([...(progress.passedOver ?? []), ...hashes]);
  const trial = progress.trial.map((group) => ({
    ...group,
    readers: group.readers.filter((hash) => !passedOver.has(hash)),
  }));
  return { ...progress, trial, passedOver: [...passedOver] };
}

/** A change is done at once if no reader has to follow it. */
export function planEnd(
  situation: Situation,
  layers: Layers,
  ending: EndDecision,
  wallMs: number,
): ChangeProgress {
  const { readerList, waits } = situation;
  const { state, reason, isHeld } = ending;
  const tried = { ...noteReaders(situation, layers), trial: addUpSteps(situation) };
  const ended = {
    ...endProgress(tried, state, reason, wallMs),
    ...(isHeld && { held: isHeld }),
    ...(state !== 'refused' && { evidence: describeEvidence(tried) }),
  };

  const isUnread = state === 'promoted' && readerList.readers.every(hasLeft);
  const isDone = state === 'refused' || (isUnread && waits.missing.length === 0);
  return isDone ? { ...ended, done: true, outcome: summarize(readerList, layers) } : ended;
}

export function planFinish({ progress, readerList }: Situation, layers: Layers): ChangeProgress {
  return { ...progress, done: true, outcome: summarizeFinally(omitUnaltered(progress, readerList), layers) };
}

function noteReaders({ progress, readerList }: Situation, layers: Layers): ChangeProgress {
  const names = layers.map(({ name }) => name);
  const { ignored: before, ...rest } = noteAffected(
    noteUnaltered(progress, readerList.readers),
    names,
    readerList.readers,
  );
  const accepted = readerList.readers.filter((reader) => isConcerned(reader) && hasAccepted(reader));
  const ignored = accepted.length > 0 ? listIgnored(layers, accepted) : before;
  return ignored?.length ? { ...rest, ignored } : rest;
}
