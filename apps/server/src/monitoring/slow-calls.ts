import { type Clock, LogThrottle } from '@muster/base';
import type { Logger } from '@muster/daemon/logger';
import type { GrpcMethod } from '@muster/gateway';

/** Slow calls tend to come in bursts, so at most one is logged per period. */
const PERIOD_MS = 1000;

/** Returns a function that logs slow calls. */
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
