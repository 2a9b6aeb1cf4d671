/** Decides which instances may be called now, and in which order to fall back. */
import { binarySearch, type Chance } from '@muster/base';
import {
  explainExclusion,
  getPriority,
  type KnownInstance,
  PRIORITIES,
  type Priority,
} from '@muster/services';
import { Locality } from './locality.ts';
import type { Target } from './target.ts';
import { WeightedSet } from './weighted-set.ts';

/** The local members of the set, or the remote members. Each side limits its own ejections. */
type Side = {
  readonly failing: Priority;
  /**
   * The ejected members, in the order in which their ejections end. The first `spared` members keep their level, so that at most half
   * of the members with the status `up` are left out. When more fail, the cause is probably this client or a shared dependency.
   */
  readonly ejected: Member[];
  spared: number;
  up: number;
  size: number;
};

const createSide = (failing: Priority): Side => ({ failing, ejected: [], spared: 0, up: 0, size: 0 });

/** An instance as it was when it was added to the set. */
type Member = {
  readonly target: Target;
  readonly instance: KnownInstance;
  readonly side: Side;
  /** The end of the instance's ejection, or 0 if the instance is not ejected or its status is not `up`. */
  readonly untilMs: number;
  priority: Priority;
};

/** Sorts instances into the priority levels, one change at a time. */
export class PrioritySet {
  readonly groups = Object.fromEntries(
    PRIORITIES.map((priority) => [priority, new WeightedSet()]),
  ) as Readonly<Record<Priority, WeightedSet>>;
  readonly #members = new Map<Target, Member>();
  readonly #locality: Locality | undefined;
  readonly #local = createSide('failing');
  readonly #remote = createSide('remote and failing');
  #sparedServing = 0;

  constructor(zone: string | undefined) {
    this.#locality = zone === undefined ? undefined : new Locality(zone);
  }

  /** The highest priority level that has instances. */
  get first(): Priority | undefined {
    return PRIORITIES.find((priority) => this.groups[priority].size > 0);
  }

  /**
   * The split by zones, or `undefined` if zones make no difference. Zones are also ignored while more instances fail than can be
   * ejected, because the zones' weights then no longer tell where requests succeed.
   */
  get locality(): Locality | undefined {
    return this.#sparedServing === 0 && this.#locality?.isSplit ? this.#locality : undefined;
  }

  get hasLocal(): boolean {
    return this.#local.size > 0;
  }

  /** Draws an ejected instance, either from the remote or from the local side. */
  pickEjected(isRemote: boolean, chance: Chance): Target | undefined {
    const { ejected } = isRemote ? this.#remote : this.#local;
    return ejected[Math.floor(chance.float() * ejected.length)]?.target;
  }

  getPriority(target: Target): Priority | undefined {
    return this.#members.get(target)?.priority;
  }

  /** Adds an instance that is not in the set, if it can be called. */
  add(target: Target, nowMs: number): void {
    const { instance } = target;
    if (explainExclusion(instance) !== undefined) return;
    const isUp = countsAsUp(instance);
    const untilMs = isUp && target.isEjected(nowMs) ? target.ejection.untilMs : 0;
    const side = target.isRemote ? this.#remote : this.#local;
    const member: Member = { target, instance, side, untilMs, priority: getPriority(instance) };
    this.#members.set(target, member);
    side.size++;
    if (isUp) side.up++;
    if (untilMs > 0) {
      const index = this.#findEjected(member);
      side.ejected.splice(index, 0, member);
      if (index < side.spared) side.spared++;
      else member.priority = side.failing;
    }
    this.#enter(member);
  }

  delete(target: Target): void {
    const member = this.#members.get(target);
    if (!member) return;
    this.#members.delete(target);
    const { side } = member;
    side.size--;
    if (countsAsUp(member.instance)) side.up--;
    if (member.untilMs > 0) {
      const index = this.#findEjected(member);
      side.ejected.splice(index, 1);
      if (index < side.spared) side.spared--;
    }
    this.#leave(member);
  }

  /** Ends the ejections that are over, and leaves out at most half of the instances. Call it after changes, before the set is read. */
  settle(nowMs: number): void {
    this.#settle(this.#local, nowMs);
    if (this.#remote.size > 0) this.#settle(this.#remote, nowMs);
  }

  #settle(side: Side, nowMs: number): void {
    const { ejected } = side;
    while (ejected[0] && ejected[0].untilMs <= nowMs) {
      const { target } = ejected[0];
      this.delete(target);
      this.add(target, nowMs);
    }
    const spared = Math.max(0, ejected.length - Math.floor(side.up / 2));
    while (side.spared !== spared) {
      const isSpared = side.spared < spared;
      const member = ejected[isSpared ? side.spared++ : --side.spared] as Member;
      this.#leave(member);
      member.priority = isSpared ? getPriority(member.instance) : side.failing;
      this.#enter(member);
    }
  }

  #enter({ target, instance, priority, untilMs }: Member): void {
    this.groups[priority].add(target);
    if (instance.cluster === undefined) this.#locality?.add(target, instance.zone, priority === 'serving');
    if (priority === 'serving' && untilMs > 0) this.#sparedServing++;
  }

  #leave({ target, instance, priority, untilMs }: Member): void {
    this.groups[priority].delete(target);
    if (instance.cluster === undefined) this.#locality?.delete(target, instance.zone, priority === 'serving');
    if (priority === 'serving' && untilMs > 0) this.#sparedServing--;
  }

  #findEjected({ untilMs, target, side }: Member): number {
    return binarySearch(side.ejected.length, (i) => {
      const other = side.ejected[i] as Member;
      return other.untilMs === untilMs ? other.target.serial > target.serial : other.untilMs < untilMs;
    });
  }
}

const countsAsUp = ({ status, unconfirmed }: KnownInstance): boolean => status === 'up' && !unconfirmed;
