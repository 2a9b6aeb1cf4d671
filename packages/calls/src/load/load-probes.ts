/**
 * A caller that is one of many has hardly any requests in flight, so its own counts say nothing about an instance. While
 * instances queue, it therefore asks three for their load before each call. docs/internals/decisions/0055-load-probes.md
 * explains the design.
 */
import type { Chance, Timer } from '@muster/base';
import { isServing } from '@muster/contract';
import type { CallClock } from '../attempt/connect-timer.ts';
import type { Choice } from '../pick/balancer.ts';
import { isSooner } from '../pick/least-loaded.ts';
import type { Target } from '../pick/outlier-detection.ts';
import type { LoadReport } from './exchange.ts';
import type { ProbeConnection } from './probe-connection.ts';

const CHOICES = 3;
/** Calls ask first while a wait of at least `leastMs` was reported lately. They wait for answers that long, up to `mostMs`. */
const WAIT = { leastMs: 2, mostMs: 200, decayMs: 3000 } as const;
/** A probe pays only if the wait that it may save is this many round trips. */
const ROUND_TRIPS_MIN = 2;
/** Probes that no call waits for come after pauses, which double. */
const SERVICE_PAUSE = { firstMs: 250, mostMs: 2000 } as const;
const INSTANCE_PAUSE = { firstMs: 100, mostMs: 10_000 } as const;
/** Those to a service without queues go to one instance for this long, so that they need no new connections. */
const SCOUT_MS = 30_000;
const TIMEOUT_MS = 1000;
/** The latencies that a caller has seen are older than the reports, so only a great difference counts. */
const LATENCY_TOLERANCE = 6;
/** A caller probes a random subset of a large service, in which one instance is replaced in each period. */
const SUBSET = { size: 48, periodMs: 1000 } as const;
/** An instance may take another's call if its error rate is at most `times` that one's, `plus` some. */
const ERRORS_TOLERATED = { times: 2, plus: 0.015 } as const;

type LoadProbesOptions = {
  readonly clock: CallClock;
  readonly prng: Chance;
  /** It may throw. */
  connect(target: Target, onAnswer: (report: LoadReport | undefined) => void): ProbeConnection;
};

type Listener = (target: Target, report: LoadReport | undefined) => void;

/** An instance that is probed. */
type Probed = {
  readonly target: Target;
  readonly url: string | undefined;
  connection: ProbeConnection | undefined;
  /** When the probe was sent whose answer is due, and who waits for that. */
  askedAtMs: number | undefined;
  readonly listeners: Listener[];
  /** About the least of the latest round trips. It is 0 before the first, and infinite after a failure. */
  roundTripMs: number;
  readonly pause: Pause;
};

class Pause {
  readonly #bounds: { readonly firstMs: number; readonly mostMs: number };
  #lengthMs = 0;
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor(bounds: { readonly firstMs: number; readonly mostMs: number }) {
    this.#bounds = bounds;
  }

  /** Returns whether the pause is over, and if so begins a longer one. */
  elapse(nowMs: number): boolean {
    if (nowMs < this.#untilMs) return false;
    this.#lengthMs = Math.min(2 * this.#lengthMs || this.#bounds.firstMs, this.#bounds.mostMs);
    this.#untilMs = nowMs + this.#lengthMs;
    return true;
  }

  reset(): void {
    this.#lengthMs = 0;
  }
}

export class LoadProbes {
  readonly #options: LoadProbesOptions;
  /** By identity, oldest first. */
  readonly #probed = new Map<string, Probed>();
  readonly #wait = { ms: 0, atMs: 0 };
  readonly #pause = new Pause(SERVICE_PAUSE);
  #scout: { readonly identity: string; readonly untilMs: number } | undefined;
  #replacedAtMs = 0;

  constructor(options: LoadProbesOptions) {
    this.#options = options;
  }

  /**
   * Returns `undefined` if a call should follow `choice` at once. Otherwise call the result, which probes and then gives the
   * choice to follow. `latencyMs` is what the service's calls usually take.
   */
  prepare(choice: Choice, latencyMs: number, nowMs: number) {
    const { target, candidates } = choice;
    if (!candidates || latencyMs < 2 * WAIT.leastMs || !isServing(target.instance)) return undefined;
    const waitMs = this.#getWaitMs(nowMs);
    if (waitMs < WAIT.leastMs) {
      if (this.#pause.elapse(nowMs)) this.#sendScout(target, nowMs);
      return undefined;
    }
    this.#pause.reset();
    const asked = this.#draw(choice, waitMs, nowMs);
    // An instance that has not answered for so long is busy, and not worth waiting for.
    const awaited = asked.filter(({ askedAtMs = nowMs }) => nowMs - askedAtMs < waitMs);
    if (asked.length < 2 || awaited.length === 0) return undefined;
    return (done: (choice: Choice) => void): void => {
      const round = new Round(this.#options.clock, choice, asked, awaited.length, waitMs, done);
      for (const one of awaited) this.#ask(one, nowMs, round.hear);
    };
  }

  /** Closes the connection to an instance. Calls that wait for its answer go on. */
  forget(identity: string): void {
    const probed = this.#probed.get(identity);
    this.#probed.delete(identity);
    if (probed) this.#take(probed, undefined);
  }

  close(): void {
    for (const identity of this.#probed.keys()) this.forget(identity);
  }

  #getWaitMs(nowMs: number): number {
    const { ms, atMs } = this.#wait;
    return ms && ms * Math.exp((atMs - nowMs) / WAIT.decayMs);
  }

  /** Finds out in the background whether the service has begun to queue. */
  #sendScout(chosen: Target, nowMs: number): void {
    const former = this.#scout && nowMs < this.#scout.untilMs && this.#probed.get(this.#scout.identity);
    const isKept = former && former.askedAtMs === undefined && Number.isFinite(former.roundTripMs);
    const probed = isKept ? former : this.#find(chosen, nowMs);
    if (!probed) return;
    if (!isKept) this.#scout = { identity: chosen.identity, untilMs: nowMs + SCOUT_MS };
    this.#ask(probed, nowMs);
  }

  /** Returns the instances to ask, the chosen one first. Those that are not asked keep their calls and get no others. */
  #draw({ target: chosen, candidates }: Choice, waitMs: number, nowMs: number): Probed[] {
    const { prng } = this.#options;
    const errorRateMax = chosen.errorRate(nowMs) * ERRORS_TOLERATED.times + ERRORS_TOLERATED.plus;
    const drawn: Target[] = [];
    const asked: Probed[] = [];
    const accepts = (one: Target) =>
      one.instance.loadProbes === true && !drawn.includes(one) && one.errorRate(nowMs) <= errorRateMax;
    // A subset would not do for a caller that keeps its instances busy by itself.
    const standsIn = ({ target }: Probed) =>
      target.inFlight === 0 && candidates?.has(target) && accepts(target);
    for (let next: Target | undefined = chosen; next; ) {
      const probed: Probed | undefined = this.#find(next, nowMs) ?? this.#drawProbed(standsIn);
      const { weight } = probed?.target ?? next;
      drawn.push(probed?.target ?? next);
      // Otherwise a small instance, being idle, would take every call for which it is drawn.
      const fits = weight >= chosen.weight || next === chosen || prng.float() * chosen.weight < weight;
      if (probed && fits && this.#isNear(probed, waitMs, nowMs)) asked.push(probed);
      next = asked.length > 0 && drawn.length < CHOICES ? candidates?.pickOne(prng, accepts) : undefined;
    }
    return asked;
  }

  #drawProbed(accepts: (probed: Probed) => unknown): Probed | undefined {
    const accepted = [...this.#probed.values()].filter(accepts);
    return accepted[Math.floor(this.#options.prng.float() * accepted.length)];
  }

  /** Returns `undefined` if there is no room for another instance. */
  #find(target: Target, nowMs: number): Probed | undefined {
    const { identity, instance } = target;
    const known = this.#probed.get(identity);
    if (known?.target === target && known.url === instance.url) {
      if (nowMs - (known.askedAtMs ?? nowMs) > TIMEOUT_MS) this.#take(known, undefined);
      return known;
    }
    if (known) this.forget(identity);
    else if (this.#probed.size >= SUBSET.size) {
      if (nowMs - this.#replacedAtMs < SUBSET.periodMs) return undefined;
      this.#replacedAtMs = nowMs;
      this.forget(this.#probed.keys().next().value as string);
    }
    const pause = new Pause(INSTANCE_PAUSE);
    const idle = { connection: undefined, askedAtMs: undefined, listeners: [], roundTripMs: 0, pause };
    const probed: Probed = { target, url: instance.url, ...idle };
    this.#probed.set(identity, probed);
    return probed;
  }

  /** Whether an instance answers quickly enough. If not, it is asked now and then in the background. */
  #isNear(probed: Probed, waitMs: number, nowMs: number): boolean {
    const isNear = probed.roundTripMs * ROUND_TRIPS_MIN <= waitMs;
    if (isNear) probed.pause.reset();
    else if (probed.pause.elapse(nowMs)) this.#ask(probed, nowMs);
    return isNear;
  }

  /** Calls share a probe that is under way. */
  #ask(probed: Probed, nowMs: number, listener?: Listener): void {
    if (listener) probed.listeners.push(listener);
    if (probed.askedAtMs !== undefined) return;
    probed.askedAtMs = nowMs;
    try {
      (probed.connection ??= this.#options.connect(probed.target, (report) =>
        this.#take(probed, report),
      )).ask();
    } catch {
      // If the instance's URL or TLS settings are wrong, the call itself will say so.
      this.#take(probed, undefined);
    }
  }

  #take(probed: Probed, report: LoadReport | undefined): void {
    const nowMs = this.#options.clock.nowMs();
    if (report) {
      const tookMs = nowMs - (probed.askedAtMs ?? nowMs);
      // A busy event loop delays some answers, but distance delays all of them.
      probed.roundTripMs = probed.roundTripMs ? Math.min(tookMs, probed.roundTripMs * 1.25) : tookMs;
      if (report.waitMs > this.#getWaitMs(nowMs))
        Object.assign(this.#wait, { ms: Math.min(report.waitMs, WAIT.mostMs), atMs: nowMs });
    } else {
      probed.roundTripMs = Number.POSITIVE_INFINITY;
      probed.connection?.close();
    }
    probed.askedAtMs = undefined;
    for (const listener of probed.listeners.splice(0)) listener(probed.target, report);
  }
}

/** One call's wait for answers. An instance whose event loop is busy answers late, so the first idle one wins. */
class Round {
  readonly #clock: CallClock;
  readonly #choice: Choice;
  readonly #asked: readonly Probed[];
  readonly #reports = new Map<Target, number>();
  readonly #done: (choice: Choice) => void;
  readonly #sinceMs: number;
  readonly #endMs: number;
  #due: number;
  #timer: Timer | undefined;

  constructor(
    clock: CallClock,
    choice: Choice,
    asked: readonly Probed[],
    due: number,
    waitMs: number,
    done: (choice: Choice) => void,
  ) {
    [this.#clock, this.#choice, this.#asked, this.#due, this.#done] = [clock, choice, asked, due, done];
    this.#sinceMs = clock.nowMs();
    this.#endMs = this.#sinceMs + waitMs;
    this.#timer = clock.schedule(waitMs, this.#decide);
  }

  readonly hear: Listener = (target, report) => {
    if (!this.#timer) return;
    if (report) this.#reports.set(target, report.requests);
    const isSettled = report ? this.#getLoad(target) === 0 : target === this.#asked[0]?.target;
    if (!report && isSettled) this.#reports.clear();
    if (--this.#due === 0 || isSettled) return this.#decide();
    if (!report || this.#reports.size > 1) return;
    // The others have until twice their round trip.
    const lateMs = this.#sinceMs + 2 * Math.max(...this.#asked.map(({ roundTripMs }) => roundTripMs));
    this.#clock.cancel(this.#timer);
    const leftMs = Math.min(lateMs, this.#endMs) - this.#clock.nowMs();
    this.#timer = this.#clock.schedule(Math.max(0, leftMs) + 1, this.#decide);
  };

  /** Calls that share a probe would otherwise all go to the same instance. */
  #getLoad(target: Target): number {
    return Math.max(this.#reports.get(target) ?? 0, target.countQueued());
  }

  readonly #decide = (): void => {
    if (this.#timer) this.#clock.cancel(this.#timer);
    this.#timer = undefined;
    const nowMs = this.#clock.nowMs();
    const asked = this.#asked.map(({ target }) => target);
    const load = (target: Target) => this.#getLoad(target);
    let best: Target | undefined;
    for (const one of asked)
      if (
        this.#reports.has(one) &&
        (!best || isSooner(one, load(one), best, load(best), LATENCY_TOLERANCE, nowMs))
      )
        best = one;
    const describe = (one: Target) => {
      const requests = this.#reports.get(one);
      return `${one.instance.id} ${requests === undefined ? 'had not answered' : `reported ${requests} in flight`}`;
    };
    const why = () =>
      `the least loaded of ${asked.length} that were probed: ${asked.map(describe).join(', ')}`;
    this.#done(best ? { target: best, why } : this.#choice);
  };
}
