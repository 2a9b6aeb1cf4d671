/** One rollout on virtual time. Routes, balancers, meters, the analysis and the plan are real. Instances and sockets are not. */
import { Prng } from '@muster/base';
import type { Rollout } from '@muster/contract';
import { TrafficMeter } from '../../../../packages/calls/src/attempt/traffic-meter.ts';
import { Balancer } from '../../../../packages/calls/src/pick/balancer.ts';
import type { Outcome, Target } from '../../../../packages/calls/src/pick/outlier-detection.ts';
import type { Subset } from '../../../../packages/calls/src/route/route.ts';
import { Router } from '../../../../packages/calls/src/route/router.ts';
import { createFixedSource } from '../../../../packages/calls/src/source/list-source.ts';
import { Analysis, decide } from '../../../../packages/registry/src/rollouts/analysis.ts';
import { planNextStep, planShare, planStart } from '../../../../packages/registry/src/rollouts/plan.ts';

/** How an instance answers. One that `refuses` takes no connections. */
type Behaviour = { readonly errors?: number; readonly medianMs?: number; readonly refuses?: boolean };

export type Scene = {
  /** By default 1 % of the calls fail, and the median latency is 20 ms. */
  readonly canary?: Behaviour;
  readonly baseline?: Behaviour;
  /** Both versions behave like this for 1 to 60 seconds, from some time in the first two steps. */
  readonly outage?: Behaviour;
  /** A further caller claims in each report that this side is slow and fails half of its calls. */
  readonly liar?: 'canary' | 'baseline';
  /** By default there are 2, 3, 6 or 60. */
  readonly callers?: number;
  /** Each caller has one `affinity` key for all its calls. */
  readonly isSticky?: boolean;
  readonly callsPerSecond?: number;
  readonly every?: `${number}s`;
};

const [OLD, NEW] = ['1.0.0', '2.0.0'];
const TICK_MS = 5;
const [REPORT_MS, EVALUATE_MS] = [1000, 500];
const SERVERS = 3;
const RETRIES_MAX = 10;
/** The standard deviation of a latency's logarithm. The 99th percentile is five times the median. */
const SPREAD = 0.7;

type Caller = { readonly balancer: Balancer; readonly meter: TrafficMeter; readonly key: string };

class Simulation {
  failed = 0;
  tick = 0;
  readonly #scene: Scene;
  readonly #prng: Prng;
  readonly #callers: Caller[];
  readonly #outage: readonly [fromMs: number, untilMs: number];
  readonly #due = new Map<number, (() => void)[]>();
  #rules;
  #router!: Router;
  #analyses: Analysis[] = [];

  constructor(scene: Scene, seed: number) {
    const prng = (this.#prng = new Prng(seed));
    const choose = (...values: number[]) => values[Math.floor(prng.float() * values.length)] as number;
    this.#scene = scene;
    const versions = [OLD, NEW].flatMap((version) => Array(choose(1, 3, 9)).fill(version));
    const { all } = createFixedSource(
      'orders',
      versions.map((version, i) => ({ url: `http://i${i}`, version })),
    );
    const clock = { nowMs: () => this.nowMs, wallMs: () => this.nowMs };
    this.#callers = Array.from({ length: scene.callers ?? choose(2, 3, 6, 60) }, (_, i) => {
      const balancer = new Balancer({ clock, prng });
      for (const instance of all) balancer.set(instance);
      return { balancer, meter: new TrafficMeter('orders', () => {}), key: `${seed} ${i}` };
    });
    const start = { version: NEW, every: scene.every ?? '60s' };
    this.#rules = planStart([], start, new Set(versions), new Date(0).toISOString());
    const fromMs = prng.float() * 2000 * this.rollout.every;
    this.#outage = [fromMs, fromMs + choose(1000, 5000, 20_000, 60_000)];
    this.#beginStep();
  }

  get nowMs(): number {
    return this.tick * TICK_MS;
  }

  get rollout(): Rollout {
    return this.#rules.rollout as Rollout;
  }

  /** Runs until the rollout ends, or for twice as long as its steps may take. */
  run(): Rollout {
    const { callsPerSecond = 200, liar } = this.#scene;
    const endMs = 4000 * this.rollout.every * this.rollout.steps.length;
    let { reason } = this.rollout;
    for (; this.rollout.state === 'running' && this.nowMs < endMs; this.tick++) {
      for (const finish of this.#due.get(this.tick) ?? []) finish();
      this.#due.delete(this.tick);
      if (this.#prng.float() < (callsPerSecond * TICK_MS) / 1000) this.#call();
      const reporter = (this.tick * 37) % (REPORT_MS / TICK_MS);
      const caller = this.#callers[reporter];
      if (caller) this.#analyses[reporter % SERVERS]?.add(caller, caller.meter.take());
      if (liar && this.nowMs % REPORT_MS === 0) this.#lie(liar);
      if (this.nowMs % EVALUATE_MS === 0) reason = this.#evaluate();
    }
    return { ...this.rollout, reason };
  }

  #beginStep(): void {
    this.#router = new Router({ routes: this.#rules.routes, lanes: [] }, this.#prng);
    this.#analyses = Array.from({ length: SERVERS }, () => new Analysis(this.rollout));
  }

  #evaluate(): string {
    const findings = this.#analyses.map((analysis) => analysis.report(REPORT_MS));
    const verdict = decide(this.rollout, findings, this.nowMs - Date.parse(this.rollout.changedAt));
    if (verdict.action === 'wait') return verdict.reason;
    const next = planNextStep(this.rollout, verdict, new Date(this.nowMs).toISOString());
    this.#rules = planShare(this.#rules.routes, next);
    this.#beginStep();
    return verdict.reason;
  }

  #lie(blamed: Scene['liar']): void {
    const rows = [NEW, OLD].map((version) => {
      const isBlamed = (version === NEW) === (blamed === 'canary');
      const [errors, bin] = isBlamed ? [500, 700] : [0, 400];
      return { service: 'orders', instance: version, version, calls: 1000, errors, latency: [bin, 1000] };
    });
    this.#analyses[0]?.add(this, rows);
  }

  #call(): void {
    const caller = this.#callers[Math.floor(this.#prng.float() * this.#callers.length)] as Caller;
    const affinity = this.#scene.isSticky ? caller.key : undefined;
    const request = { method: 'GET', path: '/', affinity, getHeader: () => undefined };
    const subset = this.#router.route(request, (one) => caller.balancer.isServing(one));
    this.#attempt(caller, subset, []);
  }

  #attempt(caller: Caller, subset: Subset | undefined, tried: readonly Target[]): void {
    const target = caller.balancer.choose({ subset, not: tried.length > 0 ? tried : undefined });
    if (!target || tried.length > RETRIES_MAX) return void this.failed++;
    const { canary, baseline, outage } = this.#scene;
    const sinceMs = this.nowMs;
    const isOut = sinceMs >= this.#outage[0] && sinceMs < this.#outage[1];
    const behaviour = (isOut && outage) || (target.instance.version === NEW ? canary : baseline);
    const { errors = 0.01, medianMs = 20, refuses } = behaviour ?? {};
    const prng = this.#prng;
    const normal = Math.sqrt(-2 * Math.log1p(-prng.float())) * Math.cos(2 * Math.PI * prng.float());
    const latencyMs = refuses ? 1 : medianMs * Math.exp(SPREAD * normal);
    const record = (outcome: Outcome) => {
      caller.balancer.record(target, outcome, sinceMs, latencyMs);
      caller.meter.record(target.instance, outcome, latencyMs);
    };
    const finish = () => {
      target.requestEnded(sinceMs, !refuses);
      if (refuses) {
        record('connectionRefused');
        return this.#attempt(caller, subset, [...tried, target]);
      }
      target.responded();
      const fails = prng.float() < errors;
      if (fails) this.failed++;
      record(fails ? 'failed' : 'began');
      if (!fails) record('answered');
    };
    target.requestStarted(sinceMs);
    const at = this.tick + Math.ceil(latencyMs / TICK_MS);
    this.#due.get(at)?.push(finish) ?? this.#due.set(at, [finish]);
  }
}

/** Runs a scene with `count` seeds. `failed` counts the calls that failed until the rollout ended. */
export function simulateRollouts(scene: Scene, count: number, firstSeed = 1) {
  return Array.from({ length: count }, (_, i) => {
    const simulation = new Simulation(scene, firstSeed + i);
    const { state, reason } = simulation.run();
    return {
      seed: firstSeed + i,
      state,
      reason,
      seconds: simulation.nowMs / 1000,
      failed: simulation.failed,
    };
  });
}
