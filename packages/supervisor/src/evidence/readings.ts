import type { ProcessCounters, ServedCalls } from '../core/host.ts';
import { countCalls, hasNegativeCount, subtractServed } from './served-calls.ts';

/** A server with more workers than this is read less often. */
const PROCESSES_MAX = 32;

/** The counters of one scrape, with whatever the caller must know about its moment. */
type CounterReading<Moment> = { readonly counters: ProcessCounters; readonly moment: Moment };

/** What a process has answered since the reading `from`, or else since its start. */
export type Growth<Moment> = { readonly from: Moment | undefined; readonly served: ServedCalls };

/**
 * Turns the scrapes of a program into differences. Each worker of a server such as gunicorn has counters of its own, and any of
 * them may answer a scrape. So a reading is compared only with one that it continues. A reset of the counters is a new process too.
 */
export class Readings<Moment> {
  /** The last reading of each process, the newest first. */
  #readings: readonly CounterReading<Moment>[] = [];
  /** Whether the counter may include scrapes. One that has stood still from one scrape to the next does not. */
  #countsScrapes = true;

  /** `countChecks` tells how many health checks the supervisor has requested since a moment. */
  add(reading: CounterReading<Moment>, countChecks: (from: Moment) => number): Growth<Moment> {
    const { counters } = reading;
    const earlier = this.#findContinued(counters);
    const others = this.#readings.filter((other) => other !== earlier);
    this.#readings = [reading, ...others].slice(0, PROCESSES_MAX);
    if (!earlier) return { from: undefined, served: counters.served };

    const served = subtractServed(counters.served, earlier.counters.served);
    const recognized = counters.probes - earlier.counters.probes;
    if (recognized === 0 && countSuccesses(served, 'GET') === 0) this.#countsScrapes = false;

    const scrapes = this.#countsScrapes ? Math.max(1, counters.scrapes - earlier.counters.scrapes) : 0;
    const hidden = scrapes + countChecks(earlier.moment) - recognized;
    return { from: earlier.moment, served: dropHiddenProbes(served, hidden) };
  }

  /** Returns the nearest of the readings that fit. */
  #findContinued(counters: ProcessCounters): CounterReading<Moment> | undefined {
    const continued = this.#readings.filter((reading) => continues(counters, reading.counters));
    return continued.sort((a, b) => countCalls(b.counters.served) - countCalls(a.counters.served))[0];
  }
}

function continues(counters: ProcessCounters, earlier: ProcessCounters): boolean {
  const isSameProcess = earlier.origin.every((time, index) => time === counters.origin[index]);
  if (!isSameProcess || counters.probes < earlier.probes) return false;
  return !hasNegativeCount(subtractServed(counters.served, earlier.served));
}

const countSuccesses = (served: ServedCalls, operation: string): number =>
  served.get(operation)?.statuses[200] ?? 0;

/** A counter without paths has health checks and scrapes among its successful GETs. */
function dropHiddenProbes(served: ServedCalls, probes: number): ServedCalls {
  let result = served;
  let left = probes;
  for (const operation of [...served.keys()].filter((name) => /^GET(?! \/)/.test(name))) {
    const count = Math.max(0, Math.min(left, countSuccesses(served, operation)));
    result = subtractServed(result, new Map([[operation, { statuses: { 200: count }, buckets: {} }]]));
    left -= count;
  }
  return result;
}
