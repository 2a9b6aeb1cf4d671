import type { Origin } from '@muster/contract';
import type { MetricFamily } from './families.ts';

/** Returns the states of origins as a gauge. */
export function collectOrigins(origins: readonly (Origin & { readonly ns: string })[]): MetricFamily {
  return {
    name: 'muster_sync_stale_since_seconds',
    help: 'The Unix time since which the instances of an origin have not been kept up to date, or 0 while they are.',
    type: 'gauge',
    values: origins.map(({ ns, name, state, since }) => ({
      labels: { ns, origin: name },
      value: state === 'synced' ? 0 : Date.parse(since) / 1000,
    })),
  };
}
