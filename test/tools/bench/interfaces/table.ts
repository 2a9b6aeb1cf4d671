/** Compares each case's sizes, and prints the table. */
import { amount } from '../report.ts';
import type { Cost } from './meter.ts';

export const RATIO_MAX = 12;
/** /proc counts in steps of 10 ms, so a shorter time than this is no base for a ratio. */
const SECONDS_MIN = 0.05;

/** One case at one size. */
export type Result = {
  readonly size: number;
  readonly cost: Cost;
  /** The cost of the same work by etcdctl or curl. */
  readonly peer?: Cost | undefined;
};

export type Row = {
  readonly title: string;
  /** A case without sizes has only `large`. */
  readonly small?: Result | undefined;
  readonly large: Result;
};

const sumCpu = ({ clientCpu, serverCpu }: Cost): number => clientCpu + serverCpu;

/** Pairs each size of a case with the one before it. */
export function listRows(title: string, results: readonly Result[]): Row[] {
  const rows = results.map((large, i) => ({ title, small: results[i - 1], large }));
  return rows.length > 1 ? rows.slice(1) : rows;
}

/** Returns the largest of the ratios of CPU time, memory and elapsed time. A `busy` machine's elapsed time does not count. */
export function findGrowth({ small, large }: Row, busy: boolean): number {
  if (small === undefined) return 0;
  const compareTimes = (read: (cost: Cost) => number) =>
    read(large.cost) / Math.max(read(small.cost), SECONDS_MIN);
  const elapsed = busy ? 0 : compareTimes((cost) => cost.elapsed);
  return Math.max(elapsed, compareTimes(sumCpu), large.cost.memory / small.cost.memory);
}

function formatRow(row: Row, busy: boolean): string[] {
  const { title, small, large } = row;
  const both = (format: (result: Result) => string) =>
    (small ? [small, large] : [large]).map(format).join(' → ');
  const { peer } = large;
  return [
    title,
    both(({ size }) => (small ? String(size) : '')),
    small ? findGrowth(row, busy).toFixed(1) : '',
    both(({ cost }) => cost.elapsed.toFixed(2)),
    both(({ cost }) => sumCpu(cost).toFixed(2)),
    both(({ cost }) => cost.serverCpu.toFixed(2)),
    both(({ cost }) => (cost.memory / 1e6).toFixed(0)),
    peer
      ? [amount(peer.elapsed, 's'), amount(sumCpu(peer), 's'), amount(peer.memory / 1e6, 'MB')].join(', ')
      : '',
  ];
}

/** Returns Markdown, with the row that grows most at the top. */
export function formatTable(rows: readonly Row[], busy: boolean): string {
  const head = ['case', 'size', 'ratio', 'elapsed, s', 'CPU, s', "the member's part", 'memory, MB'];
  const peer = 'etcdctl or curl: elapsed, CPU, memory';
  const sorted = rows.toSorted((a, b) => findGrowth(b, busy) - findGrowth(a, busy));
  const lines = [
    [...head, peer],
    Array(head.length + 1).fill('---'),
    ...sorted.map((row) => formatRow(row, busy)),
  ];
  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
