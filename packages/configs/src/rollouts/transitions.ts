/** Computes the progress that a change has after each decision. */

import { endProgress } from '../progress/plan.ts';
import type { Progress, TrialGroup } from '../progress/progress.ts';
import { hasLeft, isConcerned, summarize, summarizeFinally } from '../readers/standing.ts';
import { noteAffected } from './affected.ts';
import type { Decision, Situation } from './decide.ts';
import { type Layer, listIgnored } from './ignored.ts';
import { chooseTrial, hasAccepted, toGroupKey } from './trial.ts';

type Layers = readonly Layer[];
/** The instances from which each group takes its trial, the best first. */
type Rankings = ReadonlyMap<string, readonly string[]>;

export function planStep(situation: Situation, layers: Layers, rankings: Rankings, wallMs: number): Progress {
  const { progress, cohorts } = situation;
  const step = progress.step + 1;
  const trial = chooseTrial(progress, cohorts, step, rankings);
  return { ...noteReaders(situation, layers), state: 'trial', step, trial, changedAtMs: wallMs };
}

/** A group that has lost all its trial readers stays in the record, so that one that returns is tried. */
export function planMending({ progress, cohorts }: Situation, rankings: Rankings): Progress {
  const chosen = chooseTrial(progress, cohorts, progress.step, rankings);
  const groups = new Map(chosen.map((group) => [toGroupKey(group), group]));

  for (const before of progress.trial) {
    const key = toGroupKey(before);
    const repeats = (before.repeats ?? 0) + (rankings.has(key) ? 1 : 0);
    groups.set(key, { ...before, readers: [], ...groups.get(key), repeats });
  }
  return { ...progress, trial: [...groups.values()] };
}

/** A change is done at once if no reader has to follow it. */
export function planEnd(
  situation: Situation,
  layers: Layers,
  { state, reason }: Extract<Decision, { action: 'end' }>,
  wallMs: number,
): Progress {
  const { census, waits } = situation;
  const ended = endProgress(noteReaders(situation, layers), state, reason, wallMs);

  const isUnread = state === 'promoted' && census.readers.every(hasLeft);
  if (state === 'refused' || (isUnread && waits.missing.length === 0))
    return { ...ended, done: true, outcome: summarize(census, layers) };

  return { ...ended, trial: ended.trial.map((group) => noteVerdict(situation, group)) };
}

export function planFinish({ progress, census }: Situation, layers: Layers): Progress {
  return { ...progress, done: true, outcome: summarizeFinally(census, layers) };
}

function noteReaders({ progress, census }: Situation, layers: Layers): Progress {
  const names = layers.map(({ name }) => name);
  const { ignored: before, ...rest } = noteAffected(progress, names, census.readers);
  const accepted = census.readers.filter((reader) => isConcerned(reader) && hasAccepted(reader));
  const ignored = accepted.length > 0 ? listIgnored(layers, accepted) : before;
  return ignored?.length ? { ...rest, ignored } : rest;
}

function noteVerdict({ verdicts }: Situation, group: TrialGroup): TrialGroup {
  const reason = verdicts.get(toGroupKey(group))?.reason;
  return reason ? { ...group, reason } : group;
}
