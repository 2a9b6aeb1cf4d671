/** Keeps a trial going in each service: where its readers have left or get no calls, others take their place. */
import { hashReader, isNamed, type TrialGroup } from '../progress/progress.ts';
import type { ReaderFacts } from '../readers/facts.ts';
import { hasLeft, isConcerned } from '../readers/status.ts';
import type { Decision, Situation } from './decision.ts';
import { hold } from './evidence.ts';
import * as reasons from './reasons.ts';
import { isMember, listSpares, toGroupKey } from './trial.ts';

/** A step begins again at most this often for one service. */
const REPEATS_MAX = 2;

const isWornOut = ({ repeats = 0 }: TrialGroup): boolean => repeats >= REPEATS_MAX;

const mayTry = (reader: ReaderFacts): boolean => isConcerned(reader) && reader.proposed !== 'refused';

/** Returns whether any instance of a group tries the value. A reader that has deregistered its instance no longer does. */
export function isOccupied({ progress, readerGroups }: Situation, group: TrialGroup): boolean {
  const readers = [...(readerGroups.get(toGroupKey(group))?.instances.values() ?? [])].flat();
  return readers.some((reader) => mayTry(reader) && isNamed(progress, reader.id));
}

function hasSpares({ progress, readerGroups }: Situation, group: TrialGroup): boolean {
  const readerGroup = readerGroups.get(toGroupKey(group));
  return readerGroup !== undefined && listSpares(progress, readerGroup).length > 0;
}

/** Looks for trial readers that have left in order. A service that has none left needs others, or its trial would show nothing. */
export function findMending(situation: Situation): Decision | undefined {
  const { progress, readerList } = situation;
  const staying = new Map(readerList.readers.filter(mayTry).map((reader) => [hashReader(reader.id), reader]));

  // A reader without a service may have registered an instance since, and goes on with its trial.
  const isEmpty = (group: TrialGroup): boolean =>
    group.service === undefined
      ? !group.readers.some((hash) => staying.has(hash))
      : !isOccupied(situation, group);
  const emptied = progress.trial.filter((group) => isEmpty(group) && hasSpares(situation, group));

  // Programs without a service may be jobs, which end all the time.
  const drained = emptied.find((group) => isWornOut(group) && group.service !== undefined);
  if (drained) return hold(progress, reasons.describeExodus(drained));

  const refilled = emptied.filter((group) => !isWornOut(group));
  const haveSomeLeft = progress.trial.some(({ readers }) => readers.some((hash) => !staying.has(hash)));
  if (refilled.length === 0 && !haveSomeLeft) return undefined;

  const isDeregistered = (hash: string): boolean => staying.get(hash)?.instances.length === 0;
  const passOver = refilled.flatMap(({ readers }) => readers).filter(isDeregistered);
  return { action: 'mend', refill: refilled.map(toGroupKey), passOver };
}

function listUntried({ progress, verdicts }: Situation): TrialGroup[] {
  return progress.trial.filter((group) => verdicts.get(toGroupKey(group))?.verdict === 'untried');
}

/** Moves the trial to other instances in the services whose calls have not reached it. */
export function findMove(situation: Situation): Decision | undefined {
  const movable = listUntried(situation).filter((group) => !isWornOut(group) && hasSpares(situation, group));
  if (movable.length === 0) return undefined;

  return {
    action: 'mend',
    refill: movable.map(toGroupKey),
    passOver: movable.flatMap(({ readers }) => readers),
  };
}

/** Looks for a service that a step has left untried, and that could not be mended. */
export function findUntried(situation: Situation): Decision | undefined {
  const { progress } = situation;
  const [unreached] = listUntried(situation);
  if (unreached) return hold(progress, reasons.describeUnreached(unreached));

  const deserted = progress.trial.find((group) => isDeserted(situation, group));
  return deserted && hold(progress, reasons.describeDesertion(deserted));
}

/** A service needs no trial if it runs, and none of its readers would take the value. */
function isDeserted(situation: Situation, group: TrialGroup): boolean {
  if (group.service === undefined || isOccupied(situation, group)) return false;

  const present = situation.readerList.readers.filter(
    (reader) => !hasLeft(reader) && isMember(reader, group),
  );
  return present.length === 0 || present.some(mayTry);
}
