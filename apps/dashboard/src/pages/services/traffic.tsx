/** Shows what callers report: as columns of a table, as a sentence, and as charts. */
import type { RegistryEvent, Traffic, TrafficCounts, TrafficRow } from '@muster/contract';
import {
  describeConnections,
  describeProblem,
  formatStatuses,
  isPlainTcp,
  wordEvent,
} from '@muster/services';
import { getErrorMessage } from '../../api/errors.ts';
import type { Resource } from '../../api/resource.ts';
import { Chart, FRACTIONS } from '../../ui/chart.tsx';
import { clockTime, duration, listSome, milliseconds, percent, rounded } from '../../ui/format.ts';
import { Card } from '../../ui/layout.tsx';
import { namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { type RecentTraffic, useTraffic, useTrafficPoints } from './data.ts';
import type { AssessedService, RatedRow } from './trouble.ts';

const SLOT_SECONDS = 10;
const LINES_MAX = 7;

/** Errors that are too few to count as a failure still get a colour. */
export function showErrors(row: TrafficRow) {
  const { calls, errors, failingShare } = row;
  if (errors === 0 && isPlainTcp(row))
    return (
      <span class="muted" title={describeConnections(row)}>
        unknown
      </span>
    );

  return (
    <span class="errors" data-tone={failingShare ? 'bad' : errors > 0 ? 'warn' : 'neutral'}>
      {percent(errors / (calls || 1))}
    </span>
  );
}

/** Returns the columns for the rate, the errors and the latency. A phone has room only for the errors. */
export function listTrafficColumns<T>(find: (row: T) => RatedRow | undefined): Column<T>[] {
  const column = (
    title: string,
    show: (row: RatedRow) => ReturnType<Column<T>['cell']>,
    only = 'wide-only',
  ) => ({
    title,
    class: `number ${only}`,
    cell: (row: T) => {
      const found = find(row);
      return (found?.calls && show(found)) || <span class="muted">–</span>;
    },
  });
  return [
    column('Calls/s', ({ perSecond }) => rounded(perSecond)),
    column('Errors', showErrors, ''),
    column('p99', ({ p99Ms }) => p99Ms !== null && milliseconds(p99Ms)),
  ];
}

/** A lack of reports must not pass for a lack of errors. */
export function TrafficGaps({ resource: { data, error } }: { readonly resource: Resource<RecentTraffic> }) {
  const gaps = error ? [getErrorMessage(error)] : (data?.unknown ?? []);
  if (gaps.length === 0) return null;
  return (
    <Notice tone="warn">
      <strong>Failing calls may be missing here.</strong>{' '}
      {error ? 'Could not read the traffic' : 'No reports from'}: {gaps.join('; ')}
    </Notice>
  );
}

function Since({ time }: { readonly time: string | undefined }) {
  if (time === undefined) return null;
  const ms = Date.parse(time);
  return (
    <>
      {' since '}
      <time class="whole" dateTime={time} title={new Date(ms).toLocaleString()}>
        {clockTime(ms / 1000)}
        {/* A screen reader would repeat the alert each time that this changes. */}
        <span aria-hidden="true"> ({duration(Date.now() - ms)})</span>
      </time>
    </>
  );
}

/** Says what is wrong and since when, or nothing. */
export function Diagnosis({ service }: { readonly service: AssessedService }) {
  const { state, callers, traffic, outage, crash } = service;
  if (state === 'reachable' && traffic) return `${describeConnections(traffic)}.`;
  if (state === 'on fallback') return 'No local instance serves, so calls go to another cluster.';

  const isCalledInVain = state === 'unavailable' && callers.length > 0;
  if (crash && !isCalledInVain && !traffic?.problems)
    return (
      <>
        An instance has been down
        <Since time={crash.time} />. {crash.reason && <q>{crash.reason}</q>}
      </>
    );
  if (state === 'unavailable')
    return (
      <>
        {callers.length > 0 ? `Called by ${listSome(callers)}, but no` : 'No'} instance has served
        <Since time={outage?.time ?? traffic?.failingSince} />. {outage?.reason && <q>{outage.reason}</q>}
      </>
    );
  return traffic?.problems?.map((problem) => (
    <div key={problem.by + problem.label}>
      {describeProblem(problem)}
      <Since time={problem.failingSince} />.
    </div>
  ));
}

const nameOperation = ({ operation }: TrafficRow) => operation ?? '(others)';
const allowBreaks = (name: string) => name.split(/(?=[/.])/).map((part) => [part, <wbr key={part} />]);
const OPERATION_COLUMNS: readonly Column<RatedRow>[] = [
  { title: 'Operation', class: 'name', cell: (row) => allowBreaks(nameOperation(row)) },
  { title: 'Statuses', class: 'label', cell: formatStatuses },
  ...listTrafficColumns<RatedRow>((row) => row),
];

export function Operations({ service }: { readonly service: string }) {
  const rows = useTraffic(namespace.value, 'operation', service).data?.rows;
  if (!rows?.length) return null;
  return (
    <Card title="Operations">
      <Table label="Operations" columns={OPERATION_COLUMNS} rows={rows} getKey={nameOperation} pageSize={8} />
    </Card>
  );
}

const nameLine = ({ version, noInstance }: TrafficRow): string =>
  version === null ? (noInstance ? 'no instance' : 'others') : version || 'no version';

type Sample = Omit<TrafficCounts, 'p50Ms'> & { readonly seconds: number };

/**
 * Gives each row a sample at the end of each slot. The last slot is incomplete, so its sample includes the one before.
 * `times` begins with the start of the first slot, so that the events in it are marked.
 */
function sampleTraffic({ rows, to }: Traffic) {
  const toSeconds = (time: string) => Date.parse(time) / 1000;
  const end = toSeconds(to);
  const drawn = rows.filter(({ points }) => points?.length).slice(0, LINES_MAX);
  const first = Math.min(end, ...drawn.map(({ points }) => toSeconds(points?.[0]?.time ?? to)));
  const starts = Array.from(
    { length: Math.ceil((end - first) / SLOT_SECONDS) },
    (_, i) => first + i * SLOT_SECONDS,
  );
  const lines = drawn.map((row) => {
    const samples = starts.map((start, index): Sample => {
      const from = (index === starts.length - 1 && starts[index - 1]) || start;
      const points = (row.points ?? []).filter(
        ({ time }) => toSeconds(time) >= from && toSeconds(time) <= start,
      );
      const sum = (field: 'calls' | 'errors') => points.reduce((total, point) => total + point[field], 0);
      const seconds = Math.max(1, Math.min(end, start + SLOT_SECONDS) - from);
      const p99Ms = Math.max(0, ...points.map((point) => point.p99Ms ?? 0)) || null;
      return { calls: sum('calls'), errors: sum('errors'), p99Ms, seconds };
    });
    return { name: nameLine(row), samples };
  });
  // The order of the names keeps a version's colour while the order of the rows changes.
  lines.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  return { times: [first, ...starts.map((start) => Math.min(end, start + SLOT_SECONDS))], lines };
}

type TrafficChartsProps = { readonly service: string; readonly events: readonly RegistryEvent[] };

/** The last five minutes by version, with the events marked. A service without reports has no charts. */
export function TrafficCharts({ service, events }: TrafficChartsProps) {
  const { data, error } = useTrafficPoints(namespace.value, service);
  const { times, lines } = data && !error ? sampleTraffic(data) : { times: [], lines: [] };
  if (lines.length === 0) return null;
  const isTcp = data?.rows.some(isPlainTcp);
  const versions = data?.rows.filter(({ points }) => points?.length).length ?? 0;
  const drawn = versions > lines.length ? `, for ${lines.length} of ${versions}` : '';
  const marks = events.map((event) => {
    const { subject, predicate, tone, byline = 'by' } = wordEvent(event);
    const text = `${subject} ${predicate}${event.user ? ` ${byline} ${event.user}` : ''}`;
    return { time: Date.parse(event.time) / 1000, text, tone };
  });
  const draw = (read: (sample: Sample) => number | null) => ({
    times,
    marks,
    lines: lines.map(({ name, samples }, colour) => ({ name, colour, values: [null, ...samples.map(read)] })),
  });
  return (
    <div class="charts">
      <Chart
        {...draw(({ calls, seconds }) => calls / seconds)}
        title={isTcp ? 'Connections' : 'Calls'}
        about={`per second, by version${drawn}`}
        format={rounded}
        steps={FRACTIONS}
      />
      <Chart
        {...draw(({ calls, errors }) => (calls > 0 ? errors / calls : null))}
        title={isTcp ? 'Failed connections' : 'Errors'}
        about={isTcp ? 'share of the connections' : 'share of the calls'}
        format={percent}
        steps={[0.01, 0.05, 0.1, 0.25, 0.5]}
      />
      <Chart
        {...draw(({ p99Ms }) => p99Ms)}
        title="Latency"
        about="99th percentile"
        format={milliseconds}
        steps={FRACTIONS}
      />
    </div>
  );
}
