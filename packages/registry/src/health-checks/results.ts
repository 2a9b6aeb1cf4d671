/** Decides when the results of a check change its verdict. */
import type { InstanceHealth, Verdict } from '@muster/contract';
import type { StoredCheck } from '@muster/services';

/** The result of one probe. `unknown` means that the probe could not be made. */
export type HealthProbeResult = { readonly health: InstanceHealth; readonly reason: string };

const SEVERITY: Readonly<Record<InstanceHealth, number>> = {
  passing: 0,
  warning: 1,
  unknown: 2,
  critical: 3,
};
/** A verdict's reason alone changes at most this often. A dead host may alternately refuse and time out, and every write wakes all subscribers. */
const NEW_REASON_EVERY_MS = 600_000;

/** Counts the latest results in a row that differ from the verdict in the same direction. */
export class Results {
  #count = 0;
  /** The counted result whose health is nearest to the verdict. */
  #nearest: HealthProbeResult | undefined;
  #rewordedAtMs = Number.NEGATIVE_INFINITY;

  /** Counts a result, and returns the verdict to store, if any. Call `stored` once the verdict is stored. */
  add(
    found: HealthProbeResult,
    check: StoredCheck,
    verdict: Verdict | undefined,
    nowMs: number,
  ): Verdict | undefined {
    // A critical instance stays critical if it cannot be probed.
    const staysCritical =
      found.health === 'unknown' && (!verdict?.hasPassed || verdict.health === 'critical');
    const result: HealthProbeResult = {
      health: staysCritical ? 'critical' : found.health,
      reason: found.reason,
    };
    if (!verdict || (!verdict.hasPassed && result.health !== 'critical'))
      return { ...result, hasPassed: result.health !== 'critical' };
    const compareSeverity = ({ health }: HealthProbeResult) => SEVERITY[health] - SEVERITY[verdict.health];
    const change = compareSeverity(result);
    const last = this.#nearest;
    const continues =
      last !== undefined &&
      Math.sign(compareSeverity(last)) === Math.sign(change) &&
      (change !== 0 || last.reason === result.reason);
    this.#count = continues ? this.#count + 1 : 1;
    this.#nearest = continues && Math.abs(compareSeverity(last)) < Math.abs(change) ? last : result;
    if (this.#count < (change < 0 ? check.passes : check.failures)) return undefined;
    const isNews = result.reason !== verdict.reason && nowMs - this.#rewordedAtMs >= NEW_REASON_EVERY_MS;
    return change !== 0 || isNews ? { ...this.#nearest, hasPassed: verdict.hasPassed } : undefined;
  }

  /** Starts counting again, because the stored verdict has changed. */
  stored(before: Verdict | undefined, after: Verdict | undefined, nowMs: number): void {
    this.#nearest = undefined;
    this.#rewordedAtMs = before?.health === after?.health ? nowMs : Number.NEGATIVE_INFINITY;
  }
}
