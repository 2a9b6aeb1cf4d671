/** The trials that this server observes. A question begins an observation, and the lack of questions ends it. */
import { type Clock, groupBy, setRecent, type Timer } from '@muster/base';
import type { ReportRow, TrialFrame } from '@muster/contract';
import type { Report, Reporter, TrafficTable } from '@muster/registry/verdicts';
import { Observation } from './observation.ts';
import { addRecentCalls, type CallsByService, countCalls } from './outgoing-calls.ts';
import { listPeriods, type Period } from './past.ts';
import type { TrialQuestion } from './question.ts';
import type { ServiceTrial } from './trial.ts';

/** An observation outlasts the election of another server. */
const LAPSE_MS = 10_000;
/** A trial that has not been asked about for this long, while another in its service has, is over. */
const SUPERSEDED_MS = 1000;
/** The calls under a value that was rolled back are reported within this time. */
const REPORTED_MS = 3000;
/** The past of a service whose trial was rolled back is kept for `ms`, and for at most `count` services. */
const ABORTED = { ms: 300_000, count: 1000 };
/** The calls of a client that registers more instances, such as an importer, are not those of an instance. */
const REGISTERED_MAX = 16;
/** A step's past has at most this many periods. */
const PERIODS_MAX = 32;
/** A service's callers are told of at most this many instances on trial. */
const NAMED_MAX = 2000;
/** The reports of the last `ms` show how a service does at a change, which a whole period may not. At most `count` are kept. */
const LAST_REPORTS = { ms: 1000, count: 64 };

type StepId = Pick<ServiceTrial, 'ns' | 'service' | 'rollout' | 'step'>;

type Observed = {
  /** The observations of a service, by rollout. Changes whose readers are different instances run side by side. */
  readonly byRollout: Map<string, Observation>;
  timer: Timer | undefined;
};

/** A trial that has not reached its end. The traffic since its beginning does not show how the service does with its promoted value. */
type Aborted = { readonly periods: readonly Period[]; readonly endedMs: number };

type TimedReport = Pick<Report, 'ns' | 'rows'> & { readonly atMs: number };

const toKey = ({ ns, service }: Pick<StepId, 'ns' | 'service'>) => `${ns}/${service}`;

export class Observations {
  readonly #clock: Clock;
  readonly #table: TrafficTable;
  readonly #announce: (frame: TrialFrame) => void;
  readonly #observed = new Map<string, Observed>();
  readonly #aborted = new Map<string, Aborted>();
  readonly #recentCalls = new WeakMap<Reporter, Map<string, CallsByService>>();
  readonly #lastReports: TimedReport[] = [];
  #sinceMs = 0;

  /** `announce` passes a frame on to the callers of its service. */
  constructor(clock: Clock, table: TrafficTable, announce: (frame: TrialFrame) => void) {
    this.#clock = clock;
    this.#table = table;
    this.#announce = announce;
    table.listeners.add((report) => this.#take(report));
  }

  find(id: StepId): Observation | undefined {
    const known = this.#observed.get(toKey(id))?.byRollout.get(id.rollout);
    return known?.question.step === id.step ? known : undefined;
  }

  /** Begins to observe a step, or goes on. */
  observe(question: TrialQuestion): Observation {
    const key = toKey(question);
    const observed = this.#observed.get(key) ?? { byRollout: new Map(), timer: undefined };
    this.#observed.set(key, observed);

    const known = this.find(question);
    const observation = known ?? this.#begin(question, observed);
    observation.update(question);
    observed.byRollout.set(question.rollout, observation);
    for (const [rollout, other] of observed.byRollout)
      if (observation.askedAtMs - other.askedAtMs > SUPERSEDED_MS) observed.byRollout.delete(rollout);

    if (observed.timer) this.#clock.cancel(observed.timer);
    observed.timer = this.#clock.schedule(LAPSE_MS, () => this.#lapse(question));
    this.#tellCallers(question, !known);
    return observation;
  }

  close(): void {
    for (const { timer } of this.#observed.values()) if (timer) this.#clock.cancel(timer);
    this.#observed.clear();
  }

  #begin(question: TrialQuestion, { byRollout }: Observed): Observation {
    const last = [...byRollout.values()].at(-1);
    if (last) this.#noteEnd(last, last.question.rollout === question.rollout);

    const noted = this.#aborted.get(toKey(question));
    const aborted = noted && this.#clock.wallMs() - noted.endedMs < ABORTED.ms ? noted : undefined;
    const since = listPeriods(this.#table, question, aborted ? aborted.endedMs + REPORTED_MS : 0);
    const periods = [...since, ...(aborted?.periods ?? [])].slice(0, PERIODS_MAX);
    const latest = this.#listLastRows(question);
    const start = { sinceMs: this.#nextSince(), periods, latest, followsTrialValue: Boolean(aborted) };
    return new Observation(question, this.#clock, start);
  }

  #listLastRows({ ns, service }: TrialQuestion): ReportRow[] {
    const fromMs = this.#clock.nowMs() - LAST_REPORTS.ms;
    const reports = this.#lastReports.filter((report) => report.ns === ns && report.atMs >= fromMs);
    return reports.flatMap(({ rows }) => rows).filter((row) => row.service === service && !row.remote);
  }

  /** A trial that has lasted its time is taken for promoted, unless it `goesOn` in a further step. */
  #noteEnd({ question, periods, askedAtMs }: Observation, goesOn: boolean): void {
    const key = toKey(question);
    const endedMs = this.#clock.wallMs() - (this.#clock.nowMs() - askedAtMs);
    if (question.overtimeMs >= 0 && !goesOn) this.#aborted.delete(key);
    else setRecent(this.#aborted, key, { periods, endedMs }, ABORTED.count);
  }

  #lapse(question: TrialQuestion): void {
    const last = this.#observed.get(toKey(question))?.byRollout.get(question.rollout);
    if (last) this.#noteEnd(last, false);
    this.#observed.delete(toKey(question));
    this.#tellCallers(question, true);
  }

  /** Sends a frame if a step has begun or ended, or its instances have changed. */
  #tellCallers({ ns, service }: TrialQuestion, isNew: boolean): void {
    const key = toKey({ ns, service });
    const observations = [...(this.#observed.get(key)?.byRollout.values() ?? [])];
    const instances = observations.flatMap(({ question }) => question.instances).slice(0, NAMED_MAX);
    if (!isNew && String(instances) === String(this.#table.trials.get(key)?.instances ?? [])) return;

    const frame = { t: 'trial', ns, service, since: this.#nextSince(), instances } as const;
    if (instances.length > 0) this.#table.trials.set(key, frame);
    else this.#table.trials.delete(key);
    this.#announce(frame);
  }

  /** Returns the wall time, but never the same twice. */
  #nextSince(): number {
    this.#sinceMs = Math.max(this.#sinceMs + 1, Math.round(this.#clock.wallMs()));
    return this.#sinceMs;
  }

  #list(ns: string, service: string): Iterable<Observation> {
    return this.#observed.get(toKey({ ns, service }))?.byRollout.values() ?? [];
  }

  #take(report: Report): void {
    if (report.rows.some(({ served }) => served)) return;
    this.#lastReports.push({ ns: report.ns, rows: report.rows, atMs: this.#clock.nowMs() });
    if (this.#lastReports.length > LAST_REPORTS.count) this.#lastReports.shift();

    if (report.reporter) this.#takeOutgoing(report, report.reporter);
    if (this.#observed.size === 0) return;

    for (const [service, rows] of groupBy(report.rows, (row) => row.service))
      for (const observation of this.#list(report.ns, service)) observation.addCalls(report, rows);
  }

  /** Calls belong to an instance only if their client registers no other instance of its service. */
  #takeOutgoing({ ns, rows }: Report, reporter: Reporter): void {
    const registered = reporter.listInstances().filter(({ namespace }) => namespace === ns);
    if (registered.length > REGISTERED_MAX) return;

    for (const [service, [instance, ...further]] of groupBy(registered, (own) => own.service)) {
      if (!instance || further.length > 0) continue;

      const reported = countCalls(rows.filter(({ from = service }) => from === service));
      const recent = this.#findRecentCalls(reporter, service);
      for (const observation of this.#list(ns, service))
        observation.addOutgoing(instance.id, reported, recent);
      addRecentCalls(recent, reported);
    }
  }

  #findRecentCalls(reporter: Reporter, service: string): CallsByService {
    const byService = this.#recentCalls.get(reporter) ?? new Map<string, CallsByService>();
    const recent = byService.get(service) ?? new Map();
    this.#recentCalls.set(reporter, byService.set(service, recent));
    return recent;
  }
}
