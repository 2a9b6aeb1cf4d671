/** What a soak prints: a row a minute, and a summary. */
import { machine } from '../bench/report.ts';
import { type Checked, merged, type SoakRun, type Verdict } from './checker.ts';
import { type Interval, LATENCIES, type LatencyKind, type MemberSample } from './samples.ts';
import { MEMBERS, RATES, type SoakSettings } from './settings.ts';

const MIB = 1024 * 1024;
const PER_ROW = 6;

const COLUMNS = [
  'minute',
  'watchers',
  'registered',
  'events/s',
  'put p50/p99',
  'get p99',
  'delivery p50/p99',
  'keepalive p99',
  'loop lag',
  'RSS MB',
  'heap MB',
  'descriptors',
  'disk MB',
  'CPU %, others',
] as const;

export function rowHead(): string {
  return `${line(COLUMNS)}\n${line(COLUMNS.map(() => '---'))}`;
}

/** The newest intervals as one row, when there are enough for one since the last. */
export function newRow(intervals: readonly Interval[]): string | undefined {
  return intervals.length % PER_ROW === 0 ? rowOf(intervals, intervals.length - PER_ROW) : undefined;
}

/** Latencies in milliseconds; figures of members in their order. */
function rowOf(all: readonly Interval[], from: number): string {
  const intervals = all.slice(from, from + PER_ROW);
  const last = intervals.at(-1) as Interval;
  const seconds = last.atSeconds - (all[from - 1]?.atSeconds ?? 0);
  const ms = (kind: LatencyKind, part: number): string =>
    milliseconds(merged(intervals, kind).percentile(part));
  const each = (read: (sample: MemberSample) => number): string =>
    last.members.map((sample) => Math.round(read(sample))).join('/');
  const percent = (read: (interval: Interval) => number): number =>
    Math.round((sum(intervals, read) * 100) / intervals.length);
  return line([
    (last.atSeconds / 60).toFixed(1),
    last.counts.live,
    last.counts.registered,
    Math.round(sum(intervals, ({ counts }) => counts.events) / seconds),
    `${ms('put', 0.5)}/${ms('put', 0.99)}`,
    ms('get', 0.99),
    `${ms('delivery', 0.5)}/${ms('delivery', 0.99)}`,
    ms('keepalive', 0.99),
    each(({ loopDelayMs }) => loopDelayMs),
    each(({ residentBytes }) => residentBytes / MIB),
    each(({ heapBytes }) => heapBytes / MIB),
    each(({ descriptors }) => descriptors),
    each(({ diskBytes }) => diskBytes / MIB),
    `${percent(({ busy }) => busy)}, ${percent(({ othersBusy }) => othersBusy)}`,
  ]);
}

function sum(intervals: readonly Interval[], read: (interval: Interval) => number): number {
  return intervals.reduce((total, interval) => total + read(interval), 0);
}

function milliseconds(value: number): string {
  return Number.isNaN(value) ? '' : value.toFixed(value < 10 ? 1 : 0);
}

function line(cells: readonly (string | number)[]): string {
  return `| ${cells.join(' | ')} |`;
}

type SummaryInput = {
  readonly settings: SoakSettings;
  readonly command: string;
  readonly run: SoakRun;
  readonly verdict: Verdict;
  readonly notes: readonly string[];
};

/** In Markdown. */
export function summary({ settings, command, run, verdict, notes }: SummaryInput): string {
  const passed = verdict.findings.length === 0;
  const rate = (kind: keyof typeof RATES): number => RATES[kind] * settings.pace;
  const rows = Array.from({ length: Math.ceil(run.intervals.length / PER_ROW) }, (_, i) =>
    rowOf(run.intervals, i * PER_ROW),
  );
  return [
    `Written by \`${command}\` on ${new Date().toISOString().slice(0, 10)}; ${machine()}, the load included.`,
    '',
    `**${passed ? 'Passed' : 'Failed'}.** ${MEMBERS} members, ${settings.watchers} watchers over WebSockets, ` +
      `${settings.registrations} registrations under leases, ${settings.minutes} minutes of load. A second: ` +
      `${rate('txn')} guarded writes to a hundred watchers each, ${rate('loud')} of 16 KiB to those that do not keep up, ` +
      `${rate('put')} puts, ${rate('get')} linearizable gets, ${rate('range')} ranges of 100 keys, ${rate('delete')} deletes.`,
    '',
    ...totals(run),
    '',
    ...findings(verdict),
    ...growth(verdict),
    ...latencies(run),
    '',
    'Over time (milliseconds; figures of members in their order):',
    '',
    rowHead(),
    ...rows,
    '',
    ...notes.map((text) => `- ${text}`),
    '',
  ].join('\n');
}

function totals({ intervals }: SoakRun): string[] {
  const of = (read: (counts: Interval['counts']) => number): string =>
    sum(intervals, ({ counts }) => read(counts)).toLocaleString('en');
  return [
    `- ${of(({ events }) => events)} events delivered, ${of(({ outOfSequence }) => outOfSequence)} missed or told twice; ` +
      `${of(({ reconnects }) => reconnects)} times a watcher came back`,
    `- of those that do not keep up: ${of(({ lags }) => lags)} times held back for want of credit, ` +
      `${of(({ compacted }) => compacted)} times overtaken by compaction`,
    `- ${of(({ came }) => came)} registrations made, ${of(({ went }) => went)} ended, ` +
      `${of(({ repairs }) => repairs)} had to be put back, ${of(({ keepalives }) => keepalives)} keepalive requests answered`,
    `- ${of(({ retried }) => retried)} guarded writes sent again, ${of(({ failed }) => failed)} plain requests ` +
      `failed, ${of(({ skipped }) => skipped)} left out, ${of(({ compactions }) => compactions)} compactions`,
  ];
}

function findings({ findings: found, notChecked }: Verdict): string[] {
  const lines = found.length === 0 ? [] : ['Findings:', '', ...found.map((text) => `- ${text}`), ''];
  return notChecked.length === 0 ? lines : [...lines, `Not checked: ${notChecked.join('; ')}.`, ''];
}

function growth({ checked, minutes }: Verdict): string[] {
  if (checked.length === 0) return [];
  return [
    `Growth in the ${minutes.toFixed(0)} calm minutes at the end, at the pace of the third that grew least, and how far ` +
      'the order of values is from chance (above 3: it rises). Of heap and ' +
      'anonymous memory, what is for new objects is left out: V8 adjusts that to the traffic.',
    '',
    line(['what', 'median', 'growth', 'allowed', 'rise']),
    line(Array.from({ length: 5 }, () => '---')),
    ...checked.map(growthRow),
    '',
  ];
}

function growthRow({ what, unit, median, growth: grown, allowed, rise }: Checked): string {
  const [mean, by, most] = [median, grown, allowed].map((value) => `${value.toFixed(1)} ${unit}`.trim());
  return line([what, mean as string, by as string, most as string, rise.toFixed(1)]);
}

function latencies({ intervals }: SoakRun): string[] {
  const calm = intervals.filter(({ disturbed }) => !disturbed);
  const rows = LATENCIES.map((kind) => {
    const [still, all] = [merged(calm, kind), merged(intervals, kind)];
    const parts = [0.5, 0.99, 0.999].map((part) => milliseconds(still.percentile(part)));
    return line([kind, all.total, ...parts, milliseconds(all.percentile(0.999))]);
  });
  return [
    'Latencies in milliseconds, with no fault near unless it says so:',
    '',
    line(['what', 'count', 'p50', 'p99', 'p99.9', 'p99.9 with faults']),
    line(Array.from({ length: 6 }, () => '---')),
    ...rows,
  ];
}
