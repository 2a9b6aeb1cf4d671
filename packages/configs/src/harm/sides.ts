/** Lets the analysis of canaries compare any two sets of calls. */
import type { Clock } from '@muster/base';
import type { ReportRow } from '@muster/contract';
import { Analysis, type Sample, type Step } from '@muster/registry/verdicts';

export type Side = 'canary' | 'baseline';

/** Each step of a trial has analyses of its own, so all samples belong to this one. */
export const STEP = '';
/** Stands for the caller of calls whose callers are not known. */
export const ANY_CALLER = 'its callers';

/** `share` is the percentage of the calls that is due to the side `canary`, or 0 if the sides do not share their calls. */
export const createAnalysis = (clock: Pick<Clock, 'nowMs'>, share = 0): Analysis<Step> =>
  new Analysis({ version: 'canary', share, changedAt: STEP }, clock);

/** An analysis tells its sides apart by their versions. */
export const putOnSide = (row: ReportRow, side: Side): ReportRow => ({
  ...row,
  version: side,
  onTrial: false,
});

/** Returns the samples of calls that have been counted already. */
export function toSamples(rows: Record<Side, readonly ReportRow[]>): readonly Sample[] {
  const analysis = createAnalysis({ nowMs: () => 0 });
  for (const side of ['canary', 'baseline'] as const)
    analysis.add(
      ANY_CALLER,
      rows[side].map((row) => ({ ...putOnSide(row, side), random: true })),
    );
  return analysis.report().samples;
}
