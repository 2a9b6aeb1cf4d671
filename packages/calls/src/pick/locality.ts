import type { Chance } from '@muster/base';
import type { Target } from './target.ts';
import { WeightedSet } from './weighted-set.ts';

/** Splits the serving instances into two sets: the instances in the client's zone, and the instances in all other zones. */
export class Locality {
  readonly #zone: string;
  readonly #local = new WeightedSet();
  readonly #remote = new WeightedSet();
  /** The number of instances in each zone, including instances that are not serving. */
  readonly #zones = new Map<string | undefined, number>();

  constructor(zone: string) {
    this.#zone = zone;
  }

  /** Whether there are serving instances both in the client's zone and elsewhere. */
  get isSplit(): boolean {
    return this.#local.size > 0 && this.#remote.size > 0;
  }

  /**
   * The fraction of requests that stays in the client's zone, assuming that clients are spread evenly over the zones. The zone gets
   * all requests if it has its share of the service's weight. Otherwise the excess spills over to the other zones.
   */
  get localRatio(): number {
    return Math.min(1, (this.#local.total / (this.#local.total + this.#remote.total)) * this.#zones.size);
  }

  add(target: Target, zone: string | undefined, isServing: boolean): void {
    this.#zones.set(zone, (this.#zones.get(zone) ?? 0) + 1);
    if (isServing) (zone === this.#zone ? this.#local : this.#remote).add(target);
  }

  /** Takes the same arguments as the `add` that it undoes. */
  delete(target: Target, zone: string | undefined, isServing: boolean): void {
    const left = (this.#zones.get(zone) as number) - 1;
    if (left > 0) this.#zones.set(zone, left);
    else this.#zones.delete(zone);
    if (isServing) (zone === this.#zone ? this.#local : this.#remote).delete(target);
  }

  pick(chance: Chance): WeightedSet {
    return chance.float() < this.localRatio ? this.#local : this.#remote;
  }
}
