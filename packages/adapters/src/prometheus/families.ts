/** Has prom-client write metrics whose values are kept elsewhere, and differ with the reader's permissions. */
import { utf8 } from '@muster/base';
import { type Metric, Registry } from 'prom-client';

/** One line of a scrape. */
export type MetricSample = {
  /** The name of the series, if it has a suffix such as a histogram's `_bucket`. The default is the family's name. */
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
};

/** A metric with all its samples, in the form in which prom-client's registry collects it. */
export type MetricFamily = {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly values: readonly MetricSample[];
};

/** Returns the families that have samples, in Prometheus' text format. */
export async function formatFamilies(families: readonly MetricFamily[]): Promise<Uint8Array> {
  const registry = new Registry();
  for (const family of families.filter(({ values }) => values.length > 0)) {
    // The library's own `Histogram` takes single observations, but callers report whole buckets.
    const collector = { name: family.name, get: () => family };
    registry.registerMetric(collector as unknown as Metric);
  }
  return utf8(await registry.metrics());
}
