/**
 * Decides what it says about a value that a reader which tried it no longer answers. That counts against the value only if a server
 * has seen it happen. A reader that is lost by a fault of the registry is missing, and is replaced like one that has left.
 */

import { type ChangeProgress, isNamed } from '../progress/progress.ts';
import { isRejection } from '../readers/desired-state.ts';
import type { ReaderFacts, ReaderList } from '../readers/facts.ts';
import { hasLeft } from '../readers/status.ts';
import * as reasons from './reasons.ts';
import { isOutOfTime, measureSilenceMs, PATIENCE_MS, type Timing, type Waits } from './waits.ts';

type Facts = { readonly progress: ChangeProgress; readonly waits: Waits; readonly timing: Timing };

/** Leaves out the trial readers that the registry has cut off, which are then missing until they say something. */
export function omitCutOff(progress: ChangeProgress, readerList: ReaderList): ReaderList {
  if (progress.state !== 'trial') return readerList;

  const hasSpoken = (reader: ReaderFacts): boolean =>
    !reader.wasCutOff || hasLeft(reader) || isRejection(reader.proposed);
  const readers = readerList.readers.filter((reader) => hasSpoken(reader) || !isNamed(progress, reader.id));
  return { ...readerList, readers };
}

/** Looks for a trial reader that has crashed or hangs. */
export function findLoss({ progress, waits, timing }: Facts): string | undefined {
  const lostMs = waits.gaps.length > 0 ? PATIENCE_MS.silent : PATIENCE_MS.crashed;

  for (const { reader, kind } of waits.readers) {
    if (!isNamed(progress, reader.id)) continue;

    const silenceMs = measureSilenceMs(timing, reader.id);
    if (reader.presence === 'lost' && silenceMs >= lostMs) return reasons.describeCrash(reader);
    if (silenceMs >= PATIENCE_MS.silent) return reasons.describeHang(reader);
    if (kind === 'slow' && isOutOfTime(timing)) return reasons.describeHang(reader);
  }
  return undefined;
}

/** Returns whether a missing trial reader may still return, or may still use the value. */
export function isAnyoneExpected({ waits, timing }: Facts): boolean {
  return waits.missing.some((hash) => measureSilenceMs(timing, hash) < PATIENCE_MS.silent);
}
