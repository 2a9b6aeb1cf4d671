/** What this server's callers have reported since it started, in Prometheus' text format. */
import { utf8 } from '@muster/base';
import { classifyService } from '@muster/contract';
import type { Registry, VersionTotal } from '@muster/registry';
import type { NamespaceState } from './counts.ts';

const BUCKETS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.25, 1, 2.5, 10];
const LATENCY = 'muster_traffic_latency_seconds';
const PROBLEM = 'muster_traffic_problem';
const COUNTERS = {
  calls: ['muster_traffic_calls_total', 'Calls that callers have reported to this server.'],
  errors: ['muster_traffic_errors_total', 'Those of the calls that failed.'],
  noInstance: ['muster_traffic_no_instance_total', 'Those of the errors that found no instance.'],
} as const;

/** The names of namespaces and services need no escaping. */
function formatLabels({ ns, service, version }: VersionTotal): string {
  return `ns="${ns}",service="${service}",version="${version.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}

export function formatTraffic(table: Registry['traffic'], shown: readonly NamespaceState[]): Uint8Array[] {
  const totals = [...table.totals.values()].filter((total) => shown.some(({ ns }) => ns === total.ns));
  if (totals.length === 0) return [];
  const lines = [`# HELP ${PROBLEM} 1 while calls fail or avoid an instance.`, `# TYPE ${PROBLEM} gauge`];
  for (const { ns, known } of shown)
    for (const service of new Set(totals.flatMap((total) => (total.ns === ns ? total.service : [])))) {
      const problems = table.listProblems(ns, service);
      if (problems.length === 0) continue;
      const listed = known.registered.states.find(({ summary }) => summary.value.name === service);
      const { state } = classifyService(listed?.summary.value, { traffic: { problems } });
      lines.push(`${PROBLEM}{ns="${ns}",service="${service}",state="${state}"} 1`);
    }
  for (const [field, [name, help]] of Object.entries(COUNTERS)) {
    lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} counter`);
    for (const total of totals) {
      const value = total.counters[field as keyof typeof COUNTERS];
      if (field !== 'noInstance' || total.version === '')
        lines.push(`${name}{${formatLabels(total)}} ${value}`);
    }
  }
  lines.push(`# HELP ${LATENCY} The time until the headers of a response.`, `# TYPE ${LATENCY} histogram`);
  for (const total of totals) {
    const labels = formatLabels(total);
    const latencies = [...total.counters.listLatencies()];
    const countUpTo = (most: number) =>
      latencies.reduce((sum, [seconds, count]) => sum + (seconds <= most ? count : 0), 0);
    for (const most of BUCKETS_SECONDS)
      lines.push(`${LATENCY}_bucket{${labels},le="${most}"} ${countUpTo(most)}`);
    const all = countUpTo(Number.POSITIVE_INFINITY);
    const sum = latencies.reduce((sum, [seconds, count]) => sum + seconds * count, 0);
    lines.push(
      `${LATENCY}_bucket{${labels},le="+Inf"} ${all}`,
      `${LATENCY}_sum{${labels}} ${sum}`,
      `${LATENCY}_count{${labels}} ${all}`,
    );
  }
  return [utf8(`${lines.join('\n')}\n`)];
}
