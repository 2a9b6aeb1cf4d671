/** Child process with a share of a soak's watchers. */
import { Prng } from '@muster/base';
import { serveCalls } from './call-port.ts';
import type { PackedHistogram } from './histogram.ts';
import { GROUPS_PREFIX, groupPrefix, habitOf, LOUD_PREFIX, type Plan, speaksV1 } from './settings.ts';
import { SoakWatch, WatchStats } from './soak-watch.ts';

/** Watchers that connect at the same time. */
const AT_ONCE = 50;
const LOOK_AGAIN_MS = 50;

type WatchersStart = {
  readonly plan: Plan;
  readonly urls: readonly string[];
  /** Its watchers: from this number to before that. */
  readonly from: number;
  readonly to: number;
};
export type WatchersReport = {
  readonly live: number;
  readonly events: number;
  readonly opened: number;
  readonly compacted: number;
  readonly lags: number;
  readonly violations: number;
  readonly texts: readonly string[];
  readonly delivery: PackedHistogram;
};

let stats = new WatchStats();
let watches: SoakWatch[] = [];
let churn: NodeJS.Timeout | undefined;
let prng = new Prng('');
let plan: Plan;

const calls = {
  /** Resolves when all of them watch. */
  async start(start: WatchersStart): Promise<void> {
    plan = start.plan;
    prng = new Prng(`${plan.settings.seed}/watchers/${start.from}`);
    const numbers = Array.from({ length: start.to - start.from }, (_, i) => start.from + i);
    watches = numbers.map((number) => makeWatch(number, start));
    for (let at = 0; at < watches.length; at += AT_ONCE) {
      await Promise.all(watches.slice(at, at + AT_ONCE).map((watch) => watch.start()));
    }
  },
  /** A share of them leaves and comes back from now on. */
  churn(perSecond: number): void {
    churn = setInterval(() => {
      const watch = prng.pick(watches);
      if (watch.live && watch.habit !== 'mute') watch.leave(prng.int(...plan.awayMs));
    }, 1000 / perSecond);
  },
  /** What happened since the last report. */
  report(): WatchersReport {
    const { delivery, ...counts } = stats;
    stats = new WatchStats();
    const live = watches.reduce((count, watch) => count + (watch.live ? 1 : 0), 0);
    return { live, ...counts, delivery: delivery.pack() };
  },
  stopChurn(): void {
    clearInterval(churn);
  },
  /** Waits until all that read are there. */
  async allLive(withinMs: number): Promise<void> {
    const reading = watches.filter(({ habit }) => habit !== 'mute');
    await until(() => reading.every(({ live }) => live), withinMs);
  },
  /** Waits until all that keep up have seen these chains to their end; the names of those that have not. */
  async settle({ targets, withinMs }: { targets: [string, number][]; withinMs: number }): Promise<string[]> {
    const ends = new Map(targets);
    const upToDate = watches.filter(({ habit }) => habit === 'fast' || habit === 'wide');
    const behind = (): string[] =>
      upToDate.flatMap((watch) => {
        const missing = watch.missing(ends);
        return missing === undefined ? [] : [`${watch.name} ${missing}`];
      });
    await until(() => behind().length === 0, withinMs);
    return behind();
  },
};
export type WatchersCalls = typeof calls;

/** What is looked at changes with events of ten thousand sockets: looking is cheaper than being told. */
async function until(done: () => boolean, withinMs: number): Promise<void> {
  for (const deadline = performance.now() + withinMs; performance.now() < deadline && !done(); ) {
    await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS));
  }
}

function makeWatch(
  number: number,
  { plan: { groups, retentionMs, pauseMs }, urls }: WatchersStart,
): SoakWatch {
  const habit = habitOf(number);
  const v1 = speaksV1(number);
  const group = groupPrefix(number % groups);
  const prefixes = { fast: group, wide: GROUPS_PREFIX, slow: LOUD_PREFIX, mute: LOUD_PREFIX };
  return new SoakWatch({
    name: `watcher ${number} (${v1 ? '/v1' : '/v3'}, ${habit})`,
    habit,
    v1,
    prefix: prefixes[habit],
    urls,
    retentionMs,
    pauseMs,
    reconnectMs: plan.awayMs,
    prng,
    stats: () => stats,
  });
}

serveCalls(calls);
