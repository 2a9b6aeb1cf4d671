/** Keeps how a service answered just before a trial. */
import type { ReportRow } from '@muster/contract';
import type { ServiceId } from '@muster/services';
import { type Period, type Sample, summarizePast, toCounters } from '@muster/verdicts';
import type { StoredCounts } from '../traffic/counters.ts';
import type { TrafficTable } from '../traffic/traffic-table.ts';

/** At most this many rows of the last moments before the change are kept. */
const LATEST_ROWS_MAX = 5000;

type Cells = Iterable<readonly [label: string | null, Pick<StoredCounts, 'statuses' | 'latency'>]>;

/** The calls to a service during some seconds, counted in two ways. */
export type TimeSlot = { readonly instance: Cells; readonly operation: Cells };

/** Lists the slots that have begun since `fromMs`, newest first. The newest is copied, because it goes on growing. */
export function listSlots(table: TrafficTable, { ns, service }: ServiceId, fromMs: number): TimeSlot[] {
  const [newest, ...older] = table.listSlots(ns, service).filter(({ timeMs }) => timeMs >= fromMs);
  if (!newest) return [];

  const copy = (cells: typeof newest.instance): Cells =>
    [...cells].map(([label, cell]) => [label, cell.toCounts()]);
  return [{ instance: copy(newest.instance), operation: copy(newest.operation) }, ...older];
}

function toSlot(rows: readonly ReportRow[]): TimeSlot {
  const listCells = (by: keyof TimeSlot): Cells =>
    rows.flatMap(({ [by]: label, statuses, latency = [] }) =>
      label === undefined ? [] : [[label, { statuses, latency }] as const],
    );
  return { instance: listCells('instance'), operation: listCells('operation') };
}

type Start = {
  /** The wall time at which this server heard of the trial. Calls that a client has counted under an earlier frame precede it. */
  readonly sinceMs: number;
  /** The traffic figures until then, newest first. */
  readonly slots: readonly TimeSlot[];
  /** The trial has all instances, so the calls of each operation are theirs. */
  readonly isAlone: boolean;
  /** Some instances had a value until just now which has not been promoted. */
  readonly followsTrialValue: boolean;
  /** This server has heard of the trial only after its instances were told, so it cannot tell their past from the trial's own calls. */
  readonly isLate: boolean;
};

export class TrialPast {
  readonly #start: Start;
  /** The instances that have been on trial. */
  readonly #instances = new Set<string | null>();
  /** The calls that clients had just reported when the trial began, and those that they had only counted. */
  readonly #latest: ReportRow[] = [];
  #summaries: Partial<Record<'calls' | 'overlapping', Sample[]>> = {};

  constructor(start: Start, latest: readonly ReportRow[]) {
    this.#start = start;
    for (const row of latest) this.#add(row);
  }

  get sinceMs(): number {
    return this.#start.sinceMs;
  }

  /** Newest first. */
  get slots(): TimeSlot[] {
    return [toSlot(this.#latest.filter(({ overlaps }) => !overlaps)), ...this.#start.slots];
  }

  include(instances: readonly string[]): void {
    const { size } = this.#instances;
    for (const id of instances) this.#instances.add(id);
    if (this.#instances.size > size) this.#summaries = {};
  }

  /** Takes a row if its client has counted it before it heard of the trial from this server, and returns whether that is so. */
  take(row: ReportRow, connectedAtMs = 0): boolean {
    const precedes = row.trial !== undefined && row.trial < this.sinceMs;
    // A client that has come from another server brings calls of this trial, counted under that server's frame or under none.
    if (precedes && !row.onTrial && connectedAtMs <= this.sinceMs) this.#add(row);
    return precedes;
  }

  /** The traffic figures lack the overlapping calls, so those have only the last moments for a past. */
  summarize(source: 'calls' | 'overlapping'): Sample[] {
    if (this.#start.isLate) return [];

    const listAll = (): TimeSlot[] =>
      source === 'calls' ? this.slots : [toSlot(this.#latest.filter(({ overlaps }) => overlaps))];
    this.#summaries[source] ??= summarizePast(listAll().map((slot) => this.#toPeriod(slot)));
    return this.#summaries[source];
  }

  #add(row: ReportRow): void {
    const mayHaveTrialValue = this.#start.followsTrialValue && row.trial !== 0;
    if (mayHaveTrialValue || this.#latest.length === LATEST_ROWS_MAX) return;

    this.#latest.push(row);
    this.#summaries = {};
  }

  #toPeriod({ instance, operation }: TimeSlot): Period {
    if (this.#start.isAlone)
      return [...operation].map(([label, counts]) => [label ?? 'other', toCounters(counts)]);

    const own = [...instance].filter(([label]) => this.#instances.has(label));
    return own.map(([, counts]) => ['other', toCounters(counts)]);
  }
}
