/** Collects what the clients of this server report about one canary, or about one trial in one service. */
import type { Clock } from '@muster/base';
import type { ReportRow } from '@muster/contract';
import { EvidenceCollector, type Side, type Sides, summarizePast, toCounters } from '@muster/verdicts';
import { TrafficCounters } from '../traffic/counters.ts';
import type { PermittedReport } from '../traffic/traffic-table.ts';
import type { CallsByService } from './outgoing-calls.ts';
import type { TrialPast } from './past.ts';
import {
  type EvidenceQuestion,
  type Findings,
  mergeFindings,
  namePhase,
  type SourceFindings,
  type SourceName,
} from './question.ts';
import { placeInCanary, placeInTrial } from './sides.ts';

/** A sample of this many instances on each side shows how the calls are spread. */
const CALLED_MAX = 500;

const createPhase = (beganMs: number) => {
  const createTotals = (): Sides<TrafficCounters> => ({
    candidate: new TrafficCounters(),
    control: new TrafficCounters(),
  });
  return {
    beganMs,
    totals: { calls: createTotals(), overlapping: createTotals(), outgoing: createTotals() },
    called: { candidate: new Map<string, number>(), control: new Map<string, number>() },
  };
};

export class Observation {
  /** The latest question, and the time at which it came. */
  question: EvidenceQuestion;
  askedAtMs = 0;
  /** The latest findings of the other servers, if this one has asked them. One that does not answer keeps its last, so that its silence promotes nothing. */
  readonly others = new Map<string, Findings>();
  /** The time at which the other servers last answered about the present phase. */
  answeredAtMs = Number.NEGATIVE_INFINITY;
  /** The calls before a trial. A canary has none. */
  readonly past: TrialPast | undefined;
  readonly #clock: Pick<Clock, 'nowMs' | 'wallMs'>;
  readonly #collectors: Record<SourceName, EvidenceCollector> = {
    calls: new EvidenceCollector(),
    overlapping: new EvidenceCollector(),
    outgoing: new EvidenceCollector(),
  };
  /** The calls that each instance on trial had made before its first report. */
  readonly #outgoingPast = new Map<string, CallsByService>();
  #onTrial: ReadonlySet<string | undefined> = new Set();
  #phase: ReturnType<typeof createPhase>;
  #calledAtMs: number;
  #isUncounted = false;

  constructor(question: EvidenceQuestion, clock: Pick<Clock, 'nowMs' | 'wallMs'>, past?: TrialPast) {
    this.question = question;
    this.past = past;
    this.#clock = clock;
    this.#calledAtMs = clock.nowMs();
    this.#phase = createPhase(clock.nowMs());
  }

  update(question: EvidenceQuestion): void {
    if (question.step !== this.question.step) this.#beginStep();
    if (namePhase(question) !== namePhase(this.question)) this.#beginPhase();
    this.question = question;
    this.askedAtMs = this.#clock.nowMs();
    if (!('instances' in question.candidate)) return;

    this.#onTrial = new Set(question.candidate.instances);
    this.past?.include(question.candidate.instances);
  }

  #beginPhase(): void {
    this.#phase = createPhase(this.#clock.nowMs());
    this.others.clear();
    this.answeredAtMs = Number.NEGATIVE_INFINITY;
  }

  #beginStep(): void {
    for (const collector of Object.values(this.#collectors)) collector.restart();
  }

  /** Adds the rows of one report that concern the service. */
  addCalls(
    { caller, user = '', reporter }: Pick<PermittedReport, 'caller' | 'user' | 'reporter'>,
    rows: readonly ReportRow[],
  ): void {
    const { candidate } = this.question;
    const wallMs = this.#clock.wallMs();
    for (const row of rows) {
      if (row.served && row.uncounted) this.#isUncounted = true;
      // Another cluster has rollouts of its own.
      if (row.remote || this.past?.take(row, reporter?.connectedAtMs)) continue;

      const place =
        'version' in candidate ? placeInCanary(row, candidate) : placeInTrial(row, candidate, this.#onTrial);
      if (!place) continue;

      const { side, compared } = place;
      if (row.calls > 0) this.#calledAtMs = this.#clock.nowMs();
      const source = row.overlaps ? 'overlapping' : 'calls';
      if (row.instance !== undefined && row.calls > 0) this.#addToTotals(source, side, row);
      if (!compared) continue;

      const origin = {
        user,
        caller: row.served ? '' : caller,
        operation: row.operation ?? 'other',
        cohort: row.cohort,
      };
      this.#collectors[source].add(side, origin, toCounters(compared), wallMs);
    }
  }

  #addToTotals(source: SourceName, side: Side, row: ReportRow): void {
    const { instance, calls, errors, statuses, latency = [] } = row;
    const { totals, called } = this.#phase;
    totals[source][side].add({ calls, errors, noInstance: 0, statuses, latency });
    const before = called[side].get(instance ?? '');
    const hasRoom = before !== undefined || called[side].size < CALLED_MAX;
    if (instance && hasRoom) called[side].set(instance, (before ?? 0) + calls);
  }

  /** Adds the calls that one of the service's instances has made. `recent` has its calls before these. */
  addOutgoing(id: string, reported: CallsByService, recent: CallsByService): void {
    const side = this.#onTrial.has(id) ? 'candidate' : 'control';
    if (side === 'candidate' && !this.#outgoingPast.has(id)) this.#outgoingPast.set(id, new Map(recent));

    for (const [operation, calls] of reported)
      this.#collectors.outgoing.add(side, { user: '', caller: '', operation }, calls, this.#clock.wallMs());
  }

  report(): Findings {
    const nowMs = this.#clock.nowMs();
    const { beganMs, called } = this.#phase;
    const outgoingPast = [...this.#outgoingPast.values()].flatMap((recent) => [...recent]);
    return {
      calls: this.#reportSource('calls', this.past?.summarize('calls')),
      overlapping: this.#reportSource('overlapping', this.past?.summarize('overlapping')),
      outgoing: this.#reportSource('outgoing', summarizePast([outgoingPast])),
      elapsedMs: nowMs - beganMs,
      quietMs: nowMs - this.#calledAtMs,
      called: { candidate: [...called.candidate], control: [...called.control] },
      isUncounted: this.#isUncounted,
    };
  }

  /** Adds what the other servers have last answered. */
  reportAll(): Findings {
    return mergeFindings([this.report(), ...this.others.values()]);
  }

  #reportSource(name: SourceName, past: SourceFindings['past'] = []): SourceFindings {
    const { candidate, control } = this.#phase.totals[name];
    const totals = { candidate: candidate.toCounts(), control: control.toCounts() };
    return { evidence: this.#collectors[name].evidence, past, totals };
  }
}
