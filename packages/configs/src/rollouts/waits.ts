/**
 * Finds out for whom a change waits, and for how long it has waited. The times come from the clock of the elected server alone, and
 * begin again after a failover, so that readers get their full time to return and no two clocks have to agree.
 */

import { SILENCE_MS } from '@muster/registry';
import { type ChangeProgress, hashReader, isNamed, isOpen } from '../progress/progress.ts';
import type { ReaderFacts, ReaderList } from '../readers/facts.ts';
import { hasLeft, isConcerned } from '../readers/status.ts';
import { TRIAL_LEASE_MS } from '../readers/trial-leases.ts';

export const PATIENCE_MS = {
  /** A silent reader or server is waited for this long, which lets a reader find another server. */
  silent: SILENCE_MS,
  /** A change with `now` waits no longer than this for the remaining answers to its offer, once a reader has accepted it. It is enough for a round trip. */
  urgent: 2000,
  /** A trial reader whose connection has broken, although no server is away, has crashed unless it returns within this time. */
  crashed: 3000,
  /** A phase waits this long for readers that are checking or taking the value. */
  slow: 15 * 60_000,
};

/** After a longer time between two rounds, the trial's readers may have returned to the promoted value meanwhile. */
const GAP_MS_MAX = TRIAL_LEASE_MS.ttl - 2 * TRIAL_LEASE_MS.renewal;

/** A `silent` reader owes an answer, a `slow` one has said that it needs time, and a `busy` one deals with another change first. */
export type ReaderWait = { readonly reader: ReaderFacts; readonly kind: 'silent' | 'slow' | 'busy' };

/** What a change waits for at one moment. */
export type Waits = {
  readonly readers: readonly ReaderWait[];
  /** The trial readers that no server knows, each as its hash. */
  readonly missing: readonly string[];
  /** The reasons for which the list may lack readers. */
  readonly gaps: readonly string[];
};

/** What the elected server remembers about a change from round to round. */
export type Timing = {
  /** The time of the latest round. */
  readonly nowMs: number;
  /** Identifies the state and the step, and changes when a step begins again. */
  readonly phase: string;
  /** When the phase began, a reader was last busy with another change, or the time of the step last ran. */
  readonly waitingSinceMs: number;
  /** Since when only silent readers have held the phase up. */
  readonly quietSinceMs: number;
  /** When all trial readers had taken the value, which starts the time of the step. It moves on while one of them is in doubt. */
  readonly watchedSinceMs: number | undefined;
  /** Since when each silent reader, missing reader and gap has been waited for. It carries over to the next phase. */
  readonly silentSinceMs: ReadonlyMap<string, number>;
};

export function listWaits(progress: ChangeProgress, readerList: ReaderList): Waits {
  const findKind = isOpen(progress) ? findKindWhileOpen : findKindAfterEnd;
  const readers: ReaderWait[] = [];
  for (const reader of readerList.readers) {
    const kind = findKind(progress, reader);
    if (kind) readers.push({ reader, kind });
  }

  // A change that was not promoted has only reached the readers that its record names.
  const concernsAll = isOpen(progress) || progress.state === 'promoted';
  const gaps = [...readerList.unknown, ...(readerList.isReconnecting ? ['reconnecting readers'] : [])];
  return { readers, missing: listMissing(progress, readerList), gaps: concernsAll ? gaps : [] };
}

function findKindWhileOpen(progress: ChangeProgress, reader: ReaderFacts): ReaderWait['kind'] | undefined {
  const { proposed, current, presence } = reader;
  if (!isConcerned(reader) || proposed === 'refused' || proposed === 'failed') return undefined;

  const isOnTrial = isNamed(progress, reader.id);
  if (proposed === 'accepted' && !isOnTrial) return undefined;
  if (presence === 'lost') return 'silent';
  if (proposed === 'taken') return undefined;
  if (proposed === 'busy') return 'busy';

  return needsTime(proposed) || needsTime(current) ? 'slow' : 'silent';
}

function findKindAfterEnd(progress: ChangeProgress, reader: ReaderFacts): ReaderWait['kind'] | undefined {
  const { current, presence } = reader;
  if (hasLeft(reader)) return undefined;
  if (progress.state !== 'promoted' && !isNamed(progress, reader.id)) return undefined;
  // Its server has yet to see that the change has ended.
  if (reader.proposed !== undefined) return 'silent';
  if (current === 'taken' || current === 'refused' || current === 'failed' || current === 'ahead')
    return undefined;

  return presence === 'connected' && needsTime(current) ? 'slow' : 'silent';
}

const needsTime = (answer: ReaderFacts['proposed' | 'current']) =>
  answer === 'checking' || answer === 'taking';

function listMissing({ state, trial }: ChangeProgress, { readers }: ReaderList): string[] {
  if (state === 'promoted' || trial.length === 0) return [];

  const known = new Set(readers.map(({ id }) => hashReader(id)));
  return trial.flatMap((group) => group.readers).filter((hash) => !known.has(hash));
}

/** Returns the timing after a round. `last` is absent in the first round that this server runs for the change. */
export function advanceTiming(
  last: Timing | undefined,
  progress: ChangeProgress,
  waits: Waits,
  nowMs: number,
): Timing {
  // A server that was frozen has seen as little as one that has just been elected.
  const before = last && nowMs - last.nowMs <= GAP_MS_MAX ? last : undefined;
  const repeats = progress.trial.reduce((sum, group) => sum + (group.repeats ?? 0), 0);
  const phase = `${progress.state} ${progress.step} ${repeats}`;
  const same = before?.phase === phase ? before : undefined;

  const onTrial = waits.readers.filter(({ reader }) => isNamed(progress, reader.id));
  const haveAllTaken = progress.state === 'trial' && onTrial.length + waits.missing.length === 0;
  const isInterrupted = onTrial.some(({ kind }) => kind === 'busy');
  const watchedBefore = same && !isInterrupted ? carryWatch(same, haveAllTaken, nowMs) : undefined;
  const watchedSinceMs = watchedBefore ?? (haveAllTaken ? nowMs : undefined);

  const isBusy = waits.readers.some(({ kind }) => kind === 'busy');
  const isWatching = progress.state === 'trial' && measureOvertimeMs(progress, { nowMs, watchedSinceMs }) < 0;
  const isWaitReset = isBusy || (isWatching && haveAllTaken);
  const isQuiet = !isWatching && waits.readers.every(({ kind }) => kind === 'silent');

  const silent = waits.readers.filter(({ kind }) => kind === 'silent').map(({ reader }) => reader.id);
  const keys = [...silent, ...waits.missing, ...waits.gaps];
  return {
    nowMs,
    phase,
    waitingSinceMs: same && !isWaitReset ? same.waitingSinceMs : nowMs,
    quietSinceMs: same && isQuiet ? same.quietSinceMs : nowMs,
    watchedSinceMs,
    silentSinceMs: new Map(keys.map((key) => [key, before?.silentSinceMs.get(key) ?? nowMs])),
  };
}

/** The time of a step runs only while all its readers are known to have the value. */
function carryWatch(before: Timing, haveAllTaken: boolean, nowMs: number): number | undefined {
  const { watchedSinceMs } = before;
  return watchedSinceMs === undefined || haveAllTaken
    ? watchedSinceMs
    : watchedSinceMs + nowMs - before.nowMs;
}

/** Returns the time by which a step has outlasted `every`. It is negative until then. */
export function measureOvertimeMs(
  { plan }: ChangeProgress,
  { nowMs, watchedSinceMs = nowMs }: Pick<Timing, 'nowMs' | 'watchedSinceMs'>,
): number {
  return nowMs - watchedSinceMs - plan.every * 1000;
}

export function measureSilenceMs({ nowMs, silentSinceMs }: Timing, key: string): number {
  return nowMs - (silentSinceMs.get(key) ?? nowMs);
}

/** The time for which a step is watched does not count. */
export function isOutOfTime({ nowMs, waitingSinceMs }: Timing): boolean {
  return nowMs - waitingSinceMs >= PATIENCE_MS.slow;
}
