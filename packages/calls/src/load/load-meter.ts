/** What an instance measures to answer load probes. */
import { performance } from 'node:perf_hooks';
import type { LoadReport } from './exchange.ts';

/** The statistics cover about this many of the latest requests. */
const REQUESTS_KEPT = 256;
/** Latency depends on load if their correlation is this many standard errors above 0. */
const SIGNIFICANCE = 3;
/** A request that has taken so long is a stream or a long poll, and no longer counts as load. */
const LONG = { ms: 1000, latencies: 20 } as const;
/** Failing is quick, so an instance that fails this part of its requests would look idle. It reports nothing. */
const FAILURE_RATE_MAX = 0.2;
const FAILURE_WEIGHT = 0.05;
/** A probe costs too much beside less work than this, in milliseconds of the event loop. */
const WORK_MIN_MS = 2;
const LOOP_DECAY_MS = 1000;
/** From this utilization on, requests wait for the event loop and not for anything else. */
const LOOP_SATURATED = 0.9;

/** The times are totals since any moment, as `performance.eventLoopUtilization()` gives them. */
type ReadLoop = () => { readonly active: number; readonly idle: number };

/** Requests that wait for the event loop are still in the kernel, so their wait is estimated from its utilization. */
export class LoopMeter {
  /** Each server on the loop counts its requests here. */
  requests = 0;
  readonly #read: ReadLoop;
  #last: ReturnType<ReadLoop>;
  readonly #recent = { active: 0, all: 0, requests: 0 };

  constructor(read: ReadLoop = performance.eventLoopUtilization) {
    this.#read = read;
    this.#last = read();
  }

  /** Returns the wait in an M/M/1 queue, and whether the loop is saturated. */
  measure(): { readonly waitMs: number; readonly isSaturated: boolean } {
    const [last, now, recent] = [this.#last, this.#read(), this.#recent];
    const active = now.active - last.active;
    const all = active + now.idle - last.idle;
    const kept = Math.exp(-all / LOOP_DECAY_MS);
    // A long time without probes says little about now.
    const weight = all > LOOP_DECAY_MS ? (LOOP_DECAY_MS / all) ** 2 : 1;
    recent.active = recent.active * kept + active * weight;
    recent.all = recent.all * kept + all * weight;
    recent.requests = recent.requests * kept + this.requests * weight;
    this.#last = now;
    this.requests = 0;
    const utilization = Math.min(recent.active / recent.all || 0, LOOP_SATURATED);
    const workMs = recent.requests >= 1 ? recent.active / recent.requests : 0;
    const waitMs = workMs < WORK_MIN_MS ? 0 : (workMs * utilization) / (1 - utilization);
    return { waitMs, isSaturated: utilization === LOOP_SATURATED };
  }
}

/** A request in flight, and the number of those that were there before it. */
type Metered = { readonly sinceMs: number; readonly ahead: number };

/**
 * Counts the requests of one server, and finds out whether they queue. Many in flight do not show that, because they may all
 * be waiting for a database. Requests queue if those that arrive at a busier moment take longer.
 */
export class LoadMeter {
  readonly #loop: LoopMeter;
  /** Oldest first. */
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
    const [x, y, sums, kept] = [
      request.ahead,
      Math.log1p(nowMs - request.sinceMs),
      this.#sums,
      1 - 1 / REQUESTS_KEPT,
    ];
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

  /** Returns `undefined` while many requests fail. */
  report(nowMs: number): LoadReport | undefined {
    if (this.#failureRate > FAILURE_RATE_MAX) return undefined;
    const loop = this.#loop.measure();
    const waitMs = loop.isSaturated ? loop.waitMs : Math.max(loop.waitMs, this.#estimateWaitMs());
    return { requests: this.#countOpen(nowMs), waitMs };
  }

  get #latencyMs(): number {
    return Math.expm1(this.#sums.y / this.#sums.n || 0);
  }

  /** Returns the difference that two standard deviations of load make, but at most half of the latency. */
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
