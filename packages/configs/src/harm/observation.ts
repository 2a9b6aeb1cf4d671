/** Collects what the clients of this server report during one step of a trial in one service. */
import type { Clock } from '@muster/base';
import type { ReportRow } from '@muster/contract';
import { type Analysis, type Report, type Step, sum } from '@muster/registry/verdicts';
import { type CallsByService, OutgoingLog } from './outgoing-calls.ts';
import { type Past, type Period, summarizePast, toPeriod } from './past.ts';
import type { TrialFindings, TrialQuestion } from './question.ts';
import { ANY_CALLER, createAnalysis, putOnSide, type Side } from './sides.ts';

/** At most this many rows of the last moments before the change are kept. */
const LATEST_ROWS_MAX = 5000;
/** A trial is compared within at most this many versions of the code. */
const VERSIONS_MAX = 8;
/** A sample of this many instances shows which part of a version is on trial. */
const CALLED_MAX = 500;
/** The load is followed for this many seconds. A backlog that begins later is a small part of the step's calls. */
const LOAD_SECONDS = 30;

/** What is collected about one version of the code. */
type Peers = {
  readonly analysis: Analysis<Step>;
  /** The ids of the instances that callers have reported on. */
  readonly called: Set<string>;
  /** The calls to each side until the end of each second. */
  readonly load: Record<Side, number>[];
};

export class Observation {
  /** The wall time at which this server heard of the step. Calls that a caller has counted under an earlier frame precede it. */
  readonly sinceMs: number;
  /** The latest question, and the time at which it came. */
  question: TrialQuestion;
  askedAtMs = 0;
  /** The latest findings of the other servers, if this one has asked them. One that does not answer keeps its last. */
  readonly others = new Map<string, TrialFindings>();
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #beganAtMs: number;
  #onTrial: ReadonlySet<string | undefined> = new Set();
  readonly #peers = new Map<string, Peers>();
  readonly #own: Analysis<Step>;
  readonly #outgoing = new OutgoingLog();
  readonly #periods: readonly Period[];
  /** The calls that callers had just reported when the step began, and those that they had only counted. */
  readonly #latest: ReportRow[] = [];
  readonly #followsTrialValue: boolean;
  #past: Past | undefined;

  /** `followsTrialValue` says that some instances had a value until just now which has not been promoted. */
  constructor(
    question: TrialQuestion,
    clock: Pick<Clock, 'nowMs'>,
    start: {
      sinceMs: number;
      periods: readonly Period[];
      latest: readonly ReportRow[];
      followsTrialValue: boolean;
    },
  ) {
    this.question = question;
    this.sinceMs = start.sinceMs;
    this.#clock = clock;
    this.#beganAtMs = clock.nowMs();
    this.#own = createAnalysis(clock);
    this.#periods = start.periods;
    this.#followsTrialValue = start.followsTrialValue;
    for (const row of start.latest) this.#addLatest(row);
  }

  /** The periods before the change, newest first. */
  get periods(): Period[] {
    return this.#latest.length > 0 ? [toPeriod(this.#latest), ...this.#periods] : [...this.#periods];
  }

  /** An instance that is being replaced may be absent for a while, so the versions stay, and so does the kind of comparison with the past. */
  update(question: TrialQuestion): void {
    this.question = { ...question, isAlone: this.question.isAlone };
    this.askedAtMs = this.#clock.nowMs();
    this.#onTrial = new Set(question.instances);
    for (const { version, share } of question.versions)
      if (!this.#peers.has(version) && this.#peers.size < VERSIONS_MAX)
        this.#peers.set(version, {
          analysis: createAnalysis(this.#clock, share % 100),
          called: new Set(),
          load: Array.from({ length: LOAD_SECONDS }, () => ({ canary: 0, baseline: 0 })),
        });
  }

  /** Adds the rows of one report that concern the service. */
  addCalls({ caller, user }: Report, rows: readonly ReportRow[]): void {
    const present: ReportRow[] = [];
    for (const row of rows) {
      if (row.remote) continue;
      if (row.trial === undefined || row.trial >= this.sinceMs) present.push(row);
      else this.#addLatest(row);
    }

    const { isAlone } = this.question;
    for (const [version, { analysis, called, load }] of isAlone ? [] : this.#peers) {
      const alike = present.filter((row) => (row.version ?? '') === version);
      for (const { instance } of alike) if (instance && called.size < CALLED_MAX) called.add(instance);

      const compared = alike.flatMap((row) => this.#compareWithPeers(row));
      analysis.add(caller, compared, user);
      this.#addLoad(load, compared);
    }

    const own = present.filter((row) => (isAlone ? row.operation : this.#onTrial.has(row.instance)));
    // The past knows neither the callers nor the kinds of bodies.
    this.#own.add(
      ANY_CALLER,
      own.map((row) => ({ ...putOnSide(row, 'canary'), random: true, bodies: {} })),
    );
  }

  /** A caller that knows of the trial tells its operations apart by side. Of any other caller, only the rows of instances can be compared. */
  #compareWithPeers(row: ReportRow): ReportRow[] {
    const isMarked = row.trial !== undefined;
    if (row.operation !== undefined)
      return isMarked ? [putOnSide(row, row.onTrial ? 'canary' : 'baseline')] : [];
    if (row.instance === undefined) return [];

    const isOnTrial = this.#onTrial.has(row.instance) || row.onTrial;
    return [{ ...putOnSide(row, isOnTrial ? 'canary' : 'baseline'), random: !isMarked }];
  }

  #addLoad(load: Peers['load'], rows: readonly ReportRow[]): void {
    const second = Math.floor((this.#clock.nowMs() - this.#beganAtMs) / 1000);
    for (const side of ['canary', 'baseline'] as const) {
      const calls = sum(rows, (row) => (row.random && row.version === side ? row.calls : 0));
      for (const untilThen of load.slice(second)) untilThen[side] += calls;
    }
  }

  #addLatest(row: ReportRow): void {
    const mayHaveTrialValue = this.#followsTrialValue && row.trial !== 0;
    if (mayHaveTrialValue || this.#latest.length === LATEST_ROWS_MAX) return;

    this.#latest.push(row);
    this.#past = undefined;
  }

  /** Adds the calls that one of the service's instances has made. `recent` has its calls before these. */
  addOutgoing(id: string, reported: CallsByService, recent: CallsByService): void {
    if (this.#onTrial.has(id)) this.#outgoing.addTrial(id, reported, recent);
    else this.#outgoing.addPeer(reported);
  }

  report(): TrialFindings {
    this.#past ??= summarizePast(this.periods, this.question);
    const { own, peerCalls, wasAvoided } = this.#past;
    return {
      peers: [...this.#peers].map(([version, { analysis, called, load }]) => ({
        version,
        findings: analysis.report(),
        called: [...called].map((id) => [id, this.#onTrial.has(id)] as const),
        load,
      })),
      own: [...this.#own.report().samples, ...own],
      pastPeerCalls: peerCalls,
      isAlone: this.question.isAlone,
      wasAvoided,
      outgoing: this.#outgoing.list(),
      elapsedMs: this.#clock.nowMs() - this.#beganAtMs,
    };
  }
}
