import type { Clock, Steps } from '@muster/base';
import type { ClientId } from './client-id.ts';
import { FairQueue } from './fair-queue.ts';
import { Limiter } from './limiter.ts';
import { LIMITS } from './limits.ts';

/** The client that a task works for. */
type Client = { readonly aborted: boolean; hold?(bytes: number): void };

/** Charges `client` for the bytes that the steps yield, and throws `gone()` instead of going on once it is over. */
export function* whileWanted<T>(steps: Steps<T>, client: Client | undefined, gone: () => Error): Steps<T> {
  let heldBytes = 0;
  try {
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      if (step.value !== undefined) client?.hold?.((heldBytes += step.value));
      yield;
      if (client?.aborted) throw gone();
    }
  } finally {
    steps.return(undefined as never);
  }
}

/** The length of a slice. Each event-loop turn has one slice for new tasks and one for unfinished tasks. */
const SLICE_MS = 3;
/** Once the first slices of one turn have taken as long as this many slices, the rest are cut to one step. */
const FIRST_SLICES_MAX = 8;
/** A task counts as long once it has used this many slices. */
const MEDIUM_SLICES = 4;
/** The most long tasks that advance at a time, since each holds its partial result in memory. */
const LONG_MAX = 16;
/** Long tasks get one in this many slices while shorter ones are waiting. */
const LONG_EVERY = 4;

type Work = {
  readonly steps: Steps<unknown>;
  readonly owner: ClientId | undefined;
  slices: number;
  /** It has had its early step, and goes on although its owner is over. */
  outlives?: true;
  readonly resolve: (value: never) => void;
  readonly reject: (error: unknown) => void;
};

type Waiter = { readonly owner: ClientId | undefined; readonly begin: () => void };

const ofClocks = new WeakMap<Clock, Scheduler>();

/** Returns the scheduler shared by all users of this clock, since they run on the same thread. */
export function schedulerOf(clock: Clock): Scheduler {
  const known = ofClocks.get(clock);
  if (known !== undefined) return known;
  const slices = new Scheduler(clock);
  ofClocks.set(clock, slices);
  return slices;
}

/**
 * Keeps large requests from blocking the thread. A task starts at once if the current turn of the event loop has time.
 * If it is not done after one slice, it continues in later turns. All unfinished tasks together get one slice per turn,
 * so that I/O, timers and short tasks run in between.
 *
 * What a task holds is no longer charged once its owner is over, but is freed only when the task runs again. Such tasks
 * therefore leave the queues and get a slice of their own.
 */
export class Scheduler {
  readonly #clock: Clock;
  readonly #sliceMs: number;
  /** When this turn's slice began; `undefined` until work is done in it. */
  #sinceMs: number | undefined;
  /** How long the first slices of this turn have taken. */
  #firstMs = 0;
  #scheduled = false;
  readonly #waiting = new FairQueue<Waiter>();
  readonly #abandoned = new FairQueue<() => void>();
  /** Unfinished tasks that are not long yet. They get slices round-robin, as the long ones do. */
  readonly #medium = new FairQueue<Work>();
  readonly #long: Work[] = [];
  readonly #longWaiting = new FairQueue<Work>();
  readonly #longTasks: Limiter;
  #turns = 0;

  /** With 0 ms every step is a slice of its own, and every turn begins one piece of work. */
  constructor(clock: Clock, sliceMs: number = SLICE_MS) {
    this.#clock = clock;
    this.#sliceMs = sliceMs;
    this.#longTasks = new Limiter(LIMITS.longTasks, clock);
  }

  /** The number of tasks that are waiting to start or are unfinished. */
  get size(): number {
    return this.#waiting.size + this.#unfinished + this.#abandoned.size;
  }

  get #unfinished(): number {
    return this.#medium.size + this.#long.length + this.#longWaiting.size;
  }

  /** True if a new task should await `turn`, because others are waiting or this turn's slice is used up. */
  get spent(): boolean {
    if (this.#waiting.size > 0) return true;
    const nowMs = this.#clock.nowMs();
    if (this.#sinceMs !== undefined) return nowMs - this.#sinceMs >= this.#sliceMs;
    this.#sinceMs = nowMs;
    this.#schedule();
    return false;
  }

  /** Resolves when the owner's task may start. The caller must start it in the same microtask. */
  turn(owner?: ClientId): Promise<void> {
    return new Promise((begin) => {
      this.#waiting.push(owner, { owner, begin });
      this.#schedule();
    });
  }

  /**
   * Runs the first slice of `steps` now and the rest in later turns. Returns a promise only if one slice is not enough.
   * In that case it throws `refusal()`, if given, when too many tasks are unfinished already.
   */
  run<T>(steps: Steps<T>, owner?: ClientId, refusal?: () => Error): T | Promise<T> {
    const first = refusal === undefined ? this.#firstSlice(steps) : this.#slice(steps);
    if (first !== undefined) return first.value;
    if (refusal !== undefined && !this.#longTasks.admits(owner?.address)) {
      steps.return(undefined as never);
      throw refusal();
    }
    this.#longTasks.take(owner?.address);
    return new Promise<T>((resolve, reject) => {
      this.#medium.push(owner, { steps, owner, slices: 1, resolve, reject });
      this.#schedule();
    });
  }

  /**
   * Hundreds of calls can resume in one turn, for example behind one read index, and each starts a task. A task that can
   * be refused does not come here, because a short one would then be refused for the others' work.
   */
  #firstSlice<T>(steps: Steps<T>): { readonly value: T } | undefined {
    const beganMs = this.#clock.nowMs();
    const first = this.#slice(steps, this.#firstMs < FIRST_SLICES_MAX * this.#sliceMs ? this.#sliceMs : 0);
    this.#firstMs += this.#clock.nowMs() - beganMs;
    if (this.#firstMs > 0) this.#schedule();
    return first;
  }

  /** Runs one slice. Returns the result if the task finished. */
  #slice<T>(steps: Steps<T>, ms = this.#sliceMs): { readonly value: T } | undefined {
    const endMs = this.#clock.nowMs() + ms;
    for (;;) {
      const step = steps.next();
      if (step.done) return step;
      if (this.#clock.nowMs() >= endMs) return undefined;
    }
  }

  #schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.defer(() => {
      this.#scheduled = false;
      this.#firstMs = 0;
      this.#sinceMs = this.size > 0 ? this.#clock.nowMs() : undefined;
      if (this.size === 0) return;
      this.#sweep();
      if (this.#abandoned.size === 0) return this.#short();
      this.#forOneSlice(
        () => this.#abandoned.shift(),
        () => {
          this.#sinceMs = this.#clock.nowMs();
          this.#short();
        },
      );
    });
  }

  #sweep(): void {
    for (const { begin } of this.#waiting.sweep(({ owner }) => owner?.aborted === true))
      this.#abandoned.push(undefined, begin);
    for (const queue of [this.#medium, this.#longWaiting]) {
      for (const work of queue.sweep(({ owner, outlives }) => !outlives && owner?.aborted === true)) {
        this.#abandoned.push(undefined, () => {
          if (this.#isDone(work, 0)) return;
          work.outlives = true;
          queue.push(work.owner, work);
        });
      }
    }
  }

  #short(): void {
    this.#forOneSlice(
      () => this.#waiting.shift()?.begin,
      () => this.#goOn(),
    );
  }

  /** Starts tasks one after another while the slice lasts. */
  #forOneSlice(next: () => (() => void) | undefined, then: () => void): void {
    const begin = next();
    if (begin === undefined) return then();
    begin();
    // The work is done in the microtask that `begin` has queued, before this one.
    Promise.resolve().then(() => {
      const isOver = this.#clock.nowMs() - (this.#sinceMs ?? 0) >= this.#sliceMs;
      if (isOver) then();
      else this.#forOneSlice(next, then);
    });
  }

  /** Gives one slice to an unfinished task, preferring those that have had few. */
  #goOn(): void {
    const isForLong = this.#medium.size === 0 || ++this.#turns % LONG_EVERY === 0;
    const work = (isForLong ? this.#long.shift() : undefined) ?? this.#medium.shift();
    if (work !== undefined && !this.#isDone(work)) {
      if (++work.slices < MEDIUM_SLICES) this.#medium.push(work.owner, work);
      else if (work.slices > MEDIUM_SLICES) this.#long.push(work);
      else this.#longWaiting.push(work.owner, work);
    }
    if (this.#long.length < LONG_MAX) {
      const next = this.#longWaiting.shift();
      if (next !== undefined) this.#long.push(next);
    }
    this.#schedule();
  }

  #isDone(work: Work, ms?: number): boolean {
    try {
      const last = this.#slice(work.steps, ms);
      if (last === undefined) return false;
      work.resolve(last.value as never);
    } catch (error) {
      work.reject(error);
    }
    this.#longTasks.release(work.owner?.address);
    return true;
  }
}
