import type { Timer } from '@muster/base';

type Scheduled = {
  cancelled: boolean;
  readonly at: number;
  readonly order: number;
  readonly run: () => void;
};

/**
 * Virtual time: a queue of what is to run when, in whole milliseconds. What is due at one moment runs in the order in
 * which it was asked for; time moves only when nothing is left to do at the moment, promises that settle included.
 */
export class Scheduler {
  #now = 0;
  #order = 0;
  #heap: Scheduled[] = [];
  #deferred: (() => void)[] = [];
  #asyncWork = 0;
  #isStirred = false;
  /** Callbacks run since the start. */
  steps = 0;

  /** Milliseconds since the run began. */
  get now(): number {
    return this.#now;
  }

  /** Rounds the delay up to whole milliseconds. */
  at(delayMs: number, run: () => void): Timer {
    const at = this.#now + Math.max(0, Math.ceil(delayMs));
    const entry = { cancelled: false, at, order: this.#order++, run };
    this.#push(entry);
    return entry;
  }

  /** Resolves when so much time has passed. */
  passed(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.at(delayMs, () => {
        this.stir();
        resolve();
      });
    });
  }

  cancel(timer: Timer): void {
    (timer as Scheduled).cancelled = true;
  }

  /** Runs at the current time, after everything that is already due. */
  defer(run: () => void): void {
    this.#deferred.push(run);
  }

  /** Something ran that may have settled promises: they get a turn before time moves. */
  stir(): void {
    this.#isStirred = true;
  }

  /** Adjusts the number of pending promises. While there are any, microtasks run before time advances. */
  countAsync(change: number): void {
    this.#asyncWork += change;
    if (change > 0) this.stir();
  }

  /** Advances time to `untilMs`, or until `stop` returns true. Returns whether it was stopped. */
  async run(untilMs: number, stop: () => boolean = () => false): Promise<boolean> {
    for (;;) {
      this.#runDue();
      if (stop()) return true;
      if (this.#isStirred && this.#asyncWork > 0) {
        this.#isStirred = false;
        await settled();
        if (this.#isDue()) continue;
        if (stop()) return true;
      }
      const next = this.#next();
      if (next === undefined || next.at > untilMs) break;
      this.#now = next.at;
    }
    this.#now = Math.max(this.#now, untilMs);
    return false;
  }

  #isDue(): boolean {
    return this.#deferred.length > 0 || (this.#next()?.at ?? Number.POSITIVE_INFINITY) <= this.#now;
  }

  #runDue(): void {
    for (;;) {
      const next = this.#next();
      if (next && next.at <= this.#now) {
        this.#pop();
        this.steps++;
        next.run();
        continue;
      }
      if (this.#deferred.length === 0) return;
      const batch = this.#deferred;
      this.#deferred = [];
      this.steps += batch.length;
      for (const run of batch) run();
    }
  }

  /** The first that is not cancelled. */
  #next(): Scheduled | undefined {
    while (this.#heap.length > 0 && (this.#heap[0] as Scheduled).cancelled) this.#pop();
    return this.#heap[0];
  }

  #push(entry: Scheduled): void {
    const heap = this.#heap;
    let i = heap.length;
    heap.push(entry);
    while (i > 0) {
      const parent = (i - 1) >> 1;
      if (!isBefore(entry, heap[parent] as Scheduled)) break;
      heap[i] = heap[parent] as Scheduled;
      i = parent;
    }
    heap[i] = entry;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Scheduled;
    const size = heap.length;
    if (size === 0) return;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= size) break;
      if (child + 1 < size && isBefore(heap[child + 1] as Scheduled, heap[child] as Scheduled)) child++;
      if (!isBefore(heap[child] as Scheduled, last)) break;
      heap[i] = heap[child] as Scheduled;
      i = child;
    }
    heap[i] = last;
  }
}

function isBefore(a: Scheduled, b: Scheduled): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}

/** Every promise that can settle without time passing has: Node gets to this queue when no microtask is left. */
function settled(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
