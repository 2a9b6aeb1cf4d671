/** Says on which side of a comparison a row of a report belongs. */
import { classifyStatus, isError, type ReportRow } from '@muster/contract';
import type { Side } from '@muster/verdicts';
import type { InstancesOnTrial, NewVersion } from './question.ts';

type Place = {
  readonly side: Side;
  /** The row as it is to be compared. Without it, the row only counts in the totals. */
  readonly compared?: ReportRow;
};

/** Only calls whose version chance has chosen are compared. An instance that is trying a configuration is no example of its version. */
export function placeInCanary(row: ReportRow, { version, accept }: NewVersion): Place | undefined {
  if (row.onTrial || row.served) return undefined;

  const side = row.version === version ? 'candidate' : 'control';
  if (!row.random) return { side };
  return { side, compared: accept?.includes(row.operation ?? '') ? keepErrors(row) : row };
}

function keepErrors(row: ReportRow): ReportRow {
  const statuses: Record<string, number> = {};
  for (const [status, count] of Object.entries(row.statuses ?? {})) {
    const key = isError(classifyStatus(status)) ? status : 'OK';
    statuses[key] = (statuses[key] ?? 0) + count;
  }
  return { ...row, statuses, bodies: {}, latency: [] };
}

/**
 * A client that knows of the trial tells its operations apart by side. One that has only just subscribed does not, so the rows of its
 * instances are compared instead.
 */
export function placeInTrial(
  row: ReportRow,
  { versions }: InstancesOnTrial,
  onTrial: ReadonlySet<string | undefined>,
): Place {
  const isTold = row.trial !== undefined;
  const isCandidate = isTold ? row.onTrial : onTrial.has(row.instance);
  const side = isCandidate ? 'candidate' : 'control';

  const isSameCode = isCandidate || row.version === undefined || versions.includes(row.version);
  const isComparable = (isTold ? row.operation : row.instance) !== undefined;
  return isSameCode && isComparable ? { side, compared: row } : { side };
}
