/** Finds out how a service answered just before a change. */
import type { ReportRow } from '@muster/contract';
import { type Counts, compare, type Sample, sum, type TrafficTable } from '@muster/registry/verdicts';
import type { TrialQuestion } from './question.ts';
import { STEP, toSamples } from './sides.ts';

/** Earlier periods would add little to this many calls. */
const ENOUGH_CALLS = 2000;
/** With this much evidence that two periods differ, the earlier one says nothing about the service's state at the change. */
const TURN_EVIDENCE = 20;

type Cells = Iterable<readonly [label: string | null, Counts & { readonly avoidances?: number }]>;

/** The calls to a service during some seconds, counted in two ways. */
export type Period = { readonly instance: Cells; readonly operation: Cells };

/** Lists the periods that have begun since `fromMs`, newest first. The newest is copied, because it goes on growing. */
export function listPeriods(table: TrafficTable, { ns, service }: TrialQuestion, fromMs: number): Period[] {
  const [newest, ...older] = table.listSlots(ns, service).filter(({ timeMs }) => timeMs >= fromMs);
  if (!newest) return [];

  const copy = (cells: typeof newest.instance): Cells =>
    [...cells].map(([label, cell]) => [label, { ...cell.toCounts(), avoidances: cell.avoidances }]);
  return [{ instance: copy(newest.instance), operation: copy(newest.operation) }, ...older];
}

/** Returns the period of some rows of reports. */
export function toPeriod(rows: readonly ReportRow[]): Period {
  const listCells = (by: keyof Period): Cells =>
    rows.flatMap((row) => {
      const counts = { ...row, noInstance: 0, latency: row.latency ?? [], avoidances: row.avoided ? 1 : 0 };
      return row[by] === undefined ? [] : [[row[by], counts] as const];
    });
  return { instance: listCells('instance'), operation: listCells('operation') };
}

export type Past = {
  /** The calls to the trial's instances, on the side `baseline`. They are told apart by operation only if the trial has all instances. */
  readonly own: readonly Sample[];
  /** The number of calls to the other instances in the same time. */
  readonly peerCalls: number;
  /** Whether a caller avoided one of the trial's instances. */
  readonly wasAvoided: boolean;
};

/** `periods` are newest first. They count back to the last turn, such as the beginning or the end of an outage. */
export function summarizePast(periods: readonly Period[], { instances, isAlone }: TrialQuestion): Past {
  const onTrial = new Set<string | null>(instances);
  const own: ReportRow[] = [];
  let calls = 0;
  for (const period of periods) {
    const cells = [...(isAlone ? period.operation : period.instance)].filter(([label]) => label);
    const rows = cells
      .filter(([label]) => isAlone || onTrial.has(label))
      .map(([label, counts]) => toRow(counts, isAlone ? label : null));
    if (countCalls(own) >= ENOUGH_CALLS || differ(own, rows)) break;

    own.push(...rows);
    calls += sum(cells, ([, counts]) => counts.calls);
  }

  const latest = periods.slice(0, 2).flatMap(({ instance }) => [...instance]);
  return {
    own: toSamples({ canary: [], baseline: own }),
    peerCalls: calls - countCalls(own),
    wasAvoided: latest.some(([label, { avoidances }]) => onTrial.has(label) && avoidances),
  };
}

const countCalls = (rows: readonly ReportRow[]) => sum(rows, ({ calls }) => calls);

function toRow({ calls, errors, statuses = {}, latency }: Counts, operation: string | null): ReportRow {
  return { service: '', calls, errors, statuses, latency, ...(operation && { operation }) };
}

function differ(some: readonly ReportRow[], others: readonly ReportRow[]): boolean {
  if (some.length === 0 || others.length === 0) return false;

  const comparisons = [
    ...compare(toSamples({ canary: some, baseline: others }), STEP),
    ...compare(toSamples({ canary: others, baseline: some }), STEP),
  ];
  return comparisons.some(({ evidence }) => evidence >= TURN_EVIDENCE);
}
