/** One rollout on virtual time. The callers' pools and meters, the analysis and the plan are real. Instances and sockets are not. */
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { readHeader, ServicePool, TrafficMeter } from '@muster/calls';
import type { Rollout } from '@muster/contract';
import { createFixedSource } from '@muster/services/testing';
import type { Dispatcher } from 'undici';
import { Analysis } from '../../../../packages/registry/src/rollouts/analysis.ts';
import { measureCapacity } from '../../../../packages/registry/src/rollouts/capacity.ts';
import { planNextStep, planShare, planStart } from '../../../../packages/registry/src/rollouts/plan.ts';
import { decide } from '../../../../packages/registry/src/rollouts/verdict.ts';
import { createVisitors } from './visitors.ts';
import type { Caller, Fault, Operation, World } from './world.ts';

const [OLD, NEW] = ['1.0.0', '2.0.0'];
const [REPORT_MS, EVALUATE_MS] = [1000, 1000];
const SERVERS = 3;
/** The standard deviation of a latency's logarithm. The 99th percentile is five times the median. */
const SPREAD = 0.7;
/** An operator adds the instances that a rollout asks for after this time. */
const OPERATOR_MS = 5_000;
/** A request holds up the queue of its instance for at most this long on average. */
const WORK_MAX_MS = 50;
/** A version in a crash loop serves for `upMs` in each `periodMs`. */
const CRASH_LOOP = { upMs: 1_500, periodMs: 7_000 };

const createError = (fields: object) => Object.assign(new Error('failed'), fields);
const ERRORS = {
  refused: createError({ code: 'ECONNREFUSED' }),
  reset: createError({ code: 'UND_ERR_SOCKET' }),
  timeout: createError({ name: 'TimeoutError' }),
  abort: createError({ name: 'AbortError' }),
};

const HTML = [Buffer.from('content-type'), Buffer.from('text/html')];

type Handler = Required<Dispatcher.DispatchHandler>;

class Simulation {
  /** The calls of the operation with the defect, and the attempts that the defect has struck. */
  readonly counts = { calls: 0, failed: 0 };
  readonly timeline: string[] = [];
  readonly clock = new ManualClock();
  readonly #world: World;
  readonly #prng: Prng;
  readonly #source = createFixedSource('orders', []);
  readonly #pools: ServicePool[];
  readonly #analyses: Analysis[];
  readonly #workMs: number;
  readonly #busyUntilMs = new Map<string, number>();
  readonly #beginVisitorsCall;
  #rules;

  constructor(world: World, seed: number) {
    const { instances, callers, every, steps, utilization = 0 } = (this.#world = world);
    this.#prng = new Prng(seed);
    this.#beginVisitorsCall = world.audience && createVisitors(world.audience, this.#prng);
    const perSecond = callers.reduce((sum, caller) => sum + caller.perSecond, 0);
    this.#workMs = Math.min(WORK_MAX_MS, (1000 * utilization * instances.old) / perSecond);
    this.#scale(OLD, instances.old);
    this.#scale(NEW, instances.fresh);
    this.#rules = planStart([], { version: NEW, every, steps }, this.#source.all, this.#now());
    this.#analyses = Array.from({ length: SERVERS }, () => new Analysis(this.rollout, this.clock));
    this.#pools = callers.map((caller, i) => this.#startCaller(caller, i));

    const { fault, fromMs = 0 } = world.oldDefect ?? {};
    if (fault === 'absent' || fault === 'crash loop') this.clock.schedule(fromMs, () => this.#crashOld());
  }

  get rollout(): Rollout {
    return this.#rules.rollout as Rollout;
  }

  run(): void {
    const { clock } = this;
    while (this.rollout.state === 'running') {
      clock.advance(EVALUATE_MS);
      const findings = this.#analyses.map((analysis) => analysis.report());
      const verdict = decide(this.rollout, findings, measureCapacity(NEW, this.#source.all, clock.wallMs()));
      const [, needed] = /needs (\d+) instances/.exec(verdict.reason) ?? [];
      if (needed) clock.schedule(OPERATOR_MS, () => this.#scale(NEW, Number(needed)));
      if (verdict.action === 'wait') continue;
      this.timeline.push(`${clock.nowMs() / 1000} s: ${verdict.reason}`);
      this.#rules = planShare(this.#rules.routes, planNextStep(this.rollout, verdict, this.#now()));
      for (const analysis of this.#analyses) analysis.enter(this.rollout);
      for (const pool of this.#pools) pool.setRouting({ ...this.#rules, lanes: [] });
    }
  }

  #now(): string {
    return new Date(this.clock.wallMs()).toISOString();
  }

  #crashOld(): void {
    const old = this.#source.all.filter(({ version }) => version === OLD);
    this.#source.apply({ removed: old.map((instance) => ({ instance, reason: 'deregistered' })) });
    if (this.#world.oldDefect?.fault === 'absent') return;

    const { upMs, periodMs } = CRASH_LOOP;
    this.clock.schedule(periodMs - upMs, () => this.#scale(OLD, old.length, { servingSince: this.#now() }));
    this.clock.schedule(periodMs, () => this.#crashOld());
  }

  #scale(version: string, count: number, fields = {}): void {
    const wanted = Array.from({ length: count }, (_, i) => ({
      id: `${version}-${i}`,
      url: `http://v${version}-i${i}`,
      version,
      ...fields,
    }));
    const running = this.#source.all.filter((instance) => instance.version === version).length;
    this.#source.apply({ added: createFixedSource('orders', wanted.slice(running)).all });
  }

  #startCaller(caller: Caller, index: number): ServicePool {
    const [{ clock }, prng] = [this, this.#prng];
    const meter = new TrafficMeter('orders', () =>
      clock.schedule(REPORT_MS, () => this.#analyses[index % SERVERS]?.add(`caller-${index}`, meter.take())),
    );
    const openPool = (origin: string) => ({
      close() {},
      dispatch: ({ path, headers }: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler) => {
        this.#serve(
          origin,
          caller.operations.find(({ name }) => name === path[1]) as Operation,
          handler as Handler,
          readHeader(headers as string[], 'x-unlucky') ? this.#world.audience?.unlucky.fault : undefined,
        );
        return true;
      },
    });
    const pool = new ServicePool('orders', this.#source, { clock, prng, meter, openPool });
    pool.setRouting({ ...this.#rules, lanes: [] });
    const callLater = () =>
      clock.schedule(prng.exponential(1000 / caller.perSecond), () => {
        this.#call(caller, pool);
        callLater();
      });
    callLater();
    return pool;
  }

  #call({ operations, timeoutMs, hangsUp }: Caller, pool: ServicePool): void {
    const operation = this.#prng.pick(operations);
    if (this.#hasDefect(operation)) this.counts.calls++;
    let abort: ((reason: Error) => void) | undefined;
    const timer = this.clock.schedule(timeoutMs, () => abort?.(hangsUp ? ERRORS.abort : ERRORS.timeout));
    const end = () => this.clock.cancel(timer);
    const { headers = null, keepCookie } = this.#beginVisitorsCall?.() ?? {};
    const onHeaders = (_status: number, response: Buffer[]) => {
      keepCookie?.(response);
      return true;
    };
    pool.dispatch(
      { method: operation.method, path: `/${operation.name}/${this.#prng.int(1, 1000)}`, headers },
      { onConnect: (given) => (abort = given), onHeaders, onComplete: end, onError: end },
    );
  }

  #hasDefect(operation: Operation): boolean {
    return (this.#world.defect?.operation ?? operation) === operation;
  }

  #drawFault(origin: string, operation: Operation): Fault | undefined {
    const [{ outage, defect }, prng] = [this.#world, this.#prng];
    const outMs = this.clock.nowMs() - (outage?.fromMs ?? 0);
    if (outage && outMs >= 0 && outMs < outage.forMs && prng.chance(outage.part)) return outage.fault;
    if (defect && origin.includes(NEW) && this.#hasDefect(operation) && prng.chance(defect.part)) {
      this.counts.failed++;
      return defect.fault;
    }
    const oldFault = origin.includes(OLD) && this.#drawOldFault(operation);
    if (oldFault) return oldFault;
    return prng.chance(operation.background.part) ? operation.background.fault : undefined;
  }

  #drawOldFault(operation: Operation): Fault | undefined {
    const { oldDefect } = this.#world;
    if (!oldDefect || oldDefect.fault === 'absent' || oldDefect.fault === 'crash loop') return undefined;
    if ((oldDefect.operation ?? operation) !== operation) return undefined;
    return this.clock.nowMs() >= oldDefect.fromMs && this.#prng.chance(oldDefect.part)
      ? oldDefect.fault
      : undefined;
  }

  #serve(origin: string, operation: Operation, handler: Handler, visitorsFault?: Fault): void {
    const [{ clock }, prng, fault] = [this, this.#prng, visitorsFault ?? this.#drawFault(origin, operation)];
    if (fault === 'refuse') return void clock.schedule(1, () => handler.onError(ERRORS.refused));
    let isOver = false;
    handler.onConnect((reason) => {
      isOver = true;
      handler.onError(reason as Error);
    });
    if (fault === 'hang') return;
    const doneMs =
      Math.max(clock.nowMs(), this.#busyUntilMs.get(origin) ?? 0) + prng.exponential(this.#workMs);
    this.#busyUntilMs.set(origin, doneMs);
    const normal = Math.sqrt(-2 * Math.log1p(-prng.float())) * Math.cos(2 * Math.PI * prng.float());
    const slowMs = 20 * (operation.medianMs + this.#workMs);
    const delayMs = fault === 'slow' ? slowMs : 0;
    clock.schedule(doneMs - clock.nowMs() + operation.medianMs * Math.exp(SPREAD * normal) + delayMs, () => {
      if (isOver) return;
      if (fault === 'reset') return handler.onError(ERRORS.reset);
      const headers = this.#world.audience ? [...HTML] : [];
      handler.onHeaders(typeof fault === 'number' ? fault : 200, headers, () => {}, '');
      if (fault === 'slow body') clock.schedule(slowMs, () => isOver || handler.onComplete(null));
      else if (fault !== 'stall') handler.onComplete(null);
    });
  }
}

/** Runs a rollout until it ends. */
export function simulateRollout(world: World, seed: number) {
  const simulation = new Simulation(world, seed);
  simulation.run();
  const { rollout, counts, timeline, clock } = simulation;
  return { seed, state: rollout.state, seconds: clock.nowMs() / 1000, ...counts, timeline };
}
