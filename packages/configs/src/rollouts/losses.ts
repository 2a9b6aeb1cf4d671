/** Decides what it says about a value that a reader which tried it no longer answers. */

import { isNamed, type Progress } from '../progress/progress.ts';
import * as reasons from './reasons.ts';
import { isOutOfTime, measureSilenceMs, PATIENCE_MS, type Timing, type Waits } from './waits.ts';

type Facts = { readonly progress: Progress; readonly waits: Waits; readonly timing: Timing };

/** Looks for a trial reader that has crashed or hangs. */
export function findLoss({ progress, waits, timing }: Facts): string | undefined {
  const lostMs = waits.gaps.length > 0 ? PATIENCE_MS.silent : PATIENCE_MS.crashed;

  for (const { reader, kind } of waits.readers) {
    if (!isNamed(progress, reader.id)) continue;

    const silenceMs = measureSilenceMs(timing, reader.id);
    if (reader.presence === 'lost' && silenceMs >= lostMs) return reasons.describeCrash(reader);
    if (silenceMs >= PATIENCE_MS.silent) return reasons.describeHang(reader);
    if (kind === 'slow' && isOutOfTime(progress, timing)) return reasons.describeHang(reader);
  }

  const missing = waits.missing.find((hash) => measureSilenceMs(timing, hash) >= PATIENCE_MS.silent);
  const group = progress.trial.find(({ readers }) => missing !== undefined && readers.includes(missing));
  return group && reasons.describeDisappearance(group);
}
