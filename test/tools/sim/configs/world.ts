/** What all parts of one run share: virtual time, chance, the timeline and the first broken promise. */
import { type Clock, Prng } from '@muster/base';
import { Scheduler } from '../scheduler.ts';

export const PROMISES = {
  refusal: 'No reader takes a value that was refused before its trial began.',
  share: "No more than the step's share of a service has a value that is not promoted.",
  harm: 'A value that has done harm in its trial is not promoted.',
  blameless: 'A fault of the registry is never taken for a crash or a hang of a reader.',
  lease: 'A reader that has lost the registry for 8 s returns to the promoted value.',
  stopped: 'A change that has ended while the store was full is not promoted afterwards.',
  confirmed: 'Status 0 means that every reader has the change.',
  settled: 'After healing, every change ends, and the next one succeeds.',
  agreement: 'After healing, all readers have the promoted value.',
  copy: "After healing, a configuration's key holds its promoted value, whoever has written it.",
  numbers: 'No version number means two values.',
} as const;

export type Invariant = keyof typeof PROMISES;

/** What a value does to the readers that are prone to it. */
export type Poison = 'refused' | 'failing' | 'crashing' | 'hanging' | 'exiting' | 'erring';

const START_WALL_MS = 1_800_000_000_000;

export class World {
  readonly prng: Prng;
  readonly timeline: string[] = [];
  /** Each written value is a number of its own. Some of them are poisoned. */
  readonly poisons = new Map<number, Poison>();
  violation: { readonly invariant: Invariant; readonly text: string } | undefined;
  readonly #scheduler = new Scheduler();
  /** With a planted bug, only the promise that it should break counts. */
  readonly #only: Invariant | undefined;

  constructor(seed: number, only?: Invariant) {
    this.prng = new Prng(`configs ${seed}`);
    this.#only = only;
    this.#scheduler.countAsync(1);
  }

  get nowMs(): number {
    return this.#scheduler.now;
  }

  after(delayMs: number, run: () => void) {
    return this.#scheduler.at(delayMs, () => {
      this.#scheduler.stir();
      run();
    });
  }

  sleep(ms: number): Promise<void> {
    return this.#scheduler.passed(ms);
  }

  /** Returns the clock of a process, whose timers end with it. */
  createClock(skewMs: number, isAlive: () => boolean): Clock {
    const schedule = (delayMs: number, run: () => void) => this.after(delayMs, () => isAlive() && run());
    return {
      nowMs: () => this.nowMs,
      wallMs: () => START_WALL_MS + this.nowMs + skewMs,
      schedule,
      cancel: (timer) => this.#scheduler.cancel(timer),
      defer: (run) => void schedule(0, run),
    };
  }

  /** Returns one direction of a connection, which keeps the order of what is sent. */
  createPipe(): (deliver: () => void) => void {
    let lastMs = 0;
    return (deliver) => {
      lastMs = Math.max(lastMs, this.nowMs + this.drawLatencyMs());
      this.after(lastMs - this.nowMs, deliver);
    };
  }

  drawLatencyMs(): number {
    return this.prng.chance(0.02) ? this.prng.int(20, 150) : this.prng.int(1, 3);
  }

  note(text: string): void {
    this.timeline.push(`${(this.nowMs / 1000).toFixed(3).padStart(8)} ${text}`);
  }

  fail(invariant: Invariant, text: string): void {
    if (this.#only === undefined || this.#only === invariant) this.violation ??= { invariant, text };
  }

  /** Lets time pass until `story` ends, a promise is broken or `limitMs` is reached. */
  async play(story: Promise<void>, limitMs: number): Promise<void> {
    let isOver = false;
    const ended = story.finally(() => {
      isOver = true;
    });
    ended.catch(() => {});

    await this.#scheduler.run(limitMs, () => isOver || this.violation !== undefined);
    if (isOver) await ended;
    else if (!this.violation) this.fail('settled', 'the run did not end');
  }
}
