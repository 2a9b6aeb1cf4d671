/** One trial on virtual time. The callers' pools and meters, the servers' tables and observations, and the verdicts are real. Instances and sockets are not. */
import { groupBy, Prng, runSteps } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { ServicePool, TRIAL_PACE, TrafficMeter } from '@muster/calls';
import { createFixedSource } from '@muster/services/testing';
import type { Dispatcher } from 'undici';
import { findPeers, rankInstances } from '../../../../packages/configs/src/harm/choice.ts';
import { Observations } from '../../../../packages/configs/src/harm/observations.ts';
import type { TrialVerdict } from '../../../../packages/configs/src/harm/trial.ts';
import { decide } from '../../../../packages/configs/src/harm/verdict.ts';
import { planStart } from '../../../../packages/registry/src/rollouts/plan.ts';
import { Counters } from '../../../../packages/registry/src/traffic/counters.ts';
import { TrafficTable } from '../../../../packages/registry/src/traffic/traffic-table.ts';
import type { Caller, Operation } from '../rollouts/world.ts';
import { CHANGE_AT_MS, type Defect, type SimulatedInstance, type TrialWorld } from './world.ts';

const [REPORT_MS, JUDGE_MS, EVERY_MS] = [1000, 250, 10_000];
const SERVERS = 3;
const SERVICE = { ns: 'default', service: 'orders' };
/** The standard deviation of a latency's logarithm. */
const SPREAD = 0.7;
const WORK_MAX_MS = 50;

const createError = (fields: object) => Object.assign(new Error('failed'), fields);
const ERRORS = {
  refused: createError({ code: 'ECONNREFUSED' }),
  reset: createError({ code: 'UND_ERR_SOCKET' }),
  timeout: createError({ name: 'TimeoutError' }),
  abort: createError({ name: 'AbortError' }),
};

type Handler = Required<Dispatcher.DispatchHandler>;
type RunningInstance = SimulatedInstance & { readonly id: string; busyUntilMs: number };

export class TrialSimulation {
  readonly clock = new ManualClock();
  readonly servers;
  /** The attempts that the new value's defect has struck. */
  struck = 0;
  readonly #world: TrialWorld;
  readonly #prng: Prng;
  readonly #instances: Map<string, RunningInstance>;
  readonly #source;
  readonly #workMs: number;
  /** The instance that has the new value. */
  #onTrial: string | undefined;
  #trials = 0;

  constructor(world: TrialWorld, seed: number) {
    const { instances, callers, utilization = 0 } = (this.#world = world);
    this.#prng = new Prng(seed);
    this.#instances = new Map(
      instances.map((own, i) => [`http://i${i}`, { ...own, id: `i${i}`, busyUntilMs: 0 }]),
    );
    const listed = [...this.#instances].map(([url, { id, version }]) => ({ url, id, version }));
    this.#source = createFixedSource(SERVICE.service, listed);

    const perSecond = callers.reduce((sum, caller) => sum + caller.perSecond, 0);
    this.#workMs = Math.min(WORK_MAX_MS, (1000 * utilization * instances.length) / perSecond);
    this.servers = Array.from({ length: SERVERS }, () => this.#startServer());
    for (const [index, caller] of callers.entries()) this.#startCaller(caller, index);
    for (const instance of this.#instances.values()) this.#pauseLater(instance);
    this.clock.advance(CHANGE_AT_MS);
  }

  /** Gives one instance the new value, asks for verdicts until one ends the trial, and takes the value back after harm. */
  runTrial(): TrialVerdict & { readonly seconds: number } {
    const startMs = this.clock.nowMs();
    const rollout = `r${++this.#trials}`;
    const chosen = this.#world.forced ?? this.#choose();
    for (;;) {
      const elapsedMs = this.clock.nowMs() - startMs;
      const trial = { ...SERVICE, rollout, step: 0, instances: [chosen], overtimeMs: elapsedMs - EVERY_MS };
      const question = { ...trial, ...findPeers(trial.instances, this.#source.all), vitals: undefined };
      const findings = this.servers.map(({ observations }) => observations.observe(question).report());
      const verdict = decide({ ...trial, taking: [] }, { findings });
      this.#onTrial = verdict.verdict === 'harm' ? undefined : chosen;
      if (verdict.verdict !== 'wait') return { ...verdict, seconds: elapsedMs / 1000 };
      this.clock.advance(JUDGE_MS);
    }
  }

  #choose(): string {
    const question = { ...SERVICE, by: 'instance', fromMs: 0, points: false } as const;
    const parts = this.servers.flatMap(({ table }) => runSteps(table.read(question)));
    const traffic = [...groupBy(parts, ({ label }) => label)].map(([instance, own]) => ({
      instance,
      ...own.reduce((total, part) => total.add(part), new Counters()).summarize(),
      ...Object.assign({}, ...own.map(({ symptoms }) => symptoms)),
    }));
    const instances = this.#source.all;
    const state = { instances, traffic, canary: 'new', wallMs: this.clock.wallMs() };
    return rankInstances(
      instances.map(({ id }) => id),
      state,
    )[0] as string;
  }

  #startServer() {
    const table = new TrafficTable(this.clock, 10_000);
    const meters: TrafficMeter[] = [];
    const observations = new Observations(this.clock, table, (frame) => {
      if (!this.#world.hasOldCallers) for (const meter of meters) meter.setTrial(frame);
    });
    return { table, meters, observations };
  }

  #startCaller(caller: Caller, index: number): void {
    const [{ clock }, prng] = [this, this.#prng];
    const { table, meters } = this.servers[index % SERVERS] as (typeof this.servers)[number];
    const meter = new TrafficMeter(SERVICE.service, () => {});
    meters.push(meter);
    const report = () => {
      table.add(SERVICE.ns, `caller-${index}`, meter.take(), () => true);
      clock.schedule(REPORT_MS / (meter.hasTrial ? TRIAL_PACE : 1), report);
    };
    clock.schedule(prng.float() * REPORT_MS, report);

    const openPool = (origin: string) => ({
      close() {},
      dispatch: ({ path }: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler) => {
        const operation = caller.operations.find(({ name }) => name === path[1]) as Operation;
        this.#serve(this.#instances.get(origin) as RunningInstance, operation, handler as Handler);
        return true;
      },
    });
    const pool = new ServicePool(SERVICE.service, this.#source, { clock, prng, meter, openPool });
    const share = this.#world.canaryShare;
    if (share)
      pool.setRouting({
        ...planStart([], { version: 'new', steps: [share] }, this.#source.all, ''),
        lanes: [],
      });

    const callLater = () => {
      const isBurst = this.#world.hasBursts && Math.floor(clock.nowMs() / 1000) % 7 === 1;
      clock.schedule(prng.exponential(1000 / caller.perSecond / (isBurst ? 2 : 1)), () => {
        this.#call(caller, pool);
        callLater();
      });
    };
    callLater();
  }

  #call({ operations, timeoutMs, hangsUp }: Caller, pool: ServicePool): void {
    const { method, name } = this.#prng.pick(operations);
    let abort: ((reason: Error) => void) | undefined;
    const timer = this.clock.schedule(timeoutMs, () => abort?.(hangsUp ? ERRORS.abort : ERRORS.timeout));
    const end = () => this.clock.cancel(timer);
    pool.dispatch(
      { method, path: `/${name}/${this.#prng.int(1, 1000)}` },
      { onConnect: (given) => (abort = given), onHeaders: () => true, onComplete: end, onError: end },
    );
  }

  #pauseLater(instance: RunningInstance): void {
    const { pauseEveryMs } = this.#world;
    if (!pauseEveryMs) return;

    this.clock.schedule(this.#prng.exponential(pauseEveryMs), () => {
      instance.busyUntilMs = Math.max(instance.busyUntilMs, this.clock.nowMs()) + this.#prng.int(100, 1000);
      this.#pauseLater(instance);
    });
  }

  /** Returns the first defect that strikes a call. */
  #drawDefect(instance: RunningInstance, operation: Operation): Defect | undefined {
    const { spells, before, after } = this.#world;
    const nowMs = this.clock.nowMs();
    const present = spells.filter(({ fromMs, forMs }) => nowMs >= fromMs && nowMs < fromMs + forMs);
    const ofValue = instance.id === this.#onTrial ? after : before;
    const candidates: (Defect | undefined)[] = [...present, ofValue, instance.defect, operation.background];
    const defect = candidates.find(
      (own) => own && (own.operation ?? operation) === operation && this.#prng.chance(own.part),
    );
    if (defect && defect === after) this.struck++;
    return defect;
  }

  #serve(instance: RunningInstance, operation: Operation, handler: Handler): void {
    const [{ clock }, prng] = [this, this.#prng];
    const { fault, times = fault === 'slow' ? 20 : 1 } = this.#drawDefect(instance, operation) ?? {};
    if (fault === 'refuse') return void clock.schedule(1, () => handler.onError(ERRORS.refused));

    let isOver = false;
    handler.onConnect((reason) => {
      isOver = true;
      handler.onError(reason as Error);
    });
    if (fault === 'hang') return;

    instance.busyUntilMs = Math.max(clock.nowMs(), instance.busyUntilMs) + prng.exponential(this.#workMs);
    const normal = Math.sqrt(-2 * Math.log1p(-prng.float())) * Math.cos(2 * Math.PI * prng.float());
    const ownMs = operation.medianMs * instance.times * Math.exp(SPREAD * normal);
    const addedMs = (times - 1) * (ownMs + this.#workMs);
    clock.schedule(instance.busyUntilMs - clock.nowMs() + ownMs + addedMs, () => {
      if (isOver) return;
      if (fault === 'reset') return handler.onError(ERRORS.reset);

      handler.onHeaders(typeof fault === 'number' ? fault : 200, [], () => {}, '');
      if (fault !== 'stall') handler.onComplete(null);
    });
  }
}

export function simulateTrial(world: TrialWorld, seed: number) {
  const simulation = new TrialSimulation(world, seed);
  return { seed, ...simulation.runTrial(), struck: simulation.struck };
}
