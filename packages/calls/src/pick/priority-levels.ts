import type { Subset } from '@muster/services';
import { PrioritySet } from './priority-set.ts';
import { fitsScheme, type Scheme } from './scheme.ts';
import type { Target } from './target.ts';

/** The priority levels for each scheme. `seen` is the value of `#changes` when the levels were last updated. */
type Levels = Map<Scheme | undefined, { readonly priorities: PrioritySet; readonly seen: number }>;

/** Keeps the priority levels of each subset and scheme. They take changes only when a request needs them, so unused levels cost nothing. */
export class PriorityLevels {
  readonly #targets: ReadonlyMap<string, Target>;
  readonly #zone: string | undefined;
  readonly #levels = new WeakMap<Subset, Levels>();
  /** The targets of the latest changes. */
  readonly #log: Target[] = [];
  #changes = 0;

  /** The balancer keeps `targets` current, and logs each change of one. */
  constructor(targets: ReadonlyMap<string, Target>, zone: string | undefined) {
    this.#targets = targets;
    this.#zone = zone;
  }

  /** Logs a change. The log keeps as many changes as there are instances, because levels that have missed more are quicker to build again. */
  logChange(target: Target): void {
    this.#changes++;
    this.#log.push(target);
    const { size } = this.#targets;
    if (this.#log.length > 2 * size) this.#log.splice(0, this.#log.length - size);
  }

  /** Applies the changes that a subset's priority levels have missed. If the log no longer has them all, the levels are built again. */
  get(subset: Subset, scheme: Scheme | undefined, nowMs: number): PrioritySet {
    const levels: Levels = this.#levels.get(subset) ?? new Map();
    const known = levels.get(scheme);
    if (known?.seen === this.#changes) return known.priorities;

    const missed = this.#changes - (known?.seen ?? 0);
    const canCatchUp = known !== undefined && missed <= this.#log.length;
    const priorities = canCatchUp ? known.priorities : new PrioritySet(this.#zone);
    const changed = canCatchUp ? this.#log.slice(-missed) : this.#targets.values();
    for (const target of changed) {
      const { instance } = target;
      priorities.delete(target);
      const fits = !scheme || fitsScheme(instance, scheme);
      const isKnown = this.#targets.get(target.identity) === target;
      if (fits && isKnown && subset.includes(instance)) priorities.add(target, nowMs);
    }

    levels.set(scheme, { priorities, seen: this.#changes });
    this.#levels.set(subset, levels);
    return priorities;
  }
}
