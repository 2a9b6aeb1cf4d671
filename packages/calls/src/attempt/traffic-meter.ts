import { InFlightSet } from '@muster/base';
import {
  type CallStatus,
  classifyStatus,
  findLatencyBin,
  isError,
  type ReportRow,
  type TrialFrame,
} from '@muster/contract';
import type { Target } from '../pick/target.ts';
import type { BodyKind } from './response-progress.ts';

/** This many instances get a row each, or twice as many if they have errors or have expired. Further instances share a row for each version and zone. */
const ROWS_MAX = 250;
const COHORTS = 16;
/** While a service has a trial, its callers report this many times as often. */
export const TRIAL_PACE = 4;
/** A meter that cannot be reported keeps at most this many rows from earlier trials. */
const EARLIER_ROWS_MAX = 8 * ROWS_MAX;

type Labels = Omit<ReportRow, 'service' | 'calls' | 'errors'>;

class Row {
  readonly #labels: Labels;
  readonly #statuses = new Map<CallStatus, number>();
  readonly #bins = new Map<number, number>();
  #bodies: Partial<Record<BodyKind, number>> | undefined;

  constructor(labels: Labels) {
    this.#labels = labels;
  }

  add(status: CallStatus, bin?: number, body?: BodyKind, times = 1): void {
    this.#statuses.set(status, (this.#statuses.get(status) ?? 0) + times);
    if (bin !== undefined) this.#bins.set(bin, (this.#bins.get(bin) ?? 0) + times);
    if (!body) return;

    this.#bodies ??= {};
    this.#bodies[body] = (this.#bodies[body] ?? 0) + times;
  }

  toReport(service: string): ReportRow {
    let calls = 0;
    let errors = 0;
    for (const [status, count] of this.#statuses) {
      if (status !== 'pending') calls += count;
      if (isError(classifyStatus(status))) errors += count;
    }

    const latency: number[] = [];
    for (const [bin, count] of this.#bins) latency.push(bin, count);

    return {
      service,
      ...this.#labels,
      calls,
      errors,
      statuses: Object.fromEntries(this.#statuses),
      latency,
      ...(this.#bodies && { bodies: this.#bodies }),
    };
  }
}

/** Counts the statuses and latencies of one service's attempts, by instance and by operation, until they are reported. */
export class TrafficMeter {
  /** The pool sets this. */
  explainAvoidance = (_target: Target): string | undefined => undefined;
  /** The pool sets this too. */
  listStillCalled = (): Pick<ReportRow, 'instance' | 'stillCalled'>[] => [];
  /** Gets the ids of the instances that are trying a new configuration. The pool sets this too. */
  onTrial = (_instances: readonly string[]): void => {};
  /** Has the meter reported at once. The reporter sets this. */
  onUrgent = (): void => {};
  readonly #service: string;
  readonly #onFirst: () => void;
  readonly #rows = new Map<Target | string | undefined, Row>();
  readonly #operations = new Map<string, Row>();
  /** A check for each running attempt that has not been reported. */
  readonly #running = new InFlightSet<() => void>();
  readonly #callers = new Map<string, TrafficMeter>();
  #isDue = false;
  /** The `since` of the trial under which calls are being counted. */
  #trialSince: number | undefined;
  /** The rows that were counted before the trial last changed. */
  #earlier: ReportRow[] = [];

  /** `onFirst` is called whenever the meter begins to need a `take`. */
  constructor(service: string, onFirst: () => void) {
    this.#service = service;
    this.#onFirst = onFirst;
  }

  get hasTrial(): boolean {
    return this.#trialSince !== undefined;
  }

  /** Counts the further calls apart from those so far, because some instances have changed their configuration. */
  setTrial({ since, instances }: Pick<TrialFrame, 'since' | 'instances'>): void {
    if (!this.splitAt(instances.length > 0 ? since : undefined)) return;
    this.onTrial(instances);
    this.#relabel();
  }

  /** Closes the rows so far, unless `next` is the `since` under which they are counted. Returns whether it has. */
  splitAt(next: number | undefined): boolean {
    if (next === this.#trialSince) return false;

    const counted = this.#takeCounted().map((row) => ({ ...row, trial: this.#trialSince ?? 0 }));
    this.#earlier = [...this.#earlier, ...counted].slice(-EARLIER_ROWS_MAX);
    if (counted.length > 0) this.#markDue();
    this.#trialSince = next;
    return true;
  }

  /** The empty rows of avoided instances stay in the meter, and say whether their instance is on trial. */
  #relabel(): void {
    const avoided = [...this.#rows.keys()];
    this.#rows.clear();
    for (const target of avoided) if (typeof target === 'object') this.#add(target, false);
    for (const meter of this.#callers.values()) meter.#relabel();
  }

  /** Returns the meter for the calls that are made on behalf of a service. Its rows are taken together with this meter's. */
  forCaller(caller: string | undefined): TrafficMeter {
    if (caller === undefined) return this;
    let meter = this.#callers.get(caller);
    if (!meter) {
      meter = new TrafficMeter(this.#service, () => this.#markDue());
      this.#callers.set(caller, meter);
    }
    meter.explainAvoidance = this.explainAvoidance;
    return meter;
  }

  /** Calls `reportIfLong` before each report, until it returns true or the result is called. */
  watch(reportIfLong: () => boolean): () => void {
    const unwatch = this.#running.add(() => {
      if (reportIfLong()) unwatch();
    });
    this.#markDue();
    return unwatch;
  }

  /** Reports without waiting for the interval, so that the news reaches the registry before the acknowledgement of a drain. */
  reportNow(): void {
    this.#markDue();
    this.onUrgent();
  }

  /** Counts a request of a lane that has reached an instance. Requests choose their lanes freely, so these rows get only half the room. */
  recordLane({ instance }: Target, lane: string): void {
    const labels = { lane, instance: instance.lane === undefined ? '' : instance.id };
    const key = JSON.stringify(labels);
    this.#markDue();
    const row = this.#rows.get(key) ?? new Row(labels);
    if (this.#rows.size < ROWS_MAX / 2 || instance.lane !== undefined) this.#rows.set(key, row);
    row.add('OK');
  }

  /** Counts an attempt. `target` is `undefined` if the call has found no instance. For `random`, see `ReportRow`. `visitor` is the id of a `Visit`. */
  record(
    target: Target | undefined,
    operation: string,
    status: CallStatus,
    latencyMs?: number,
    random = false,
    body?: BodyKind,
    visitor?: number,
  ): void {
    // Calls to a lane are not reported, because a developer's broken copy of a service is no incident.
    if (target?.instance.lane !== undefined) return;
    this.#markDue();

    const bin = latencyMs && findLatencyBin(latencyMs);
    const row = this.#rows.get(target) ?? this.#add(target, isError(classifyStatus(status)));
    row.add(status, bin);

    const version = random ? (target?.instance.version ?? '') : undefined;
    const onTrial = target?.isOnTrial ?? false;
    const cohortRow =
      random &&
      visitor !== undefined &&
      this.#findOperationRow(operation, version, onTrial, visitor % COHORTS);
    (cohortRow || this.#findOperationRow(operation, version, onTrial))?.add(status, bin, body);
  }

  /** Counts an answer that this process has given. It is only in the row of its operation. */
  recordAnswer(
    operation: string,
    onTrial: boolean,
    status: CallStatus,
    latencyMs?: number,
    body?: BodyKind,
    times?: number,
  ): void {
    this.#markDue();
    this.#findOperationRow(operation, undefined, onTrial)?.add(
      status,
      latencyMs && findLatencyBin(latencyMs),
      body,
      times,
    );
  }

  /** Finds the row of an operation, or adds it if there is room. `version` is given for a call whose version chance has chosen. */
  #findOperationRow(
    operation: string,
    version: string | undefined,
    onTrial: boolean,
    cohort?: number,
  ): Row | undefined {
    const name = onTrial ? `\n${operation}` : operation;
    const key = version === undefined ? name : `${name}\n${version}\n${cohort}`;
    const known = this.#operations.get(key);
    const room = ROWS_MAX * (cohort === undefined ? 4 : 2);
    if (known || this.#operations.size >= room) return known;

    const labels = version === undefined ? {} : { random: true, version: cut(version, 64) };
    const row = new Row({
      operation,
      ...labels,
      ...(onTrial && { onTrial }),
      ...(cohort !== undefined && { cohort }),
    });
    this.#operations.set(key, row);
    return row;
  }

  /** Returns the rows of a report, and empties the meter. An instance that is avoided stays, because no call may bring it back. */
  take(): ReportRow[] {
    const trial = this.#trialSince;
    const counted = this.#takeCounted();
    const rows = [...this.#earlier, ...(trial ? counted.map((row) => ({ ...row, trial })) : counted)];
    this.#earlier = [];

    const stillCalled = this.listStillCalled();
    if (stillCalled.length > 0) this.#markDue();
    for (const news of stillCalled) rows.push({ service: this.#service, ...news, calls: 0, errors: 0 });
    return rows;
  }

  #takeCounted(): ReportRow[] {
    for (const check of this.#running) check();

    const taken = [...this.#rows, ...this.#operations];
    this.#rows.clear();
    this.#operations.clear();
    this.#isDue = false;
    if (this.#running.size > 0) this.#markDue();

    const rows: ReportRow[] = taken.map(([key, row]) => {
      const avoided = typeof key === 'object' && this.explainAvoidance(key);
      if (avoided) this.#add(key, false);
      const report = row.toReport(this.#service);
      const unlistedUrl = typeof key === 'object' && report.calls > report.errors && findUnlistedUrl(key);
      return {
        ...report,
        ...(unlistedUrl && { unlistedUrl }),
        ...(avoided && { avoided, ejected: key.wasEjected }),
      };
    });
    for (const [from, meter] of this.#callers) for (const row of meter.take()) rows.push({ ...row, from });
    return rows;
  }

  #markDue(): void {
    if (!this.#isDue) this.#onFirst();
    this.#isDue = true;
  }

  #add(target: Target | undefined, hasError: boolean): Row {
    const { size } = this.#rows;
    const hasRoom = size < ROWS_MAX * (hasError || target?.instance.suspect ? 2 : 1);
    const { id = '', version, zone } = (size < 3 * ROWS_MAX && target?.instance) || {};
    const labels = target && {
      instance: hasRoom ? id : '',
      ...(version && { version: cut(version, 64) }),
      ...(zone && { zone: cut(zone, 128) }),
      ...(target.isRemote && { remote: true }),
      ...(target.isOnTrial && { onTrial: true }),
    };
    const key = target && (hasRoom ? target : JSON.stringify(labels));
    const row = this.#rows.get(key) ?? new Row(labels ?? {});
    this.#rows.set(key, row);
    return row;
  }
}

/** Returns the URL of an expired instance, in the characters and the length that a report takes. */
const findUnlistedUrl = ({ instance }: Target) =>
  instance.suspect && instance.url?.slice(0, 256).replace(/[^!-~]/g, '?');

/** A direct write to the store may have given an instance longer labels than a report takes. */
const cut = (label: string, length: number) => [...label].slice(0, length).join('');
