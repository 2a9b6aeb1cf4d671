/** Keeps what callers report of the draining instances that they still call. */
import { type Clock, setRecent } from '@muster/base';
import type { StillCalled } from '@muster/contract';

/** A client's reports, and each list, name at most this many instances. */
const INSTANCES_MAX = 100;
/** A caller repeats the news in each report. It lapses after two intervals and this margin. */
const MARGIN_MS = 500;

type News = StillCalled & { readonly ns: string; readonly service: string; readonly untilMs: number };

/** The news of one client. */
export class StillCalledReports {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #news = new Map<string, News>();

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  add(about: Omit<News, 'callers' | 'untilMs'>, intervalMs: number): void {
    const untilMs = this.#clock.nowMs() + 2 * intervalMs + MARGIN_MS;
    const key = `${about.ns}/${about.service}/${about.instance}`;
    setRecent(this.#news, key, { ...about, callers: 1, untilMs }, INSTANCES_MAX);
  }

  list(ns: string, service: string): StillCalled[] {
    const nowMs = this.#clock.nowMs();
    return [...this.#news.values()].filter(
      (news) => news.ns === ns && news.service === service && news.untilMs > nowMs,
    );
  }
}

/** Adds up the callers of each instance that have the same reason. */
export function mergeStillCalled(all: Iterable<StillCalled>): StillCalled[] {
  const merged = new Map<string, StillCalled>();
  for (const { instance, reason, callers } of all) {
    const key = `${instance} ${reason}`;
    const known = merged.get(key);
    if (known || merged.size < INSTANCES_MAX)
      merged.set(key, { instance, reason, callers: callers + (known?.callers ?? 0) });
  }
  return [...merged.values()];
}
