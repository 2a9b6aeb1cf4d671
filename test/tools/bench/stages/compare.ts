/** Compares this checkout with another installed one. Both run from their sources. */
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { SERVER_SOURCES } from '../../../support/programs.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import type { Results } from '../report.ts';
import { ROWS } from '../scenarios.ts';
import { musterProgram, type Program } from '../servers.ts';
import { type BenchOptions, bench } from './run.ts';

type Version = { readonly program: Program; readonly runs: Results[] };

function pinToFirstCore(server: string): Version {
  const { command, args, ...rest } = musterProgram(server);
  return { program: { ...rest, command: 'taskset', args: ['--cpu-list', '0', command, ...args] }, runs: [] };
}

/**
 * Runs both versions on one core, where they take turns every few milliseconds, and the load on another. Whole runs in
 * turn cannot show a few percent, because a shared machine's speed drifts by a third from one run to the next.
 */
export async function compareWith(
  checkout: string,
  options: Omit<BenchOptions, 'programs'>,
): Promise<string> {
  execFileSync('taskset', ['--all-tasks', '--pid', '--cpu-list', '1', `${process.pid}`]);
  const other = pinToFirstCore(resolve(checkout, 'apps/server/src/main.ts'));
  const own = pinToFirstCore(SERVER_SOURCES);
  const size = { ...options.size, events: 5 * options.size.events, rounds: 1 };

  const run = async (stage: string, { program, runs }: Version, place: number): Promise<void> => {
    const firstPort = options.firstPort + 10 * place;
    const results = await bench({ ...options, size, only: [stage], programs: [program], firstPort });
    runs.push(...results.values());
  };
  for (let round = 0; round < options.size.rounds; round++) {
    const versions = round % 2 === 0 ? [other, own] : [own, other];
    for (const stage of options.only) await Promise.all(versions.map((version, i) => run(stage, version, i)));
  }
  return formatComparison(other.runs, own.runs);
}

/** Renders a Markdown table of two versions' medians, and of the ratios between runs that shared the machine. */
function formatComparison(before: readonly Results[], after: readonly Results[]): string {
  const rows = ROWS.flatMap(({ id, title, unit }) => {
    const [a, b] = [valuesOf(before, id), valuesOf(after, id)];
    return a.length === 0 ? [] : [[`${title}, ${unit}`, ...formatPairs(a, b)]];
  });
  return formatTable([['what', 'other checkout', 'this one', 'ratio'], ...rows]);
}

/** Formats three cells: the medians of two series, and the median and range of the ratios of their pairs. */
function formatPairs(a: readonly number[], b: readonly number[]): string[] {
  const ratios = b.map((value, i) => value / (a[i] as number));
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
  return [`${rounded(a)}`, `${rounded(b)}`, `${median(ratios).toFixed(2)} x (${range})`];
}

const valuesOf = (runs: readonly Results[], id: string) => runs.flatMap((run) => run.get(id)?.value ?? []);

const rounded = (values: readonly number[]): number => Number(median(values).toPrecision(3));
