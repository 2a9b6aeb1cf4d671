/** Keeps the reports of this server's clients on their calls in the last five minutes, in time slots of `SLOT_MS`. */
import { type Clock, type Steps, sortInSteps } from '@muster/base';
import {
  LATENCY_SKETCH,
  type ReportRow,
  type TrafficBy,
  type TrafficProblem,
  type TrialFrame,
} from '@muster/contract';
import { type StoredCounts, TrafficCounters } from './counters.ts';
import { Cell, FAILING, findSymptoms, Incident, type Symptoms, selectProblems } from './symptoms.ts';

export const SLOT_MS = 10_000;
export const WINDOW_MS = 300_000;
/** An answer has at most `counts` rows, of which at most `points` have a time series. */
export const ROWS_MAX = { counts: 5000, points: 20 };
/** The prefix of the label of a caller that registers no service. It cannot clash with a service's name, which has no space. */
export const PROGRAM = 'program ';
/** The caller of the calls that only their instances have reported. */
export const OUTSIDERS = `${PROGRAM}outside callers`;

/** The limits on one service's rows of one kind, such as instances or callers, in a slot. Any request can make up a lane. */
const LABELS_MAX = 2000;
const LANE_LABELS_MAX = 200;
/** At most `max` versions have totals. If room is short, the totals of a version without calls are dropped after `idleMs`. */
const TOTALS = { max: 500, idleMs: 600_000 };
/** Clients report at the shortest of these intervals at which the server gets no more than `perSecond` reports. */
const PACE = { intervalsMs: [1000, 2000, 5000, 10_000], perSecond: 50 };

/** The label `null` collects the calls that found no instance, and the calls whose own label found no room. */
type Label = string | null;
/** The label of a `lane` row is the lane, the instance and the caller, with spaces between them. */
type Kind = TrafficBy | 'lane';
type ServiceCells = Readonly<Record<Kind, Map<Label, Cell>>>;
/** The cells of operations are counted apart, so that they take no room from the others. */
type Slot = { timeMs: number; services: Map<string, ServiceCells>; cells: number; operations: number };

/** `service` may be `*`. `fromMs` is the start of a slot. */
export type TrafficQuestion = {
  readonly ns: string;
  readonly service: string;
  readonly by: Kind;
  readonly fromMs: number;
  readonly points: boolean;
};

/** One server's part of a row. */
export type PartialRow = StoredCounts & {
  readonly service: string;
  readonly label: Label;
  readonly symptoms: Symptoms;
  readonly problems: readonly TrafficProblem[];
  readonly points?: readonly (StoredCounts & { readonly timeMs: number })[];
};

/** The calls to one version since the server started. */
export type VersionTotal = {
  readonly ns: string;
  readonly service: string;
  readonly version: string;
  readonly counters: TrafficCounters;
  usedAtMs: number;
};

/** The client on one socket. */
export type Reporter = {
  /** The wall time at which the socket was opened. */
  readonly connectedAtMs: number;
  /** Returns the instances that the client registers. */
  listInstances(): readonly { readonly namespace: string; readonly service: string; readonly id: string }[];
};

/** The permitted rows of one report, without those of lanes. Either all of them are `served`, or none is. */
export type PermittedReport = {
  readonly ns: string;
  readonly caller: string;
  readonly rows: readonly ReportRow[];
  readonly user?: string | undefined;
  readonly reporter?: Reporter | undefined;
};

export const compareRows = (a: Pick<StoredCounts, 'calls' | 'errors'>, b: typeof a): number =>
  b.errors - a.errors || b.calls - a.calls;

export class TrafficTable {
  /** The numbers of reports by their result. A report that is `forbidden` or meets a `full` table may still count in part. */
  readonly reports = { accepted: 0, malformed: 0, oversized: 0, forbidden: 0, full: 0 };
  readonly totals = new Map<string, VersionTotal>();
  /** The number of open sockets that have sent a report. */
  reporters = 0;
  /** These get each report. */
  readonly listeners = new Set<(report: PermittedReport) => void>();
  /** The instances that are trying a new configuration, by `<ns>/<service>`. */
  readonly trials = new Map<string, TrialFrame>();
  readonly #clock: Clock;
  readonly #cellsMax: number;
  /** Oldest first. Slots without calls are left out. */
  readonly #slots: Slot[] = [];

  /** `cellsMax` bounds the rows of operations in one slot, and also all other rows. With 0 the server takes no reports. */
  constructor(clock: Clock, cellsMax: number) {
    this.#clock = clock;
    this.#cellsMax = cellsMax;
  }

  /** How often clients should report now, or `undefined` if they should not. */
  get intervalMs(): number | undefined {
    if (this.#cellsMax === 0) return undefined;
    const neededMs = (1000 * this.reporters) / PACE.perSecond;
    return PACE.intervalsMs.find((ms) => ms >= neededMs) ?? PACE.intervalsMs.at(-1);
  }

  /** Adds a report that has passed its schema. `mayReport` says whether its client may report a row of a service. */
  add(
    ns: string,
    caller: string,
    rows: readonly ReportRow[],
    mayReport: (service: string, row: ReportRow) => boolean,
    user?: string,
    reporter?: Reporter,
  ): void {
    if (!rows.every(hasValidBins)) return void this.reports.malformed++;
    const nowMs = this.#clock.wallMs();
    const slot = this.#openSlot(nowMs);
    let result: keyof typeof this.reports = 'accepted';
    for (const row of rows) {
      if (!mayReport(row.service, row)) result = 'forbidden';
      else if (row.served && row.overlaps) continue;
      else if (!this.#addRow(slot, ns, caller, row, nowMs)) result = 'full';
    }
    this.reports[result]++;
    const permitted = rows.filter((row) => !row.lane && mayReport(row.service, row));
    for (const listener of this.listeners) listener({ ns, caller, rows: permitted, user, reporter });
  }

  /** Adds up the slots from `fromMs` on. */
  *read({ ns, service, by, fromMs, points }: TrafficQuestion): Steps<PartialRow[]> {
    const rows = new Map<string, { service: string; label: Label; cells: [number, Cell][] }>();
    for (const { timeMs, services } of this.#slots.filter((slot) => slot.timeMs >= fromMs)) {
      for (const name of service === '*' ? services.keys() : [`${ns}/${service}`]) {
        if (!name.startsWith(`${ns}/`)) continue;
        for (const [label, cell] of services.get(name)?.[by] ?? []) {
          const key = label === null ? name : `${name} ${label}`;
          if (!rows.has(key)) rows.set(key, { service: name.slice(ns.length + 1), label, cells: [] });
          rows.get(key)?.cells.push([timeMs, cell]);
        }
        yield;
      }
    }
    const sums = [];
    for (const { cells, ...name } of rows.values()) {
      const symptoms = findSymptoms(this.#listCells(`${ns}/${name.service}`, by, name.label));
      const problems = by === 'service' ? this.listProblems(ns, name.service) : [];
      const sum = cells.reduce((counters, [, cell]) => counters.add(cell), new TrafficCounters());
      sums.push({ ...name, ...sum.toCounts(), symptoms, problems, cells });
      yield;
    }
    const sorted = yield* sortInSteps(sums, compareRows);
    // One row beyond the limit shows the reader that rows were left out.
    return sorted.slice(0, ROWS_MAX.counts + 1).map(({ cells, ...row }, at) => {
      if (!points || at >= 2 * ROWS_MAX.points) return row;
      return { ...row, points: cells.map(([timeMs, cell]) => ({ timeMs, ...cell.toCounts() })) };
    });
  }

  /** Lists the slots in which a service has had calls, newest first. The cells of the present slot go on growing. */
  listSlots(ns: string, service: string): (ServiceCells & { readonly timeMs: number })[] {
    const fromMs = this.#clock.wallMs() - WINDOW_MS;
    return this.#slots.toReversed().flatMap(({ timeMs, services }) => {
      const cells = services.get(`${ns}/${service}`);
      return cells && timeMs >= fromMs ? { ...cells, timeMs } : [];
    });
  }

  /** Lists the parts of a service that fail or are avoided now. */
  listProblems(ns: string, service: string): TrafficProblem[] {
    const name = `${ns}/${service}`;
    const problems: TrafficProblem[] = [];
    for (const by of ['service', 'version', 'operation', 'instance'] as const) {
      const isSuspect = new Map<Label, unknown>();
      for (const { services } of this.#slots.slice(-FAILING.slots))
        for (const [label, cell] of services.get(name)?.[by] ?? [])
          if (label !== null || by === 'service')
            isSuspect.set(label, isSuspect.get(label) || cell.incident || cell.avoided || cell.unlistedUrl);
      const found = [...isSuspect.keys()]
        .filter((label) => isSuspect.get(label))
        .map((label) => ({
          by,
          label: label?.toWellFormed() ?? service,
          ...findSymptoms(this.#listCells(name, by, label)),
        }))
        .filter(({ failingShare, avoided, unlistedUrl }) => failingShare || avoided || unlistedUrl);
      // If all versions, operations or instances fail, none of them is the cause.
      if (problems.length === 0 || found.length < isSuspect.size) problems.push(...found);
    }
    return selectProblems(problems);
  }

  #addRow(slot: Slot, ns: string, caller: string, row: ReportRow, nowMs: number): boolean {
    const { service, instance, lane, version = '', zone = '', calls, errors, latency = [] } = row;
    const name = `${ns}/${service}`;
    let cells = slot.services.get(name);
    // A caller reports each call twice, and an instance reports each answer once.
    const isOnlyOperation = row.operation !== undefined && !row.served;
    if (!cells && slot[isOnlyOperation ? 'operations' : 'cells'] >= this.#cellsMax) return false;
    if (!cells) {
      cells = {
        service: new Map(),
        version: new Map(),
        instance: new Map(),
        zone: new Map(),
        caller: new Map(),
        lane: new Map(),
        operation: new Map(),
      };
      slot.services.set(name, cells);
    }
    const isFound = instance !== undefined;
    const noInstance = isFound || row.operation ? 0 : calls;
    const counts = { calls, errors, noInstance, latency, statuses: row.statuses };
    const count = (by: Kind, wanted: Label): void => {
      const table = cells[by];
      const used = by === 'operation' ? 'operations' : 'cells';
      // A quarter of the room is reserved for versions and errors, which matter most, and another quarter for further services.
      const isUrgent = errors > 0 || row.avoided || row.unlistedUrl || by === 'version';
      const room = this.#cellsMax * (isUrgent ? 0.75 : 0.5);
      const label = table.has(wanted) || (slot[used] < room && table.size < LABELS_MAX) ? wanted : null;
      let cell = table.get(label);
      if (!cell) {
        cell = new Cell();
        table.set(label, cell);
        slot[used]++;
      }
      // An ejected instance gets no calls that could fail, which is no recovery.
      if (errors > 0 || row.ejected) cell.incident ??= this.#joinIncident(name, by, label, nowMs);
      cell.incident?.add(counts, nowMs);
      cell.add(counts);
      // Only callers know whether they avoid an instance, or call it although it is unlisted.
      if (row.served) return;

      cell.reports++;
      if (by === 'instance' && label !== null && calls > 0) cell.unlistedUrl = row.unlistedUrl;
      if (row.avoided && by === 'instance') {
        cell.avoided = row.avoided;
        cell.avoidances++;
      }
    };
    if (lane) {
      if (instance || cells.lane.size < LANE_LABELS_MAX) count('lane', `${lane} ${instance} ${caller}`);
      return true;
    }
    if (row.operation) count('operation', row.operation);
    if (isOnlyOperation) return true;

    count('service', null);
    count('version', isFound ? version : null);
    count('zone', isFound ? zone : null);
    count('instance', instance || null);
    count('caller', caller);
    this.#findTotal(ns, service, version, nowMs)?.add(counts);
    return true;
  }

  /** Continues the incident of a slot that has failed within the last minute, or else begins a new one. */
  #joinIncident(name: string, by: Kind, label: Label, nowMs: number): Incident {
    const cells = this.#listCells(name, by, label).slice(0, FAILING.slots);
    const { incident } =
      cells.find((cell) => cell?.incident && cell.errors >= FAILING.share * cell.calls) ?? {};
    if (!incident) return new Incident(nowMs, this.intervalMs ?? 0);

    // The calls since its last slot count too.
    const lastAge = cells.findIndex((cell) => cell?.incident === incident);
    for (const cell of cells.slice(0, lastAge)) if (cell) incident.add(cell, nowMs);
    return incident;
  }

  /** Lists the cells of a row by their age in slots. */
  #listCells(name: string, by: Kind, label: Label): (Cell | undefined)[] {
    const cells: (Cell | undefined)[] = [];
    const nowMs = this.#clock.wallMs();
    for (const { timeMs, services } of this.#slots)
      if (nowMs - timeMs < WINDOW_MS)
        cells[Math.trunc((nowMs - timeMs) / SLOT_MS)] = services.get(name)?.[by].get(label);
    return cells;
  }

  #findTotal(ns: string, service: string, version: string, nowMs: number): TrafficCounters | undefined {
    const key = `${ns}/${service} ${version}`;
    if (!this.totals.has(key) && this.totals.size < TOTALS.max)
      this.totals.set(key, {
        ns,
        service,
        version: version.toWellFormed(),
        counters: new TrafficCounters(),
        usedAtMs: 0,
      });
    const total = this.totals.get(key);
    if (total) total.usedAtMs = nowMs;
    return total?.counters;
  }

  #openSlot(nowMs: number): Slot {
    const slots = this.#slots;
    const timeMs = nowMs - (nowMs % SLOT_MS);
    // The clock may have been set back.
    while ((slots.at(-1)?.timeMs ?? 0) > timeMs + SLOT_MS) slots.pop();
    const last = slots.at(-1);
    if (last && last.timeMs >= timeMs) return last;
    for (const cells of last?.services.values() ?? [])
      for (const table of Object.values(cells)) for (const cell of table.values()) cell.compress();
    while ((slots[0]?.timeMs ?? timeMs) < timeMs - WINDOW_MS) slots.shift();
    if (this.totals.size > 0.8 * TOTALS.max)
      for (const [key, { usedAtMs }] of this.totals)
        if (nowMs - usedAtMs > TOTALS.idleMs) this.totals.delete(key);
    const slot = { timeMs, services: new Map(), cells: 0, operations: 0 };
    slots.push(slot);
    return slot;
  }
}

/** Whether the bins of a row's latencies exist and add up to at most its calls, which the schema cannot check. */
function hasValidBins({ calls, latency = [] }: ReportRow): boolean {
  let sum = 0;
  for (let at = 0; at < latency.length; at += 2) {
    if ((latency[at] as number) > LATENCY_SKETCH.lastBin) return false;
    sum += latency[at + 1] ?? Number.NaN;
  }
  return sum <= calls;
}
