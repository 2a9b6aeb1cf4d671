/** Runs the registry's health checks in a member or a stand-alone gateway. */
import { hostname } from 'node:os';
import type { AdapterContext, Listener } from '@muster/adapters/context';
import type { Metrics } from '@muster/gateway';
import type { Credentials } from '@muster/registry';
import { HealthChecks } from '@muster/registry/health-checks';
import { parseNetworks } from './flag-values.ts';
import { probeWithin } from './probe.ts';

type Host = AdapterContext & { readonly metrics: Metrics };

/** Stands for election until it is closed. The `addresses` of the result are the networks. */
export function openProber(
  networks: readonly string[],
  credentials: Credentials | undefined,
  host: Host,
): Listener {
  const { registry, clock, metrics } = host;
  const probe = probeWithin(parseNetworks(networks.join()), clock);
  const name = `${hostname()}, process ${process.pid}`;
  const checks = new HealthChecks(registry.context, { name, probe, credentials });
  metrics.addGauge('muster_health_check_prober', 'Whether this server runs the health checks: 1 or 0.', () =>
    Number(checks.isElected),
  );
  metrics.addGauge('muster_health_checks', 'Health checks that this server runs.', () => checks.size);
  return { addresses: networks, close: () => checks.close() };
}
