import { DEADLINES } from '../core/deadlines.ts';
import type { ServiceSpec } from '../core/service-spec.ts';

/** How long the programs of one service take to become ready. */
export class StartTime {
  /** What the last one needed, or 0. */
  lastMs = 0;

  /** The time by which a start that goes well has surely ended, if any has been seen. */
  get ampleMs(): number {
    return Math.ceil((DEADLINES.start.slowFactor * this.lastMs) / 1000) * 1000;
  }

  /** Returns the time after which a program that is not ready is unhealthy. */
  findLimitMs({ startPeriodMs, health }: ServiceSpec): number {
    const limitMs = startPeriodMs ?? Math.max(health.startLimitMs, this.ampleMs);
    return health.readiness === 'uptime' ? Math.max(limitMs, 2 * DEADLINES.start.uptimeMs) : limitMs;
  }

  /** Returns the time after which the values of a program that is not ready have failed. */
  findPatienceMs(spec: ServiceSpec): number {
    const isUnknown = this.lastMs === 0 && spec.startPeriodMs === undefined;
    return Math.max(isUnknown ? DEADLINES.start.unknownMs : 0, this.findTimeoutMs(spec));
  }

  /** Returns the time for which a restart waits for a new program. */
  findTimeoutMs(spec: ServiceSpec): number {
    const leastMs = spec.startPeriodMs === undefined ? DEADLINES.restart.timeoutMs : 0;
    return Math.max(leastMs, this.findLimitMs(spec));
  }
}
