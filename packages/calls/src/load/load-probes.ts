/**
 * Among many callers, each caller has hardly any requests in flight, so its own counts say nothing about an instance's load. While
 * requests queue at the instances, a caller therefore asks a few instances for their load before each call.
 * packages/calls/DESIGN.md explains the design.
 */
import type { Chance } from '@muster/base';
import { isServing } from '@muster/services';
import type { CallClock } from '../attempt/connect-timer.ts';
import type { TargetChoice } from '../pick/balancer.ts';
import type { Target } from '../pick/target.ts';
import type { LoadReport } from './exchange.ts';
import type { ProbeBudget } from './load-meter.ts';
import type { ProbeConnection } from './probe-connection.ts';
import { type Hear, ProbeRound } from './probe-round.ts';

const CHOICES = 4;
/** Calls probe while an instance has lately reported a wait of at least `leastMs`. A call awaits the answers for the reported wait, up to `mostMs`. */
const WAIT = { leastMs: 2, mostMs: 200, decayMs: 3000 } as const;
/** An instance is probed only if the wait that the probe may save is at least this many round trips to the instance. */
const ROUND_TRIPS_MIN = 2;
/** Background probes, for which no call waits, are sent after pauses that double. */
const SERVICE_PAUSE = { firstMs: 250, mostMs: 2000 } as const;
const INSTANCE_PAUSE = { firstMs: 100, mostMs: 10_000 } as const;
/** The background probes of a service without queues go to the same instance for this long, so that they need no new connections. */
const SAMPLED_MS = 30_000;
/** Calls share an answer for this part of the wait that it reports, in which a queue changes little. */
const SHARED_PART = 0.25;
const TIMEOUT_MS = 1000;
/** The weight of one report in the average load. A report far above the average is capped, or the other instances would look idle. */
const LOAD_WEIGHT = 0.05;
/** Two probes whose times differ by at most this part show the network's round trip. A busy event loop would delay each answer differently. */
const SAME_DISTANCE = 0.15;
const DELAY_WEIGHT = 0.2;
/** A caller probes a random subset of a large service, in which one instance is replaced in each period. */
const SUBSET = { size: 48, periodMs: 1000 } as const;
/** A probed instance may take the chosen instance's call if its error rate is at most `times` the chosen instance's rate, plus `plus`. */
const ERRORS_TOLERATED = { times: 2, plus: 0.015 } as const;

type LoadProbesOptions = {
  readonly clock: CallClock;
  readonly prng: Chance;
  readonly budget: ProbeBudget;
  /** Opens a connection for probes. It throws if the instance cannot be probed. */
  connect(target: Target, onAnswer: (report: LoadReport | undefined) => void): ProbeConnection;
};

/** An instance that is probed. */
type Probed = {
  readonly target: Target;
  readonly url: string | undefined;
  connection: ProbeConnection | undefined;
  /** The time at which the unanswered probe was sent, and the calls that wait for its answer. */
  askedAtMs: number | undefined;
  readonly listeners: Hear[];
  /** The latest answer, when it came, and how many of its requests were this caller's. */
  answer: { readonly report: LoadReport; readonly atMs: number; readonly own: number } | undefined;
  lastTookMs: number;
  /** The network's round trip to the instance. It is 0 until it is known, and infinite after a failed probe. */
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

  /** Returns whether the pause is over, and if so begins a longer pause. */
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
  /** The probed instances by identity, oldest first. */
  readonly #probed = new Map<string, Probed>();
  readonly #wait = { ms: 0, atMs: 0 };
  readonly #pause = new Pause(SERVICE_PAUSE);
  #sampled: { readonly identity: string; readonly untilMs: number } | undefined;
  #replacedAtMs = 0;
  #usualLoad = 0;

  constructor(options: LoadProbesOptions) {
    this.#options = options;
  }

  /**
   * Returns `undefined` if a call should follow `choice` at once. Otherwise it returns a function that probes, and then passes the
   * best choice to its callback. `latencyMs` is the usual latency of the service's calls.
   */
  prepare(choice: TargetChoice, latencyMs: number, nowMs: number) {
    const { target, candidates } = choice;
    if (!candidates || latencyMs < 2 * WAIT.leastMs || !isServing(target.instance)) return undefined;

    const waitMs = this.#getWaitMs(nowMs);
    if (waitMs < WAIT.leastMs) {
      if (this.#pause.elapse(nowMs)) this.#sample(target, nowMs);
      return undefined;
    }

    this.#pause.reset();
    const budgetLeft = this.#options.budget.measureLeft();
    if (budgetLeft === 0) return undefined;

    const asked = this.#draw(choice, waitMs, nowMs);
    // An instance that has left a probe unanswered for longer than the reported wait is busy, so the call does not wait for it.
    const awaited = asked.filter(({ askedAtMs = nowMs }) => nowMs - askedAtMs < waitMs);
    if (asked.length < 2 || awaited.length === 0) return undefined;

    const { clock } = this.#options;
    const questions = awaited.map((probed) => ({
      target: probed.target,
      ask: (hear: Hear) => this.#ask(probed, clock.nowMs(), hear),
    }));
    return (done: (choice: TargetChoice) => void): void =>
      new ProbeRound(clock, questions, { usualLoad: this.#usualLoad, budgetLeft }, (best) =>
        done(best ?? choice),
      ).start(waitMs);
  }

  /** Closes the connection for probes to an instance. Calls that wait for the instance's answer go on without it. */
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
  #sample(chosen: Target, nowMs: number): void {
    const former = this.#sampled && nowMs < this.#sampled.untilMs && this.#probed.get(this.#sampled.identity);
    const isKept =
      former &&
      !former.target.isEjected(nowMs) &&
      former.askedAtMs === undefined &&
      Number.isFinite(former.roundTripMs);
    const probed = isKept ? former : this.#find(chosen, nowMs);
    if (!probed) return;
    if (!isKept) this.#sampled = { identity: chosen.identity, untilMs: nowMs + SAMPLED_MS };
    this.#ask(probed, nowMs);
  }

  /** Returns the instances to probe, with the chosen instance first. An instance that is not probed neither loses nor gains calls. */
  #draw({ target: chosen, candidates }: TargetChoice, waitMs: number, nowMs: number): Probed[] {
    const { prng } = this.#options;
    const errorRateMax = chosen.errorRate(nowMs) * ERRORS_TOLERATED.times + ERRORS_TOLERATED.plus;
    const drawn: Target[] = [];
    const asked: Probed[] = [];
    // An instance that fails every call at once reports the least load.
    const accepts = (target: Target) =>
      target.instance.loadProbes === true &&
      !target.detector.isFailing &&
      !drawn.includes(target) &&
      target.errorRate(nowMs) <= errorRateMax;
    // If the subset is full, an idle member of it replaces the drawn instance. A member that this caller keeps busy would be a poor choice.
    const standsIn = ({ target }: Probed) =>
      target.load.inFlight === 0 && candidates?.has(target) && accepts(target);

    for (let next: Target | undefined = chosen; next;) {
      const probed: Probed | undefined = this.#find(next, nowMs) ?? this.#drawProbed(standsIn);
      const { weight } = probed?.target ?? next;
      drawn.push(probed?.target ?? next);
      // An instance with a smaller weight is probed less often. Otherwise it would take every call for which it is drawn, since it is idle.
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

  /** Finds the instance in the probed subset, or adds it. Returns `undefined` if the subset has no room for another instance. */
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

    const probed: Probed = {
      target,
      url: instance.url,
      connection: undefined,
      askedAtMs: undefined,
      listeners: [],
      answer: undefined,
      lastTookMs: 0,
      roundTripMs: 0,
      pause: new Pause(INSTANCE_PAUSE),
    };
    this.#probed.set(identity, probed);
    return probed;
  }

  /** Whether an instance answers probes quickly enough. A distant instance is probed now and then in the background. */
  #isNear(probed: Probed, waitMs: number, nowMs: number): boolean {
    const isNear = probed.roundTripMs * ROUND_TRIPS_MIN <= waitMs;
    if (isNear) probed.pause.reset();
    else if (probed.pause.elapse(nowMs)) this.#ask(probed, nowMs);
    return isNear;
  }

  /** Probes an instance. If a probe is under way or has just been answered, `listener` gets the answer to that probe. */
  #ask(probed: Probed, nowMs: number, listener?: Hear): void {
    if (this.#probed.get(probed.target.identity) !== probed) return listener?.(undefined);

    const recent = this.#reuseAnswer(probed, nowMs);
    if (recent) return listener?.(recent);

    if (listener) probed.listeners.push(listener);
    if (probed.askedAtMs !== undefined) return;
    probed.askedAtMs = nowMs;
    try {
      probed.connection ??= this.#options.connect(probed.target, (report) => this.#take(probed, report));
      probed.connection.ask();
      this.#options.budget.spend(this.#options.clock.nowMs() - nowMs);
    } catch {
      // If the instance's URL or TLS settings are wrong, the call itself will say so.
      this.#take(probed, undefined);
    }
  }

  /** Returns the last answer of a busy instance while calls may share it, with this caller's own requests brought up to date. */
  #reuseAnswer({ answer, target }: Probed, nowMs: number): LoadReport | undefined {
    if (!answer) return undefined;

    const { report, atMs, own } = answer;
    const isRecent = nowMs - atMs < SHARED_PART * Math.min(report.waitMs, this.#getWaitMs(nowMs));
    if (!isRecent || report.requests <= 0) return undefined;
    return { ...report, requests: Math.max(0, report.requests - own) + target.load.countQueued() };
  }

  #take(probed: Probed, report: LoadReport | undefined): void {
    const nowMs = this.#options.clock.nowMs();
    probed.answer = report && { report, atMs: nowMs, own: probed.target.load.countQueued() };
    if (report) {
      measureRoundTrip(probed, report, nowMs);
      this.#usualLoad += (Math.min(report.requests, 2 * this.#usualLoad + 1) - this.#usualLoad) * LOAD_WEIGHT;
      if (report.waitMs > this.#getWaitMs(nowMs))
        Object.assign(this.#wait, { ms: Math.min(report.waitMs, WAIT.mostMs), atMs: nowMs });
    } else {
      probed.roundTripMs = Number.POSITIVE_INFINITY;
      probed.connection?.close();
    }

    probed.askedAtMs = undefined;
    for (const listener of probed.listeners.splice(0)) listener(report);
  }
}

function measureRoundTrip(probed: Probed, report: LoadReport, nowMs: number): void {
  const tookMs = nowMs - (probed.askedAtMs ?? nowMs);
  const isRepeated = Math.abs(tookMs - probed.lastTookMs) <= SAME_DISTANCE * tookMs;
  // An instance whose work blocks its event loop has no request in flight when it answers. Any other delay is a cost of the probe.
  const delayWeight = report.requests > 0 ? DELAY_WEIGHT : 0;
  const weight = isRepeated ? 1 : delayWeight;

  probed.roundTripMs = weight * tookMs + (1 - weight) * Math.min(tookMs, probed.roundTripMs);
  probed.lastTookMs = tookMs;
}
