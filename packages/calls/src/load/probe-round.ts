import type { Timer } from '@muster/base';
import type { CallClock } from '../attempt/connect-timer.ts';
import type { TargetChoice } from '../pick/balancer.ts';
import { isSooner } from '../pick/least-loaded.ts';
import type { Target } from '../pick/target.ts';
import type { LoadReport } from './exchange.ts';

export type Hear = (report: LoadReport | undefined) => void;
type Question = { readonly target: Target; ask(hear: Hear): void };

/** The latencies that a caller has measured are older than the reports, so they count only if they differ by more than this factor. */
const LATENCY_TOLERANCE = 6;
/** After this time without an answer, one more instance is probed. It is kept between an eighth and a quarter of the call's wait. */
const HEDGE_MS = 5;
/** If the usual load is below this, requests queue in the instances' kernels, and a busy instance shows its load by answering late. */
const BLOCKING_LOAD = 0.25;

/**
 * One call's search for an instance that is no more loaded than usual. It probes one instance after another, which takes half as many
 * probes as asking all instances. If the usual load is below `BLOCKING_LOAD`, the first answer is the best, so it begins with two.
 */
export class ProbeRound {
  readonly #clock: CallClock;
  readonly #questions: readonly Question[];
  /** A load of at most this ends the search. */
  readonly #goodLoad: number;
  readonly #atOnce: number;
  readonly #done: (choice: TargetChoice | undefined) => void;
  readonly #reports = new Map<Target, number>();
  #asked = 0;
  #askedAtMs = 0;
  #answered = 0;
  #timer: Timer | undefined;

  /** The first question is for the instance that gets the call unless another instance is better. `done` is called once. */
  constructor(
    clock: CallClock,
    questions: readonly Question[],
    { usualLoad, budgetLeft }: { readonly usualLoad: number; readonly budgetLeft: number },
    done: (choice: TargetChoice | undefined) => void,
  ) {
    this.#clock = clock;
    this.#questions = questions;
    // As its budget runs out, a caller goes on only from a load that is a standard deviation above the usual, where a probe saves most.
    this.#goodLoad = usualLoad + (1 - budgetLeft) * Math.sqrt(usualLoad);
    this.#atOnce = usualLoad < BLOCKING_LOAD && budgetLeft > 0.5 ? 2 : 1;
    this.#done = done;
  }

  /** Starts the round, which ends within `waitMs`. */
  start(waitMs: number): void {
    const hedgeMs = Math.min(Math.max(HEDGE_MS, waitMs / 8), waitMs / 4);
    const endMs = this.#clock.nowMs() + waitMs;
    const hedge = () => {
      const nowMs = this.#clock.nowMs();
      const dueInMs = this.#askedAtMs + hedgeMs - nowMs;
      const isDue = dueInMs < 1;
      // Once any instance has answered, the silent instances are not worth a longer wait.
      if (nowMs >= endMs || (isDue && this.#asked === this.#questions.length && this.#reports.size > 0))
        return this.#decide();
      this.#timer = this.#clock.schedule(Math.min(isDue ? hedgeMs : dueInMs, endMs - nowMs), hedge);
      if (isDue) this.#ask(this.#asked + 1);
    };
    this.#timer = this.#clock.schedule(hedgeMs, hedge);
    this.#ask(this.#atOnce);
  }

  #ask(upTo: number): void {
    while (this.#timer && this.#asked < Math.min(upTo, this.#questions.length)) {
      const { target, ask } = this.#questions[this.#asked++] as Question;
      this.#askedAtMs = this.#clock.nowMs();
      // This caller's own requests may already show that the answer will not end the search.
      if (target.load.countQueued() > this.#goodLoad) upTo++;
      ask((report) => this.#hear(target, report));
    }
  }

  #hear(target: Target, report: LoadReport | undefined): void {
    if (!this.#timer) return;
    const { length, 0: first } = this.#questions;
    if (report) this.#reports.set(target, report.requests);
    else if (target === first?.target)
      return this.#end({ target, why: () => 'drawn by weight, and it reports no load' });
    const isGood = report && this.#getLoad(target) <= this.#goodLoad;
    if (++this.#answered === length || isGood) this.#decide();
    else if (this.#answered === this.#asked) this.#ask(this.#asked + 1);
  }

  /** Returns the reported load, but at least this caller's own requests. Otherwise calls that share a probe would all pick the same instance. */
  #getLoad(target: Target): number {
    return Math.max(this.#reports.get(target) ?? 0, target.load.countQueued());
  }

  #decide(): void {
    const nowMs = this.#clock.nowMs();
    const asked = this.#questions.slice(0, this.#asked).map(({ target }) => target);
    let best: Target | undefined;
    for (const candidate of asked.filter((target) => this.#reports.has(target)))
      if (
        !best ||
        isSooner(candidate, this.#getLoad(candidate), best, this.#getLoad(best), LATENCY_TOLERANCE, nowMs)
      )
        best = candidate;
    const describe = (candidate: Target) => {
      const requests = this.#reports.get(candidate);
      return `${candidate.instance.id} ${requests === undefined ? 'had not answered' : `reported ${requests} in flight`}`;
    };
    this.#end(
      best && {
        target: best,
        why: () => `the least loaded of those probed: ${asked.map(describe).join(', ')}`,
      },
    );
  }

  #end(choice: TargetChoice | undefined): void {
    if (this.#timer) this.#clock.cancel(this.#timer);
    this.#timer = undefined;
    this.#done(choice);
  }
}
