/** Many callers share instances that queue their requests, on virtual time. The pools and the instances' meters are the real ones. */

import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { LoadMeter, type LoadReport, LoopMeter, RequestController, ServicePool } from '@muster/calls';
import { createFixedSource } from '@muster/services/testing';
import type { Dispatcher } from 'undici';
import { ProbeBudget } from '../../../../packages/calls/src/load/load-meter.ts';

/**
 * - `even`: each instance works on two requests at a time.
 * - `uneven`: a third of them take twice as long.
 * - `noisy`: one after another is five times slower for a second.
 * - `blocking`: the work holds the event loop, so that requests and probes wait in the kernel.
 * - `unqueued`: an instance works on any number of requests at a time.
 */
type Scene = 'even' | 'uneven' | 'noisy' | 'blocking' | 'unqueued';

export type Setting = {
  readonly scene: Scene;
  readonly callers: number;
  /** One for each instance. An instance with twice the least weight has twice the workers, unless its work blocks. */
  readonly weights: readonly number[];
  /** The part of the service's capacity that the callers use. */
  readonly load: number;
  readonly roundTripMs: number;
  /** The number of instances, from the first on, that answer no probes. */
  readonly silent: number;
  readonly seconds: number;
  /** The callers share one event loop, whose work takes its `COSTS` divided by this. Without a speed, it takes no time. */
  readonly speed?: number;
};

export type Measured = {
  readonly medianMs: number;
  readonly p99Ms: number;
  /** The part of the calls that timed out. */
  readonly late: number;
  /** The part of the calls that each instance got. */
  readonly shares: readonly number[];
  readonly calls: number;
  readonly probes: readonly number[];
  /** Of the time that calls left to the callers' event loop, probes took this part. */
  readonly probing: number;
};

const WORK_MS = 20;
/** A caller's CPU time in milliseconds for sending a message, and again for reading the answer, on a core of 2 GHz. */
const COSTS = { call: 0.2, probe: 0.035 };
const WARM_MS = 3000;
const TIMEOUT_MS = 3000;

type Job = { readonly workMs: number; isAborted: boolean; done(): void };

class QueueingInstance {
  calls = 0;
  probes = 0;
  readonly workers: number;
  readonly #clock: ManualClock;
  readonly #getSlowdown: () => number;
  readonly #isBlocking: boolean;
  readonly #meter: LoadMeter;
  /** Each entry takes a worker for the time that it returns, and then calls its second function. */
  readonly #queue: [() => number, () => void][] = [];
  #busy = 0;
  #activeMs = 0;

  constructor(clock: ManualClock, { scene, weights }: Setting, index: number) {
    const { length } = weights;
    const size = (weights[index] as number) / Math.min(...weights);
    this.#clock = clock;
    this.#isBlocking = scene === 'blocking';
    this.workers = this.#isBlocking ? 1 : 2 * size;
    this.#getSlowdown = () => {
      if (scene === 'noisy') return Math.floor(clock.nowMs() / 1000) % length === index ? 5 : 1;
      return scene === 'uneven' && index < length / 3 ? 2 : 1;
    };
    if (scene === 'unqueued') this.#busy = Number.NEGATIVE_INFINITY;
    const loop = new LoopMeter(() => ({ active: this.#activeMs, idle: clock.nowMs() - this.#activeMs }));
    this.#meter = new LoadMeter(loop);
  }

  /** The requests that it can serve in a millisecond. */
  get capacity(): number {
    return this.workers / this.#getSlowdown() / WORK_MS;
  }

  serve(job: Job): () => void {
    const clock = this.#clock;
    let metered = this.#isBlocking ? undefined : this.#meter.begin(clock.nowMs());
    const end = () => {
      if (metered) this.#meter.end(metered, 200, clock.nowMs());
      metered = undefined;
    };
    let tookMs = 0;
    const finish = () => {
      if (this.#isBlocking) this.#meter.count(200);
      this.#activeMs += this.#isBlocking ? tookMs : 0;
      end();
      job.done();
    };
    const begin = () => (tookMs = job.isAborted && !this.#isBlocking ? 0 : job.workMs * this.#getSlowdown());
    this.#queue.push([begin, finish]);
    this.#work();
    return end;
  }

  probe(answer: (report: LoadReport | undefined) => void): void {
    this.probes++;
    const report = () => answer(this.#meter.report(this.#clock.nowMs()));
    if (!this.#isBlocking) return report();
    this.#queue.push([() => 0, report]);
    this.#work();
  }

  #work(): void {
    while (this.#busy < this.workers && this.#queue.length > 0) {
      const [begin, finish] = this.#queue.shift() as [() => number, () => void];
      this.#busy++;
      this.#clock.schedule(begin(), () => {
        this.#busy--;
        finish();
        this.#work();
      });
    }
  }
}

/** Returns a way to make a call, which is `done` with whether it was in time. */
type Caller = (workMs: number, done: (isInTime: boolean) => void) => void;

class World {
  readonly clock = new ManualClock();
  readonly instances: readonly QueueingInstance[];
  readonly #setting: Setting;
  readonly #prng: Prng;
  readonly spentMs = { call: 0, probe: 0 };
  #freeAtMs = 0;
  /** The callers' clock is ahead by the work that waits for their event loop. */
  readonly #nowMs = () => Math.max(this.clock.nowMs(), this.#freeAtMs);
  readonly #budget = new ProbeBudget(() => {
    const active = this.spentMs.call + this.spentMs.probe;
    return { active, idle: this.#nowMs() - active };
  });

  constructor(setting: Setting, seed: number) {
    this.#setting = setting;
    this.#prng = new Prng(`world ${seed}`);
    this.instances = setting.weights.map((_, i) => new QueueingInstance(this.clock, setting, i));
  }

  /** One chooser that knows every queue, as a single proxy with least connections does. */
  createAllKnowing(): Caller {
    const loads = this.instances.map(() => 0);
    return (workMs, done) => {
      const least = Math.min(...loads);
      const index = this.#prng.pick(loads.flatMap((load, i) => (load === least ? [i] : [])));
      (loads[index] as number)++;
      this.#send(index, workMs, (isInTime) => {
        (loads[index] as number)--;
        done(isInTime);
      });
    };
  }

  createPool(): Caller {
    const { weights, silent } = this.#setting;
    const toIndex = (origin: string) => Number(origin.slice('http://i'.length));
    const described = weights.map((weight, i) => ({ url: `http://i${i}`, weight, loadProbes: i >= silent }));
    const pool = new ServicePool('orders', createFixedSource('orders', described), {
      clock: {
        nowMs: this.#nowMs,
        wallMs: this.#nowMs,
        schedule: (ms, run) => this.clock.schedule(ms, run),
        cancel: (timer) => this.clock.cancel(timer),
      },
      prng: this.#prng,
      probeBudget: this.#budget,
      openPool: (origin) => ({
        close() {},
        dispatch: ({ path }, handler) => {
          const controller = new RequestController(handler, (reason) =>
            controller.reportError(reason as Error),
          );
          controller.reportStart();
          this.#send(toIndex(origin), Number(path.slice(1)), (isInTime) => {
            if (isInTime) controller.reportHead(200, []);
            if (isInTime) controller.reportEnd();
            else handler.onBodySent?.(Buffer.alloc(0));
          });
          return true;
        },
      }),
      openProbeConnection: ({ origin }, onAnswer) => {
        let generation = 0;
        const ask = (asked = generation) =>
          this.#toInstance('probe', () =>
            this.instances[toIndex(origin)]?.probe((report) =>
              this.#toCaller('probe', () => asked === generation && onAnswer(report)),
            ),
          );
        return { ask, close: () => void generation++ };
      },
    });
    return (workMs, done) => {
      let abort = (_: Error) => {};
      const handler: Dispatcher.DispatchHandler = {
        onRequestStart: (controller) => void (abort = (reason) => controller.abort(reason)),
        // The pool above reports a timeout in this way, which only the caller can turn into an abort.
        onBodySent: () => abort(Object.assign(new Error('late'), { name: 'TimeoutError' })),
        onResponseEnd: () => done(true),
        onResponseError: () => done(false),
      };
      pool.dispatch({ origin: 'http://orders.muster', method: 'GET', path: `/${workMs}` }, handler);
    };
  }

  #toInstance(kind: keyof typeof COSTS, arrive: () => void): void {
    this.#work(kind, () => this.#travel(arrive));
  }

  #toCaller(kind: keyof typeof COSTS, arrive: () => void): void {
    this.#travel(() => this.#work(kind, arrive));
  }

  #work(kind: keyof typeof COSTS, done: () => void): void {
    const { speed } = this.#setting;
    if (!speed) return done();
    this.spentMs[kind] += COSTS[kind] / speed;
    this.#freeAtMs = this.#nowMs() + COSTS[kind] / speed;
    this.clock.schedule(this.#freeAtMs - this.clock.nowMs(), done);
  }

  #travel(arrive: () => void): void {
    this.clock.schedule(this.#setting.roundTripMs * (0.4 + 0.2 * this.#prng.float()), arrive);
  }

  #send(index: number, workMs: number, done: (isInTime: boolean) => void): void {
    const instance = this.instances[index] as QueueingInstance;
    const endMs = this.clock.nowMs() + TIMEOUT_MS;
    let hangUp = () => {};
    let isOver = false;
    const end = (isInTime: boolean) => {
      if (isOver) return;
      isOver = job.isAborted = true;
      hangUp();
      done(isInTime);
    };
    const job: Job = { workMs, isAborted: false, done: () => this.#toCaller('call', () => end(true)) };
    // Few timers keep the clock quick, so most calls never set the one for their timeout.
    this.clock.schedule(
      5 * WORK_MS,
      () => isOver || this.clock.schedule(endMs - this.clock.nowMs(), () => end(false)),
    );
    this.#toInstance('call', () => (hangUp = instance.serve(job)));
    instance.calls++;
  }
}

/** Sends the same requests for each seed, through a pool for each caller or through one chooser that knows every queue. */
export function runScene(setting: Setting, seed: number, way: 'muster' | 'all-knowing' = 'muster'): Measured {
  const world = new World(setting, seed);
  const { clock, instances } = world;
  const callers =
    way === 'all-knowing'
      ? [world.createAllKnowing()]
      : Array.from({ length: setting.callers }, () => world.createPool());
  const gapMs = 1 / setting.load / instances.reduce((sum, { capacity }) => sum + capacity, 0);
  const prng = new Prng(seed);
  const times: number[] = [];
  const send = (untilMs: number, record: (tookMs: number) => void) => {
    while (clock.nowMs() < untilMs) {
      clock.advance(prng.exponential(gapMs));
      const sinceMs = clock.nowMs();
      const call = callers[Math.floor(prng.float() * callers.length)] as Caller;
      call(prng.exponential(WORK_MS), (isInTime) => record(isInTime ? clock.nowMs() - sinceMs : TIMEOUT_MS));
    }
  };
  send(WARM_MS, () => {});
  for (const one of instances) one.calls = one.probes = 0;
  send(WARM_MS + setting.seconds * 1000, (tookMs) => times.push(tookMs));
  const probing = world.spentMs.probe / (clock.nowMs() - world.spentMs.call);
  clock.advance(2 * TIMEOUT_MS);
  times.sort((a, b) => a - b);
  const calls = instances.reduce((sum, one) => sum + one.calls, 0);
  return {
    medianMs: times[times.length >> 1] as number,
    p99Ms: times[Math.floor(times.length * 0.99)] as number,
    late: times.filter((tookMs) => tookMs >= TIMEOUT_MS).length / times.length,
    shares: instances.map((one) => one.calls / calls),
    calls,
    probing,
    probes: instances.map(({ probes }) => probes),
  };
}
