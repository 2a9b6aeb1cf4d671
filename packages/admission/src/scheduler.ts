import type { Clock, Steps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { ClientId } from './client-id.ts';
import { FairQueue } from './fair-queue.ts';
import { Limiter } from './limiter.ts';
import { LIMITS, PRIORITY_CLASSES } from './limits.ts';
import { RunQueue } from './run-queue.ts';

/** The client that a task works for. */
type Client = { readonly aborted: boolean; hold?(bytes: number): void };

/**
 * Charges `client` for `heldBytes` and for the bytes that the steps yield. Once it is aborted, this throws `CANCELED` or
 * `gone()` instead of going on.
 */
export function* whileWanted<T>(
  steps: Steps<T>,
  client: Client | undefined,
  heldBytes = 0,
  gone?: () => Error,
): Steps<T> {
  try {
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      heldBytes += step.value ?? 0;
      if (step.value !== undefined || heldBytes > 0) client?.hold?.(heldBytes);
      yield;
      if (client?.aborted) throw gone?.() ?? new KvError('CANCELED');
    }
  } finally {
    steps.return(undefined as never);
  }
}

/** The time slice of a task that runs in steps. */
const SLICE_MS = 3;
/** Once the first slices of one iteration have taken as long as this many slices, the rest are cut to one step. */
const FIRST_SLICES_MAX = 8;
/** A task counts as long once it has used this many slices. */
const MEDIUM_SLICES = 4;
/** Long tasks get one in this many slices while shorter ones are waiting. */
const LONG_EVERY = 4;

type Work = {
  readonly steps: Steps<unknown>;
  readonly client: ClientId | undefined;
  slices: number;
  /** It has had its early step, and goes on although its client is aborted. */
  outlives?: true;
  readonly resolve: (value: never) => void;
  readonly reject: (error: unknown) => void;
};

export type SchedulingPriority = keyof typeof PRIORITY_CLASSES;

const ofClocks = new WeakMap<Clock, Scheduler>();

/** Returns the scheduler shared by all users of this clock, since they run on the same thread. */
export function getScheduler(clock: Clock): Scheduler {
  const scheduler = ofClocks.get(clock) ?? new Scheduler(clock);
  ofClocks.set(clock, scheduler);
  return scheduler;
}

/**
 * Shares one thread among its clients. Short tasks go through the queue of their priority class. A task that runs in
 * steps gets its first slice at once, and all unfinished ones together then get one slice in each iteration of the event
 * loop, from a multilevel feedback queue.
 */
export class Scheduler {
  readonly queues: Readonly<Record<SchedulingPriority, RunQueue>>;
  readonly #clock: Clock;
  readonly #sliceMs: number;
  /** How long the first slices of this iteration have taken. */
  #firstMs = 0;
  #scheduled = false;
  /** Unfinished tasks that are not long yet. They get slices round-robin, as the long ones do. */
  readonly #medium = new FairQueue<Work>();
  readonly #long: Work[] = [];
  readonly #longWaiting = new FairQueue<Work>();
  readonly #longTasks: Limiter;
  #rounds = 0;

  /** `sliceMs` replaces the length of all slices. With 0, each step and each task needs an iteration of its own. */
  constructor(clock: Clock, sliceMs?: number) {
    this.#clock = clock;
    this.#sliceMs = sliceMs ?? SLICE_MS;
    this.#longTasks = new Limiter(LIMITS.longTasks, clock);
    const createQueue = (name: SchedulingPriority, aborted?: RunQueue) =>
      new RunQueue(clock, { ...PRIORITY_CLASSES[name], ...(sliceMs !== undefined && { sliceMs }) }, aborted);
    const aborted = createQueue('aborted');
    const names = Object.keys(PRIORITY_CLASSES) as SchedulingPriority[];
    const queues = names.map((name) => [name, name === 'aborted' ? aborted : createQueue(name, aborted)]);
    this.queues = Object.fromEntries(queues);
  }

  /** The number of requests that wait to resume or are unfinished. */
  get size(): number {
    return this.queues.resume.size + this.queues.aborted.size + this.#unfinished;
  }

  get #unfinished(): number {
    return this.#medium.size + this.#long.length + this.#longWaiting.size;
  }

  /** True if a request should await `yield` before it goes on, because others wait or their slice is used up. */
  get shouldYield(): boolean {
    return !this.queues.resume.hasTime();
  }

  /** Resolves when the client's request may go on. Only the work of the next microtask counts against the slice. */
  yield(client?: ClientId, priority: 'resume' | 'renewal' = 'resume'): Promise<void> {
    return new Promise((resume) => void this.queues[priority].enqueue(client, resume));
  }

  /**
   * Runs the first slice of `steps` now and the rest in later iterations. Returns a promise only if one slice is not enough.
   * In that case it throws `refusal()`, if given, when too many tasks are unfinished already.
   */
  run<T>(steps: Steps<T>, client?: ClientId, refusal?: () => Error): T | Promise<T> {
    const first = refusal === undefined ? this.#firstSlice(steps) : this.#slice(steps);
    if (first !== undefined) return first.value;
    if (refusal !== undefined && !this.#longTasks.admits(client?.address)) {
      steps.return(undefined as never);
      throw refusal();
    }
    this.#longTasks.take(client?.address);
    return new Promise<T>((resolve, reject) => {
      this.#medium.push(client, { steps, client, slices: 1, resolve, reject });
      this.#schedule();
    });
  }

  /**
   * Hundreds of calls can resume in one iteration, for example behind one read index, and each starts a task. A task that can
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
      if (this.#unfinished === 0) return;
      this.#sweep();
      this.#advance();
    });
  }

  /** Gives the tasks of aborted clients an early step, in which most of them end and free their memory. */
  #sweep(): void {
    for (const queue of [this.#medium, this.#longWaiting]) {
      for (const work of queue.sweep(({ client, outlives }) => !outlives && client?.aborted === true)) {
        this.queues.aborted.enqueue(undefined, () => {
          if (this.#isDone(work, 0)) return;
          work.outlives = true;
          queue.push(work.client, work);
          this.#schedule();
        });
      }
    }
  }

  /** Gives one slice to an unfinished task, preferring those that have had few. */
  #advance(): void {
    const isForLong = this.#medium.size === 0 || ++this.#rounds % LONG_EVERY === 0;
    const work = (isForLong ? this.#long.shift() : undefined) ?? this.#medium.shift();
    if (work !== undefined && !this.#isDone(work)) {
      if (++work.slices < MEDIUM_SLICES) this.#medium.push(work.client, work);
      else if (work.slices > MEDIUM_SLICES) this.#long.push(work);
      else this.#longWaiting.push(work.client, work);
    }
    if (this.#long.length < LIMITS.longTasks.concurrency) {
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
    this.#longTasks.release(work.client?.address);
    return true;
  }
}
