/** One rollout of a version in simulated traffic. The plan and the verdicts are real. */
import type { Instance, Rollout } from '@muster/contract';
import { toQuestion } from '../../../../packages/registry/src/rollouts/assessment.ts';
import { measureCapacity } from '../../../../packages/registry/src/rollouts/capacity.ts';
import { planNextStep, planShare, planStart } from '../../../../packages/registry/src/rollouts/plan.ts';
import { decide } from '../../../../packages/registry/src/rollouts/verdict.ts';
import type { RulesDocument } from '../../../../packages/registry/src/routing/rules-document.ts';
import type { Fault, Operation, World } from './canary-worlds.ts';
import { type Fate, SERVICE, Traffic } from './traffic.ts';

const [OLD, NEW] = ['1.0.0', '2.0.0'];
const EVALUATE_MS = 1000;
/** An operator adds the instances that a rollout asks for after this time. */
const OPERATOR_MS = 5_000;
/** A version in a crash loop serves for `upMs` in each `periodMs`. */
const CRASH_LOOP = { upMs: 1_500, periodMs: 7_000 };

class CanarySimulation {
  /** The calls of the operation with the defect, and the attempts that the defect has struck. */
  readonly counts = { calls: 0, failed: 0 };
  readonly timeline: string[] = [];
  readonly traffic: Traffic;
  readonly #world: World;
  #rules!: RulesDocument;

  constructor(world: World, seed: number) {
    const { instances, every, steps } = world;
    this.#world = world;
    this.traffic = new Traffic(
      {
        ...world,
        size: instances.old,
        trafficRows: 0,
        drawFate: (instance, operation, fault) =>
          this.#toFate(operation, fault ?? this.#drawFault(instance, operation)),
        onCall: (operation) => (this.counts.calls += Number(this.#hasDefect(operation))),
      },
      seed,
    );
    this.#scale(OLD, instances.old);
    this.#scale(NEW, instances.fresh);
    this.#setRules(planStart([], { version: NEW, every, steps }, this.traffic.source.all, this.#now()));

    const { fault, fromMs = 0 } = world.oldDefect ?? {};
    if (fault === 'absent' || fault === 'crash loop')
      this.traffic.clock.schedule(fromMs, () => this.#crashOld());
  }

  get rollout(): Rollout {
    return this.#rules.rollout as Rollout;
  }

  run(): void {
    const { clock, source } = this.traffic;
    while (this.rollout.state === 'running') {
      clock.advance(EVALUATE_MS);
      const findings = this.traffic.gather(toQuestion(SERVICE, this.rollout));
      const verdict = decide(this.rollout, findings, measureCapacity(NEW, source.all, clock.wallMs()));
      const [, needed] = /needs (\d+) instances/.exec(verdict.reason) ?? [];
      if (needed) clock.schedule(OPERATOR_MS, () => this.#scale(NEW, Number(needed)));
      if (verdict.action === 'wait') continue;

      this.timeline.push(`${clock.nowMs() / 1000} s: ${verdict.reason}`);
      this.#setRules(planShare(this.#rules.routes, planNextStep(this.rollout, verdict, this.#now())));
    }
  }

  #setRules(rules: RulesDocument): void {
    this.#rules = rules;
    this.traffic.setRules(rules);
    this.traffic.gather(toQuestion(SERVICE, this.rollout));
  }

  #now(): string {
    return new Date(this.traffic.clock.wallMs()).toISOString();
  }

  #crashOld(): void {
    const { clock, source } = this.traffic;
    const old = source.all.filter(({ version }) => version === OLD);
    source.apply({ removed: old.map((instance) => ({ instance, reason: 'deregistered' })) });
    if (this.#world.oldDefect?.fault === 'absent') return;

    const { upMs, periodMs } = CRASH_LOOP;
    clock.schedule(periodMs - upMs, () => this.#scale(OLD, old.length, { servingSince: this.#now() }));
    clock.schedule(periodMs, () => this.#crashOld());
  }

  #scale(version: string, count: number, fields = {}): void {
    const wanted = Array.from({ length: count }, (_, i) => ({ id: `v${version}-i${i}`, version, ...fields }));
    const running = this.traffic.source.all.filter((instance) => instance.version === version).length;
    this.traffic.add(wanted.slice(running));
  }

  #hasDefect(operation: Operation): boolean {
    return (this.#world.defect?.operation ?? operation) === operation;
  }

  #toFate({ medianMs }: Operation, fault: Fault | undefined): Fate {
    const isSlow = fault === 'slow' || fault === 'slow body';
    return { fault, addedMs: isSlow ? 20 * (medianMs + this.traffic.workMs) : 0 };
  }

  #drawFault({ version }: Instance, operation: Operation): Fault | undefined {
    const { outage, defect } = this.#world;
    const { clock, prng } = this.traffic;
    const outMs = clock.nowMs() - (outage?.fromMs ?? 0);
    if (outage && outMs >= 0 && outMs < outage.forMs && prng.chance(outage.part)) return outage.fault;
    if (defect && version === NEW && this.#hasDefect(operation) && prng.chance(defect.part)) {
      this.counts.failed++;
      return defect.fault;
    }
    const oldFault = version === OLD && this.#drawOldFault(operation);
    if (oldFault) return oldFault;
    return prng.chance(operation.background.part) ? operation.background.fault : undefined;
  }

  #drawOldFault(operation: Operation): Fault | undefined {
    const { oldDefect } = this.#world;
    const { clock, prng } = this.traffic;
    if (!oldDefect || oldDefect.fault === 'absent' || oldDefect.fault === 'crash loop') return undefined;
    if ((oldDefect.operation ?? operation) !== operation) return undefined;
    return clock.nowMs() >= oldDefect.fromMs && prng.chance(oldDefect.part) ? oldDefect.fault : undefined;
  }
}

/** Runs a rollout until it ends. */
export function simulateRollout(world: World, seed: number) {
  const simulation = new CanarySimulation(world, seed);
  simulation.run();
  const { rollout, counts, timeline, traffic } = simulation;
  return { seed, state: rollout.state, seconds: traffic.clock.nowMs() / 1000, ...counts, timeline };
}
