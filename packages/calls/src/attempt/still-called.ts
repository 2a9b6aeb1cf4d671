/** Finds the draining instances that this caller still calls, so that their drains do not pass for finished. */
import type { Clock } from '@muster/base';
import type { StillCalled } from '@muster/contract';
import type { Target } from '../pick/target.ts';

type Reason = StillCalled['reason'];

/** An instance counts as called for this long after such a call. */
const RECENT_MS = 5_000;
/** A caller that has not called the service for this long is not expected to call it. */
const IDLE_MS = 100_000;

export class StillCalledInstances {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #hasAlternative: () => boolean;
  readonly #draining = new Set<Target>();
  /** The latest call of each instance that a drain does not move, or has not moved. */
  readonly #latest = new WeakMap<Target, { readonly reason: Reason; readonly atMs: number }>();

  /** The time of the latest call to any instance of the service. */
  calledAtMs = Number.NEGATIVE_INFINITY;

  /** `hasAlternative` tells whether an instance works that is preferred to draining ones. */
  constructor(clock: Pick<Clock, 'nowMs'>, hasAlternative: () => boolean) {
    this.#clock = clock;
    this.#hasAlternative = hasAlternative;
  }

  /** Takes note of an instance's status. Returns whether it has just begun to drain, and will get calls all the same. */
  update(target: Target): boolean {
    const { status, lane } = target.instance;
    if (status !== 'draining' || lane !== undefined) {
      this.#draining.delete(target);
      return false;
    }

    const isNew = !this.#draining.has(target);
    this.#draining.add(target);
    return isNew && this.#explain(target) !== undefined;
  }

  delete(target: Target): void {
    this.#draining.delete(target);
  }

  recordCall(target: Target, reason: Reason): void {
    this.#latest.set(target, { reason, atMs: this.#clock.nowMs() });
  }

  list(): { readonly instance: string; readonly stillCalled: Reason }[] {
    return [...this.#draining].flatMap((target) => {
      const stillCalled = this.#explain(target);
      return stillCalled ? { instance: target.instance.id, stillCalled } : [];
    });
  }

  #explain(target: Target): Reason | undefined {
    const nowMs = this.#clock.nowMs();
    const latest = this.#latest.get(target);
    if (latest && nowMs - latest.atMs < RECENT_MS) return latest.reason;

    const isInUse = nowMs - this.calledAtMs < IDLE_MS;
    return isInUse && !this.#hasAlternative() ? 'last resort' : undefined;
  }
}
