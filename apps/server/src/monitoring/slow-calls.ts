import type { Clock } from '@muster/base';
import { LogThrottle } from '@muster/base';
import type { Logger } from '@muster/daemon/logger';
import type { GrpcMethod } from '@muster/gateway';

/** Between lines: where one call is slow, mostly all are. */
const PERIOD_MS = 1000;

/** Logs a call that took too long, and later ones of the same second by their number alone. */
export function slowCallLog(
  clock: Clock,
  logger: Pick<Logger, 'warn'>,
  expectedMs: number,
): (method: GrpcMethod, code: number, seconds: number) => void {
  const throttle = new LogThrottle(1, PERIOD_MS);
  return ({ service, method }, code, seconds) => {
    const admitted = throttle.admit(clock.nowMs());
    if (!admitted) return;
    const fields = { method: `/${service}/${method}`, code, tookMs: Math.round(seconds * 1000), expectedMs };
    logger.warn({ ...fields, ...admitted }, 'a request took too long');
  };
}
