/** Adds up the traffic that all servers have been told of. */
import { type Steps, sortInSteps } from '@muster/base';
import type { Instance, Traffic, TrafficBy, TrafficRow } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { StoreContext } from '@muster/store-access';
import { describeUnknown } from '../presence/gaps.ts';
import { identify, type PeerQueries } from '../store/peer-queries.ts';
import { ReadAccess } from '../store/read-access.ts';
import { TrafficCounters } from './counters.ts';
import { selectProblems } from './symptoms.ts';
import {
  compareRows,
  type PartialRow,
  PROGRAM,
  ROWS_MAX,
  SLOT_MS,
  type TrafficQuestion,
  type TrafficTable,
  WINDOW_MS,
} from './traffic-table.ts';

export type TrafficQuery = {
  readonly ns: string;
  /** `*` stands for all services that the client may read. */
  readonly service: string;
  readonly by: TrafficBy;
  /** The default and the maximum are five minutes. */
  readonly windowMs?: number | undefined;
  readonly points?: boolean | undefined;
};

export class TrafficReader {
  readonly #context: StoreContext;
  readonly #table: TrafficTable;
  readonly #query;

  constructor(context: StoreContext, table: TrafficTable, peerQueries: PeerQueries) {
    this.#context = context;
    this.#table = table;
    this.#query = peerQueries.addSingle('traffic', (question: TrafficQuestion) => table.read(question));
  }

  /** See `Registry.readTraffic`. */
  async read(
    { windowMs = WINDOW_MS, points = false, ...query }: TrafficQuery,
    call: EtcdCallOptions,
    context = this.#context,
  ) {
    const access = await ReadAccess.check(context, query, call);
    const toMs = context.clock.wallMs();
    const fromMs = Math.floor((toMs - Math.min(windowMs, WINDOW_MS)) / SLOT_MS) * SLOT_MS;
    const question = { ...query, fromMs, points };
    const { answers, parts } = await this.#collect(question, call);
    const findCaller = ({ label }: PartialRow) =>
      query.by === 'caller' && label !== null && !label.startsWith(PROGRAM) ? label : undefined;
    const readable = await access.filter(
      parts.flatMap((part) => [part.service, findCaller(part) ?? part.service]),
    );
    const shown = parts
      .filter(({ service }) => readable.has(service))
      .map((part) => (readable.has(findCaller(part) ?? part.service) ? part : { ...part, label: null }));
    const result: Traffic = {
      from: formatTime(fromMs),
      to: formatTime(toMs),
      ...(await context.inSlices(call, mergeRows(shown, question))),
      unknown: describeUnknown([], answers),
    };
    return { header: access.header, result };
  }

  /** Adds `calls` and `lastReached` to instances in lanes. */
  async describeLanes(ns: string, instances: readonly Instance[], call: EtcdCallOptions) {
    const access = await ReadAccess.check(this.#context, { ns, service: '*' }, call);
    const fromMs = this.#context.clock.wallMs() - WINDOW_MS;
    const { parts } = await this.#collect({ ns, service: '*', by: 'lane', fromMs, points: false }, call);
    const readable = await access.filter(parts.map(({ service }) => service));
    const counts = new Map<string, number>();
    const lastReached = new Map<string | undefined, string[]>();
    for (const [lane, rows] of Map.groupBy(parts, ({ label }) => label?.split(' ')[0])) {
      const ends = new Set(rows.map(({ service }) => service).filter((service) => readable.has(service)));
      for (const { service, label, calls } of rows) {
        const [, id, ...caller] = label?.split(' ') ?? [];
        const key = `${lane} ${service} ${id}`;
        counts.set(key, (counts.get(key) ?? 0) + calls);
        // If services call each other in a cycle, one of them stays.
        if (caller.join(' ') !== service && ends.size > 1) ends.delete(caller.join(' '));
      }
      lastReached.set(lane, [...ends].sort());
    }
    return instances.map((instance) => ({
      ...instance,
      calls: counts.get(`${instance.lane} ${instance.service} ${instance.id}`) ?? 0,
      lastReached: lastReached.get(instance.lane) ?? [],
    }));
  }

  async #collect(question: TrafficQuestion, call: EtcdCallOptions) {
    const answers = await this.#query.ask(question, identify(call));
    const own = await this.#context.inSlices(call, this.#table.read(question));
    return { answers, parts: [own, ...(answers ?? []).map(({ report = [] }) => report)].flat() };
  }
}

const formatTime = (timeMs: number): string => new Date(timeMs).toISOString();

function* mergeRows(
  parts: readonly PartialRow[],
  question: TrafficQuestion,
): Steps<Pick<Traffic, 'rows' | 'more'>> {
  const groups = new Map<string, { calls: number; errors: number; parts: PartialRow[] }>();
  for (const part of parts) {
    const key = part.label === null ? part.service : `${part.service} ${part.label}`;
    const group = groups.getOrInsertComputed(key, () => ({ calls: 0, errors: 0, parts: [] }));
    group.calls += part.calls;
    group.errors += part.errors;
    group.parts.push(part);
  }
  const sorted = yield* sortInSteps([...groups.values()], compareRows);
  const rows: TrafficRow[] = [];
  for (const { parts } of sorted.slice(0, ROWS_MAX.counts)) {
    const hasPoints = question.points && rows.length < ROWS_MAX.points;
    rows.push({ ...mergeRow(parts, question.by), ...(hasPoints && { points: mergePoints(parts) }) });
    yield;
  }
  return { rows, ...(sorted.length > rows.length && { more: true }) };
}

function mergeRow(parts: readonly PartialRow[], by: TrafficQuestion['by']): TrafficRow {
  const { service, label } = parts[0] as PartialRow;
  const isProgram = by === 'caller' && label?.startsWith(PROGRAM);
  const sum = parts.reduce((counters, part) => counters.add(part), new TrafficCounters());
  const problems = selectProblems(parts.flatMap((part) => part.problems));
  // The callers of one server do not outvote those of another, so the worst symptoms count.
  const symptoms = parts
    .map((part) => part.symptoms)
    .sort((a, b) => (a.failingShare ?? 0) - (b.failingShare ?? 0));
  return {
    service,
    ...(by !== 'service' && { [by]: label?.slice(isProgram ? PROGRAM.length : 0).toWellFormed() ?? null }),
    ...(isProgram && { isProgram }),
    ...sum.summarize(),
    statuses: sum.statuses,
    ...(sum.noInstance > 0 && { noInstance: sum.noInstance }),
    ...Object.assign({}, ...symptoms),
    ...(problems.length > 0 && { problems }),
  };
}

function mergePoints(parts: readonly PartialRow[]): NonNullable<TrafficRow['points']> {
  const sums = new Map<number, TrafficCounters>();
  for (const point of parts.flatMap(({ points = [] }) => points))
    sums.set(point.timeMs, (sums.get(point.timeMs) ?? new TrafficCounters()).add(point));
  return [...sums]
    .sort(([a], [b]) => a - b)
    .map(([timeMs, sum]) => ({ time: formatTime(timeMs), ...sum.summarize() }));
}
