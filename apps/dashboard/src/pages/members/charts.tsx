import { endpoint } from '../../api/endpoint.ts';
import { Chart, type ChartLine, DECIMAL, FRACTIONS } from '../../ui/chart.tsx';
import { milliseconds, rounded } from '../../ui/format.ts';
import type { MemberRow } from './rows.ts';
import { countedBytes, gauge, type StatusSample, syncMs, type Values, writesPerSecond } from './samples.ts';
import { bytes } from './units.ts';

const BINARY = Array.from({ length: 32 }, (_, power) => 2 ** (power + 10));

type ChartsProps = { readonly samples: readonly StatusSample[]; readonly rows: readonly MemberRow[] };

/** The charts of the cluster, with a line for each of `rows` where members differ. */
export function Charts({ samples, rows }: ChartsProps) {
  const times = samples.map(({ at }) => at);
  const started = rows.filter(({ clientUrls }) => clientUrls.length > 0);
  const each = (read: (id: string) => Values): ChartLine[] =>
    started.map(({ id, name, colour }) => ({ name, colour, values: read(id) }));
  const syncs = each((id) => syncMs(samples, id)).map((line, index) =>
    started[index]?.metrics && samples.at(-2)?.status ? { ...line, absent: 'idle' } : line,
  );
  const counts = { times, format: rounded, steps: DECIMAL };
  const durations = { times, format: milliseconds, steps: FRACTIONS };
  const reads = samples.map(({ status }) => status?.readLatencyMs ?? null);
  return (
    <div class="charts">
      <Chart
        {...counts}
        title="Writes"
        about="revisions per second"
        lines={[{ name: 'cluster', colour: -1, values: writesPerSecond(samples) }]}
      />
      <Chart
        {...counts}
        title="Watchers"
        about="watches of the store"
        lines={each((id) => gauge(samples, id, ({ metrics }) => metrics?.watchers))}
      />
      <Chart
        times={times}
        format={bytes}
        steps={BINARY}
        title="Size"
        about="counted against the quota"
        lines={each((id) => gauge(samples, id, countedBytes))}
      />
      <Chart
        {...durations}
        title="Read latency"
        about="one linearizable read"
        lines={[{ name: `at ${new URL(endpoint.value).host}`, colour: -1, values: reads }]}
      />
      <Chart {...durations} title="Disk latency" about="mean sync of the log" lines={syncs} />
      <Chart
        {...counts}
        title="Lag"
        about="entries behind the leader"
        lines={each((id) => gauge(samples, id, ({ lag }) => lag))}
      />
    </div>
  );
}
