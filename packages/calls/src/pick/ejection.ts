import { REGISTRATION_TTL_MS } from '@muster/contract';

/** The duration of an ejection. The first ejection outlasts a dead instance's default ttl, and each further ejection lasts twice as long. */
export const EJECTION = { firstMs: 2 * REGISTRATION_TTL_MS, maxMs: 300_000 } as const;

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
    this.untilMs = nowMs + Math.min(EJECTION.firstMs * 2 ** this.count, EJECTION.maxMs);
    this.count++;
    return true;
  }

  /** Ends the ejection, and lets the next one be as short as the first. */
  reset(): void {
    this.count = 0;
    this.untilMs = 0;
  }
}
