import { DEFAULT_LIMITS, type GatewayLimits } from '@muster/gateway';
import { FULL_HEAP_MIB, fitHeap, heapMib } from '@muster/process';
import type { Logger } from './logger.ts';

/** Logs the limits that a small heap has lowered: those of `countsFor`, and those that their flags have left at the default. */
export function logLoweredLimits(
  log: Pick<Logger, 'info'>,
  limits: GatewayLimits,
  countsFor: (heapMib: number) => Readonly<Record<string, number>>,
  mib = heapMib(),
): void {
  if (mib >= FULL_HEAP_MIB) return;
  const flags = (['connections', 'sockets', 'streams'] as const)
    .filter(
      (name) => limits[name] === fitHeap(DEFAULT_LIMITS[name], mib) && limits[name] < DEFAULT_LIMITS[name],
    )
    .map((name) => [`max-${name}`, limits[name]]);
  const usual = countsFor(FULL_HEAP_MIB);
  const counts = Object.entries(countsFor(mib)).filter(([name, count]) => count !== usual[name]);
  log.info(
    { heapMib: mib, lowered: Object.fromEntries([...flags, ...counts]) },
    'limits were lowered to fit a small heap: to raise them, give the process more memory, or set ' +
      `NODE_OPTIONS=--max-old-space-size (${FULL_HEAP_MIB} lowers none) or their --max-… flags`,
  );
}
