import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';

/** What the supervisor promises. A run is checked against what its programs and its registry see, not against the supervisor's states. */
export const PROMISES = {
  exclusive:
    'Two programs that must not run side by side never do, and no two instances are listed under one id.',
  outlives: 'No program and no listing outlives a stop.',
  deadline: 'Every stop and every restart ends by its deadline.',
  capacity: 'A restart that fails leaves as many instances serving as it found.',
  grace: 'A program gets its signal, and its grace period, before it is killed.',
  drain: 'A server gets its signal only after its drain and its requests in flight.',
  overlap: 'Where two copies can run, an old instance is drained only after a new one has served.',
  success:
    'A restart succeeds only with a version that works, and says what it has cut. A sound version succeeds.',
  ready: 'A server is offered to callers as healthy only after it has loaded.',
  order: 'A service starts after its dependencies, and ends before they get their signal.',
  progress: 'An application of sound programs comes up.',
  available: 'A change never stops all instances of a service, on however many hosts they run.',
  contained: 'Values that have broken one instance by a stop or a reload break no other.',
  taken:
    'A reader says `taken` only when the instance that it names serves with the value, and its predecessor has ended.',
  refused: 'A value that fails its check reaches no program and no file of one.',
  promoted: 'Only a trial gets a value that is not promoted. No other start does, and no cache.',
  together: 'A program never has half of a change.',
  folders: 'No folder and no command outlives its instance or its supervisor.',
  fallback:
    'A program that has had good values serves, whatever was written since, and `musterd restart` replaces it.',
  once: 'A job, and a program that has never opened its port, is not started a second time, whatever changes.',
  patience: 'A good value does not fail because its program is a worker, a job or slow to start.',
  agreement: 'After a good change, all programs, answers and caches have it.',
} as const;
export type Invariant = keyof typeof PROMISES;
export type Violation = { readonly invariant: Invariant; readonly text: string };

export type Result = {
  /** The first promise that was broken. */
  readonly violation: Violation | undefined;
  /** What happened until then. */
  readonly timeline: readonly string[];
  /** How many programs were started. */
  readonly programs: number;
};

/** The time, the chance and the record of one run. */
export class World {
  readonly clock = new ManualClock();
  readonly prng: Prng;
  readonly timeline: string[] = [];
  violation: Violation | undefined;

  constructor(seed: number, name = 'supervisor') {
    this.prng = new Prng(`${name} ${seed}`);
  }

  get nowMs(): number {
    return this.clock.nowMs();
  }

  readonly log = (text: string): void => {
    if (!this.violation) this.timeline.push(`${(this.nowMs / 1000).toFixed(3).padStart(8)} ${text}`);
  };

  check(holds: boolean, invariant: Invariant, text: string): void {
    if (!holds) this.violation ??= { invariant, text };
  }

  /** Delivers a value late, so that it may no longer be true when the supervisor gets it. */
  answer<T>(value: T, delayMs = this.prng.int(1, 40)): Promise<T> {
    return new Promise((resolve) => this.clock.schedule(delayMs, () => resolve(value)));
  }

  async runUntil(isOver: () => boolean): Promise<void> {
    while (!this.violation) {
      // A tick comes only after all promises that can settle have done so.
      await new Promise((resolve) => process.nextTick(resolve));
      if (this.clock.runDeferred() > 0) continue;

      const delayMs = this.clock.untilNext();
      if (isOver() || delayMs === undefined) return;
      this.clock.advance(delayMs);
    }
  }
}
