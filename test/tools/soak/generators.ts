/** The processes that make a soak's load, from the parent's side. */
import { CalledChild } from './call-port.ts';
import { Histogram } from './histogram.ts';
import type { LoadCalls, LoadReport } from './load.child.ts';
import type { RegistrationsCalls, RegistrationsReport } from './registrations.child.ts';
import { type Interval, type ProcessSample, sampleProcess } from './samples.ts';
import type { Plan } from './settings.ts';
import type { WatchersCalls, WatchersReport } from './watchers.child.ts';

const SETTLE_WITHIN_MS = 120_000;

type GeneratorsReport = Pick<Interval, 'latency' | 'counts'> & {
  readonly violations: readonly string[];
  /** One of the requests that failed, which a fault may explain. */
  readonly failure: string;
  /** One of the registrations that had to be put back, and why. */
  readonly repair: string;
};

export class Generators {
  readonly #load = new CalledChild<LoadCalls>('load', new URL('load.child.ts', import.meta.url));
  readonly #registrations = new CalledChild<RegistrationsCalls>(
    'registrations',
    new URL('registrations.child.ts', import.meta.url),
  );
  readonly #watchers: readonly CalledChild<WatchersCalls>[];
  readonly #plan: Plan;
  readonly #urls: readonly string[];

  constructor(plan: Plan, urls: readonly string[]) {
    this.#plan = plan;
    this.#urls = urls;
    this.#watchers = Array.from(
      { length: plan.watcherProcesses },
      (_, i) =>
        new CalledChild<WatchersCalls>(`watchers ${i + 1}`, new URL('watchers.child.ts', import.meta.url)),
    );
  }

  /** Resolves when all are registered. */
  register(): Promise<void> {
    return this.#registrations.call('start', { plan: this.#plan, urls: this.#urls });
  }

  /** Resolves when all watch. */
  async watch(): Promise<void> {
    const [plan, urls] = [this.#plan, this.#urls];
    await this.#load.call('start', { plan, urls });
    const share = Math.ceil(plan.settings.watchers / this.#watchers.length);
    await Promise.all(
      this.#watchers.map((child, i) => {
        const to = Math.min(plan.settings.watchers, (i + 1) * share);
        return child.call('start', { plan, urls, from: i * share, to });
      }),
    );
  }

  /** Load and churn from now on. */
  async run(): Promise<void> {
    const perSecond = this.#plan.churnPerSecond.watchers / this.#watchers.length;
    await this.#load.call('run', undefined);
    await this.#registrations.call('churn', undefined);
    await Promise.all(this.#watchers.map((child) => child.call('churn', perSecond)));
  }

  /** What happened since the last report. */
  async report(): Promise<GeneratorsReport> {
    const [load, registrations, ...watchers] = await Promise.all([
      this.#load.call('report', undefined),
      this.#registrations.call('report', undefined),
      ...this.#watchers.map((child) => child.call('report', undefined)),
    ] as const);
    return combined(load, registrations, watchers);
  }

  sample(): readonly ProcessSample[] {
    return [this.#load, this.#registrations, ...this.#watchers].map(({ pid }) => sampleProcess(pid));
  }

  /** Ends load and churn, and says what is missing when all had time to arrive. */
  async settle(): Promise<string[]> {
    await Promise.all([
      this.#registrations.call('stopChurn', undefined),
      ...this.#watchers.map((child) => child.call('stopChurn', undefined)),
    ]);
    await Promise.all(
      // Those that left come back, so that the last writes find all of them there.
      this.#watchers.map((child) => child.call('allLive', SETTLE_WITHIN_MS)),
    );
    const targets = await this.#load.call('finish', undefined);
    const wrong = await Promise.all([
      this.#registrations.call('settle', undefined),
      ...this.#watchers.map((child) => child.call('settle', { targets, withinMs: SETTLE_WITHIN_MS })),
    ]);
    return wrong.flat();
  }

  kill(): void {
    for (const child of [this.#load, this.#registrations, ...this.#watchers]) child.kill();
  }
}

function combined(
  load: LoadReport,
  registrations: RegistrationsReport,
  watchers: readonly WatchersReport[],
): GeneratorsReport {
  const sum = (read: (report: WatchersReport) => number): number =>
    watchers.reduce((total, report) => total + read(report), 0);
  const delivery = new Histogram();
  for (const report of watchers) delivery.add(Histogram.unpack(report.delivery));
  const unpacked = Object.entries(load.latency).map(([kind, packed]) => [kind, Histogram.unpack(packed)]);
  const count = load.violations + registrations.violations.length + sum((report) => report.violations);
  const texts = [...load.texts, ...registrations.violations, ...watchers.flatMap((report) => report.texts)];
  return {
    latency: {
      ...Object.fromEntries(unpacked),
      delivery,
      keepalive: Histogram.unpack(registrations.keepalive),
    },
    counts: {
      live: sum(({ live }) => live),
      registered: registrations.registered,
      events: sum(({ events }) => events),
      outOfSequence: sum(({ violations }) => violations),
      reconnects: sum(({ opened }) => opened),
      compacted: sum(({ compacted }) => compacted),
      lags: sum(({ lags }) => lags),
      came: registrations.came,
      went: registrations.went,
      repairs: registrations.repairs,
      keepalives: registrations.keepalives,
      skipped: load.skipped,
      failed: load.failed,
      retried: load.retried,
      compactions: load.compactions,
    },
    violations: count > texts.length ? [...texts, `and ${count - texts.length} more`] : texts,
    failure: load.failure,
    repair: registrations.repair,
  };
}
