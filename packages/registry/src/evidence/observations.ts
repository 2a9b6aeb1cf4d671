/** The canaries and trials that this server observes. A question begins an observation, and the lack of questions ends it. */
import { type Clock, setRecent, type Timer } from '@muster/base';
import type { ReportRow, TrialFrame } from '@muster/contract';
import type { ServiceId } from '@muster/services';
import type { PermittedReport, TrafficTable } from '../traffic/traffic-table.ts';
import { Observation } from './observation.ts';
import { OutgoingCalls } from './outgoing-calls.ts';
import { listSlots, type TimeSlot, TrialPast } from './past.ts';
import type { EvidenceQuestion, InstancesOnTrial } from './question.ts';

/** An observation outlasts the election of another server. */
const LAPSE_MS = 10_000;
/** A trial that has not been asked about for this long, while another in its service has, is over. */
const SUPERSEDED_MS = 1000;
/** The calls under a value that was rolled back are reported within this time. */
const REPORTED_MS = 3000;
/** The past of a service whose trial was rolled back is kept for `ms`, and for at most `count` services. */
const ABORTED = { ms: 300_000, count: 1000 };
/** A trial's past has at most this many slots. */
const SLOTS_MAX = 32;
/** A service's clients are told of at most this many instances on trial. */
const NAMED_MAX = 2000;
/** The reports of the last `ms` show how a service does at a change, which a whole slot may not. At most `count` are kept. */
const LAST_REPORTS = { ms: 1000, count: 64 };

/** A trial that has not passed. The traffic since its beginning does not show how the service does with its promoted value. */
type Aborted = { readonly slots: readonly TimeSlot[]; readonly endedMs: number };

type TimedReport = Pick<PermittedReport, 'ns' | 'rows'> & { readonly atMs: number };

const toKey = ({ ns, service }: ServiceId): string => `${ns}/${service}`;

export class Observations {
  readonly #clock: Clock;
  readonly #table: TrafficTable;
  readonly #announce: (frame: TrialFrame) => void;
  /** The observations of each service, by their id. Changes whose readers are different instances run side by side, and beside a canary. */
  readonly #observed = new Map<string, Map<string, Observation>>();
  readonly #lapses = new Map<Observation, Timer>();
  readonly #aborted = new Map<string, Aborted>();
  readonly #outgoing = new OutgoingCalls();
  readonly #lastReports: TimedReport[] = [];
  #sinceMs = 0;

  /** `announce` passes a frame on to the callers and the instances of its service. */
  constructor(clock: Clock, table: TrafficTable, announce: (frame: TrialFrame) => void) {
    this.#clock = clock;
    this.#table = table;
    this.#announce = announce;
    table.listeners.add((report) => this.#take(report));
  }

  find(rollout: ServiceId & Pick<EvidenceQuestion, 'id'>): Observation | undefined {
    return this.#observed.get(toKey(rollout))?.get(rollout.id);
  }

  /** Lists the trials of a service, oldest first. */
  listTrials(service: ServiceId): Observation[] {
    return [...(this.#observed.get(toKey(service))?.values() ?? [])].filter(({ past }) => past);
  }

  /** Begins to observe a rollout, or goes on. */
  observe(question: EvidenceQuestion): Observation {
    const known = this.find(question);
    const observation = known ?? this.#begin(question);
    observation.update(question);
    this.#cancelLapse(observation);
    this.#lapses.set(
      observation,
      this.#clock.schedule(LAPSE_MS, () => this.#lapse(observation)),
    );
    if (!observation.past) return observation;

    for (const other of this.listTrials(question))
      if (observation.askedAtMs - other.askedAtMs > SUPERSEDED_MS) this.#forget(other);
    this.#tellClients(question, !known);
    return observation;
  }

  close(): void {
    for (const observation of this.#lapses.keys()) this.#forget(observation);
  }

  #begin(question: EvidenceQuestion): Observation {
    const { candidate } = question;
    const past = 'instances' in candidate ? this.#findPast(question, candidate) : undefined;
    const observation = new Observation(question, this.#clock, past);

    const byId = this.#observed.get(toKey(question)) ?? new Map<string, Observation>();
    this.#observed.set(toKey(question), byId.set(question.id, observation));
    return observation;
  }

  #findPast({ isAnnouncement, ...service }: EvidenceQuestion, { isAlone }: InstancesOnTrial): TrialPast {
    const last = this.listTrials(service).at(-1);
    if (last) this.#noteEnd(last);

    const noted = this.#aborted.get(toKey(service));
    const aborted = noted && this.#clock.wallMs() - noted.endedMs < ABORTED.ms ? noted : undefined;
    const since = listSlots(this.#table, service, aborted ? aborted.endedMs + REPORTED_MS : 0);
    const slots = [...since, ...(aborted?.slots ?? [])].slice(0, SLOTS_MAX);
    const start = {
      sinceMs: this.#nextSince(),
      slots,
      isAlone,
      followsTrialValue: Boolean(aborted),
      isLate: !isAnnouncement,
    };
    return new TrialPast(start, this.#listLastRows(service));
  }

  #listLastRows({ ns, service }: ServiceId): ReportRow[] {
    const fromMs = this.#clock.nowMs() - LAST_REPORTS.ms;
    const reports = this.#lastReports.filter((report) => report.ns === ns && report.atMs >= fromMs);
    return reports.flatMap(({ rows }) => rows).filter((row) => row.service === service && !row.remote);
  }

  #noteEnd({ question, past, askedAtMs }: Observation): void {
    const key = toKey(question);
    const endedMs = this.#clock.wallMs() - (this.#clock.nowMs() - askedAtMs);
    if (question.hasPassed) this.#aborted.delete(key);
    else setRecent(this.#aborted, key, { slots: past?.slots ?? [], endedMs }, ABORTED.count);
  }

  #lapse(observation: Observation): void {
    this.#forget(observation);
    if (!observation.past) return;

    this.#noteEnd(observation);
    this.#tellClients(observation.question, false);
  }

  #forget(observation: Observation): void {
    const { question } = observation;
    const byId = this.#observed.get(toKey(question));
    this.#cancelLapse(observation);
    byId?.delete(question.id);
    if (byId?.size === 0) this.#observed.delete(toKey(question));
  }

  #cancelLapse(observation: Observation): void {
    const timer = this.#lapses.get(observation);
    if (timer) this.#clock.cancel(timer);
    this.#lapses.delete(observation);
  }

  /** Sends a frame if a trial has begun or ended, or its instances have changed. */
  #tellClients({ ns, service }: ServiceId, isNew: boolean): void {
    const key = toKey({ ns, service });
    const candidates = this.listTrials({ ns, service }).map(({ question }) => question.candidate);
    const instances = candidates
      .flatMap((own) => ('instances' in own ? own.instances : []))
      .slice(0, NAMED_MAX);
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

  #take(report: PermittedReport): void {
    const { ns, rows } = report;
    this.#lastReports.push({ ns, rows, atMs: this.#clock.nowMs() });
    if (this.#lastReports.length > LAST_REPORTS.count) this.#lastReports.shift();

    this.#outgoing.add(report, (service) =>
      this.listTrials({ ns, service }).map((trial) => trial.addOutgoing.bind(trial)),
    );
    if (this.#observed.size === 0) return;

    for (const [service, own] of Map.groupBy(rows, (row) => row.service))
      for (const observation of this.#observed.get(toKey({ ns, service }))?.values() ?? [])
        observation.addCalls(report, own);
  }
}
