/** One trial of a configuration in simulated traffic. The choice of instances and the verdicts are real. */
import { runSteps } from '@muster/base';
import type { Instance } from '@muster/contract';
import { countPeers, rankInstances, toQuestion } from '../../../../packages/configs/src/harm/choice.ts';
import type { TrialVerdict } from '../../../../packages/configs/src/harm/trial.ts';
import { decide } from '../../../../packages/configs/src/harm/verdict.ts';
import { planStart } from '../../../../packages/registry/src/rollouts/plan.ts';
import { TrafficCounters } from '../../../../packages/registry/src/traffic/counters.ts';
import type { Operation } from './canary-worlds.ts';
import { type Fate, SERVICE, Traffic } from './traffic.ts';
import { CHANGE_AT_MS, type Defect, type SimulatedInstance, type TrialWorld } from './trial-worlds.ts';

const [JUDGE_MS, EVERY_MS] = [250, 10_000];
/** A change is rolled back when so many instances in a row have left it untried. */
const ATTEMPTS = 3;

export class TrialSimulation {
  readonly traffic: Traffic;
  /** The attempts that the new value's defect has struck. */
  struck = 0;
  readonly #world: TrialWorld;
  readonly #instances: Map<string, SimulatedInstance>;
  /** The instance that has the new value. */
  #onTrial: string | undefined;
  #trials = 0;

  constructor(world: TrialWorld, seed: number) {
    this.#world = world;
    this.#instances = new Map(world.instances.map((own, i) => [`i${i}`, own]));
    this.traffic = new Traffic(
      {
        ...world,
        size: world.instances.length,
        trafficRows: 10_000,
        findSlowness: ({ id }) => this.#instances.get(id)?.times ?? 1,
        drawFate: (instance, operation) => this.#drawFate(instance, operation),
      },
      seed,
    );

    const { traffic } = this;
    traffic.add([...this.#instances].map(([id, { version }]) => ({ id, version })));
    const share = world.canaryShare;
    if (share) traffic.setRules(planStart([], { version: 'new', steps: [share] }, traffic.source.all, ''));
    for (const id of this.#instances.keys()) this.#pauseLater(id);
    traffic.clock.advance(CHANGE_AT_MS);
  }

  /** Gives one instance the new value, and another if that leaves it untried. The value stays only if it is `fine`. */
  runTrial(): TrialVerdict & { readonly seconds: number } {
    const { clock } = this.traffic;
    const startMs = clock.nowMs();
    const rollout = `r${++this.#trials}`;
    const unused = new Set(this.#instances.keys());
    for (let attempt = 1; ; attempt++) {
      const chosen = (attempt === 1 && this.#world.forced) || this.#choose([...unused]);
      unused.delete(chosen);
      const verdict = this.#tryOn(chosen, rollout);
      if (verdict.verdict === 'untried' && attempt < ATTEMPTS && unused.size > 0) continue;

      if (verdict.verdict !== 'fine') this.#onTrial = undefined;
      return { ...verdict, seconds: (clock.nowMs() - startMs) / 1000 };
    }
  }

  #tryOn(id: string, rollout: string): TrialVerdict {
    const { clock, source } = this.traffic;
    const startMs = clock.nowMs();
    const step = { ...SERVICE, rollout, step: 0, instances: [id], taking: [], overtimeMs: -EVERY_MS };
    this.traffic.gather(toQuestion({ ...step, taking: [id], isAnnouncement: true }, source.all));
    this.#onTrial = id;
    for (;;) {
      const trial = { ...step, overtimeMs: clock.nowMs() - startMs - EVERY_MS };
      const question = toQuestion(trial, source.all);
      const verdict = decide(trial, {
        findings: this.traffic.gather(question),
        peers: countPeers(trial, source.all),
      });
      if (verdict.verdict === 'fine') this.traffic.gather({ ...question, hasPassed: true });
      if (verdict.verdict !== 'wait') return verdict;
      clock.advance(JUDGE_MS);
    }
  }

  #choose(ids: readonly string[]): string {
    const { servers, source, clock } = this.traffic;
    const question = { ...SERVICE, by: 'instance', fromMs: 0, points: false } as const;
    const parts = servers.flatMap(({ table }) => runSteps(table.read(question)));
    const traffic = [...Map.groupBy(parts, ({ label }) => label)].map(([instance, own]) => ({
      instance,
      ...own.reduce((total, part) => total.add(part), new TrafficCounters()).summarize(),
      ...Object.assign({}, ...own.map(({ symptoms }) => symptoms)),
    }));
    return rankInstances(ids, {
      instances: source.all,
      traffic,
      canary: 'new',
      wallMs: clock.wallMs(),
    })[0] as string;
  }

  #pauseLater(id: string): void {
    const { pauseEveryMs } = this.#world;
    if (!pauseEveryMs) return;

    const { clock, prng } = this.traffic;
    clock.schedule(prng.exponential(pauseEveryMs), () => {
      this.traffic.pause(id, prng.int(100, 1000));
      this.#pauseLater(id);
    });
  }

  /** The first defect that strikes a call decides. */
  #drawFate({ id }: Instance, operation: Operation): Fate {
    const { spells, before, after } = this.#world;
    const { clock, prng } = this.traffic;
    const nowMs = clock.nowMs();
    const present = spells.filter(({ fromMs, forMs }) => nowMs >= fromMs && nowMs < fromMs + forMs);
    const ofValue = id === this.#onTrial ? after : before;
    const ofInstance = this.#instances.get(id)?.defect;
    const candidates: (Defect | undefined)[] = [...present, ofValue, ofInstance, operation.background];
    const defect = candidates.find(
      (own) => own && (own.operation ?? operation) === operation && prng.chance(own.part),
    );
    if (defect && defect === after) this.struck++;

    const { fault, times = fault === 'slow' ? 20 : 1 } = defect ?? {};
    return { fault, times };
  }
}

export function simulateTrial(world: TrialWorld, seed: number) {
  const simulation = new TrialSimulation(world, seed);
  return { seed, ...simulation.runTrial(), struck: simulation.struck };
}
