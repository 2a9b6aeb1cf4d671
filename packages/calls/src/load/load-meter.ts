/** Measures the load of an instance, which the instance reports in its answers to load probes. */
import { performance } from 'node:perf_hooks';
import type { LoadReport } from './exchange.ts';

/** The statistics cover about this many of the latest requests. */
const REQUESTS_KEPT = 256;
/** Latency counts as dependent on load if the correlation between the two is this many standard errors above 0. */
const SIGNIFICANCE = 3;
/** A request that has taken both `ms` and `latencies` times the usual latency is a stream or a long poll, and no longer counts as load. */
const LONG = { ms: 1000, latencies: 20 } as const;
/** An instance that fails more than this part of its requests reports no load. Failing is quick, so the instance would look idle. */
const FAILURE_RATE_MAX = 0.2;
const FAILURE_WEIGHT = 0.05;
/** If a request takes fewer milliseconds of the event loop than this, a probe would cost too much beside it, so no wait is reported. */
const WORK_MIN_MS = 2;
const LOOP_DECAY_MS = 1000;
/** From this utilization on, requests wait for the event loop and not for anything else. */
const LOOP_SATURATED = 0.9;
/** Sending probes may take this part of the time, multiplied by the square of what the event loop has to spare. */
const PROBES_SHARE = 0.6;

/** Returns the event loop's total active and idle milliseconds, as `performance.eventLoopUtilization()` does. */
type ReadLoop = () => { readonly active: number; readonly idle: number };

/** Estimates how long requests wait for the event loop, from the loop's utilization. The waiting requests are still in the kernel. */
export class LoopMeter {
  /** The number of requests since the last measurement. Every server on the event loop adds to it. */
  requests = 0;
  readonly #read: ReadLoop;
  #last: ReturnType<ReadLoop>;
  readonly #recent = { active: 0, all: 0, requests: 0 };

  constructor(read: ReadLoop = performance.eventLoopUtilization) {
    this.#read = read;
    this.#last = read();
  }

  /** Returns the loop's recent utilization, its requests in a millisecond, and the wait that an M/M/1 queue has with both. */
  measure(): { readonly utilization: number; readonly rate: number; readonly waitMs: number } {
    const last = this.#last;
    const now = this.#read();
    const recent = this.#recent;
    const active = now.active - last.active;
    const all = active + now.idle - last.idle;

    const kept = Math.exp(-all / LOOP_DECAY_MS);
    // An average over a long time without probes says little about the present, so it gets less weight.
    const weight = all > LOOP_DECAY_MS ? (LOOP_DECAY_MS / all) ** 2 : 1;
    recent.active = recent.active * kept + active * weight;
    recent.all = recent.all * kept + all * weight;
    recent.requests = recent.requests * kept + this.requests * weight;
    this.#last = now;
    this.requests = 0;

    const utilization = Math.min(recent.active / recent.all || 0, LOOP_SATURATED);
    const workMs = recent.requests >= 1 ? recent.active / recent.requests : 0;
    const waitMs = workMs < WORK_MIN_MS ? 0 : (workMs * utilization) / (1 - utilization);
    // Bun and Deno report no time at all.
    return { utilization, rate: recent.all > 0 ? recent.requests / recent.all : 0, waitMs };
  }
}

/**
 * Bounds the time that the calls of one event loop spend on probes. Further work delays a loop's other work by about the inverse
 * square of its idle part, so the budget shrinks with that square.
 */
export class ProbeBudget {
  /** Each of its requests is a millisecond that was spent on probes. */
  readonly #loop: LoopMeter;

  constructor(read?: ReadLoop) {
    this.#loop = new LoopMeter(read);
  }

  spend(ms: number): void {
    this.#loop.requests += ms;
  }

  /** Returns the part of the budget that recent probes have left, from 0 to 1. */
  measureLeft(): number {
    const { utilization, rate } = this.#loop.measure();
    const share = PROBES_SHARE * (LOOP_SATURATED - utilization) ** 2;
    return rate < share ? 1 - rate / share : 0;
  }
}

/** A request in flight. `ahead` is the number of requests that were in flight when it arrived. */
type Metered = { readonly sinceMs: number; readonly ahead: number };

/**
 * Counts the requests of one server, and finds out whether they queue. A high number of requests in flight does not prove a queue,
 * because the requests may all be waiting for a database. Requests queue if they take longer when they arrive at a busier moment.
 */
export class LoadMeter {
  readonly #loop: LoopMeter;
  /** The requests in flight, oldest first. */
  readonly #open = new Set<Metered>();
  /** Decaying sums for the regression of y, the logarithm of a latency, on x, the requests ahead. */
  readonly #sums = { n: 0, x: 0, y: 0, xx: 0, xy: 0, yy: 0 };
  #failureRate = 0;

  constructor(loop: LoopMeter) {
    this.#loop = loop;
  }

  /** Records a request that is still being worked on. Pass the result to `end`. */
  begin(nowMs: number): Metered {
    const request = { sinceMs: nowMs, ahead: this.#countOpen(nowMs) };
    this.#open.add(request);
    return request;
  }

  end(request: Metered, status: number, nowMs: number): void {
    this.#open.delete(request);
    this.count(status);

    const x = request.ahead;
    const y = Math.log1p(nowMs - request.sinceMs);
    const sums = this.#sums;
    const kept = 1 - 1 / REQUESTS_KEPT;
    sums.n = sums.n * kept + 1;
    sums.x = sums.x * kept + x;
    sums.y = sums.y * kept + y;
    sums.xx = sums.xx * kept + x * x;
    sums.xy = sums.xy * kept + x * y;
    sums.yy = sums.yy * kept + y * y;
  }

  /** Records a request that was answered at once. */
  count(status: number): void {
    this.#loop.requests++;
    this.#failureRate += (Number(status >= 500 || status === 429) - this.#failureRate) * FAILURE_WEIGHT;
  }

  /** Returns the answer to a load probe, or `undefined` while many requests fail. */
  report(nowMs: number): LoadReport | undefined {
    if (this.#failureRate > FAILURE_RATE_MAX) return undefined;
    const loop = this.#loop.measure();
    const waitMs =
      loop.utilization === LOOP_SATURATED ? loop.waitMs : Math.max(loop.waitMs, this.#estimateWaitMs());
    return { requests: this.#countOpen(nowMs), waitMs };
  }

  get #latencyMs(): number {
    return Math.expm1(this.#sums.y / this.#sums.n || 0);
  }

  /** Estimates the wait in the queue as the latency that two standard deviations of load add, but as at most half of the latency. */
  #estimateWaitMs(): number {
    const { n, x, y, xx, xy, yy } = this.#sums;
    const rise = (xy - (x * y) / n) / Math.sqrt(n * xx - x * x);
    const correlation = (rise * n) / Math.sqrt(n * yy - y * y);
    const isSignificant = correlation * Math.sqrt(n) > SIGNIFICANCE;
    return isSignificant ? this.#latencyMs * Math.min(2 * rise, 0.5) : 0;
  }

  #countOpen(nowMs: number): number {
    for (const request of this.#open) {
      const ageMs = nowMs - request.sinceMs;
      if (ageMs < LONG.ms || ageMs < LONG.latencies * this.#latencyMs) break;
      this.#open.delete(request);
    }
    return this.#open.size;
  }
}
