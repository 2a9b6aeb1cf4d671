import type { AnswerRow, AnswerSource, OwnTrial } from '@muster/contract';
import { DEADLINES } from '../core/deadlines.ts';
import type {
  AnswerReporter,
  ConfigValues,
  ProcessCounters,
  Scrape,
  ServedCalls,
  SocketUse,
  UsageObserver,
} from '../core/host.ts';
import type { MainLoop } from '../core/main-loop.ts';
import { Poller } from '../core/poll.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import { Business } from './business.ts';
import type { OwnRequests, TimeSpan } from './own-requests.ts';
import { Past } from './past.ts';
import { type Growth, Readings } from './readings.ts';
import { addServed, NOTHING_SERVED, toRows } from './served-calls.ts';

/** While the registry is away, this many rows wait for it. */
const ROWS_MAX = 2000;

/** A program is on `neither` side while it still has a value whose trial has ended badly, or has just been told to reload. */
export type TrialSide = 'trial' | 'control' | 'neither';

/** How an instance stood when a scrape began. */
type Moment = {
  readonly atMs: number;
  /** The texts of its values. */
  readonly values: string;
  readonly side: TrialSide;
  /** Whether its service had a trial. */
  readonly hasTrial: boolean;
};

/** Tells whether the supervisor looks for evidence about a service's answers. A program that registers itself counts them itself. */
export const needsSampler = ({ kind, scheme, trial }: ServiceSpec): boolean =>
  kind === 'server' && trial === 'calls' && /^(https?|h2c)$/.test(scheme);

/** Reports the answers of one serving program to the trials of its service, or finds out that it is busy and counts none. */
export class MetricsSampler implements AnswerSource {
  /** The replica's reader sets this. Without it, the registry's word counts, as for a program that reads its values with the SDK. */
  side: TrialSide | undefined;
  past = new Past();

  readonly #loop: MainLoop;
  readonly #spec: ServiceSpec;
  readonly #observer: UsageObserver;
  readonly #own: OwnRequests;
  readonly #startedAtMs: number;
  readonly #readings = new Readings<Moment>();
  readonly #scrapes: Poller<Scrape & { readonly moment: Moment }>;
  readonly #looks: Poller<{ readonly sockets: readonly SocketUse[]; readonly look: TimeSpan }>;
  #reports: AnswerReporter | undefined;
  #trial: OwnTrial | undefined;
  /** The change that has asked the replica's reader whether the answers are counted. */
  #askedBy: string | undefined;
  /** That change, or else the service's trial, which is told in a row. */
  #question: { readonly change: string; readonly atMs: number; readonly business: Business } | undefined;
  #scrape: (Scrape & { readonly moment: Moment }) | undefined;
  #values: { readonly list: ConfigValues; readonly texts: string; readonly settledAtMs: number } | undefined;
  /** The answers on trial, which wait for the registry to name the trial. */
  #unnamed: ServedCalls = NOTHING_SERVED;
  #hasAnsweredOnTrial = false;
  #rows: readonly AnswerRow[] = [];
  /** The `since` of the last trial that was told that the answers are not counted. */
  #toldSince: number | undefined;

  constructor(loop: MainLoop, spec: ServiceSpec, observer: UsageObserver, own: OwnRequests) {
    this.#loop = loop;
    this.#spec = spec;
    this.#observer = observer;
    this.#own = own;
    this.#startedAtMs = loop.nowMs;
    this.#scrapes = new Poller(loop, () => this.#startScrape());
    this.#looks = new Poller(loop, () => this.#startLook());
  }

  /** Whether the program is busy, and a scrape since then has found no counter that shows it. */
  get isUncounted(): boolean {
    const business = this.#question?.business;
    if (business?.busyAtMs === undefined || this.#isScrapeOwed || this.#isCounting) return false;
    // Health checks make no counter grow either, but they are answered.
    return this.#scrape?.counters === undefined || business.hasHang;
  }

  /** Whether an offer should wait, because `isUncounted` may soon turn true, or because the past lacks its latest answers. */
  get isInDoubt(): boolean {
    const question = this.#askedBy === undefined ? undefined : this.#question;
    if (!question || !this.#reports || !this.#isOfferFresh) return false;
    if (this.#scrape?.counters) return this.#scrape.moment.atMs < question.atMs - DEADLINES.evidence.quietMs;
    return question.business.busyAtMs === undefined ? question.business.isInDoubt : this.#isScrapeOwed;
  }

  /** Begins to watch. An instance whose answers cannot be reported, as in a lane, is left alone. */
  open(reports: AnswerReporter | undefined): void {
    this.#reports = reports;
  }

  /** Names the change that wants to know `isUncounted`, if any does. */
  ask(change: string | undefined): void {
    this.#askedBy = change;
    this.#updateQuestion();
  }

  setTrial(trial: OwnTrial | undefined): void {
    this.#trial = trial;
    this.#updateQuestion();
    this.#loop.wake();
  }

  take(): readonly AnswerRow[] {
    const rows = this.#rows;
    this.#rows = [];
    return rows;
  }

  /** Runs whenever the main loop does, for as long as the program serves. */
  watch(values: ConfigValues): void {
    if (!this.#reports) return;
    this.#noteValues(values);

    const isEager = this.#trial !== undefined || this.side === 'trial' || this.#isOfferFresh;
    this.#followCounters(isEager);
    if (isEager) this.#followSockets();
    if (this.#askedBy === undefined && this.isUncounted) this.#reportUncounted();
  }

  #updateQuestion(): void {
    const change = this.#askedBy ?? (this.#trial && `trial ${this.#trial.since}`);
    if (change === this.#question?.change) return;

    const atMs = this.#loop.nowMs;
    const business = new Business(this.#own, this.#startedAtMs, atMs);
    this.#question = change === undefined ? undefined : { change, atMs, business };
    this.#loop.wake();
  }

  /** A program that reads its values with the SDK answers for itself, and knows nothing of this. */
  #reportUncounted(): void {
    const trial = this.#trial?.since;
    if (trial === undefined || trial === this.#toldSince) return;
    this.#toldSince = trial;
    this.#send([{ trial, operation: 'other', overlaps: true, uncounted: true, calls: 0, errors: 0 }]);
  }

  /** A counter shows no call that hangs. So one that has grown before the trial, and stands still on trial, may only seem idle. */
  get #isCounting(): boolean {
    const standsStill = this.side === 'trial' && !this.past.isEmpty && !this.#hasAnsweredOnTrial;
    return this.#scrape?.counters !== undefined && !standsStill;
  }

  get #isOfferFresh(): boolean {
    const question = this.#question;
    return question !== undefined && !this.#loop.hasReached(question.atMs + DEADLINES.evidence.offerMs);
  }

  /** A counter may appear only with the first request, so a program is scraped once more when it has been found busy. */
  get #isScrapeOwed(): boolean {
    const scrapedAtMs = this.#scrape?.moment.atMs ?? Number.NEGATIVE_INFINITY;
    return scrapedAtMs < (this.#question?.business.busyAtMs ?? Number.NEGATIVE_INFINITY);
  }

  #noteValues(list: ConfigValues): void {
    if (list === this.#values?.list) return;
    const texts = JSON.stringify(list.map(({ text }) => text));
    const isReload = this.#values !== undefined && texts !== this.#values.texts;
    const settledAtMs = isReload
      ? this.#loop.nowMs + DEADLINES.restart.minReadyMs
      : this.#values?.settledAtMs;
    this.#values = { list, texts, settledAtMs: settledAtMs ?? Number.NEGATIVE_INFINITY };
  }

  #followCounters(isEager: boolean): void {
    const isConcerned = isEager || this.#spec.configs.length > 0 || this.#scrape !== undefined;
    if (!isConcerned || (this.#scrape?.lacksMetrics && !this.#isScrapeOwed)) return;

    const { trialScrapeMs, pastScrapeMs } = DEADLINES.evidence;
    const scrape = this.#scrapes.takeNew(isEager ? trialScrapeMs : pastScrapeMs);
    if (!scrape) return;

    this.#scrape = scrape;
    if (scrape.counters) this.#record(scrape.counters, scrape.moment);
    this.#loop.wake();
  }

  #followSockets(): void {
    const business = this.#question?.business;
    if (!business || this.isUncounted || this.#isCounting) return;

    const { offerLookMs, trialLookMs } = DEADLINES.evidence;
    const seen = this.#looks.takeNew(this.isInDoubt ? offerLookMs : trialLookMs);
    if (!seen) return;

    // A look that was begun for an earlier change is outdated.
    if (seen.look.fromMs >= (this.#question?.atMs ?? 0)) business.note(seen.sockets, seen.look);
    this.#loop.wake();
  }

  async #startLook(): Promise<{ readonly sockets: readonly SocketUse[]; readonly look: TimeSpan }> {
    const fromMs = this.#loop.nowMs;
    const sockets = await this.#observer.listSockets();
    return { sockets, look: { fromMs, toMs: this.#loop.nowMs } };
  }

  async #startScrape(): Promise<Scrape & { readonly moment: Moment }> {
    const moment = this.#describeMoment();
    // The search for the path takes several connections.
    const connections = this.#scrape?.lacksMetrics === false ? 1 : undefined;
    return { ...(await this.#own.track('scrape', this.#observer.scrape(), connections)), moment };
  }

  #describeMoment(): Moment {
    const atMs = this.#loop.nowMs;
    const { texts = '', settledAtMs = 0 } = this.#values ?? {};
    const side = this.side ?? (this.#trial?.isOnTrial ? 'trial' : 'control');
    const hasTrial = this.#trial !== undefined;
    return { atMs, values: texts, side: atMs < settledAtMs ? 'neither' : side, hasTrial };
  }

  #record(counters: ProcessCounters, moment: Moment): void {
    const { health, fields } = this.#spec;
    const sendsRequests = health.test !== undefined || fields.check?.http !== undefined;
    const countChecks = (from: Moment): number => (sendsRequests ? this.#countOwn('check', from) : 0);
    const growth = this.#readings.add({ counters, moment }, countChecks);

    const use = this.#chooseUse(growth, moment);
    if (use === 'past') this.past.add({ ...moment, served: growth.served });
    if (use === 'trial') this.#unnamed = addServed(this.#unnamed, growth.served);
    if (moment.side !== 'trial') this.#unnamed = NOTHING_SERVED;
    this.#hasAnsweredOnTrial =
      moment.side === 'trial' && (this.#hasAnsweredOnTrial || this.#unnamed.size > 0);
    this.#report(use === 'control' ? growth.served : NOTHING_SERVED);
  }

  #chooseUse({ from }: Growth<Moment>, to: Moment): 'past' | 'trial' | 'control' | undefined {
    if (!from) return this.side === 'trial' || to.side === 'neither' ? undefined : 'past';
    if (from.values !== to.values || from.side === 'neither') return undefined;
    if (from.side === 'control' && !(from.hasTrial && to.hasTrial)) return 'past';

    // The other side gets no such question, and its 404 would look like harm.
    const isDisturbed = this.#countOwn('question', from) > 0;
    return from.side === to.side && !isDisturbed ? from.side : undefined;
  }

  #countOwn(kind: 'check' | 'question', from: Moment): number {
    return this.#own.count(kind, { fromMs: from.atMs, toMs: this.#loop.nowMs });
  }

  #report(control: ServedCalls): void {
    if (!this.#trial) return;
    const { since } = this.#trial;
    const rows = [
      ...toRows(this.past.take(since), 0, false),
      ...toRows(control, since, false),
      ...toRows(this.#unnamed, since, true),
    ];
    this.#unnamed = NOTHING_SERVED;
    if (rows.length > 0) this.#send(rows);
  }

  #send(rows: readonly AnswerRow[]): void {
    this.#rows = [...this.#rows, ...rows].slice(-ROWS_MAX);
    this.#reports?.flush();
  }
}
