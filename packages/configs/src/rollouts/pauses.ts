/** Chooses the pause between two rounds of a change that waits. */
import type { Situation } from './decision.ts';
import type { Timing } from './waits.ts';

/** The pauses start short, because most readers answer within milliseconds. */
export const PAUSE_MS = { least: 3, most: 250 };
/** A pause is this part of the time for which the phase has lasted. */
const PAUSE_PART = 1 / 3;
/** A round takes longer for more readers, and so must the pause after it. */
const PAUSE_MS_PER_READER = 0.01;

/** `before` is the timing of the previous round. */
export function choosePauseMs(
  { progress, readerList, timing, waits }: Pick<Situation, 'progress' | 'readerList' | 'timing' | 'waits'>,
  before: Timing | undefined,
): number {
  const leastMs = Math.max(PAUSE_MS.least, readerList.readers.length * PAUSE_MS_PER_READER);
  const isSteady = progress.state === 'trial' || waits.readers.some(({ kind }) => kind === 'busy');
  if (isSteady) return Math.max(leastMs, PAUSE_MS.most);

  const backoffMs = Math.min((timing.nowMs - timing.waitingSinceMs) * PAUSE_PART, PAUSE_MS.most);
  const untilLastMs = Math.max(PAUSE_MS.least, estimateRestMs(timing, before));
  return Math.min(Math.max(leastMs, backoffMs), untilLastMs);
}

/** Returns the time in which the silent readers will have answered, at the rate at which the others have since the previous round. */
function estimateRestMs({ nowMs, phase, silentSinceMs }: Timing, before: Timing | undefined): number {
  if (before?.phase !== phase) return Number.POSITIVE_INFINITY;

  const answered = before.silentSinceMs.size - silentSinceMs.size;
  return answered > 0 ? (silentSinceMs.size * (nowMs - before.nowMs)) / answered : Number.POSITIVE_INFINITY;
}
