/** What this server's clients have reported since it started, as metrics. */

import type { Registry, VersionTotal } from '@muster/registry';
import { classifyService } from '@muster/services';
import type { NamespaceState } from './counts.ts';
import type { MetricFamily, MetricSample } from './families.ts';

const BUCKETS_SECONDS = [0.001, 0.005, 0.025, 0.1, 0.25, 1, 2.5, 10];
const LATENCY = 'muster_traffic_latency_seconds';

export function collectTraffic(table: Registry['traffic'], shown: readonly NamespaceState[]): MetricFamily[] {
  const totals = [...table.totals.values()].filter((total) => shown.some(({ ns }) => ns === total.ns));
  const withoutVersion = totals.filter(({ version }) => version === '');
  return [
    {
      name: 'muster_traffic_problem',
      help: '1 while calls fail or avoid an instance.',
      type: 'gauge',
      values: shown.flatMap((namespace) => sampleProblems(table, namespace, totals)),
    },
    {
      name: 'muster_traffic_calls_total',
      help: 'Calls that callers and instances have reported to this server.',
      type: 'counter',
      values: sampleCounter(totals, 'calls'),
    },
    {
      name: 'muster_traffic_errors_total',
      help: 'Those of the calls that failed.',
      type: 'counter',
      values: sampleCounter(totals, 'errors'),
    },
    {
      name: 'muster_traffic_no_instance_total',
      help: 'Those of the errors that found no instance.',
      type: 'counter',
      values: sampleCounter(withoutVersion, 'noInstance'),
    },
    {
      name: LATENCY,
      help: 'The time until the headers of a response.',
      type: 'histogram',
      values: totals.flatMap(sampleLatency),
    },
  ];
}

function sampleProblems(
  table: Registry['traffic'],
  { ns, known }: NamespaceState,
  totals: readonly VersionTotal[],
): MetricSample[] {
  const called = new Set(totals.filter((total) => total.ns === ns).map(({ service }) => service));
  return [...called].flatMap((service) => {
    const problems = table.listProblems(ns, service);
    if (problems.length === 0) return [];

    const listed = known.registered.states.find(({ summary }) => summary.value.name === service);
    const { state } = classifyService(listed?.summary.value, { traffic: { problems } });
    return { labels: { ns, service, state }, value: 1 };
  });
}

function sampleCounter(
  totals: readonly VersionTotal[],
  counter: 'calls' | 'errors' | 'noInstance',
): MetricSample[] {
  return totals.map(({ ns, service, version, counters }) => ({
    labels: { ns, service, version },
    value: counters[counter],
  }));
}

function sampleLatency({ ns, service, version, counters }: VersionTotal): MetricSample[] {
  const latencies = [...counters.listLatencies()];
  const countUpTo = (most: number) =>
    latencies.reduce((sum, [seconds, count]) => sum + (seconds <= most ? count : 0), 0);
  const calls = countUpTo(Number.POSITIVE_INFINITY);
  const totalSeconds = latencies.reduce((sum, [seconds, count]) => sum + seconds * count, 0);

  const labels = { ns, service, version };
  const toBucket = (le: number | '+Inf', value: number) => ({
    metricName: `${LATENCY}_bucket`,
    labels: { ns, service, version, le },
    value,
  });
  return [
    ...BUCKETS_SECONDS.map((most) => toBucket(most, countUpTo(most))),
    toBucket('+Inf', calls),
    { metricName: `${LATENCY}_sum`, labels, value: totalSeconds },
    { metricName: `${LATENCY}_count`, labels, value: calls },
  ];
}
