import { REGISTRATION_TTL_MS } from '@muster/services';

/** The first ejection outlasts a dead instance's default ttl. */
export const FIRST_EJECTION_MS = 2 * REGISTRATION_TTL_MS;
/**
 * An instance that keeps failing, hanging or being slow is tried again after this time at the latest. So however long that has gone on,
 * the instance has had a call within `FIRST_EJECTION_MS` of its recovery.
 */
export const RECHECK_MS = 25_000;

/** Says for how long an instance is left out. `OutlierDetector` begins and ends an ejection, and `PrioritySet` acts on it. */
export class Ejection {
  /** The reason for the last ejection. */
  reason = '';
  /** The time at which the last ejection began. */
  sinceMs = 0;
  /** The time at which the last ejection runs out, or 0 if the instance has recovered. */
  untilMs = 0;
  /** The number of ejections since the instance last recovered. */
  count = 0;
  /** Whether the error rate is the only cause, so that the instance still answers some requests. */
  isByRate = false;

  isActive(nowMs: number): boolean {
    return nowMs < this.untilMs;
  }

  /** Returns whether an ejection has begun. An active ejection is not prolonged. */
  begin(reason: string, nowMs: number, isByRate: boolean): boolean {
    if (this.isActive(nowMs)) {
      this.isByRate &&= isByRate;
      return false;
    }

    this.reason = reason;
    this.isByRate = isByRate;
    this.sinceMs = nowMs;
    this.untilMs = nowMs + (this.count === 0 ? FIRST_EJECTION_MS : RECHECK_MS);
    this.count++;
    return true;
  }

  /** Ends the ejection, so that the next one counts as the first. */
  reset(): void {
    this.count = 0;
    this.untilMs = 0;
  }
}
